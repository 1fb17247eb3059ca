/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range_takeover_test - which forget records a node accepts if it joined after they were issued */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

#include "tests/unit/overlay_one_node.h"

#include "overlay/blocks/distributed-ipam.h"

#define FUTURE 100000000 /* a generation of a clock that is years ahead */

static struct world *world;
static struct blocks *blocks;
static struct person this_node, sender, issuer, lost;

static int set_up(void **state)
{
	(void)state;
	if (sodium_init() < 0)
		return -1;
	this_node = person_of(0);
	sender = person_of(1);
	issuer = person_of(2);
	lost = person_of(3);
	world = world_new(NULL);
	blocks = blocks_new(world->gossip);
	assert_int_equal(gossip_attach_module(world->gossip, &blocks_ops, blocks, NULL), 0);
	blocks_start_module(blocks, BLOCKS_ALONE, world->now);
	world_join(world, &sender);

	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	blocks_free(blocks);
	world_free(world);

	return 0;
}

static void receive(uint8_t kind, const uint8_t *bytes, size_t len)
{
	const struct origin o = { .sender = { .id = sender.id, .addr = sender.addr },
				  .is_stream = true };
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	assert_true(tlv_put(&w, kind, bytes, len));
	gossip_receive(world->gossip, &o, w.buf, w.len, world->now);
}

static void receive_forget(uint32_t generation)
{
	struct forget f = { .forgotten_node = lost.id,
			    .forgotten_generation = generation,
			    .state = FORGET_COMPLETE };

	memcpy(f.issuer_key, issuer.key, NODE_KEY_LEN);
	world->key = issuer.key;
	forget_sign_record(gossip_env(world->gossip), &f);
	world->key = this_node.key;
	receive(TLV_FORGET, f.bytes, f.len);
}

/* Return: the id of a grant of a whole space that @to has signed for itself. */
static struct grant_id receive_grant(const struct person *to, const struct grant_id *root)
{
	struct grant_body body = {
		.count = 8, .grantee = to->id, .grantee_generation = 1, .signer_sequence = 1
	};
	struct grant *grant;
	struct grant_id id;

	if (root) {
		body.space = body.parent = *root;
		body.depth = 1;
	}
	world->key = to->key;
	grant = grant_create(gossip_env(world->gossip), to->key, &body);
	world->key = this_node.key;
	receive(TLV_GRANT, grant->bytes, grant->len);
	id = grant->id;
	grant_free(grant);

	return id;
}

static bool owns(const struct person *p, const struct grant_id *space)
{
	const struct range_map *map = ledger_get_range_map(blocks_get_grant_ledger(blocks), space);

	return node_id_equal(range_owner(range_map_lookup(map, 0)), &p->id);
}

static uint32_t count_forgets(void)
{
	return blocks_get_grant_ledger(blocks)->n_forgets;
}

/* @from sends the profile of @p, as that of a member in @state. */
static void receive_profile(const struct person *from, const struct person *p, uint32_t generation,
			    enum member_state state)
{
	struct profile *made = profile_of(world, p, "a-member", generation, 1);

	world_claim(world, from, &p->id, (struct member_version){ generation, 0, state }, made);
	member_profile_free(made);
}

static void an_unknown_issuer_is_requested_before_its_forget_counts(void **state)
{
	unsigned int requests = 0;

	(void)state;
	receive_forget(1);
	receive_forget(1);
	assert_int_equal(count_forgets(), 0);
	world_advance(world, world->now + 500);
	for (unsigned int i = 0; i < world->n_sent; i++)
		requests += find_tlv(&world->sent[i], TLV_SYNC) != NULL;
	assert_int_equal(requests, 1);
	receive_profile(&sender, &issuer, 1, MEMBER_LEFT);
	receive_forget(1);
	assert_int_equal(count_forgets(), 1);
}

static void a_forget_of_a_future_generation_evicts_no_member(void **state)
{
	(void)state;
	world_join(world, &issuer);
	world_join(world, &lost);
	receive_forget(FUTURE);
	assert_int_equal(count_forgets(), 0);
	assert_int_equal(world_state(world, &lost), MEMBER_ALIVE);
}

static void history_holds_until_its_subject_makes_contact(void **state)
{
	const struct grant_id space = receive_grant(&lost, NULL);

	(void)state;
	world_join(world, &issuer);
	receive_forget(FUTURE);
	(void)receive_grant(&issuer, &space);
	assert_true(owns(&issuer, &space));

	/* A member that was restored from an old backup reports the lost node as alive. */
	receive_profile(&sender, &lost, 1, MEMBER_ALIVE);
	assert_int_equal(world_state(world, &lost), -1);
	assert_true(owns(&issuer, &space));

	receive_profile(&lost, &lost, 1, MEMBER_ALIVE);
	assert_int_equal(world_state(world, &lost), MEMBER_ALIVE);
	assert_int_equal(count_forgets(), 0);
	assert_true(owns(&lost, &space));
	/* The broadcast queue still has the old handles. */
	world_advance(world, world->now + 1000);
}

static void history_stays_if_its_subject_returns_in_a_later_generation(void **state)
{
	(void)state;
	world_join(world, &issuer);
	receive_forget(FUTURE);
	receive_profile(&lost, &lost, FUTURE + 1, MEMBER_ALIVE);
	assert_int_equal(world_state(world, &lost), MEMBER_ALIVE);
	assert_int_equal(count_forgets(), 1);
}

/* It was only cut off, and its successor has given its addresses to containers since. */
static void history_stays_if_its_subject_returns_in_the_forgotten_generation(void **state)
{
	const struct grant_id space = receive_grant(&lost, NULL);

	(void)state;
	world_join(world, &issuer);
	receive_forget(FUTURE);
	(void)receive_grant(&issuer, &space);
	receive_profile(&lost, &lost, FUTURE, MEMBER_ALIVE);
	assert_true(owns(&issuer, &space));
	assert_int_equal(world_state(world, &lost), -1);
}

static void a_forgotten_member_cannot_undo_its_forget_with_a_fast_clock(void **state)
{
	(void)state;
	world_join(world, &issuer);
	receive_profile(&lost, &lost, FUTURE, MEMBER_ALIVE);
	receive_forget(FUTURE);
	receive_profile(&lost, &lost, FUTURE, MEMBER_ALIVE);
	assert_int_equal(world_state(world, &lost), -1);
	assert_int_equal(count_forgets(), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		TEST(an_unknown_issuer_is_requested_before_its_forget_counts),
		TEST(a_forget_of_a_future_generation_evicts_no_member),
		TEST(history_holds_until_its_subject_makes_contact),
		TEST(history_stays_if_its_subject_returns_in_a_later_generation),
		TEST(history_stays_if_its_subject_returns_in_the_forgotten_generation),
		TEST(a_forgotten_member_cannot_undo_its_forget_with_a_fast_clock),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
