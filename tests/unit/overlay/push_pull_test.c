/* SPDX-License-Identifier: GPL-2.0-or-later */
/* push_pull_test - joining, and push/pull anti-entropy of the member table */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/overlay_one_node.h"

static struct origin stream_from(const struct person *p)
{
	return (struct origin){ .sender = { .id = p->id, .addr = p->addr }, .is_stream = true };
}

/* Like world_deliver(), but over a stream. */
static void deliver_on_stream(struct world *w, const struct person *from, uint8_t kind,
			      const pb_msgdesc_t *fields, const void *message)
{
	struct origin o = stream_from(from);
	uint8_t buf[2000];
	struct tlv_writer out = { .buf = buf, .cap = sizeof(buf) };

	assert_true(tlv_put_protobuf(&out, kind, fields, message));
	gossip_receive(w->gossip, &o, buf, out.len, w->now);
}

static void claim_on_stream(struct world *w, const struct person *from, const struct person *of,
			    struct member_version s)
{
	struct profile *p = profile_of(w, of, "a-member", 1, 1);
	member_Claim c = { .generation = s.generation,
			   .incarnation = s.incarnation,
			   .state = (member_State)s.state,
			   .profile.size = p->len };

	memcpy(c.id, of->id.bytes, NODE_ID_LEN);
	memcpy(c.profile.bytes, p->bytes, p->len);
	deliver_on_stream(w, from, TLV_SYNC_CLAIM, member_Claim_fields, &c);
	member_profile_free(p);
}

static unsigned int count(const struct world *w, uint8_t kind)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < w->n_sent; i++)
		n += find_tlv(&w->sent[i], kind) != NULL;

	return n;
}

static const struct sent *last(const struct world *w, uint8_t kind)
{
	for (unsigned int i = w->n_sent; i > 0; i--)
		if (find_tlv(&w->sent[i - 1], kind))
			return &w->sent[i - 1];

	return NULL;
}

static void seeds_are_tried_until_one_responds(void **state)
{
	struct person p[3] = { person_of(1), person_of(2), person_of(3) };
	struct node_addr seeds[4] = { person_of(0).addr, p[0].addr, p[1].addr, p[2].addr };
	struct world *w = world_new(NULL);
	member_Welcome welcome = { .nonce = 1 };
	unsigned int asked[4] = { 0 };

	(void)state;
	gossip_join_cluster(w->gossip, seeds, 4, w->now);
	world_advance(w, w->now + 30 * 1000);
	for (unsigned int i = 0; i < w->n_sent; i++)
		if (find_tlv(&w->sent[i], TLV_JOIN))
			asked[w->sent[i].to.addr.ip.bytes[3]]++;
	assert_int_equal(asked[0], 0); /* itself */
	assert_true(asked[1] > 2 && asked[2] > 2 && asked[3] > 2);
	assert_true(asked[1] + asked[2] + asked[3] >= 20);

	claim_on_stream(w, &p[1], &p[1], (struct member_version){ .generation = 1 });
	deliver_on_stream(w, &p[1], TLV_WELCOME, member_Welcome_fields, &welcome);
	w->n_sent = 0;
	world_advance(w, w->now + 5000);
	assert_int_equal(count(w, TLV_JOIN), 0);
	assert_true(count(w, TLV_SYNC) > 0);
	world_free(w);
}

static void a_joining_member_gets_a_welcome_and_is_announced(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);
	struct profile *made = profile_of(w, &q, "newcomer", 1, 1);
	member_Join join = { .nonce = 9, .profile.size = made->len };
	member_Welcome welcome = member_Welcome_init_zero;
	const struct sent *s;

	(void)state;
	world_join(w, &p);
	world_advance(w, w->now + 100);
	memcpy(join.profile.bytes, made->bytes, made->len);
	w->n_sent = 0;
	deliver_on_stream(w, &q, TLV_JOIN, member_Join_fields, &join);
	assert_int_equal(world_state(w, &q), MEMBER_ALIVE);
	s = last(w, TLV_WELCOME);
	assert_non_null(s);
	assert_true(s->stream);
	assert_true(node_id_equal(&s->to.id, &q.id));
	assert_true(tlv_decode_protobuf(find_tlv(s, TLV_WELCOME), member_Welcome_fields, &welcome));
	assert_int_equal(welcome.nonce, 9);
	world_advance(w, w->now + 500);
	assert_true(count(w, TLV_CLAIM) >= 3);
	member_profile_free(made);
	world_free(w);
}

