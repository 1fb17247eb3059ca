/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint_count_query_test - querying each node for its container count, and validation of the
 * replies
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/overlay_nodes.h"

#include "overlay/rows/endpoint-count-query.h"
#include "overlay/rows/endpoint-row.h"
#include "overlay/rows/row.pb.h"

static const struct network_id network = { "a network" };

/* A node's pending query, which it answers outside the event callback. */
static struct endpoint_count_request asked[NODES];
static uint32_t containers[NODES];

static void attach_module(struct node *n)
{
	n->more = endpoint_counts_new(n->gossip);
	assert_non_null(n->more);
	assert_int_equal(gossip_attach_module(n->gossip, &endpoint_counts_ops, n->more, NULL), 0);
}

static void detach_module(struct node *n)
{
	endpoint_counts_free(n->more);
}

static void record_query(struct node *n, const struct event *ev)
{
	if (ev->kind == EVENT_COUNT_REQUEST)
		asked[n->index] = *(const struct endpoint_count_request *)ev->payload;
}

static int set_up_counts(void **state)
{
	plug = (struct plug){ .in = attach_module, .out = detach_module, .event = record_query };
	memset(asked, 0, sizeof(asked));
	memset(containers, 0, sizeof(containers));

	return set_up(state);
}

static void reply_to_all(void)
{
	for (int i = 0; i < NODES; i++) {
		struct endpoint_info one = { .container_or_endpoint_id = "first" };

		if (asked[i].request_id == 0)
			continue;
		assert_true(network_id_equal(&asked[i].network, &network));
		endpoint_count_reply(nodes[i].more, &asked[i], containers[i],
				     containers[i] ? &one : NULL);
		asked[i].request_id = 0;
	}
}

static void query_and_reply(ms_t time)
{
	for (ms_t end = now + time; now < end;) {
		run(STEP);
		reply_to_all();
	}
	run(STEP);
}

static const struct endpoint_count *counted_of(const struct count_query *of, int i)
{
	struct node_id id;
	size_t n;
	const struct endpoint_count *list = endpoint_count_results(of, &n);

	node_id_of_key(nodes[i].self.key, &id);
	for (size_t at = 0; at < n; at++)
		if (node_id_equal(&list[at].node, &id))
			return &list[at];

	return NULL;
}

static void every_node_answers_with_its_number_of_containers(void **state)
{
	struct endpoint_info t;
	struct count_query *of;

	(void)state;
	containers[1] = 2;
	of = endpoint_count_start(nodes[0].more, &network, now);
	assert_non_null(of);
	assert_null(counted_of(of, 0));
	assert_false(counted_of(of, 1)->answered);
	query_and_reply(STEP * 2);
	assert_true(counted_of(of, 1)->answered);
	assert_int_equal(counted_of(of, 1)->n_containers, 2);
	assert_true(endpoint_decode_row(counted_of(of, 1)->sample_row, &t));
	assert_string_equal(t.container_or_endpoint_id, "first");
	assert_true(counted_of(of, 2)->answered);
	assert_int_equal(counted_of(of, 2)->n_containers, 0);
	assert_int_equal(nodes[0].heard[EVENT_COUNT_REPLY], 2);
	endpoint_count_free(of);
}

static void a_silent_node_is_queried_again(void **state)
{
	struct count_query *of, *other;

	(void)state;
	nodes[2].drops_input = true;
	of = endpoint_count_start(nodes[0].more, &network, now);
	other = endpoint_count_start(nodes[0].more, &network, now);
	query_and_reply(STEP * 2);
	assert_false(counted_of(of, 2)->answered);
	nodes[2].drops_input = false;
	query_and_reply(3 * COUNT_RETRY_MS);
	assert_true(counted_of(of, 2)->answered);
	assert_true(counted_of(other, 2)->answered);
	endpoint_count_free(of);
	endpoint_count_free(other);
}

static void a_node_that_left_has_no_containers(void **state)
{
	struct count_query *of;

	(void)state;
	nodes[2].drops_input = true;
	of = endpoint_count_start(nodes[0].more, &network, now);
	gossip_leave_cluster(nodes[2].gossip, now);
	run(1000);
	assert_true(counted_of(of, 2)->answered);
	assert_int_equal(counted_of(of, 2)->n_containers, 0);
	endpoint_count_free(of);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(every_node_answers_with_its_number_of_containers,
						set_up_counts, tear_down),
		cmocka_unit_test_setup_teardown(a_silent_node_is_queried_again, set_up_counts,
						tear_down),
		cmocka_unit_test_setup_teardown(a_node_that_left_has_no_containers, set_up_counts,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
