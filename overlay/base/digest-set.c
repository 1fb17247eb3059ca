/* SPDX-License-Identifier: GPL-2.0-or-later */
/* digest-set - a set of entry digests with bucket hashes, for anti-entropy */
#include "lib/base/memory.h"
#include "overlay/base/digest-set.h"

#include <stdlib.h>

#include "overlay/base/bytes.h"

void digest_set_clear(struct digest_set *set)
{
	free(set->digests);
	free(set->handles_by_digest);
	*set = (struct digest_set){ .n_handles = 0 };
}

uint64_t digest_of_id_and_state(const uint8_t *id, unsigned int state)
{
	uint64_t digest = get_le64(id);

	/* Digests are combined by XOR, so mix non-linearly: two entries could swap states. */
	if (state > 0) {
		uint64_t n = digest + state;

		/* Sebastiano Vigna's finalizer of SplitMix64. */
		n = (n ^ n >> 30) * 0xbf58476d1ce4e5b9;
		n = (n ^ n >> 27) * 0x94d049bb133111eb;
		digest = n ^ n >> 31;
	}

	return digest ? digest : 1;
}

/* ---- hash index ------------------------------------------------------------ */

static uint32_t digest_home_slot(const struct digest_set *set, uint64_t digest)
{
	return (uint32_t)digest & (set->n_hash_slots - 1);
}

static uint32_t find_digest_slot(const struct digest_set *set, uint64_t digest)
{
	uint32_t slot = digest_home_slot(set, digest);

	while (set->handles_by_digest[slot] &&
	       set->digests[set->handles_by_digest[slot] - 1] != digest)
		slot = (slot + 1) & (set->n_hash_slots - 1);

	return slot;
}

/* Backward-shift deletion, so that linear probing can stop at the first empty slot. */
static void delete_hash_slot(struct digest_set *set, uint32_t hole)
{
	uint32_t mask = set->n_hash_slots - 1, next = hole;

	while (set->handles_by_digest[next = (next + 1) & mask]) {
		uint32_t home =
			digest_home_slot(set, set->digests[set->handles_by_digest[next] - 1]);

		if (((next - home) & mask) < ((next - hole) & mask))
			continue;
		set->handles_by_digest[hole] = set->handles_by_digest[next];
		hole = next;
	}
	set->handles_by_digest[hole] = 0;
}

uint32_t digest_set_find(const struct digest_set *set, uint64_t digest)
{
	if (set->n_handles == 0)
		return DIGEST_SET_NONE;
	return set->handles_by_digest[find_digest_slot(set, digest)] - 1; /* 0 - 1: none */
}

/* ---- entries --------------------------------------------------------------- */

void digest_set_reserve(struct digest_set *set, uint32_t handle)
{
	uint32_t cap = set->cap ? set->cap : 32;

	if (handle < set->cap)
		return;
	while (cap <= handle)
		cap *= 2;
	set->digests = xreallocarray(set->digests, cap, sizeof(*set->digests));
	set->handles_by_digest =
		xreallocarray(set->handles_by_digest, 2 * cap, sizeof(*set->handles_by_digest));
	set->cap = cap;
	set->n_hash_slots = 2 * cap;
	memset(set->handles_by_digest, 0, set->n_hash_slots * sizeof(*set->handles_by_digest));
	for (uint32_t i = 0; i < set->n_handles; i++)
		if (set->digests[i])
			set->handles_by_digest[find_digest_slot(set, set->digests[i])] = i + 1;
}

/* XOR is its own inverse, so this both adds and removes a digest. */
static void xor_digest_into_root(struct digest_set *set, uint64_t digest)
{
	set->bucket_xors[digest_bucket(digest)] ^= digest;
	set->xor_of_all ^= digest;
}

void digest_set_add(struct digest_set *set, uint32_t handle, uint64_t digest)
{
	while (set->n_handles <= handle)
		set->digests[set->n_handles++] = 0;
	set->handles_by_digest[find_digest_slot(set, digest)] = handle + 1;
	set->digests[handle] = digest;
	xor_digest_into_root(set, digest);
}

void digest_set_remove(struct digest_set *set, uint32_t handle)
{
	xor_digest_into_root(set, set->digests[handle]);
	delete_hash_slot(set, find_digest_slot(set, set->digests[handle]));
	set->digests[handle] = 0;
}

unsigned int digest_bucket_count(uint32_t entries, unsigned int per_bucket)
{
	unsigned int n = 1;

	while (n < DIGEST_BUCKETS && n * per_bucket < entries)
		n *= 4;

	return n;
}

bool digest_is_valid_bucket_count(size_t n)
{
	return n == 1 || n == 4 || n == 16 || n == 64 || n == 256;
}
