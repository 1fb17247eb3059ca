/* SPDX-License-Identifier: GPL-2.0-or-later */
/* merkle_test - Merkle trees of rows, and ranges of owner IDs */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "overlay/base/merkle.h"

#define LEAVES 600

static struct merkle_leaf leaves[LEAVES];

static const struct merkle_leaf *leaf_at(const void *ctx, uint32_t i)
{
	const struct merkle_leaf *v = ctx;

	return &v[i];
}

static void root_of(uint32_t from, uint32_t n, uint8_t ret[MERKLE_HASH_LEN])
{
	merkle_root(&(struct merkle_leaves){ .get = leaf_at, .ctx = leaves + from, .count = n },
		    ret);
}

/* Half of the positions are close together, which makes the tree deep there. */
static int make_leaves(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < LEAVES; i++) {
		leaves[i].key_hash = i < LEAVES / 2 ? i : hash_mix64(i) | 1ULL << 63;
		memset(leaves[i].hash, (int)(i % 251 + 1), MERKLE_HASH_LEN);
	}
	/* Sort by position: the mixing function shuffles the second half. */
	for (uint32_t i = LEAVES / 2; i < LEAVES; i++)
		for (uint32_t j = i; j > LEAVES / 2 && leaves[j - 1].key_hash > leaves[j].key_hash;
		     j--) {
			struct merkle_leaf t = leaves[j];

			leaves[j] = leaves[j - 1];
			leaves[j - 1] = t;
		}

	return 0;
}

static void root_depends_on_every_leaf(void **state)
{
	uint8_t whole[MERKLE_HASH_LEN], other[MERKLE_HASH_LEN];

	(void)state;
	root_of(0, LEAVES, whole);
	for (uint32_t i = 0; i < LEAVES; i++) {
		leaves[i].hash[3] ^= 0x40;
		root_of(0, LEAVES, other);
		leaves[i].hash[3] ^= 0x40;
		assert_memory_not_equal(whole, other, MERKLE_HASH_LEN);
	}
	root_of(0, LEAVES, other);
	assert_memory_equal(whole, other, MERKLE_HASH_LEN);
}

static void different_sets_have_different_roots(void **state)
{
	uint8_t roots[LEAVES + 1][MERKLE_HASH_LEN];

	(void)state;
	for (uint32_t n = 0; n <= LEAVES; n++) {
		root_of(0, n, roots[n]);
		for (uint32_t i = 0; i < n; i++)
			assert_memory_not_equal(roots[i], roots[n], MERKLE_HASH_LEN);
	}
	root_of(1, 16, roots[0]);
	assert_memory_not_equal(roots[0], roots[16], MERKLE_HASH_LEN);
}

static uint32_t looks; /* at leaves */

static const struct merkle_leaf *counted_leaf_at(const void *ctx, uint32_t i)
{
	looks++;

	return leaf_at(ctx, i);
}

/* Positions from both halves: one where the tree is deep, one where it is shallow. */
static void cached_branches_give_the_same_root_with_less_work(void **state)
{
	const struct merkle_leaves l = { .get = counted_leaf_at, .ctx = leaves, .count = LEAVES };
	uint8_t whole[MERKLE_HASH_LEN], same[MERKLE_HASH_LEN];
	struct merkle_cache kept = { .valid_mask = 0 };

	(void)state;
	merkle_root_cached(&l, &kept, same);
	for (uint32_t i = LEAVES / 2; i < LEAVES; i += 7) {
		leaves[i].hash[3] ^= 0x40;
		merkle_cache_invalidate(&kept, leaves[i].key_hash);
		root_of(0, LEAVES, whole);
		looks = 0;
		merkle_root_cached(&l, &kept, same);
		assert_memory_equal(whole, same, MERKLE_HASH_LEN);
		assert_in_range(looks, 1, LEAVES / 2);
	}
	/* A tree with few leaves caches no branches. */
	root_of(0, MERKLE_FANOUT, whole);
	merkle_root_cached(&(struct merkle_leaves){ .get = leaf_at,
						    .ctx = leaves,
						    .count = MERKLE_FANOUT },
			   &kept, same);
	assert_memory_equal(whole, same, MERKLE_HASH_LEN);
}

static void ranges_order_ids(void **state)
{
	const struct id_range r = { .prefix = { 0x12, 0x30 }, .depth = 3 };
	const struct node_id before = { { 0x12, 0x2f } }, in = { { 0x12, 0x3e } },
			     behind = { { 0x12, 0x40 } };
	const struct id_range part = id_range_child(&r, 0xe);

	(void)state;
	assert_true(id_range_is_valid(&r));
	assert_int_equal(id_range_cmp(&r, &before), -1);
	assert_int_equal(id_range_cmp(&r, &in), 0);
	assert_int_equal(id_range_cmp(&r, &behind), 1);
	assert_int_equal(id_range_child_index(&r, &in), 0xe);
	assert_int_equal(part.depth, 4);
	assert_int_equal(part.prefix[1], 0x3e);
	assert_int_equal(id_range_cmp(&part, &in), 0);
}

static void bad_ranges_are_refused(void **state)
{
	static const struct id_range bad[] = {
		{ .prefix = { 0 }, .depth = ID_RANGE_DEPTH + 1 },
		{ .prefix = { 0x12 }, .depth = 1 },
		{ .prefix = { 0, 0, 0, 1 }, .depth = 4 },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(id_range_is_valid(&bad[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(root_depends_on_every_leaf),
		cmocka_unit_test(different_sets_have_different_roots),
		cmocka_unit_test(cached_branches_give_the_same_root_with_less_work),
		cmocka_unit_test(ranges_order_ids),
		cmocka_unit_test(bad_ranges_are_refused),
	};

	return cmocka_run_group_tests(tests, make_leaves, NULL);
}
