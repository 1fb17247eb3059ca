/* SPDX-License-Identifier: GPL-2.0-or-later */
/* merkle - Merkle trees over rows and over node ids, for anti-entropy */
#include "overlay/base/merkle.h"

#include <sodium.h>

/* Domain separation: a hash over leaves cannot pass for a hash over branches. */
enum node_kind { LEAVES = 0, BRANCHES = 1 };

static void hash_merkle_children(enum node_kind kind, uint8_t (*hashes)[MERKLE_HASH_LEN],
				 uint32_t n, uint8_t ret[MERKLE_HASH_LEN])
{
	const uint8_t prefix[] = { 'h', 'e', 'd', 'd', 'l', 'e', ' ', 't', (uint8_t)kind };

	crypto_generichash(ret, MERKLE_HASH_LEN, (const uint8_t *)hashes,
			   (unsigned long long)n * MERKLE_HASH_LEN, prefix, sizeof(prefix));
}

static const struct merkle_leaf *merkle_leaf_at(const struct merkle_leaves *l, uint32_t i)
{
	return l->get(l->ctx, i);
}

/* The first leaf of [from, to) whose nibble at @depth is @branch or more. */
static uint32_t first_merkle_leaf_of_branch(const struct merkle_leaves *l, uint32_t from,
					    uint32_t to, unsigned int depth, unsigned int branch)
{
	while (from < to) {
		uint32_t mid = from + (to - from) / 2;

		if ((merkle_leaf_at(l, mid)->key_hash >> (60 - 4 * depth) & 15) < branch)
			from = mid + 1;
		else
			to = mid;
	}

	return from;
}

/* Leaves [from, to) share their first @depth nibbles: at most 16, as key hashes are unique. */
static void hash_merkle_subtree(const struct merkle_leaves *l, uint32_t from, uint32_t to,
				unsigned int depth, uint8_t ret[MERKLE_HASH_LEN])
{
	uint8_t hashes[MERKLE_FANOUT][MERKLE_HASH_LEN];

	if (to - from <= MERKLE_FANOUT) {
		for (uint32_t i = from; i < to; i++)
			memcpy(hashes[i - from], merkle_leaf_at(l, i)->hash, MERKLE_HASH_LEN);
		hash_merkle_children(LEAVES, hashes, to - from, ret);
		return;
	}
	for (unsigned int b = 0; b < MERKLE_FANOUT; b++) {
		uint32_t end = first_merkle_leaf_of_branch(l, from, to, depth, b + 1);

		hash_merkle_subtree(l, from, end, depth + 1, hashes[b]);
		from = end;
	}
	hash_merkle_children(BRANCHES, hashes, MERKLE_FANOUT, ret);
}

void merkle_root(const struct merkle_leaves *leaves, uint8_t ret[MERKLE_HASH_LEN])
{
	hash_merkle_subtree(leaves, 0, leaves->count, 0, ret);
}

void merkle_root_cached(const struct merkle_leaves *leaves, struct merkle_cache *cache,
			uint8_t ret[MERKLE_HASH_LEN])
{
	uint32_t from = 0;

	if (leaves->count <= MERKLE_FANOUT) {
		merkle_root(leaves, ret);
		return;
	}
	for (unsigned int b = 0; b < MERKLE_FANOUT; b++) {
		uint32_t end = first_merkle_leaf_of_branch(leaves, from, leaves->count, 0, b + 1);

		if (!(cache->valid_mask & 1u << b))
			hash_merkle_subtree(leaves, from, end, 1, cache->hash[b]);
		from = end;
	}
	cache->valid_mask = UINT16_MAX;
	hash_merkle_children(BRANCHES, cache->hash, MERKLE_FANOUT, ret);
}

void merkle_cache_invalidate(struct merkle_cache *cache, uint64_t key_hash)
{
	cache->valid_mask &= (uint16_t)~(1u << (key_hash >> 60));
}

/* ---- ranges of ids --------------------------------------------------------- */

static unsigned int get_nibble(const uint8_t *b, unsigned int i)
{
	return i % 2 ? b[i / 2] & 15 : b[i / 2] >> 4;
}

bool id_range_is_valid(const struct id_range *range)
{
	if (range->depth > ID_RANGE_DEPTH)
		return false;
	for (unsigned int i = range->depth; i < 2 * sizeof(range->prefix); i++)
		if (get_nibble(range->prefix, i) != 0)
			return false;

	return true;
}

int id_range_cmp(const struct id_range *range, const struct node_id *id)
{
	for (unsigned int i = 0; i < range->depth; i++) {
		unsigned int a = get_nibble(id->bytes, i), b = get_nibble(range->prefix, i);

		if (a != b)
			return a < b ? -1 : 1;
	}

	return 0;
}

struct id_range id_range_child(const struct id_range *range, unsigned int part)
{
	struct id_range ret = *range;

	ret.prefix[range->depth / 2] |= (uint8_t)(range->depth % 2 ? part : part << 4);
	ret.depth++;

	return ret;
}

unsigned int id_range_child_index(const struct id_range *range, const struct node_id *id)
{
	return get_nibble(id->bytes, range->depth);
}

/* The finalizer of splitmix64. */
uint64_t hash_mix64(uint64_t n)
{
	n = (n ^ n >> 30) * 0xbf58476d1ce4e5b9U;
	n = (n ^ n >> 27) * 0x94d049bb133111ebU;

	return n ^ n >> 31;
}
