/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * work-queue - which repair is due when
 *
 * Pure: times are milliseconds of a monotonic clock that the caller reads.  An item is known by a key,
 * and is in the queue once, however often it is added.  It is never taken twice at a time: an item that
 * is added while it runs is due again when it has finished.
 *
 * A failed item stays queued, with exponential backoff.  An item that is added again and again, and
 * each time makes the same repair or fails, is held back for a growing time: something keeps undoing it.
 */
#ifndef WORK_QUEUE_H
#define WORK_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#define WORK_NEVER INT64_MAX

#define WORK_BUSY_MS	    100
#define WORK_RETRY_FIRST_MS 1000
#define WORK_RETRY_LAST_MS  60000
#define WORK_REPEATS_FREE   5 /* repetitions of a repair that are not held back */
#define WORK_HOLD_FIRST_MS  1000
#define WORK_HOLD_LAST_MS   30000
#define WORK_CALM_MS 10000 /* without a repair after the hold: the repetitions are forgotten */
#define WORK_RECENT  4	   /* different repairs that are remembered for an item */

struct work_item {
	char *key;
	int64_t due_ms;	       /* WORK_NEVER: not queued */
	int64_t not_before_ms; /* it is not due before this */
	bool is_running;
	bool was_added_since_taken,
		is_retry;      /* added since it was last taken; running only as a retry */
	int backoff_ms;	       /* the last backoff; 0: it has not failed */
	uint64_t failure_hash; /* hash of the last reported failure, 0: none */
	uint64_t recent_repair_hashes[WORK_RECENT]; /* hashes of the last repairs */
	unsigned int n_repeated_repairs;
	int64_t history_expires_at; /* when @recent_repair_hashes and @n_repeated_repairs expire */
};

struct work_queue {
	struct work_item **items;
	size_t count, capacity;
	void *by_key; /* of tsearch() */
};

/* The outcome of one run.  Repair and failure are hashes of their descriptions; 0: none. */
struct work_outcome {
	bool was_lock_busy; /* a lock was held, so it did not start */
	uint64_t repair_hash, failure_hash;
};

/* What the caller should log after a run. */
struct work_log_events {
	bool is_new_failure;	  /* it failed again, for a reason not yet reported */
	bool is_now_rate_limited; /* it is rate limited from now on */
};

void work_queue_clear(struct work_queue *q);

/* Makes the item due at once, unless it is held back.  Also cuts a backoff short. */
void work_queue_add(struct work_queue *q, const char *key, int64_t now);

/* Ends all holds, and forgets the earlier repairs: the next one is no repetition of them. */
void work_queue_forget_repairs(struct work_queue *q);

/* When the next item is due; WORK_NEVER: none is waiting.  Frees items with nothing to remember. */
int64_t work_queue_next_due(struct work_queue *q, int64_t now);

/* Takes the item that has been due longest.  Return: valid until work_queue_finish_item(); NULL: none. */
struct work_item *work_queue_take_due_item(struct work_queue *q, int64_t now);

struct work_log_events work_queue_finish_item(struct work_item *item,
					      const struct work_outcome *outcome, int64_t now);

#endif
