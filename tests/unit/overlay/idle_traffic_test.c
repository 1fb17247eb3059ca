/* SPDX-License-Identifier: GPL-2.0-or-later */
/* idle_traffic_test - traffic volume of an idle cluster */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/overlay_nodes.h"

/* Besides the rows that these nodes have, netd synchronizes two more tables. */
static uint64_t any_root(void *self, const struct node_id *peer)
{
	(void)self;
	(void)peer;

	return 0x123456789abcdef0U;
}

static void ignore_peer(void *self, const struct origin *o, bool equal, ms_t at)
{
	(void)self;
	(void)o;
	(void)at;
	assert_true(equal);
}

static const struct module_ops table_ops = { .name = "table",
					     .digest = any_root,
					     .on_peer_digest = ignore_peer };

static void attach_tables(struct node *n)
{
	for (int i = 0; i < 2; i++)
		assert_int_equal(gossip_attach_module(n->gossip, &table_ops, n, NULL), 0);
}

static int set_up_tables(void **state)
{
	plug = (struct plug){ .in = attach_tables };

	return set_up(state);
}

static void idle_traffic_is_one_minimal_ping_and_ack_per_second(void **state)
{
	const unsigned int seconds = 60;
	uint64_t before;

	(void)state;
	run(30 * 1000);
	before = posted;
	run(seconds * 1000);
	assert_in_range(posted - before, 1, 2 * FRAME_MIN * NODES * seconds);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(idle_traffic_is_one_minimal_ping_and_ack_per_second,
						set_up_tables, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
