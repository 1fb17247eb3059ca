/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range_share_test - which range a sole owner shares, with whom, and how often */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

#include "tests/unit/overlay_one_node.h"

#include "overlay/blocks/private.h"
#include "overlay/blocks/range-share.h"

static struct world *world;
static struct blocks *blocks;
static struct person peers[3];
static struct share_offer offer;

static void match_peer_ledger(void)
{
	const struct origin from = { .sender = { .id = peers[0].id, .addr = peers[0].addr } };

	blocks_ops.on_peer_digest(blocks, &from, true, world->now);
}

static void create_subnet(uint64_t size)
{
	offer = (struct share_offer){ .shareable_range = { 16, size - 17 } };
	assert_int_equal(blocks_create_address_space(blocks, size, &offer.space, world->now, NULL),
			 0);
}

/* A cluster of four, in which this node has created a /24. */
static int set_up(void **)
{
	if (sodium_init() < 0)
		return -1;
	world = world_new(NULL);
	blocks = blocks_new(world->gossip);
	assert_int_equal(gossip_attach_module(world->gossip, &blocks_ops, blocks, NULL), 0);
	blocks_start_module(blocks, BLOCKS_ALONE, world->now);
	for (uint16_t i = 0; i < 3; i++) {
		peers[i] = person_of(i + 1);
		world_join(world, &peers[i]);
	}
	match_peer_ledger();
	create_subnet(256);

	return 0;
}

static int tear_down(void **)
{
	blocks_free(blocks);
	world_free(world);

	return 0;
}

static enum share_result give(void)
{
	return share_give_if_needed(blocks, &offer, world->now);
}

static const struct grant *last_grant(void)
{
	return blocks->ledger.entries[blocks->ledger.n_entries - 1].grant;
}

static void assert_gives(uint64_t first, uint64_t last, const struct person *to)
{
	assert_int_equal(give(), SHARE_GIVEN);
	assert_int_equal(last_grant()->body.first, first);
	assert_int_equal(grant_last(last_grant()), last);
	assert_true(node_id_equal(&last_grant()->body.grantee, &to->id));
	assert_int_equal(give(), SHARE_NOT_NEEDED);
}

static void set_state(const struct person *peer, enum member_state state)
{
	world_claim(world, peer, &peer->id, (struct member_version){ 1, 1, state }, NULL);
	assert_int_not_equal(world_state(world, peer), MEMBER_ALIVE);
}

/* Let @holder return all of the last grant to this node. */
static void hand_back(const struct person *holder)
{
	struct grant_body body = last_grant()->body;
	const uint8_t *own_key = world->key;
	struct grant *grant;

	body.parent = last_grant()->id;
	body.depth++;
	body.grantee = *gossip_node_id(world->gossip);
	body.request_id = 0;
	world->key = holder->key;
	grant = grant_create(gossip_env(world->gossip), holder->key, &body);
	world->key = own_key;
	assert_int_equal(blocks_apply_grant(blocks, grant, 1, world->now), 0);
}

static void a_share_is_a_quarter_and_at_most_256(void **)
{
	assert_gives(176, 239, &peers[0]);
	create_subnet(1ULL << 62);
	assert_gives((1ULL << 62) - 272, (1ULL << 62) - 17, &peers[0]);
	create_subnet(64);
	assert_gives(32, 47, &peers[0]);
	create_subnet(32);
	assert_int_equal(give(), SHARE_FEW_ADDRESSES);
}

static void a_share_lies_within_the_bounds(void **)
{
	(void)blocks_set_allocation_bounds(blocks, &offer.space, (struct span){ 64, 71 }, NULL);
	assert_int_equal(give(), SHARE_FEW_ADDRESSES);
	(void)blocks_set_allocation_bounds(blocks, &offer.space, (struct span){ 64, 79 }, NULL);
	assert_gives(76, 79, &peers[0]);
}

static void a_share_has_no_used_quarantined_or_singly_granted_address(void **)
{
	assert_int_equal(blocks_transfer_range(blocks, last_grant(), (struct span){ 190, 190 },
					       &peers[1].id, 1, 7, false, world->now, NULL),
			 0);
	hand_back(&peers[1]);
	assert_int_equal(blocks_mark_address_used(blocks, &offer.space, 70, NULL), 0);
	assert_int_equal(blocks_mark_address_used(blocks, &offer.space, 129, NULL), 0);
	assert_int_equal(blocks_release_address(blocks, &offer.space, 129, world->now), 0);
	assert_gives(130, 189, &peers[0]);
}

static void a_returned_share_is_replaced_only_after_its_holder_has_left(void **)
{
	assert_gives(176, 239, &peers[0]);
	hand_back(&peers[0]);
	assert_int_equal(give(), SHARE_NOT_NEEDED);
	set_state(&peers[0], MEMBER_LEFT);
	assert_gives(112, 175, &peers[1]);
}

static void only_a_drain_replaces_the_share_of_a_dead_holder(void **)
{
	assert_gives(176, 239, &peers[0]);
	set_state(&peers[0], MEMBER_DEAD);
	assert_int_equal(give(), SHARE_NOT_NEEDED);
	offer.is_for_drain = true;
	assert_gives(128, 175, &peers[1]);
	hand_back(&peers[1]);
	set_state(&peers[2], MEMBER_DEAD);
	assert_int_equal(give(), SHARE_NO_TAKER);
}

static void two_members_share_an_old_space_only_for_a_drain(void **)
{
	set_state(&peers[1], MEMBER_LEFT);
	set_state(&peers[2], MEMBER_LEFT);
	offer.needs_third_member = true;
	assert_int_equal(give(), SHARE_NOT_NEEDED);
	offer.is_for_drain = true;
	assert_int_equal(give(), SHARE_GIVEN);
	create_subnet(256);
	assert_int_equal(give(), SHARE_GIVEN);
}

static void a_peer_confirms_the_ledger_before_and_after_a_share(void **)
{
	blocks->ledger_has_matched_peer = false;
	assert_int_equal(give(), SHARE_NOT_READY);
	match_peer_ledger();
	assert_int_equal(give(), SHARE_GIVEN);
	assert_false(share_is_replicated(blocks));
	match_peer_ledger();
	assert_true(share_is_replicated(blocks));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_share_is_a_quarter_and_at_most_256),
		TEST(a_share_lies_within_the_bounds),
		TEST(a_share_has_no_used_quarantined_or_singly_granted_address),
		TEST(a_returned_share_is_replaced_only_after_its_holder_has_left),
		TEST(only_a_drain_replaces_the_share_of_a_dead_holder),
		TEST(two_members_share_an_old_space_only_for_a_drain),
		TEST(a_peer_confirms_the_ledger_before_and_after_a_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
