/* SPDX-License-Identifier: GPL-2.0-or-later */
/* work-queue - see work-queue.h */
#include "host/repair/work-queue.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

static int compare_work_item_keys(const void *a, const void *b)
{
	const struct work_item *x = a, *y = b;

	return strcmp(x->key, y->key);
}

static void free_work_item(struct work_queue *q, struct work_item *item)
{
	(void)tdelete(item, &q->by_key, compare_work_item_keys);
	free(item->key);
	free(item);
}

void work_queue_clear(struct work_queue *q)
{
	for (size_t i = 0; i < q->n; i++)
		free_work_item(q, q->v[i]);
	free(q->v);
	*q = (struct work_queue){ 0 };
}

static void schedule_work_item(struct work_item *item, int64_t at)
{
	if (at < item->due)
		item->due = at;
}

void work_queue_add(struct work_queue *q, const char *key, int64_t now)
{
	const struct work_item wanted = { .key = (char *)(uintptr_t)key };
	struct work_item **found = tfind(&wanted, &q->by_key, compare_work_item_keys);
	struct work_item *item = found ? *found : xcalloc(1, sizeof(*item));

	if (!found) {
		item->key = xstrdup(key);
		item->due = WORK_NEVER;
		(void)xcheck_alloc(tsearch(item, &q->by_key, compare_work_item_keys));
		q->v = array_grow(q->v, q->n, &q->capacity, sizeof(struct work_item *));
		q->v[q->n++] = item;
	}
	item->was_added = true;
	schedule_work_item(item, now);
}

void work_queue_forget_repairs(struct work_queue *q)
{
	for (size_t i = 0; i < q->n; i++)
		q->v[i]->hold_until = q->v[i]->history_expires_at = 0;
}

static int64_t get_work_item_due_time(const struct work_item *item)
{
	return item->is_running		      ? WORK_NEVER
	       : item->due < item->hold_until ? item->hold_until
					      : item->due;
}

int64_t work_queue_next_due(struct work_queue *q, int64_t now)
{
	int64_t next = WORK_NEVER;
	size_t n = 0;

	for (size_t i = 0; i < q->n; i++) {
		struct work_item *item = q->v[i];

		if (!item->is_running && item->due == WORK_NEVER &&
		    item->history_expires_at <= now) {
			free_work_item(q, item);
			continue;
		}
		q->v[n++] = item;
		if (get_work_item_due_time(item) < next)
			next = get_work_item_due_time(item);
	}
	q->n = n;

	return next;
}

struct work_item *work_queue_take_due_item(struct work_queue *q, int64_t now)
{
	struct work_item *first = NULL;

	for (size_t i = 0; i < q->n; i++)
		if (get_work_item_due_time(q->v[i]) <= now &&
		    (!first || get_work_item_due_time(q->v[i]) < get_work_item_due_time(first)))
			first = q->v[i];
	if (first) {
		first->is_running = true;
		first->is_retry = !first->was_added;
		first->was_added = false;
		first->due = WORK_NEVER;
	}

	return first;
}

/* Counts a repeated repair for the rate limit.  Return: whether the limit starts to apply now. */
static bool count_repair_for_rate_limit(struct work_item *item, uint64_t repair, int64_t now)
{
	bool is_repeated = false;
	int64_t hold_ms = 0;

	if (now >= item->history_expires_at) {
		memset(item->recent, 0, sizeof(item->recent));
		item->repeats = 0;
	}
	for (size_t i = 0; i < WORK_RECENT; i++)
		is_repeated |= item->recent[i] == repair;
	if (is_repeated) {
		item->repeats++;
		for (unsigned int i = WORK_REPEATS_FREE;
		     i < item->repeats && hold_ms < WORK_HOLD_LAST_MS; i++)
			hold_ms = hold_ms ? 2 * hold_ms : WORK_HOLD_FIRST_MS;
	} else {
		memmove(item->recent + 1, item->recent, sizeof(item->recent) - sizeof(repair));
		item->recent[0] = repair;
	}
	item->hold_until = now + (hold_ms < WORK_HOLD_LAST_MS ? hold_ms : WORK_HOLD_LAST_MS);
	item->history_expires_at = item->hold_until + WORK_CALM_MS;

	return is_repeated && item->repeats == WORK_REPEATS_FREE + 1;
}

struct work_news work_queue_finish_item(struct work_item *item, const struct work_outcome *outcome,
					int64_t now)
{
	struct work_news news = { 0 };

	item->is_running = false;
	if (outcome->was_busy) {
		item->was_added |= !item->is_retry;
		schedule_work_item(item, now + WORK_BUSY_MS);
		return news;
	}
	if (outcome->repair)
		news.is_now_limited = count_repair_for_rate_limit(item, outcome->repair, now);
	/* A failing repair may itself cause the notification that cuts its backoff short. */
	else if (outcome->failure && !item->is_retry)
		(void)count_repair_for_rate_limit(item, outcome->failure, now);
	/*
	 * A first failure is not reported: it is often a race with another program that edits
	 * rules.
	 */
	if (item->retry_ms > 0) {
		news.is_new_failure = outcome->failure && outcome->failure != item->failure;
		item->failure = outcome->failure;
	}
	if (!outcome->failure) {
		item->retry_ms = 0;
		return news;
	}
	item->retry_ms = item->retry_ms ? 2 * item->retry_ms : WORK_RETRY_FIRST_MS;
	if (item->retry_ms > WORK_RETRY_LAST_MS)
		item->retry_ms = WORK_RETRY_LAST_MS;
	schedule_work_item(item, now + item->retry_ms);

	return news;
}
