/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-id - the id and the address of a node
 *
 * A node's id is a hash of its Ed25519 public key, so it is self-certifying: only the key's owner
 * can use it, and no registry is needed.
 */
#ifndef OVERLAY_NODE_ID_H
#define OVERLAY_NODE_ID_H

#include <stdint.h>
#include <string.h>

#include "lib/base/ip.h"

#define NODE_ID_LEN   16 /* bytes of a node's id */
#define NODE_KEY_LEN  32 /* bytes of an Ed25519 public key */
#define NODE_SIG_LEN  64 /* bytes of an Ed25519 signature */
#define NODE_NAME_MAX 63 /* characters of a member's name: one DNS label */

struct node_id {
	uint8_t bytes[NODE_ID_LEN];
};

/* Where a node listens: UDP for datagrams, TCP of the same port for streams. */
struct node_addr {
	struct ip_addr ip;
	uint16_t port; /* host order */
};

/* The receiver of a message.  An id of zeros: the id is not known yet (a seed). */
struct peer {
	struct node_id id;
	struct node_addr addr;
};

/**
 * node_id_of_key() - the id of a public key
 * @key:	Ed25519 public key
 * @ret:	BLAKE2b-128 of @key under this project's own prefix
 */
void node_id_of_key(const uint8_t key[NODE_KEY_LEN], struct node_id *ret);

/* Return: -1, 0 or 1, by byte order, which is the same on all nodes. */
static inline int node_id_cmp(const struct node_id *a, const struct node_id *b)
{
	int order = memcmp(a->bytes, b->bytes, NODE_ID_LEN);

	return order < 0 ? -1 : order > 0;
}

static inline bool node_id_equal(const struct node_id *a, const struct node_id *b)
{
	return memcmp(a->bytes, b->bytes, NODE_ID_LEN) == 0;
}

static inline bool node_id_is_set(const struct node_id *id)
{
	static const struct node_id none;

	return !node_id_equal(id, &none);
}

/* The first 8 bytes of the id as an integer, for hashing and as a compact identifier. */
static inline uint64_t node_id_short(const struct node_id *id)
{
	uint64_t n;

	memcpy(&n, id->bytes, sizeof(n));
	return n;
}

static inline bool node_addr_equal(const struct node_addr *a, const struct node_addr *b)
{
	return a->port == b->port && ip_equal(&a->ip, &b->ip);
}

#endif
