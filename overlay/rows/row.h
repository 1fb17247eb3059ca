/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * row - a replicated single-writer record, and the signed head of a table of them
 *
 * A row describes an endpoint, a service, or its owner's presence in a network.  Only its owner may
 * change it.  It is identified by (owner, network, kind, key) and has the version of its latest
 * change.  Versions are shared by all networks of a node: the node's generation in the upper 32
 * bits, a sequence number in the lower.  No version is therefore reused, even if a crash loses
 * changes.
 *
 * The owner signs heads, not rows.  A head contains the Merkle root over all rows of (owner,
 * network) after a change, so one signature proves that no row is missing, forged or already
 * removed.
 */
#ifndef OVERLAY_ROW_H
#define OVERLAY_ROW_H

#include "overlay/base/env.h"
#include "overlay/base/merkle.h"

#define NETWORK_ID_LEN 16
#define ROW_KEY_MAX    64
#define ROW_VALUE_MAX  512
#define HEAD_LEN_MAX   104 /* bytes of a head, without its signature */

struct _row_Row;	/* overlay/rows/row.proto */
struct _row_SignedHead; /* overlay/rows/row.proto */

/* All zeros: the cluster network, to which every member belongs. */
struct network_id {
	uint8_t bytes[NETWORK_ID_LEN];
};

static inline bool network_id_equal(const struct network_id *a, const struct network_id *b)
{
	return memcmp(a->bytes, b->bytes, NETWORK_ID_LEN) == 0;
}

static inline bool network_id_is_set(const struct network_id *id)
{
	static const struct network_id none;

	return !network_id_equal(id, &none);
}

enum row_kind {
	ROW_PRESENCE = 1, /* in the cluster network; key: a network that the owner joined */
	ROW_ENDPOINT = 2, /* key: chosen by the owner; value: row.proto Endpoint, and more */
	ROW_SERVICE = 3,  /* in the cluster's network: the owner's ports, LANs, past names */
	ROW_KINDS,	  /* upper bound of the kinds */
};

/* The content of a row. */
struct row_content {
	uint8_t kind; /* enum row_kind */
	uint8_t key_len;
	uint16_t value_len;
	const uint8_t *key;
	const uint8_t *value;
};

/* A row; immutable. */
struct row {
	struct merkle_leaf leaf; /* hash of kind and key, and hash of the whole row */
	uint64_t version;
	uint16_t value_len;
	uint8_t kind;
	uint8_t key_len;
	bool removed;	 /* only in a change */
	uint8_t bytes[]; /* key, value */
};

static inline struct row_content row_content(const struct row *row)
{
	return (struct row_content){ .kind = row->kind,
				     .key_len = row->key_len,
				     .value_len = row->value_len,
				     .key = row->bytes,
				     .value = row->bytes + row->key_len };
}

/* Bytes that count towards TABLE_BYTES. */
static inline size_t row_bytes(const struct row *row)
{
	return (size_t)row->key_len + row->value_len + 16;
}

/* The hash of (kind, key) by which rows are sorted and found; it does not depend on the owner. */
uint64_t row_key_hash(uint8_t kind, const uint8_t *key, size_t key_len);

/**
 * row_create() - create a row
 * @content:	copied
 *
 * Return: a new row for free(), or NULL: a field is out of range.
 */
struct row *row_create(const struct row_content *content, uint64_t version, bool removed);

/* As row_create(), from a message.  @version: 0: that of the message. */
struct row *row_decode(const struct _row_Row *m, uint64_t version);
void row_encode(const struct row *row, bool with_version, struct _row_Row *m);

/* The signed Merkle root of all rows that one owner has in one network. */
struct head {
	struct node_id owner;
	struct network_id network;
	uint64_t version;
	uint64_t base_version; /* oldest table version to which this change applies directly */
	uint8_t change_hash[MERKLE_HASH_LEN];
	uint8_t merkle_root[MERKLE_HASH_LEN];
};

struct signed_head {
	struct head head;
	uint64_t digest; /* of the signed bytes; orders heads of equal version */
	struct {
		uint8_t head[HEAD_LEN_MAX]; /* the signed bytes, as sent */
		uint8_t signature[NODE_SIG_LEN];
		uint8_t len; /* of head */
	} bytes;
};

void row_head_sign(const struct env *env, const struct head *head, struct signed_head *ret);

/**
 * row_head_decode() - decode a received head
 *
 * The signature is not verified here: the caller first uses the content to see whether it needs the
 * head, and whose key applies.
 *
 * Return: whether it is well-formed.
 */
bool row_head_decode(const struct _row_SignedHead *m, struct signed_head *ret);
bool row_head_verify(const struct env *env, const struct signed_head *h,
		     const uint8_t key[NODE_KEY_LEN]);
void row_head_encode(const struct signed_head *h, struct _row_SignedHead *m);

/* Whether head a supersedes head b: the higher version wins, then the higher digest. */
static inline bool head_is_newer(uint64_t version_a, uint64_t digest_a, uint64_t version_b,
				 uint64_t digest_b)
{
	return version_a > version_b || (version_a == version_b && digest_a > digest_b);
}

/* A change: a head and the changed row. */
struct row_change {
	struct signed_head head;
	struct row *row; /* owned */
};

bool network_id_decode(const uint8_t *bytes, size_t len, struct network_id *ret);
size_t network_id_encode(const struct network_id *id, uint8_t *bytes);

#endif
