/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * range-grant - a signed transfer of an address range to a new owner
 *
 * The root grant of a space gives all of it to its creator.  Every other grant is signed by the
 * previous owner and names its parent: the grant through which the signer got the range.  Grants
 * therefore form a tree, and the path to the root proves ownership, like a certificate chain.
 *
 * A grant's id is the hash of its signed bytes, and a space's id is that of its root grant.  So a
 * space cannot have two roots, and a chain can be verified on its own.
 */
#ifndef OVERLAY_RANGE_GRANT_H
#define OVERLAY_RANGE_GRANT_H

#include "overlay/base/env.h"

#define GRANT_ID_LEN	16
#define GRANT_BYTES_MAX 272 /* encoded size, with signature */

struct grant_id {
	uint8_t bytes[GRANT_ID_LEN];
};

/* The signed fields.  Addresses are offsets into the space, from 0. */
struct grant_body {
	struct grant_id space;	/* unset in a root grant */
	struct grant_id parent; /* unset in a root grant */
	uint64_t first, count;	/* count >= 1; first is 0 in a root grant */
	uint32_t depth;		/* distance from the root grant */
	struct node_id grantee;
	uint32_t grantee_generation; /* of @grantee when it got the range */
	uint64_t request_id;	     /* request id, which makes retries idempotent */
	uint64_t signer_sequence;    /* per-signer counter, from 1 */
	bool resolves_conflict;	     /* unfreezes a conflicting range; @grantee is the signer */
	uint8_t nonce[GRANT_ID_LEN]; /* root grant only: random */
};

/* Immutable once added to a range map. */
struct grant {
	struct grant_id id;
	struct grant_body body; /* in a root grant, body.space is set to @id */
	uint8_t signer_key[NODE_KEY_LEN];
	struct node_id signer_id;	/* the signer's id */
	bool is_inherited_by_successor; /* this grant or an ancestor was signed by a successor */
	uint16_t len;			/* of @bytes */
	uint8_t bytes[];		/* the signed bytes, as sent and stored */
};

static inline bool grant_id_equal(const struct grant_id *a, const struct grant_id *b)
{
	return memcmp(a->bytes, b->bytes, GRANT_ID_LEN) == 0;
}

static inline bool grant_is_root(const struct grant *grant)
{
	return grant->body.depth == 0;
}

/* The last address of the range. */
static inline uint64_t grant_last(const struct grant *grant)
{
	return grant->body.first + (grant->body.count - 1);
}

/**
 * grant_create() - sign the grant body @body
 * @env: provides sign()
 * @key: this node's public key
 *
 * Return: a new grant; release it with grant_free().
 */
struct grant *grant_create(const struct env *env, const uint8_t key[NODE_KEY_LEN],
			   const struct grant_body *body);

/**
 * grant_parse() - decode a grant and verify its signature
 * @env: provides verify(); NULL: the signature is not checked
 * @ret: a new grant; release it with grant_free()
 *
 * Whether the signer owned the range is checked later, by range_map_check_grant().
 *
 * Return: 0, -EBADMSG if malformed, or -EKEYREJECTED if the signature is invalid.
 */
int grant_parse(const struct env *env, const uint8_t *bytes, size_t len, struct grant **ret);

void grant_free(struct grant *grant);

#endif