static void a_join_with_the_profile_of_another_member_is_ignored(void **state)
{
	struct person p = person_of(1), thief = person_of(2);
	struct world *w = world_new(NULL);
	struct profile *made = profile_of(w, &p, "a-member", 1, 1);
	member_Join join = { .nonce = 9, .profile.size = made->len };

	(void)state;
	memcpy(join.profile.bytes, made->bytes, made->len);
	deliver_on_stream(w, &thief, TLV_JOIN, member_Join_fields, &join);
	assert_int_equal(w->n_sent, 0);
	assert_int_equal(members_count(gossip_members(w->gossip)), 1);
	member_profile_free(made);
	world_free(w);
}

static void ping_with_root(struct world *w, const struct person *from, uint64_t root)
{
	member_Ping m = { .nonce = 1, .root = root };

	world_deliver(w, from, TLV_PING, member_Ping_fields, &m);
}

static void members_are_synced_with_while_no_seed_responds(void **state)
{
	struct person p = person_of(1);
	struct node_addr gone = person_of(9).addr;
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	gossip_join_cluster(w->gossip, &gone, 1, w->now);
	w->n_sent = 0;
	for (unsigned int i = 0; i < 10; i++) {
		ping_with_root(w, &p, 1);
		world_advance(w, w->now + 500);
	}
	assert_true(count(w, TLV_JOIN) > 2);
	assert_true(count(w, TLV_SYNC) > 0);
	world_free(w);
}

static void tables_are_synced_when_roots_keep_differing(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);
	uint64_t root;

	(void)state;
	world_join(w, &p);
	world_join(w, &q);
	root = members_root_hash(gossip_members(w->gossip));
	w->n_sent = 0;
	ping_with_root(w, &p, root);
	w->now += 5000;
	ping_with_root(w, &p, root ^ 1);
	w->now += 1000;
	ping_with_root(w, &p, root ^ 1);
	assert_int_equal(count(w, TLV_SYNC), 0);
	for (int i = 0; i < 3; i++)
		ping_with_root(w, &p, root); /* the difference was gossip in flight */
	w->now += 1500;
	ping_with_root(w, &p, root ^ 1);
	assert_int_equal(count(w, TLV_SYNC), 0);
	w->now += 1500;
	ping_with_root(w, &q, root); /* q agrees with this node, which implies nothing about p */
	w->now += 500;
	ping_with_root(w, &p, root ^ 1);
	assert_int_equal(count(w, TLV_SYNC), 1);
	world_free(w);
}

/* Find the sync that this node has requested from @p.  Return: its number. */
static uint32_t ask(struct world *w, const struct person *p, member_Sync *ret)
{
	const struct sent *s;

	ping_with_root(w, p, 1);
	w->now += 2000;
	ping_with_root(w, p, 1);
	s = last(w, TLV_SYNC);
	assert_non_null(s);
	assert_true(tlv_decode_protobuf(find_tlv(s, TLV_SYNC), member_Sync_fields, ret));

	return ret->nonce;
}

static unsigned int claims_of(const struct world *w, const struct person *p)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < w->n_sent; i++) {
		struct tlv_reader r = { w->sent[i].plain, w->sent[i].plain + w->sent[i].len };
		struct tlv part;

		while (tlv_next(&r, &part) > 0) {
			member_Claim c = member_Claim_init_zero;

			if (part.kind != TLV_SYNC_CLAIM)
				continue;
			assert_true(tlv_decode_protobuf(&part, member_Claim_fields, &c));
			n += memcmp(c.id, p->id.bytes, NODE_ID_LEN) == 0;
		}
	}

	return n;
}

