/* SPDX-License-Identifier: GPL-2.0-or-later */
/* swim_probe_test - SWIM failure detection: probe targets, timing, and unresponsive members */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <pb_decode.h>
#include <pb_encode.h>

#include "tests/unit/overlay_one_node.h"

/* Use settings under which only probes are sent after the first seconds. */
static struct world *quiet_world(struct person *p, uint16_t n)
{
	struct world *w = world_new(NULL);

	for (uint16_t i = 0; i < n; i++) {
		p[i] = person_of((uint16_t)(i + 1));
		world_join(w, &p[i]);
	}

	return w;
}

static const struct sent *find_sent(const struct world *w, unsigned int from, uint8_t kind,
				    unsigned int *at)
{
	for (unsigned int i = from; i < w->n_sent; i++)
		if (find_tlv(&w->sent[i], kind)) {
			*at = i;
			return &w->sent[i];
		}

	return NULL;
}

static unsigned int count_sent(const struct world *w, uint8_t kind, bool stream)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < w->n_sent; i++)
		n += w->sent[i].stream == stream && find_tlv(&w->sent[i], kind);

	return n;
}

static uint32_t ping_number(const struct sent *s)
{
	member_Ping m = member_Ping_init_zero;

	assert_true(tlv_decode_protobuf(find_tlv(s, TLV_PING), member_Ping_fields, &m));

	return m.nonce;
}

static void ack(struct world *w, const struct person *from, uint32_t number)
{
	member_Ping m = { .nonce = number, .root = members_root_hash(gossip_members(w->gossip)) };

	world_deliver(w, from, TLV_ACK, member_Ping_fields, &m);
}

static void nack(struct world *w, const struct person *from, uint32_t number)
{
	member_Nack m = { .nonce = number };

	world_deliver(w, from, TLV_NACK, member_Nack_fields, &m);
}

static const struct person *person_for_peer(const struct person *p, unsigned int n,
					    const struct peer *to)
{
	for (unsigned int i = 0; i < n; i++)
		if (node_id_equal(&p[i].id, &to->id))
			return &p[i];

	return NULL;
}

/* Advance the clock to the next ping.  Return: that ping. */
static const struct sent *next_ping(struct world *w)
{
	unsigned int at;

	w->n_sent = 0;
	while (!find_sent(w, 0, TLV_PING, &at)) {
		w->n_sent = 0;
		world_advance(w, gossip_next_deadline(w->gossip));
	}

	return find_sent(w, 0, TLV_PING, &at);
}

static void silence_causes_three_pings_then_indirect_probes_then_suspicion(void **state)
{
	struct person p[5];
	struct world *w = quiet_world(p, 5);
	const struct person *target;
	ms_t begin;

	(void)state;
	target = person_for_peer(p, 5, &next_ping(w)->to);
	begin = w->now;
	world_advance(w, begin + 499);
	assert_int_equal(count_sent(w, TLV_PING, false), 3);
	assert_int_equal(count_sent(w, TLV_PING_REQ, false), 0);
	world_advance(w, begin + 500);
	assert_int_equal(count_sent(w, TLV_PING_REQ, false), 3);
	assert_int_equal(count_sent(w, TLV_PING, true), 1);
	world_advance(w, begin + 999);
	assert_int_equal(world_state(w, target), MEMBER_ALIVE);
	world_advance(w, begin + 1000);
	assert_int_equal(world_state(w, target), MEMBER_SUSPECT);
	world_free(w);
}

static void an_ack_with_the_pings_number_ends_the_round(void **state)
{
	struct person p[2];
	struct world *w = quiet_world(p, 2);
	const struct sent *ping = next_ping(w);
	const struct person *target = person_for_peer(p, 2, &ping->to);

	(void)state;
	ack(w, target, ping_number(ping));
	world_advance(w, w->now + 999);
	assert_int_equal(count_sent(w, TLV_PING, false), 1);
	assert_int_equal(world_state(w, target), MEMBER_ALIVE);
	world_free(w);
}

static void an_ack_with_another_number_is_ignored(void **state)
{
	struct person p[2];
	struct world *w = quiet_world(p, 2);
	const struct sent *ping = next_ping(w);
	const struct person *target = person_for_peer(p, 2, &ping->to);

	(void)state;
	ack(w, target, ping_number(ping) + 1);
	world_advance(w, w->now + 1000);
	assert_int_equal(world_state(w, target), MEMBER_SUSPECT);
	world_free(w);
}

