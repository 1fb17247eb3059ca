/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forget-record - the signed record behind `heddle node forget`: a member is permanently lost
 *
 * When the forget commits (range-takeover.c), its issuer becomes the successor of the subject and takes
 * over its ranges.  Until then it can be withdrawn in favour of another issuer.  Records with the
 * same id merge by taking the higher state.
 */
#ifndef OVERLAY_FORGET_RECORD_H
#define OVERLAY_FORGET_RECORD_H

#include "overlay/blocks/range-grant.h"

#define FORGET_BYTES_MAX 160 /* encoded size, with signature */

enum forget_state {
	FORGET_ISSUED,	  /* waiting for acks from all members */
	FORGET_WITHDRAWN, /* never takes effect */
	FORGET_COMPLETE,  /* committed: the issuer owns the subject's ranges */
};

struct forget {
	struct grant_id id; /* hash of subject, generation, issuer and attempt */
	struct node_id forgotten_node;
	uint32_t forgotten_generation; /* the subject's latest; later ones are not affected */
	uint8_t issuer_key[NODE_KEY_LEN];
	struct node_id issuer;
	uint32_t issuer_generation; /* not part of the id; 0 if written by an older release */
	uint32_t attempt;	    /* retry counter; earlier attempts were withdrawn */
	enum forget_state state;
	uint16_t len; /* of @bytes */
	uint8_t bytes[FORGET_BYTES_MAX];
};

/* Sign @ret; the caller has set subject, generation, issuer_key, attempt and state. */
void forget_sign_record(const struct env *env, struct forget *ret);

/* Return: 0; -EBADMSG: malformed; -EKEYREJECTED: invalid signature. */
int forget_parse_record(const struct env *env, const uint8_t *bytes, size_t len,
			struct forget *ret);

/* True if different issuers forget the same member. */
static inline bool forget_conflicts(const struct forget *a, const struct forget *b)
{
	return node_id_equal(&a->forgotten_node, &b->forgotten_node) &&
	       !node_id_equal(&a->issuer, &b->issuer);
}

#endif
