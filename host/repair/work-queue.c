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
	for (size_t i = 0; i < q->count; i++)
		free_work_item(q, q->items[i]);
	free(q->items);
	*q = (struct work_queue){ 0 };
}

static void schedule_work_item(struct work_item *item, int64_t due_ms)
{
	if (due_ms < item->due_ms)
		item->due_ms = due_ms;
}

void work_queue_add(struct work_queue *q, const char *key, int64_t now)
{
	const struct work_item wanted = { .key = (char *)(uintptr_t)key };
	struct work_item **found = tfind(&wanted, &q->by_key, compare_work_item_keys);
	struct work_item *item = found ? *found : xcalloc(1, sizeof(*item));

	if (!found) {
		item->key = xstrdup(key);
		item->due_ms = WORK_NEVER;
		(void)xcheck_alloc(tsearch(item, &q->by_key, compare_work_item_keys));
		q->items = array_grow(q->items, q->count, &q->capacity, sizeof(struct work_item *));
		q->items[q->count++] = item;
	}
	item->was_added_since_taken = true;
	schedule_work_item(item, now);
}

void work_queue_forget_repairs(struct work_queue *q)
{
	for (size_t i = 0; i < q->count; i++)
		q->items[i]->not_before_ms = q->items[i]->history_expires_at = 0;
}

static int64_t get_work_item_due_time(const struct work_item *item)
{
	if (item->is_running)
		return WORK_NEVER;
	if (item->due_ms < item->not_before_ms)
		return item->not_before_ms;
	return item->due_ms;
}

int64_t work_queue_next_due(struct work_queue *q, int64_t now)
{
	int64_t next = WORK_NEVER;
	size_t n = 0;

	for (size_t i = 0; i < q->count; i++) {
		struct work_item *item = q->items[i];

		if (!item->is_running && item->due_ms == WORK_NEVER &&
		    item->history_expires_at <= now) {
			free_work_item(q, item);
			continue;
		}
		q->items[n++] = item;
		if (get_work_item_due_time(item) < next)
			next = get_work_item_due_time(item);
	}
	q->count = n;

	return next;
}

struct work_item *work_queue_take_due_item(struct work_queue *q, int64_t now)
{
	struct work_item *first = NULL;

	for (size_t i = 0; i < q->count; i++)
		if (get_work_item_due_time(q->items[i]) <= now &&
		    (!first || get_work_item_due_time(q->items[i]) < get_work_item_due_time(first)))
			first = q->items[i];
	if (first) {
		first->is_running = true;
		first->is_retry = !first->was_added_since_taken;
		first->was_added_since_taken = false;
		first->due_ms = WORK_NEVER;
	}

	return first;
}

/* Counts a repeated repair for the rate limit.  Return: whether the limit starts to apply now. */
static bool count_repair_for_rate_limit(struct work_item *item, uint64_t repair_hash, int64_t now)
{
	bool is_repeated = false;
	int64_t hold_ms = 0;

	if (now >= item->history_expires_at) {
		memset(item->recent_repair_hashes, 0, sizeof(item->recent_repair_hashes));
		item->n_repeated_repairs = 0;
	}
	for (size_t i = 0; i < WORK_RECENT; i++)
		is_repeated |= item->recent_repair_hashes[i] == repair_hash;
	if (is_repeated) {
		item->n_repeated_repairs++;
		for (unsigned int i = WORK_REPEATS_FREE;
		     i < item->n_repeated_repairs && hold_ms < WORK_HOLD_LAST_MS; i++)
			hold_ms = hold_ms ? 2 * hold_ms : WORK_HOLD_FIRST_MS;
	} else {
		memmove(item->recent_repair_hashes + 1, item->recent_repair_hashes,
			sizeof(item->recent_repair_hashes) - sizeof(repair_hash));
		item->recent_repair_hashes[0] = repair_hash;
	}
	item->not_before_ms = now + (hold_ms < WORK_HOLD_LAST_MS ? hold_ms : WORK_HOLD_LAST_MS);
	item->history_expires_at = item->not_before_ms + WORK_CALM_MS;

	return is_repeated && item->n_repeated_repairs == WORK_REPEATS_FREE + 1;
}

struct work_log_events work_queue_finish_item(struct work_item *item,
					      const struct work_outcome *outcome, int64_t now)
{
	struct work_log_events log_events = { 0 };

	item->is_running = false;
	if (outcome->was_lock_busy) {
		item->was_added_since_taken |= !item->is_retry;
		schedule_work_item(item, now + WORK_BUSY_MS);
		return log_events;
	}
	if (outcome->repair_hash)
		log_events.is_now_rate_limited =
			count_repair_for_rate_limit(item, outcome->repair_hash, now);
	/* A failing repair may itself cause the notification that cuts its backoff short. */
	else if (outcome->failure_hash && !item->is_retry)
		(void)count_repair_for_rate_limit(item, outcome->failure_hash, now);
	/*
	 * A first failure is not reported: it is often a race with another program that edits
	 * rules.
	 */
	if (item->backoff_ms > 0) {
		log_events.is_new_failure = outcome->failure_hash &&
					    outcome->failure_hash != item->failure_hash;
		item->failure_hash = outcome->failure_hash;
	}
	if (!outcome->failure_hash) {
		item->backoff_ms = 0;
		return log_events;
	}
	item->backoff_ms = item->backoff_ms ? 2 * item->backoff_ms : WORK_RETRY_FIRST_MS;
	if (item->backoff_ms > WORK_RETRY_LAST_MS)
		item->backoff_ms = WORK_RETRY_LAST_MS;
	schedule_work_item(item, now + item->backoff_ms);

	return log_events;
}
