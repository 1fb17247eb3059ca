/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * digest-set - a set of entry digests with bucket hashes, for anti-entropy
 *
 * Each entry of a replicated table has a local handle and an 8-byte digest, which is the same on
 * all nodes and changes with the entry.  The root is the XOR of all digests, and each of the
 * DIGEST_BUCKETS buckets keeps the XOR of its own.  Equal sets have equal roots, and the buckets
 * show where two sets differ.
 */
#ifndef OVERLAY_DIGEST_SET_H
#define OVERLAY_DIGEST_SET_H

#include <stddef.h>
#include <stdint.h>

#define ENTRY_DIGEST_LEN 8   /* bytes */
#define DIGEST_BUCKETS	 256 /* indexed by the low byte of a digest */
#define DIGEST_SET_NONE	 UINT32_MAX

struct digest_set {
	uint64_t *digests;	     /* by handle; 0: no entry */
	uint32_t *handles_by_digest; /* hash table of digests: handle + 1; 0 is empty */
	uint32_t n_handles;	     /* upper bound of the handles */
	uint32_t cap, n_hash_slots;
	uint64_t bucket_xors[DIGEST_BUCKETS], xor_of_all;
};

void digest_set_clear(struct digest_set *set);

/* The digest of an id in a given state, never 0.  Digests of two states do not cancel out. */
uint64_t digest_of_id_and_state(const uint8_t *id, unsigned int state);

/* Reserve room for handles up to @handle. */
void digest_set_reserve(struct digest_set *set, uint32_t handle);

/* Add an entry, after digest_set_reserve() and with an unused digest; or remove one. */
void digest_set_add(struct digest_set *set, uint32_t handle, uint64_t digest);
void digest_set_remove(struct digest_set *set, uint32_t handle);

/* The handle of the entry with this digest, or DIGEST_SET_NONE. */
uint32_t digest_set_find(const struct digest_set *set, uint64_t digest);

/* How many buckets to use in a comparison, for about @per_bucket entries per bucket. */
unsigned int digest_bucket_count(uint32_t entries, unsigned int per_bucket);
/* Whether @n is a valid bucket count: 1, 4, 16, 64 or 256. */
bool digest_is_valid_bucket_count(size_t n);

static inline uint8_t digest_bucket(uint64_t digest)
{
	return (uint8_t)digest;
}

#endif
