/* SPDX-License-Identifier: GPL-2.0-or-later */
/* work_queue_test - scheduling, retries and rate limiting of the repair work queue */
#include "host/repair/work-queue.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"

static const struct work_outcome nothing, busy = { .was_lock_busy = true },
					  repaired = { .repair_hash = 1 },
					  failed = { .failure_hash = 1 };

/* Runs the item @key, which must be the next one due at @now. */
static struct work_log_events run_item(struct work_queue *q, const char *key,
				       const struct work_outcome *outcome, int64_t now)
{
	struct work_item *item = work_queue_take_due_item(q, now);

	assert_non_null(item);
	assert_string_equal(item->key, key);

	return work_queue_finish_item(item, outcome, now);
}

static void an_item_is_queued_once_and_freed_when_it_is_done(void **)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };

	work_queue_add(&q, "a", 1);
	work_queue_add(&q, "b", 2);
	work_queue_add(&q, "a", 3);
	run_item(&q, "a", &nothing, 3);
	run_item(&q, "b", &nothing, 3);
	assert_int_equal(work_queue_next_due(&q, 3), WORK_NEVER);
	assert_int_equal(q.count, 0);
}

static void an_item_that_is_added_while_it_runs_is_due_afterwards(void **)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };
	struct work_item *item;

	work_queue_add(&q, "a", 0);
	item = work_queue_take_due_item(&q, 0);
	work_queue_add(&q, "a", 1);
	assert_null(work_queue_take_due_item(&q, 2));
	assert_int_equal(work_queue_next_due(&q, 2), WORK_NEVER);
	(void)work_queue_finish_item(item, &nothing, 3);
	run_item(&q, "a", &nothing, 3);
}

static void a_busy_item_does_not_block_others(void **)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };

	work_queue_add(&q, "a", 0);
	work_queue_add(&q, "b", 0);
	run_item(&q, "a", &busy, 0);
	run_item(&q, "b", &nothing, 0);
	assert_int_equal(work_queue_next_due(&q, 0), WORK_BUSY_MS);
}

static void a_failed_item_is_retried_forever_and_reported_once(void **)
{
	static const int backoff_s[] = { 1, 2, 4, 8, 16, 32, 60, 60, 60, 60 };
	AUTO(work_queue_clear) struct work_queue q = { 0 };
	int64_t now = 0;

	work_queue_add(&q, "a", now);
	for (size_t i = 0; i < sizeof(backoff_s) / sizeof(*backoff_s); i++) {
		assert_int_equal(run_item(&q, "a", &failed, now).is_new_failure, i == 1);
		work_queue_add(&q, "other", now);
		run_item(&q, "other", &nothing, now);
		assert_int_equal(work_queue_next_due(&q, now), now + backoff_s[i] * 1000);
		now += backoff_s[i] * 1000;
	}
	assert_true(
		run_item(&q, "a", &(struct work_outcome){ .failure_hash = 2 }, now).is_new_failure);
	work_queue_add(&q, "a", now + 1);
	run_item(&q, "a", &repaired, now + 1);
	assert_int_equal(work_queue_next_due(&q, now + 1), WORK_NEVER);
}

/* Requeue the item after each run, for ten minutes.  Return: the number of runs. */
static int count_runs(const struct work_outcome outcomes[2], int *ret_reports)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };
	int runs = 0;

	*ret_reports = 0;
	work_queue_add(&q, "a", 0);
	for (int64_t now = 0; now < 600000; now = work_queue_next_due(&q, now)) {
		*ret_reports += run_item(&q, "a", &outcomes[runs++ % 2], now).is_now_rate_limited;
		work_queue_add(&q, "a", now + 100);
	}

	return runs;
}

static void a_repair_loop_is_rate_limited_and_reported_once(void **)
{
	int reports;

	assert_in_range(count_runs((struct work_outcome[]){ repaired, repaired }, &reports), 20,
			35);
	assert_int_equal(reports, 1);
	assert_in_range(count_runs((struct work_outcome[]){ repaired, { .repair_hash = 2 } },
				   &reports),
			20, 35);
	assert_int_equal(reports, 1);
}

static void a_failure_that_triggers_itself_is_limited(void **)
{
	int reports;

	assert_in_range(count_runs((struct work_outcome[]){ failed, failed }, &reports), 20, 35);
	assert_int_equal(reports, 0);
}

static void different_and_rare_repairs_are_not_limited(void **)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };

	for (int64_t i = 1; i < 50; i++) {
		work_queue_add(&q, "a", i);
		run_item(&q, "a", &(struct work_outcome){ .repair_hash = (uint64_t)i }, i);
	}
	for (int64_t now = 100; now < 50 * WORK_CALM_MS; now += WORK_CALM_MS) {
		work_queue_add(&q, "a", now);
		assert_false(run_item(&q, "a", &repaired, now).is_now_rate_limited);
	}
}

static void repairs_that_follow_updates_are_not_limited(void **)
{
	AUTO(work_queue_clear) struct work_queue q = { 0 };

	for (int64_t now = 1; now < 50; now++) {
		work_queue_forget_repairs(&q);
		work_queue_add(&q, "a", now);
		assert_false(run_item(&q, "a", &repaired, now).is_now_rate_limited);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_item_is_queued_once_and_freed_when_it_is_done),
		cmocka_unit_test(an_item_that_is_added_while_it_runs_is_due_afterwards),
		cmocka_unit_test(a_busy_item_does_not_block_others),
		cmocka_unit_test(a_failed_item_is_retried_forever_and_reported_once),
		cmocka_unit_test(a_repair_loop_is_rate_limited_and_reported_once),
		cmocka_unit_test(a_failure_that_triggers_itself_is_limited),
		cmocka_unit_test(different_and_rare_repairs_are_not_limited),
		cmocka_unit_test(repairs_that_follow_updates_are_not_limited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
