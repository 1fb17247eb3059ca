/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * set-anti-entropy - anti-entropy (set reconciliation) for a cluster-wide table
 *
 * Theory of operation
 *
 * Every ping and ack carries the root of the table's digest set (overlay/base/digest-set.h).  If
 * the roots differ for longer than gossip takes, the node that notices sends a hash per range of
 * digests (Compare).  The peer replies with the digests of all entries in the ranges that differ
 * (Have).  The initiator then pushes the entries that the peer lacks, and requests those that it
 * lacks itself (Want).  Only one exchange runs at a time.  Only the first message is a datagram, so
 * a spoofed source address cannot be used for amplification.
 *
 * Entries are sent in the order of their handles, as the table's usual TLVs.
 */
#ifndef OVERLAY_SET_ANTI_ENTROPY_H
#define OVERLAY_SET_ANTI_ENTROPY_H

#include "overlay/base/digest-set.h"
#include "overlay/base/module.h"

/* The functions that a table provides. */
struct set_ops {
	uint8_t compare_kind, have_kind, want_kind; /* TLV kinds of the messages in set.proto */
	/* The entry with this handle as a TLV of a message. */
	struct tlv (*get_tlv)(const void *self, uint32_t handle);
};

struct set_sync {
	struct gossip *gossip;
	const struct set_ops *ops;
	const struct digest_set *digests;
	const void *table; /* the table */
	bool in_progress;  /* an exchange with @peer_id is running, with id @nonce */
	uint32_t nonce;
	unsigned int n_ranges;
	struct node_id peer_id;
	ms_t requested_at;
	ms_t next_sync_at;	  /* earliest time of the next exchange */
	ms_t differs_since;	  /* 0: the last root was equal */
	bool has_matched_a_peer;  /* the table has matched a peer's since startup */
	ms_t eager_repair_until;  /* until then, divergence is repaired immediately */
	uint8_t *peer_has_bitmap; /* bitmap by handle: the peer has the entry */
	uint64_t *wanted_digests; /* digests that only the peer has */
	uint32_t n_peer_has_bits, n_wanted, cap_wanted;
};

/* @digests and @self must outlive @s. */
void set_sync_init(struct set_sync *s, struct gossip *gossip, const struct set_ops *ops,
		   const struct digest_set *digests, const void *self);
void set_sync_clear(struct set_sync *s);

/*
 * A member joined or returned: repair divergence without the usual delay for a while, and repair a
 * known one with this member now.
 */
void set_sync_on_member_joined(struct set_sync *s, const struct node_id *id, ms_t now);

/* Record whether a peer's root equals the local one, and start an exchange if needed. */
void set_sync_on_peer_digest(struct set_sync *s, const struct origin *o, bool equal, ms_t now);

/* Whether the table has matched a peer's since startup, and no divergence is known. */
bool set_sync_is_converged(const struct set_sync *s);

/* Handle a TLV of one of the three kinds. */
void set_sync_receive(struct set_sync *s, const struct origin *o, const struct tlv *tlv, ms_t now);

/* Request the entries with these digests from @to. */
void set_sync_request_entries(struct set_sync *s, const struct peer *to, const uint64_t *digests,
			      uint32_t n);

#endif
