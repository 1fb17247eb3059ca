/* SPDX-License-Identifier: GPL-2.0-or-later */
/* queue - the event queue: a heap ordered by time, then by insertion */
#include "tests/sim/sim.h"

#include <stdlib.h>

struct queue {
	struct sim_event *heap;
	size_t count, cap;
	uint64_t order;
};

struct queue *queue_new(void)
{
	return calloc(1, sizeof(struct queue));
}

void queue_free(struct queue *q)
{
	for (size_t i = 0; i < q->count; i++)
		if (q->heap[i].what == SIM_EVENT_DELIVER)
			free(q->heap[i].message);
	free(q->heap);
	free(q);
}

static bool sooner(const struct sim_event *a, const struct sim_event *b)
{
	return a->at != b->at ? a->at < b->at : a->order < b->order;
}

void queue_put(struct queue *q, const struct sim_event *h)
{
	struct sim_event it = *h;
	size_t i;

	if (q->count == q->cap) {
		q->cap = q->cap ? q->cap * 2 : 1024;
		q->heap = realloc(q->heap, q->cap * sizeof(*q->heap));
		if (!q->heap)
			abort();
	}
	it.order = q->order++;
	/* Four children a parent: half as many levels, and they share cache lines. */
	for (i = q->count++; i > 0 && sooner(&it, &q->heap[(i - 1) / 4]); i = (i - 1) / 4)
		q->heap[i] = q->heap[(i - 1) / 4];
	q->heap[i] = it;
}

static size_t soonest_child(const struct queue *q, size_t parent)
{
	size_t first = 4 * parent + 1, best = first;

	for (size_t i = first + 1; i < first + 4 && i < q->count; i++)
		if (sooner(&q->heap[i], &q->heap[best]))
			best = i;
	return best;
}

bool queue_take(struct queue *q, us_t until, struct sim_event *ret)
{
	struct sim_event last;
	size_t i = 0;

	if (q->count == 0 || q->heap[0].at > until)
		return false;

	*ret = q->heap[0];
	last = q->heap[--q->count];
	while (4 * i + 1 < q->count) {
		size_t child = soonest_child(q, i);

		if (!sooner(&q->heap[child], &last))
			break;
		q->heap[i] = q->heap[child];
		i = child;
	}
	q->heap[i] = last;
	return true;
}
