/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dataplane_ack_test - acknowledgements that an owner's rows are programmed in the members' kernels
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/overlay_nodes.h"

#include "overlay/base/bytes.h"
#include "overlay/rows/dataplane-ack.h"
#include "overlay/rows/row.pb.h"

static const struct network_id network = { "a network" };

static void attach_module(struct node *n)
{
	n->more = dataplane_ack_new(n->gossip, n->rows);
	assert_non_null(n->more);
	assert_int_equal(gossip_attach_module(n->gossip, &dataplane_ack_ops, n->more, NULL), 0);
}

static void detach_module(struct node *n)
{
	dataplane_ack_free(n->more);
}

/* All nodes are in the network, and node 0 has published a row in it. */
static int set_up_network(void **state)
{
	const struct row_content text = { .kind = ROW_SERVICE,
					  .key_len = 3,
					  .key = (const uint8_t *)"web" };

	plug = (struct plug){ attach_module, detach_module };
	set_up(state);
	for (int i = 0; i < NODES; i++)
		assert_int_equal(rows_join_network(nodes[i].rows, &network, now, NULL), 0);
	run(3000);
	assert_int_equal(rows_put_own(nodes[0].rows, &network, &text, now, NULL), 0);
	run(STEP * 2);

	return 0;
}

static struct node_id id_of(int i)
{
	struct node_id id;

	node_id_of_key(nodes[i].self.key, &id);

	return id;
}

static uint64_t version(void)
{
	return rows_own_latest_version(nodes[0].rows, &network);
}

static bool acked_by_all(void)
{
	return dataplane_ack_received_from_all(nodes[0].more, &network, version());
}

static void say(int i, uint64_t what)
{
	const struct node_id owner = id_of(0);

	dataplane_ack_send(nodes[i].more, &network, &owner, what, now);
}

static unsigned int heard(void)
{
	return nodes[0].heard[EVENT_DATAPLANE_ACK];
}

static void the_owner_gets_an_acknowledgement_from_each_member(void **state)
{
	(void)state;
	assert_true(version() > 0 && !acked_by_all());
	say(1, version());
	assert_true(gossip_next_deadline(nodes[1].gossip) <= now);
	run(STEP);
	assert_true(heard() == 1 && !acked_by_all());
	say(2, version());
	run(STEP);
	assert_true(heard() == 2 && acked_by_all());
	assert_false(dataplane_ack_received_from_all(nodes[0].more, &network, version() + 1));
}

static void an_acknowledgement_includes_all_earlier_versions(void **state)
{
	(void)state;
	say(1, version());
	run(STEP);
	say(1, version() - 1);
	run(STEP);
	assert_int_equal(heard(), 1);
	say(2, version() - 1);
	say(2, version());
	run(STEP);
	assert_true(heard() == 2 && acked_by_all());
}

static void the_owner_does_not_wait_for_a_dead_member(void **state)
{
	(void)state;
	say(1, version());
	run(STEP);
	assert_false(acked_by_all());
	stop_node(2);
	run(40000);
	assert_true(acked_by_all());
}

/* Inject a TLV with arbitrary content from node 1. */
static void inject_ack(const uint8_t *entries, pb_size_t len)
{
	struct origin o = { .sender = { .id = id_of(1), .addr = nodes[1].self.addr } };
	row_Programmed m = { .entries.size = len };
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	memcpy(m.entries.bytes, entries, len);
	assert_true(tlv_put_protobuf(&w, TLV_DATAPLANE_ACK, row_Programmed_fields, &m));
	gossip_receive(nodes[0].gossip, &o, buf, w.len, now);
}

static void an_invalid_acknowledgement_is_ignored(void **state)
{
	uint8_t entry[NETWORK_ID_LEN + 8];
	uint64_t bad = gossip_counters(nodes[0].gossip)->bad_tlv;

	(void)state;
	memcpy(entry, network.bytes, NETWORK_ID_LEN);
	put_le64(entry + NETWORK_ID_LEN, version() + 1); /* not published yet */
	inject_ack(entry, sizeof(entry));
	entry[0]++; /* a network without members */
	put_le64(entry + NETWORK_ID_LEN, 0);
	inject_ack(entry, sizeof(entry));
	assert_int_equal(heard(), 0);
	assert_true(gossip_counters(nodes[0].gossip)->bad_tlv == bad);
	inject_ack(entry, sizeof(entry) - 1);
	assert_true(gossip_counters(nodes[0].gossip)->bad_tlv == bad + 1);
}

static void a_node_outside_the_network_sends_no_acknowledgement(void **state)
{
	(void)state;
	rows_leave_network(nodes[2].rows, &network, now);
	run(STEP * 4);
	say(2, version());
	assert_false(dataplane_ack_received_from_all(nodes[2].more, &network, 0));
	say(1, version());
	run(STEP);
	assert_true(heard() == 1 && acked_by_all());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_owner_gets_an_acknowledgement_from_each_member,
						set_up_network, tear_down),
		cmocka_unit_test_setup_teardown(an_acknowledgement_includes_all_earlier_versions,
						set_up_network, tear_down),
		cmocka_unit_test_setup_teardown(the_owner_does_not_wait_for_a_dead_member,
						set_up_network, tear_down),
		cmocka_unit_test_setup_teardown(an_invalid_acknowledgement_is_ignored,
						set_up_network, tear_down),
		cmocka_unit_test_setup_teardown(a_node_outside_the_network_sends_no_acknowledgement,
						set_up_network, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
