/* SPDX-License-Identifier: GPL-2.0-or-later */
/* private - internal state and functions of the definitions module */
#ifndef OVERLAY_DEFINITIONS_PRIVATE_H
#define OVERLAY_DEFINITIONS_PRIVATE_H

#include "overlay/definitions/definition-encoding.h"
#include "overlay/secure/keyring.h"
#include "overlay/members/set-anti-entropy.h"

#define DEFINITIONS_BYTES     (4 * 1024 * 1024) /* quota per node; twice that from others */
#define DEFINITIONS_REQUESTED 16		/* concurrent requests for large definitions */

/* A live definition or a tombstone.  Its index (handle) is local to this process. */
struct definitions_entry {
	struct signed_definition *live_definition;
	struct removal *tombstone;
	bool holds_name;    /* a live definition that holds its name, or whose kind has none */
	uint32_t next_free; /* if the entry is unused */
};

struct definitions {
	struct gossip *gossip;
	struct definitions_entry *entries;
	uint32_t n_entries, cap, first_free;
	struct digest_set digests;
	struct set_sync sync;
	size_t live_bytes;	 /* of live ones */
	uint64_t latest_created; /* the latest creation time seen */
	uint64_t wall_clock_s;	 /* seconds since 1970 at @wall_clock_read_at_ms; 0: unknown */
	ms_t wall_clock_read_at_ms;
	bool has_cluster_public_key;
	uint8_t cluster_public_key[NODE_KEY_LEN];
	struct {
		uint64_t digest;
		ms_t sent_at;
	} recent_requests[DEFINITIONS_REQUESTED];
	uint32_t next_request_slot;
	struct definitions_counters counters;
};

/* ---- definition-table.c ----------------------------------------- */

/* The origin of a new entry. */
struct definitions_source {
	bool is_from_disk;    /* from this node's disk: not reported or sent */
	bool is_created_here; /* created here: must be on the disk first */
	ms_t now;
};

/* Seconds since 1970, 0: unknown. */
uint64_t definitions_wall_clock(const struct definitions *d, ms_t now);

/**
 * definitions_insert() - add a definition to the table and apply its effects
 * @incoming: already verified; consumed even on failure
 * @ret: its handle
 *
 * Return: 0; -EEXIST: it is known, or a newer keyring version is; -EALREADY: it was removed;
 * -ETIME: it has expired; -EKEYREJECTED: a keyring version that the cluster's key did not sign;
 * -EDQUOT: its author is over quota; or the errno of store().
 */
int definitions_insert(struct definitions *d, struct signed_definition *incoming,
		       const struct definitions_source *source, uint32_t *ret);

/* As definitions_insert(), for a removal. */
int definitions_insert_removal(struct definitions *d, struct removal *removal,
			       const struct definitions_source *source, uint32_t *ret);

/* The error that definitions_insert() would return, or 0; checks no signatures. */
int definitions_check_insert(const struct definitions *d, const struct signed_definition *incoming,
			     ms_t now);
int definitions_check_removal(const struct definitions *d, const struct removal *removal, ms_t now);

/* The handle of a live definition, or DIGEST_SET_NONE; whether it was removed. */
uint32_t definitions_find_live_handle(const struct definitions *d, const struct definition_id *id);
bool definitions_is_removed(const struct definitions *d, const struct definition_id *id);

/*
 * definitions_cmp_keyring_version() - compare a keyring version with the current one, into @ret
 *
 * Return: 0, or -EKEYREJECTED or -EBADMSG if it is invalid.
 */
int definitions_cmp_keyring_version(const struct definitions *d, const struct definition *def,
				    int *ret);

/* The handle of the definition that a name resolves to, or DIGEST_SET_NONE. */
uint32_t definitions_find_name_holder(const struct definitions *d, uint8_t kind, const char *name);

/* A live definition for the caller. */
struct definition definitions_get_by_handle(const struct definitions *d, uint32_t handle);

void definitions_expire(struct definitions *d, ms_t now);
void definitions_table_clear(struct definitions *d);

/* ---- gossip.c --------------------------------------------------- */

void definitions_gossip_init(struct definitions *d);
void definitions_gossip_entry(struct definitions *d, uint32_t handle, bool is_author, ms_t now);
void definitions_receive_tlv(struct definitions *d, const struct origin *o, const struct tlv *tlv,
			     ms_t now);

#endif