static void only_missing_and_outdated_claims_are_sent_back(void **state)
{
	struct person p = person_of(1), known = person_of(2), mine = person_of(3),
		      older = person_of(4), theirs = person_of(5);
	struct world *w = world_new(NULL);
	member_Sync sync = member_Sync_init_zero;
	member_SyncReply reply = member_SyncReply_init_zero;

	(void)state;
	world_join(w, &p);
	world_join(w, &known);
	world_join(w, &mine);
	world_join(w, &older);
	world_claim(w, &p, &older.id, (struct member_version){ 1, 5, MEMBER_ALIVE }, NULL);
	reply.nonce = ask(w, &p, &sync);
	reply.differ.size = (pb_size_t)((sync.buckets.size / 4 + 7) / 8);
	memset(reply.differ.bytes, 0xff, sizeof(reply.differ.bytes));

	claim_on_stream(w, &p, &known, (struct member_version){ .generation = 1 });
	claim_on_stream(w, &p, &older, (struct member_version){ .generation = 1 });
	claim_on_stream(w, &p, &theirs, (struct member_version){ .generation = 1 });
	w->n_sent = 0;
	deliver_on_stream(w, &p, TLV_SYNC_REPLY, member_SyncReply_fields, &reply);
	assert_int_equal(world_state(w, &theirs), MEMBER_ALIVE);
	assert_int_equal(claims_of(w, &mine), 1);
	assert_int_equal(claims_of(w, &older), 1);
	assert_int_equal(claims_of(w, &known), 0);
	assert_int_equal(claims_of(w, &theirs), 0);
	world_free(w);
}

static void a_sync_is_answered_with_the_ranges_that_differ(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL);
	struct members *t = gossip_members(w->gossip);
	member_Sync sync = { .nonce = 3, .buckets.size = 4 };
	member_SyncReply reply = member_SyncReply_init_zero;
	uint32_t root;

	(void)state;
	world_join(w, &p);
	w->n_sent = 0;
	deliver_on_stream(w, &p, TLV_SYNC, member_Sync_fields, &sync);
	assert_true(tlv_decode_protobuf(find_tlv(last(w, TLV_SYNC_REPLY), TLV_SYNC_REPLY),
					member_SyncReply_fields, &reply));
	assert_int_equal(reply.nonce, 3);
	assert_int_equal(reply.differ.bytes[0], 1);
	assert_int_equal(claims_of(w, &p), 1);

	root = (uint32_t)members_root_hash(t);
	memcpy(sync.buckets.bytes, &root, sizeof(root)); /* one range: the root's low bytes */
	w->n_sent = 0;
	deliver_on_stream(w, &p, TLV_SYNC, member_Sync_fields, &sync);
	assert_int_equal(claims_of(w, &p), 0);
	world_free(w);
}

static void a_change_of_address_is_sent_with_a_newer_profile(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);
	uint8_t admission[NODE_SIG_LEN];
	struct node_addr addr = me.addr;
	member_Claim c = member_Claim_init_zero;
	struct profile *told = NULL;
	struct env env = { .ops = &world_ops };

	(void)state;
	world_join(w, &p);
	world_advance(w, w->now + 5000);
	w->n_sent = 0;
	addr.port = 4242;
	world_hash(me.key, (const uint8_t *)"moved", 5, admission);
	assert_int_equal(gossip_set_name_and_address(w->gossip, "moved", admission, &addr, w->now,
						     NULL),
			 0);
	world_advance(w, w->now);
	assert_true(tlv_decode_protobuf(find_tlv(last(w, TLV_CLAIM), TLV_CLAIM),
					member_Claim_fields, &c));
	assert_int_equal(member_profile_parse(&env, c.profile.bytes, c.profile.size, &told), 0);
	assert_string_equal(told->name, "moved");
	assert_int_equal(told->addr.port, 4242);
	assert_int_equal(told->profile_version, 2);
	assert_int_equal(told->generation, 1);
	member_profile_free(told);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(seeds_are_tried_until_one_responds),
		cmocka_unit_test(members_are_synced_with_while_no_seed_responds),
		cmocka_unit_test(a_joining_member_gets_a_welcome_and_is_announced),
		cmocka_unit_test(a_join_with_the_profile_of_another_member_is_ignored),
		cmocka_unit_test(tables_are_synced_when_roots_keep_differing),
		cmocka_unit_test(only_missing_and_outdated_claims_are_sent_back),
		cmocka_unit_test(a_sync_is_answered_with_the_ranges_that_differ),
		cmocka_unit_test(a_change_of_address_is_sent_with_a_newer_profile),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
