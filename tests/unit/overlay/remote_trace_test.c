/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote_trace_test - asking a remote node how far a packet got */
#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/overlay_nodes.h"

#include "overlay/rows/remote-trace.h"

static struct trace_report asked, heard;

static void attach_module(struct node *n)
{
	n->more = remote_trace_new(n->gossip);
	assert_non_null(n->more);
	assert_int_equal(gossip_attach_module(n->gossip, &remote_trace_ops, n->more, NULL), 0);
}

static void detach_module(struct node *n)
{
	remote_trace_free(n->more);
}

static void record_report(struct node *n, const struct event *ev)
{
	if (ev->kind == EVENT_TRACE_REQUEST)
		asked = *(const struct trace_report *)ev->payload;
	else if (ev->kind == EVENT_TRACE_REPLY)
		heard = *(const struct trace_report *)ev->payload;
	(void)n;
}

static int set_up_trace(void **state)
{
	plug = (struct plug){ .in = attach_module, .out = detach_module, .event = record_report };
	asked = heard = (struct trace_report){ 0 };

	return set_up(state);
}

static struct peer peer_of(int i)
{
	struct node_id id;
	const struct members *t = gossip_members(nodes[0].gossip);

	node_id_of_key(nodes[i].self.key, &id);

	return member_peer(members_at(t, members_find(t, &id)));
}

static void a_node_reports_which_rule_dropped_the_packet(void **state)
{
	struct trace_report s = { .peer = peer_of(1),
				  .trace_id = 7,
				  .family = AF_INET6,
				  .proto = IPPROTO_TCP,
				  .seq = 0x01020304,
				  .sport = 0x1234,
				  .dport = 0x5000 };

	(void)state;
	remote_trace_send_request(nodes[0].more, &s);
	run(STEP * 2);
	assert_int_equal(nodes[1].heard[EVENT_TRACE_REQUEST], 1);
	assert_int_equal(nodes[2].heard[EVENT_TRACE_REQUEST], 0);
	assert_int_equal(asked.trace_id, 7);
	assert_int_equal(asked.family, AF_INET6);
	assert_int_equal(asked.seq, s.seq);
	assert_int_equal(asked.sport, s.sport);
	assert_int_equal(asked.dport, s.dport);
	assert_string_equal(asked.table, "");

	asked.stage = TRACE_STAGE_IN_TUNNEL;
	asked.by_chain_policy = asked.is_inside_vxlan = true;
	asked.table_family = 2;
	snprintf(asked.table, sizeof(asked.table), "filter");
	snprintf(asked.chain, sizeof(asked.chain), "INPUT");
	remote_trace_send_reply(nodes[1].more, &asked);
	run(STEP * 2);
	assert_int_equal(nodes[0].heard[EVENT_TRACE_REPLY], 1);
	assert_int_equal(heard.trace_id, 7);
	assert_int_equal(heard.stage, TRACE_STAGE_IN_TUNNEL);
	assert_true(heard.by_chain_policy && heard.is_inside_vxlan &&
		    !heard.dropped_packet_is_reply && !heard.is_locally_generated);
	assert_int_equal(heard.table_family, 2);
	assert_string_equal(heard.table, "filter");
	assert_string_equal(heard.chain, "INPUT");
}

static void an_invalid_request_is_dropped(void **state)
{
	struct trace_report s = { .peer = peer_of(1), .trace_id = 1, .proto = IPPROTO_ICMP };

	(void)state;
	remote_trace_send_request(nodes[0].more, &s);
	s.proto = IPPROTO_UDP;
	s.stage = TRACE_STAGES;
	remote_trace_send_request(nodes[0].more, &s);
	run(STEP * 2);
	assert_int_equal(nodes[1].heard[EVENT_TRACE_REQUEST], 0);
	assert_int_equal(gossip_counters(nodes[1].gossip)->bad_tlv, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_node_reports_which_rule_dropped_the_packet,
						set_up_trace, tear_down),
		cmocka_unit_test_setup_teardown(an_invalid_request_is_dropped, set_up_trace,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
