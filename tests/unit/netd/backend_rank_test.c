/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * backend_rank_test - which tasks of a service get connections while nodes are suspect or health
 * checks fail
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "netd/services/backend-rank.h"

static uint8_t rank_of(struct rank_task t)
{
	struct lb_task ret;

	backend_rank_compute(&t, &ret);

	return ret.vip_rank;
}

static enum lb_keeps kept_connections(struct rank_task t)
{
	struct lb_task ret;

	backend_rank_compute(&t, &ret);

	return ret.kept_flows;
}

#define TASK(...) ((struct rank_task){ __VA_ARGS__ })

/* ---- ranks ------------------------------------------------------------------------ */

static void tasks_are_tried_in_rank_order(void **state)
{
	const struct rank_task in_order[] = {
		TASK(.draining = false),
		TASK(.draining = true),
		TASK(.node_is_suspect = true),
		TASK(.node_is_suspect = true, .draining = true),
		TASK(.health_is_failing = true),
		TASK(.health_is_failing = true, .draining = true),
		TASK(.health_is_failing = true, .node_is_suspect = true),
		TASK(.node_is_dead = true),
	};

	(void)state;
	for (size_t i = 1; i < ARRAY_SIZE(in_order); i++)
		assert_true(rank_of(in_order[i - 1]) < rank_of(in_order[i]));
}

static void dead_nodes_and_starting_tasks_get_no_connections(void **state)
{
	(void)state;
	assert_int_equal(rank_of(TASK(.node_is_dead = true)), LB_RANK_NONE);
	assert_int_equal(rank_of(TASK(.health_is_starting = true)), LB_RANK_NONE);
	assert_int_equal(rank_of(TASK(.node_is_dead = true, .health_is_failing = true)),
			 LB_RANK_NONE);
}

static void kept_connections_depend_on_the_task_state(void **state)
{
	(void)state;
	assert_int_equal(kept_connections(TASK(.draining = true)), LB_KEEPS_ALL);
	assert_int_equal(kept_connections(TASK(.draining = true, .stopping = true)), LB_KEEPS_TCP);
	assert_int_equal(kept_connections(TASK(.node_is_suspect = true)), LB_KEEPS_ANSWERED);
	assert_int_equal(kept_connections(TASK(.node_is_dead = true)), LB_KEEPS_TCP);
	assert_int_equal(kept_connections(TASK(.health_is_failing = true, .node_is_suspect = true)),
			 LB_KEEPS_TCP);
}

/* ---- suspect hold-down ----------------------------------------------------- */

static void a_suspicion_that_is_refuted_at_once_changes_nothing(void **state)
{
	struct holddown d = { 0 };

	(void)state;
	assert_false(backend_holddown_set_suspected(&d, true));
	assert_false(d.tasks_are_excluded);
	assert_false(backend_holddown_set_suspected(&d, false));
	assert_false(backend_holddown_expire(&d));
	assert_int_equal(d.false_alarms, 0);
}

static void a_suspect_is_excluded_after_a_delay_and_restored_immediately(void **state)
{
	struct holddown d = { 0 };

	(void)state;
	(void)backend_holddown_set_suspected(&d, true);
	assert_int_equal(backend_holddown_ms(&d), HOLDDOWN_FIRST_MS);
	assert_true(backend_holddown_expire(&d) && d.tasks_are_excluded);
	assert_true(backend_holddown_set_suspected(&d, false));
	assert_false(d.tasks_are_excluded);
	assert_int_equal(backend_holddown_ms(&d), HOLDDOWN_RESET_MS);
}

static void a_repeatedly_suspected_node_is_excluded_part_of_the_time(void **state)
{
	const uint32_t refuted_after = 3000; /* ms; suspect for the rest of the time */
	struct holddown d = { 0 };
	int changes = 0;

	(void)state;
	for (int i = 0; i < 100; i++) {
		(void)backend_holddown_set_suspected(&d, true);
		if (backend_holddown_ms(&d) < refuted_after)
			changes += backend_holddown_expire(&d);
		changes += backend_holddown_set_suspected(&d, false);
	}
	/* The node was excluded needlessly after 0.5, 1 and 2 s. */
	assert_int_equal(changes, 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tasks_are_tried_in_rank_order),
		cmocka_unit_test(dead_nodes_and_starting_tasks_get_no_connections),
		cmocka_unit_test(kept_connections_depend_on_the_task_state),
		cmocka_unit_test(a_suspicion_that_is_refuted_at_once_changes_nothing),
		cmocka_unit_test(a_suspect_is_excluded_after_a_delay_and_restored_immediately),
		cmocka_unit_test(a_repeatedly_suspected_node_is_excluded_part_of_the_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
