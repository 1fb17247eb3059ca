/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vip_reservation_test - reserved addresses, which no node allocates until they are released */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

#include "tests/unit/overlay_one_node.h"

#include "overlay/blocks/distributed-ipam.h"

#define NUMBERS 8

static const uint8_t seed[RESERVE_SEED_LEN] = { 1, 2, 3 };

static struct world *world;
static struct blocks *blocks;
static struct grant_id space;

static int set_up(void **state)
{
	(void)state;
	if (sodium_init() < 0)
		return -1;
	world = world_new(NULL);
	blocks = blocks_new(world->gossip);
	assert_non_null(blocks);
	assert_int_equal(gossip_attach_module(world->gossip, &blocks_ops, blocks, NULL), 0);
	blocks_start_module(blocks, BLOCKS_ALONE, world->now);
	assert_int_equal(blocks_create_address_space(blocks, NUMBERS, &space, world->now, NULL), 0);

	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	blocks_free(blocks);
	world_free(world);

	return 0;
}

/* Allocate all free offsets and return them as a bitmap. */
static unsigned int allocate_all(void)
{
	unsigned int taken = 0;
	uint64_t number;

	while (blocks_alloc_address(blocks, &space, &number, world->now, NULL) == 0)
		taken |= 1U << number;

	return taken;
}

static struct block_reservation reserve_offset(uint64_t number)
{
	struct block_reservation p;

	assert_int_equal(blocks_alloc_exact_address(blocks, &space, number, world->now, NULL), 0);
	assert_int_equal(blocks_reserve_vip(blocks, &space, number, seed, &p, world->now, NULL), 0);

	return p;
}

static void a_reserved_address_is_not_allocated(void **state)
{
	struct block_reservation p = reserve_offset(3);
	const struct range_map *t = ledger_get_range_map(blocks_get_grant_ledger(blocks), &space);

	(void)state;
	assert_true(p.len > 0 && p.len <= GRANT_BYTES_MAX);
	assert_false(
		node_id_equal(range_owner(range_map_lookup(t, 3)), gossip_node_id(world->gossip)));
	assert_int_equal(world_events(world, EVENT_BLOCK_LOST), 0);
	assert_int_equal(allocate_all(), 0xff & ~(1U << 3));
	assert_int_equal(blocks_alloc_exact_address(blocks, &space, 3, world->now, NULL), -EAGAIN);
	assert_int_equal(blocks_mark_address_used(blocks, &space, 3, NULL), -EPERM);
	assert_int_equal(blocks_reserve_vip(blocks, &space, 3, seed, &p, world->now, NULL), -EPERM);
}

static void a_released_address_is_quarantined_and_then_reused(void **state)
{
	struct block_reservation p = reserve_offset(3);

	(void)state;
	assert_int_equal(blocks_unreserve_vip(blocks, &p, world->now, NULL), 0);
	assert_int_equal(allocate_all(), 0xff & ~(1U << 3));
	world_advance(world, world->now + POOL_QUARANTINE_MS + 1000);
	assert_int_equal(allocate_all(), 1U << 3);

	/* Another node also releases it: the container that now has the address keeps it. */
	assert_int_equal(blocks_unreserve_vip(blocks, &p, world->now, NULL), 0);
	world_advance(world, world->now + POOL_QUARANTINE_MS + 1000);
	assert_int_equal(allocate_all(), 0);
	assert_int_equal(world_events(world, EVENT_BLOCK_FROZEN), 0);
}

static void a_lost_reservation_is_recovered_from_its_seed(void **state)
{
	static const uint8_t other[RESERVE_SEED_LEN] = { 4 };
	struct block_reservation p;

	(void)state;
	assert_int_equal(blocks_recover_reservation(blocks, &space, 3, seed, &p), -ENOENT);
	(void)reserve_offset(3);
	assert_int_equal(blocks_recover_reservation(blocks, &space, 3, other, &p), -ENOENT);
	assert_int_equal(blocks_recover_reservation(blocks, &space, 3, seed, &p), 0);
	assert_int_equal(blocks_unreserve_vip(blocks, &p, world->now, NULL), 0);
	assert_int_equal(blocks_recover_reservation(blocks, &space, 3, seed, &p), -ENOENT);
	world_advance(world, world->now + POOL_QUARANTINE_MS + 1000);
	assert_int_equal(allocate_all(), 0xff);
}

static void a_damaged_release_is_refused(void **state)
{
	struct block_reservation p = reserve_offset(3), other = p;

	(void)state;
	other.bytes[other.len - 1] ^= 1;
	assert_int_equal(blocks_unreserve_vip(blocks, &other, world->now, NULL), -EKEYREJECTED);
	other = (struct block_reservation){ .len = 4 };
	assert_int_equal(blocks_unreserve_vip(blocks, &other, world->now, NULL), -EBADMSG);
	assert_int_equal(blocks_unreserve_vip(blocks, &p, world->now, NULL), 0);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_reserved_address_is_not_allocated, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_released_address_is_quarantined_and_then_reused,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_lost_reservation_is_recovered_from_its_seed,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_damaged_release_is_refused, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