/* Run a failed probe round in which @nacks of the three relays send a nack. */
static unsigned int health_after(unsigned int nacks)
{
	struct person p[5];
	struct world *w = quiet_world(p, 5);
	const struct sent *ping = next_ping(w);
	uint32_t number = ping_number(ping);
	ms_t begin = w->now;

	world_advance(w, begin + 500);
	for (unsigned int i = 0; i < nacks; i++)
		nack(w, &p[i], number);
	world_advance(w, begin + 1000);

	/*
	 * The next round reveals the health score: its pings are (health + 1) * 500 / 3 ms apart.
	 */
	w->n_sent = 0;
	begin = w->now;
	while (count_sent(w, TLV_PING_REQ, false) == 0)
		world_advance(w, gossip_next_deadline(w->gossip));
	begin = w->now - begin;
	world_free(w);

	return (unsigned int)((begin + 250) / 500) - 1;
}

static void missing_nacks_count_against_the_health_of_this_node(void **state)
{
	(void)state;
	assert_int_equal(health_after(3), 0);
	assert_int_equal(health_after(2), 1);
	assert_int_equal(health_after(0), 3);
}

static void a_relay_pings_and_sends_a_nack_at_80_percent(void **state)
{
	struct person p[3];
	struct world *w = quiet_world(p, 3);
	member_PingReq req = { .nonce = 77, .nack = true };
	ms_t begin = w->now;
	unsigned int at;

	(void)state;
	memcpy(req.target, p[1].id.bytes, NODE_ID_LEN);
	w->n_sent = 0;
	world_deliver(w, &p[0], TLV_PING_REQ, member_PingReq_fields, &req);
	assert_true(node_id_equal(&find_sent(w, 0, TLV_PING, &at)->to.id, &p[1].id));
	world_advance(w, begin + 399);
	assert_null(find_sent(w, 0, TLV_NACK, &at));
	world_advance(w, begin + 400);
	assert_true(node_id_equal(&find_sent(w, 0, TLV_NACK, &at)->to.id, &p[0].id));
	world_free(w);
}

static void a_relay_forwards_the_ack_with_the_requesters_number(void **state)
{
	struct person p[3];
	struct world *w = quiet_world(p, 3);
	member_PingReq req = { .nonce = 77, .nack = true };
	member_Ping m = member_Ping_init_zero;
	const struct sent *s;
	unsigned int at;

	(void)state;
	memcpy(req.target, p[1].id.bytes, NODE_ID_LEN);
	w->n_sent = 0;
	world_deliver(w, &p[0], TLV_PING_REQ, member_PingReq_fields, &req);
	ack(w, &p[1], ping_number(find_sent(w, 0, TLV_PING, &at)));
	s = find_sent(w, 0, TLV_ACK, &at);
	assert_non_null(s);
	assert_true(tlv_decode_protobuf(find_tlv(s, TLV_ACK), member_Ping_fields, &m));
	assert_int_equal(m.nonce, 77);
	assert_true(node_id_equal(&s->to.id, &p[0].id));
	world_advance(w, w->now + 450);
	assert_null(find_sent(w, 0, TLV_NACK, &at));
	world_free(w);
}

static void a_ping_is_acked_to_its_source_with_its_number(void **state)
{
	struct person p[2];
	struct world *w = quiet_world(p, 2);
	member_Ping ping = { .nonce = 4711, .root = 1 };
	member_Ping m = member_Ping_init_zero;

	(void)state;
	p[0].addr.port = 1234; /* not the address in its profile */
	w->n_sent = 0;
	world_deliver(w, &p[0], TLV_PING, member_Ping_fields, &ping);
	assert_int_equal(w->n_sent, 1);
	assert_int_equal(w->sent[0].to.addr.port, 1234);
	assert_true(tlv_decode_protobuf(find_tlv(&w->sent[0], TLV_ACK), member_Ping_fields, &m));
	assert_int_equal(m.nonce, 4711);
	assert_int_equal(m.root, members_root_hash(gossip_members(w->gossip)));
	world_free(w);
}

