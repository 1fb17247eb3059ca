/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * grant-ledger - the replicated set of grants and forgets
 *
 * A grow-only set (a CRDT), eventually consistent by gossip and anti-entropy (set-anti-entropy.h).  Entries
 * are never removed, except by ledger_drop_forget(), and the state of a forget only increases.  Every entry has been verified and
 * stored.  Its handle is local to this process; handles increase in arrival order, so a grant's
 * handle is higher than its parent's.
 */
#ifndef OVERLAY_GRANT_LEDGER_H
#define OVERLAY_GRANT_LEDGER_H

#include "overlay/blocks/forget-record.h"
#include "overlay/base/digest-set.h"
#include "overlay/blocks/range-map.h"
#include "overlay/members/set-anti-entropy.h"

#define LEDGER_SPACES 262144 /* limit; further spaces are rejected */
/* The digests of so many entries fill a stream's queue, so a new node cannot fetch more. */
#define LEDGER_ENTRIES 2000000

struct gossip;

struct ledger_entry {
	const struct grant *grant; /* NULL for a forget */
	struct forget *forget;
	uint32_t space_index; /* of a grant: its index in the ledger's @spaces */
	/* a forget of a generation that was never in the member table */
	bool subject_was_never_seen;
};

struct ledger {
	struct gossip *gossip;
	struct range_map *spaces; /* by the order of arrival */
	struct ledger_entry *entries;
	struct digest_set digests;	/* entry digests, for anti-entropy */
	uint32_t *forget_handles;	/* handles of the forget entries */
	struct grant **restored_grants; /* grants loaded from disk, not yet sorted */
	uint32_t n_spaces, cap_spaces, n_entries, cap_entries, n_forgets, n_restored, cap_restored;
	uint32_t n_durable;		/* the grants with lower handles are known to be on disk */
	uint64_t highest_own_grant_seq; /* highest sequence number this node has signed */
};

void ledger_init(struct ledger *l, struct gossip *gossip);
void ledger_clear(struct ledger *l);

/**
 * ledger_add_grant() - validate, store and add a grant
 * @grant: always consumed
 * @how: with STORE_DURABLE, the grant and all earlier ones are on disk on return
 * @ret: its handle, also set on -EEXIST; may be NULL
 *
 * Return: as range_map_add_grant(); -ENOSPC if there are too many spaces; or the error from
 * store(), in which case nothing was added.
 */
int ledger_add_grant(struct ledger *l, struct grant *grant, enum durability how, uint32_t *ret);

/* Persist all grants that were stored lazily.  Return: 0, or the error from store(). */
int ledger_persist_grants(struct ledger *l);

/* As ledger_add_grant(), for a forget.  -EEXIST if it is known in this or a higher state. */
int ledger_add_forget(struct ledger *l, const struct forget *forget, enum durability how,
		      uint32_t *ret);

/**
 * ledger_drop_forget() - delete a forget that has proved false, and the grants that it authorized
 *
 * All handles change, and pointers to range maps and grants become invalid.  No space disappears.
 *
 * Return: 0, or the error from store(), in which case nothing has changed.
 */
int ledger_drop_forget(struct ledger *l, uint32_t handle);

/*
 * Load stored records with ledger_restore_record(), in any order, then call ledger_restore_finish(), which
 * returns the number of grants that had to be dropped.
 */
void ledger_restore_record(struct ledger *l, const struct record *record);
uint32_t ledger_restore_finish(struct ledger *l);

/* The range map of a space, or NULL. */
struct range_map *ledger_get_range_map(const struct ledger *l, const struct grant_id *space);

/* Anti-entropy digest of an entry: a hash of its id and, for a forget, its state. */
uint64_t ledger_entry_digest(const struct ledger_entry *entry);

/* The handle of a grant or a forget, or DIGEST_SET_NONE. */
uint32_t ledger_find_grant_or_forget(const struct ledger *l, const struct grant_id *grant);
uint32_t ledger_find_forget(const struct ledger *l, const struct grant_id *id);

/*
 * For verifying grants: whether @successor may sign for the grantee of @grant, through one
 * committed forget or a chain of them.
 */
bool ledger_is_valid_successor(const struct ledger *l, const struct grant *grant,
			       const struct node_id *successor);

/*
 * For signing grants: whether @successor is the end of that chain.  A successor that was itself
 * forgotten and has since rejoined is not.
 */
bool ledger_is_current_successor(const struct ledger *l, const struct grant *grant,
				 const struct node_id *successor);

/* Whether the grantee of @grant has been forgotten, so that the range goes to a successor. */
bool ledger_owner_is_forgotten(const struct ledger *l, const struct grant *grant);

/* ledger_is_valid_successor() as an argument of range_map_add_grant(). */
struct successor_check ledger_successor_check(const struct ledger *l);

/* Whether a forget is still collecting acks and its issuer can still commit it. */
bool ledger_forget_is_pending(const struct ledger *l, const struct forget *f);

/*
 * Whether a committed forget covers this generation; unless @committed_only, pending ones count
 * too.
 */
bool ledger_is_forgotten(const struct ledger *l, const struct node_id *id, uint32_t generation,
			 bool committed_only);

/* Whether the issuer of @f has itself been forgotten; its successor then takes its place. */
bool ledger_issuer_is_forgotten(const struct ledger *l, const struct forget *f,
				bool committed_only);

/* An entry as a message TLV. */
struct tlv ledger_entry_as_tlv(const struct ledger_entry *entry);

/* Append an entry to a message.  Return: false if it does not fit. */
bool ledger_append_entry_tlv(const struct ledger_entry *entry, struct tlv_writer *w);

/* Set up anti-entropy (TLV_COMPARE, TLV_HAVE, TLV_WANT). */
void ledger_sync_init(struct set_sync *s, const struct ledger *l);

#endif
