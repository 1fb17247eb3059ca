/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * merkle - Merkle trees over rows and over node ids, for anti-entropy
 *
 * There are two trees, both with a fanout of 16:
 *
 *  - A Merkle tree over the rows of one owner, whose root is in the owner's signed head.  Forging a
 *    table must require a collision, so the hash is BLAKE2b.  It is computed on demand, with at
 *    most 1 hash per 16 leaves.  For a large table the caller can cache the root's branches; a
 *    change then costs a sixteenth.
 *  - A prefix tree of node ids, to find the owners whose heads differ between two members.  The
 *    hash of a range is the XOR of one digest per owner.  An attacker who makes two ranges collide
 *    only delays a repair.
 *
 * This module does no I/O and reads no clock.
 */
#ifndef OVERLAY_MERKLE_H
#define OVERLAY_MERKLE_H

#include "overlay/base/node-id.h"

#define MERKLE_HASH_LEN 16
#define MERKLE_FANOUT	16
#define ID_RANGE_DEPTH	4 /* maximum prefix length of a range, in nibbles */

struct merkle_leaf {
	uint64_t key_hash; /* a hash of the leaf's key; leaves are sorted by it */
	uint8_t hash[MERKLE_HASH_LEN];
};

/* Access to the leaves. */
struct merkle_leaves {
	const struct merkle_leaf *(*get)(const void *ctx, uint32_t i);
	const void *ctx;
	uint32_t count;
};

/* Compute the Merkle root.  The leaves must be sorted by key hash, without duplicates. */
void merkle_root(const struct merkle_leaves *leaves, uint8_t ret[MERKLE_HASH_LEN]);

/* Cached hashes of the root's branches.  All zeros: the cache is empty. */
struct merkle_cache {
	uint8_t hash[MERKLE_FANOUT][MERKLE_HASH_LEN];
	uint16_t valid_mask; /* bit i: hash[i] is valid */
};

/* As merkle_root(), but reuses the valid branches in @cache and caches the others. */
void merkle_root_cached(const struct merkle_leaves *leaves, struct merkle_cache *cache,
			uint8_t ret[MERKLE_HASH_LEN]);
/* Invalidate the branch of a leaf that was added, changed or removed. */
void merkle_cache_invalidate(struct merkle_cache *cache, uint64_t key_hash);

/* The range of node ids with a given prefix. */
struct id_range {
	uint8_t prefix[4]; /* unused nibbles are 0 */
	uint8_t depth;	   /* nibbles */
};

bool id_range_is_valid(const struct id_range *range);

/* Return: -1, 0 or 1 if @id is below, in or above the range. */
int id_range_cmp(const struct id_range *range, const struct node_id *id);

/* One of the 16 subranges of a range whose depth is below ID_RANGE_DEPTH. */
struct id_range id_range_child(const struct id_range *range, unsigned int part);

/* The index of the subrange that contains @id. */
unsigned int id_range_child_index(const struct id_range *range, const struct node_id *id);

/* A fast hash, not cryptographic. */
uint64_t hash_mix64(uint64_t n);

#endif