static void the_ack_to_a_suspect_contains_the_suspicion(void **state)
{
	struct person p[2];
	struct world *w = quiet_world(p, 2);
	member_Ping ping = { .nonce = 1 };
	member_Claim c = member_Claim_init_zero;
	const struct tlv *claim;

	(void)state;
	world_claim(w, &p[1], &p[0].id, (struct member_version){ 1, 0, MEMBER_SUSPECT }, NULL);
	world_advance(w, w->now + 9000); /* gossip about it has finished */
	w->n_sent = 0;
	world_deliver(w, &p[0], TLV_PING, member_Ping_fields, &ping);
	claim = find_tlv(&w->sent[0], TLV_CLAIM);
	assert_non_null(claim);
	assert_true(tlv_decode_protobuf(claim, member_Claim_fields, &c));
	assert_memory_equal(c.id, p[0].id.bytes, NODE_ID_LEN);
	assert_true(c.state >= member_State_SUSPECT);
	world_free(w);
}

static void a_member_that_declares_this_node_dead_gets_a_refutation(void **state)
{
	struct person p[1];
	struct world *w = quiet_world(p, 1);
	const struct person me = person_of(0);
	member_Claim c = member_Claim_init_zero;

	(void)state;
	/* The second time, the sender has missed the first response. */
	for (int i = 0; i < 2; i++) {
		w->n_sent = 0;
		world_claim(w, &p[0], &me.id, (struct member_version){ 1, 0, MEMBER_DEAD }, NULL);
		assert_int_equal(w->n_sent, 1);
		assert_true(node_id_equal(&w->sent[0].to.id, &p[0].id));
		assert_true(tlv_decode_protobuf(find_tlv(&w->sent[0], TLV_CLAIM),
						member_Claim_fields, &c));
		assert_memory_equal(c.id, me.id.bytes, NODE_ID_LEN);
		assert_int_equal(c.state, member_State_ALIVE);
		assert_int_equal(c.incarnation, 1);
	}
	world_free(w);
}

static unsigned int count_pings_of_dead(struct world *w, const struct person *p, unsigned int n)
{
	unsigned int found = 0;

	for (unsigned int i = 0; i < w->n_sent; i++)
		found += find_tlv(&w->sent[i], TLV_PING) &&
			 world_state(w, person_for_peer(p, n, &w->sent[i].to)) == MEMBER_DEAD;

	return found;
}

static void when_a_dead_member_returns_another_one_is_pinged_soon(void **state)
{
	struct person p[3];
	struct world *w = quiet_world(p, 3);

	(void)state;
	/* The first claim makes one member suspect while another is dead. */
	for (int i = 0; i < 6; i++) {
		world_claim(w, &p[i % 3], &p[i % 3].id,
			    (struct member_version){ 1, 0, MEMBER_DEAD }, NULL);
		world_advance(w, w->now + 1000);
	}
	w->n_sent = 0;
	while (count_pings_of_dead(w, p, 3) == 0)
		world_advance(w, gossip_next_deadline(w->gossip));
	/* The next one is due in a second. */
	w->n_sent = 0;
	world_advance(w, w->now + 200);
	assert_int_equal(count_pings_of_dead(w, p, 3), 0);
	world_claim(w, &p[0], &p[0].id, (struct member_version){ 1, 1, MEMBER_ALIVE }, NULL);
	world_advance(w, w->now + 100);
	assert_int_equal(count_pings_of_dead(w, p, 3), 1);
	world_free(w);
}

static void another_members_suspect_is_probed_next(void **state)
{
	struct person p[6];

	(void)state;
	for (int i = 1; i < 6; i++) {
		struct world *w = quiet_world(p, 6);

		world_claim(w, &p[0], &p[i].id, (struct member_version){ 1, 0, MEMBER_SUSPECT },
			    NULL);
		assert_ptr_equal(person_for_peer(p, 6, &next_ping(w)->to), &p[i]);
		world_free(w);
	}
}

static void a_process_that_was_stopped_declares_no_member_dead(void **state)
{
	struct person p[2];
	struct world *w = quiet_world(p, 2);

	(void)state;
	world_claim(w, &p[1], &p[0].id, (struct member_version){ 1, 0, MEMBER_SUSPECT }, NULL);
	world_advance(w, w->now + 1000);
	w->now += 60 * 1000;
	gossip_run_timers(w->gossip, w->now);
	assert_int_equal(world_state(w, &p[0]), MEMBER_SUSPECT);

	world_claim(w, &p[0], &p[0].id, (struct member_version){ 1, 1, MEMBER_ALIVE }, NULL);
	assert_int_equal(world_state(w, &p[0]), MEMBER_ALIVE);
	world_free(w);
}

