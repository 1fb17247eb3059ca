/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * definitions - replicated networks, services, address spaces, keyring versions and revocations
 *
 * Theory of operation
 *
 * A definition is immutable, signed by its author and stored on every node.  Its id is a hash of
 * the signed bytes.  Any member may remove any definition by signing a tombstone.  A removal is
 * final: a new definition with the same name has another id.  The table is thus a two-phase set (a
 * CRDT) of added and removed ids, and is eventually consistent: nodes that received the same
 * messages, in any order, have the same table.
 *
 * Both sides of a partition may define the same name.  Among the live definitions of one kind and
 * name, the oldest by its author's timestamp wins, then the lower id, so all nodes agree.  When it
 * is removed, the next one wins.
 *
 * Keyring versions (overlay/secure/keyring.h) have no name, and only the highest is kept.  A
 * token's revocation is deleted when the token would have expired.  Removals affect neither.
 *
 * New definitions are gossiped; for a large one only the id is, and members request it.
 * Anti-entropy repairs losses (overlay/members/set-anti-entropy.h).
 */
#ifndef OVERLAY_DEFINITIONS_H
#define OVERLAY_DEFINITIONS_H

#include "overlay/base/module.h"
#include "overlay/rows/row.h"
#include "overlay/secure/join-token.h"

#define DEFINITION_ID_LEN	   16
#define DEFINITION_NAME_MAX	   63
#define DEFINITION_BODY_MAX	   8192
#define DEFINITION_REVOKED_LEN	   12 /* token id, then seconds since 1970, little-endian */
#define DEFINITION_READMISSION_LEN 84 /* see netd/cluster/forgotten-member.c */
/* Quota of live definitions per node.  Twice as many are accepted from another node. */
#define DEFINITIONS_LIVE    4096
#define DEFINITIONS_REMOVED 65536 /* the same for tombstones */

/* How long a tombstone is kept: longer than any member is expected to be offline. */
#define DEFINITIONS_TOMBSTONE_TTL_S (90 * 24 * 3600)

/* These values are signed, so they must not change. */
enum definition_kind {
	DEFINITION_NETWORK = 1,
	DEFINITION_SPACE = 2,	       /* a shared address space; body: its id, and more */
	DEFINITION_KEY_ORDER = 3,      /* an unnamed keyring version */
	DEFINITION_REVOKED = 4,	       /* without a name; body: DEFINITION_REVOKED_LEN */
	DEFINITION_SERVICE = 5,	       /* a name with a virtual address */
	DEFINITION_SERVICE_CHANGE = 6, /* without a name; later settings of a service */
	DEFINITION_NETWORK_CHANGE = 7, /* without a name; later settings of a network */
	DEFINITION_READMISSION = 8,    /* without a name; body: DEFINITION_READMISSION_LEN */
	DEFINITION_KINDS,	       /* upper bound of the kinds */
};

struct err;
struct definitions;

struct definition_id {
	uint8_t bytes[DEFINITION_ID_LEN];
};

/* A definition for the caller; its pointers are borrowed until the table changes. */
struct definition {
	struct definition_id id;
	uint8_t kind;			    /* enum definition_kind */
	char name[DEFINITION_NAME_MAX + 1]; /* "" if the kind has none */
	struct node_id author;
	uint64_t created_unix_s; /* seconds since 1970, by its author's clock */
	uint16_t body_len;
	const uint8_t *body;
	bool removed;	 /* only in EVENT_UNDEFINED */
	bool holds_name; /* its name resolves to this definition */
};

extern const struct module_ops definitions_ops;

/* For gossip_attach_module(gossip, &definitions_ops, definitions). */
struct definitions *definitions_new(struct gossip *gossip);
void definitions_free(struct definitions *d);

/*
 * Set the key that must have signed keyring versions; call it before records are restored.  Without
 * it, all keyring versions are rejected.
 */
void definitions_set_cluster_key(struct definitions *d, const uint8_t key[NODE_KEY_LEN]);

/* Whether the table has matched a peer's since startup, and no divergence is known. */
bool definitions_are_synced(const struct definitions *d);

/**
 * definitions_set_clock() - set the time; call it at the start, each minute and after a jump
 * @now_s:	seconds since 1970
 *
 * Removes expired entries.  Nothing expires before the first call.
 */
void definitions_set_clock(struct definitions *d, uint64_t now_s, ms_t now);

/**
 * definitions_add() - define something; on return it is on disk and queued for gossip
 * @kind:	enum definition_kind
 * @name:	1 to 63 letters, digits, '_', '.' and '-', the first a letter or digit;
 *		NULL or "" if the kind has none
 * @body:	copied
 * @ret:	its id; for a network also its struct network_id (definition_network())
 *
 * Return: 0, or
 *   -EEXIST	a live definition of that kind and name is known; or the keyring is not newer
 *   -EMSGSIZE	the body is too long
 *   -EINVAL	unknown kind, invalid name, or invalid body for this kind
 *   -EKEYREJECTED	the keyring version is not signed by the cluster's key
 *   -ETIME	the revoked token has expired already
 *   -ENOSPC	this node has defined too many
 *   the errno of store()
 */
int definitions_add(struct definitions *d, uint8_t kind, const char *name, const uint8_t *body,
		    size_t len, struct definition_id *ret, ms_t now, struct err *e);

/**
 * definitions_remove() - remove a definition permanently
 *
 * Return: 0, also if it is already removed; -ENOENT: unknown here; -EPERM: a keyring version, which
 * only a newer one replaces, or a token revocation; or the errno of store().
 */
int definitions_remove(struct definitions *d, const struct definition_id *id, ms_t now,
		       struct err *e);

/* Find a live definition by its id, or by its name.  Return: whether there is one. */
bool definitions_find_by_id(const struct definitions *d, const struct definition_id *id,
			    struct definition *ret);
bool definitions_find_by_name(const struct definitions *d, uint8_t kind, const char *name,
			      struct definition *ret);

/* Whether the token with this id was revoked, and would not have expired yet. */
bool definitions_token_is_revoked(const struct definitions *d, const uint8_t id[TOKEN_ID_LEN]);

/*
 * The next live definition of a kind, for a loop that begins with *@cursor 0.  There are no events
 * for those from the disk.  Return: whether there is one.
 */
bool definitions_next_of_kind(const struct definitions *d, uint8_t kind, uint32_t *cursor,
			      struct definition *ret);

/* The root hash: equal on nodes with the same definitions and removals. */
uint64_t definitions_root_hash(const struct definitions *d);

struct definitions_counters {
	uint32_t live;			  /* current */
	uint32_t tombstones;		  /* tombstones currently stored */
	uint64_t duplicates;		  /* received again */
	uint64_t signer_not_admitted;	  /* the author or remover was never admitted */
	uint64_t expired;		  /* received after they had expired */
	uint64_t over_limit;		  /* rejected because of a limit */
	uint64_t store_failures;	  /* store() failed */
	uint64_t requested;		  /* requests for large definitions */
	struct node_id over_quota_signer; /* the last signer that exceeded its quota */
};

const struct definitions_counters *definitions_counters(const struct definitions *d);

static inline bool definition_id_equal(const struct definition_id *a, const struct definition_id *b)
{
	return memcmp(a->bytes, b->bytes, DEFINITION_ID_LEN) == 0;
}

/* The id of a defined network in rows. */
static inline struct network_id definition_network(const struct definition_id *id)
{
	struct network_id n;

	static_assert(sizeof(n.bytes) == DEFINITION_ID_LEN, "one id for both");
	memcpy(n.bytes, id->bytes, sizeof(n.bytes));

	return n;
}

#endif