/* ---- roots of other modules ------------------------------------------------------- */

struct table {
	uint64_t root;
	unsigned int equal, different; /* number of peers */
};

static uint64_t table_root(void *self, const struct node_id *peer)
{
	const struct table *t = self;

	(void)peer;

	return t->root;
}

static void table_greeted(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct table *t = self;

	(void)o;
	(void)now;
	t->equal += equal;
	t->different += !equal;
}

static const struct module_ops table_ops = { .name = "table",
					     .digest = table_root,
					     .on_peer_digest = table_greeted };

/* Send a ping and return its ack. */
static member_Ping answer_to(struct world *w, const struct person *from, const member_Ping *ping)
{
	member_Ping m = member_Ping_init_zero;

	w->n_sent = 0;
	world_deliver(w, from, TLV_PING, member_Ping_fields, ping);
	assert_int_equal(w->n_sent, 1);
	assert_true(tlv_decode_protobuf(find_tlv(&w->sent[0], TLV_ACK), member_Ping_fields, &m));

	return m;
}

static void four_bytes_of_a_root_depend_on_the_number_of_the_ping(void **state)
{
	struct table t = { .root = 0x0807060504030201U };
	struct person p = person_of(1);
	struct world *w = world_new(NULL);
	member_Ping ping = { .nonce = 5 }, ack;

	(void)state;
	assert_int_equal(gossip_attach_module(w->gossip, &table_ops, &t, NULL), 0);
	world_join(w, &p);
	ack = answer_to(w, &p, &ping);
	assert_true(ack.roots.size == 4);
	assert_true(t.equal == 0 && t.different == 0);

	/* An equal table produces the same bytes. */
	ping.roots = ack.roots;
	(void)answer_to(w, &p, &ping);
	assert_true(t.equal == 1 && t.different == 0);

	ping.nonce++;
	ack = answer_to(w, &p, &ping);
	assert_true(t.equal == 1 && t.different == 1);
	assert_memory_not_equal(ack.roots.bytes, ping.roots.bytes, 4);

	ping.roots = ack.roots;
	t.root++;
	(void)answer_to(w, &p, &ping);
	assert_true(t.equal == 1 && t.different == 2);
	world_free(w);
}

static void every_member_is_probed_within_two_rounds(void **state)
{
	struct person p[20];
	struct world *w = quiet_world(p, 20);
	unsigned int since[20] = { 0 };

	(void)state;
	for (int i = 0; i < 400; i++) {
		const struct sent *ping = next_ping(w);
		const struct person *target = person_for_peer(p, 20, &ping->to);

		ack(w, target, ping_number(ping));
		for (int j = 0; j < 20; j++)
			assert_true(++since[j] <= 2 * 20 - 1 || &p[j] == target);
		since[target - p] = 0;
	}
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(silence_causes_three_pings_then_indirect_probes_then_suspicion),
		cmocka_unit_test(an_ack_with_the_pings_number_ends_the_round),
		cmocka_unit_test(an_ack_with_another_number_is_ignored),
		cmocka_unit_test(missing_nacks_count_against_the_health_of_this_node),
		cmocka_unit_test(a_relay_pings_and_sends_a_nack_at_80_percent),
		cmocka_unit_test(a_relay_forwards_the_ack_with_the_requesters_number),
		cmocka_unit_test(a_ping_is_acked_to_its_source_with_its_number),
		cmocka_unit_test(the_ack_to_a_suspect_contains_the_suspicion),
		cmocka_unit_test(a_member_that_declares_this_node_dead_gets_a_refutation),
		cmocka_unit_test(when_a_dead_member_returns_another_one_is_pinged_soon),
		cmocka_unit_test(another_members_suspect_is_probed_next),
		cmocka_unit_test(a_process_that_was_stopped_declares_no_member_dead),
		cmocka_unit_test(four_bytes_of_a_root_depend_on_the_number_of_the_ping),
		cmocka_unit_test(every_member_is_probed_within_two_rounds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
