/* SPDX-License-Identifier: GPL-2.0-or-later */
/* private - internal state and functions of the membership protocol */
#ifndef OVERLAY_MEMBERS_PRIVATE_H
#define OVERLAY_MEMBERS_PRIVATE_H

#include "overlay/members/members.h"
#include "overlay/base/digest-set.h"
#include "overlay/base/module.h"
#include "overlay/members/suspicion.h"

struct _member_Claim; /* overlay/members/member.proto */
struct push_pull;
struct prober;

#define MEMBER_SELF    0	      /* index of this node in its own table */
#define MEMBER_BUCKETS DIGEST_BUCKETS /* id ranges for push/pull, by the id's first byte */

struct members {
	struct gossip *gossip;
	struct member *slots;
	uint32_t n_slots, cap, first_free_slot;
	uint32_t count;		     /* in the table */
	uint32_t n_alive_or_suspect; /* alive or suspect */
	uint32_t n_dead;	     /* dead, not left */
	/* hash of ids: slot + 1, 0 is empty; n_hash_slots is a power of two */
	uint32_t *slots_by_id, n_hash_slots;
	uint32_t *probe_order,
		probe_cursor; /* order of probing: all slots but this node's, shuffled */
	uint32_t probe_order_len;
	struct suspicions suspicions;
	struct members_forgotten forgotten_filter;
	uint64_t bucket_digests[MEMBER_BUCKETS]; /* xor of the hashes of the members in a range */
	uint64_t root_digest;			 /* xor of the buckets */
	bool is_self_leaving;
	/* a claim needed an unknown profile: push/pull requests it */
	bool has_claim_without_profile;
	uint32_t n_refutations;		/* refutations by this node; affects local health */
	uint32_t n_refuted_deaths;	/* number of dead members that have refuted their death */
	ms_t death_refuted_at;		/* when the last of them did; 0: none */
	uint32_t next_suspect_to_probe; /* a suspect to probe next; MEMBER_SELF: none */
	uint32_t sync_peer_knowledge_cap;
	uint8_t *sync_peer_knowledge; /* per slot: what the push/pull peer knows */
};

/* A decoded claim about a member. */
struct member_claim {
	struct node_id id;
	struct member_version version;
	uint64_t reporter;
	const uint8_t *profile; /* signed bytes, NULL: none */
	size_t profile_len;
	bool is_sent_by_member_itself; /* the member itself has sent it */
};

struct members *members_new(struct gossip *gossip);
void members_free(struct members *members);
extern const struct module_ops members_ops;

/*
 * Low-level table updates: the caller maintains the counts and the root.  A new member starts in
 * state LEFT, which counts as unknown.
 */
uint32_t members_insert(struct members *members, const struct profile *p);
void members_remove(struct members *members, uint32_t slot);
void members_set_profile(struct members *members, uint32_t slot, const struct profile *p);
void members_release_profile(struct members *members,
			     const struct profile *p); /* releases a reference */
void members_toggle_in_root_hash(struct members *members,
				 uint32_t slot); /* before and after each change */
size_t members_pick_gossip_targets(struct members *members, size_t max, struct peer *ret,
				   uint32_t now_s);

/* Add this node's profile as the first entry. */
void members_add_self(struct members *members, const struct profile *p);

/**
 * members_merge_claim() - merge a claim into the member table
 * @c: validated, except for its profile
 * @should_gossip: whether to gossip a change; false for claims from push/pull
 *
 * Return: whether it changed the table.
 */
bool members_merge_claim(struct members *members, const struct member_claim *c, bool should_gossip,
			 ms_t now);

/* Suspect the member at @index, because it failed this node's probe. */
void members_mark_suspect(struct members *members, uint32_t index, ms_t now);

/* Turn a dead claim about a live member into a suspicion, so that the member has time to refute. */
void members_downgrade_dead_to_suspect(const struct members *members, const struct origin *o,
				       struct member_claim *c);

/*
 * If @c declares this node dead, send its sender this node's current claim and profile directly.
 * After a partition gossip would not reach the sender, because this node considers it dead too.
 */
void members_refute_dead(struct members *members, const struct origin *o,
			 const struct member_claim *c);

/* Append the claim about a member as a TLV of @kind.  Return: as broadcast_source.render(). */
int members_encode_claim(const struct members *members, uint32_t index, uint8_t kind,
			 bool with_profile, struct tlv_writer *w);

/**
 * members_decode_claim() - decode a received TLV
 * @buf:	memory for the data that @ret points to
 *
 * Return: whether it is a valid claim; invalid ones are counted.
 */
bool members_decode_claim(struct members *members, const struct tlv *tlv, struct _member_Claim *buf,
			  struct member_claim *ret);

/* Register this table with the broadcast queue. */
void members_register_broadcasts(struct members *members);

/*
 * The next member to probe: @verify_next, or an alive or suspect one; MEMBER_NONE if there is none.
 */
uint32_t members_next_probe_target(struct members *members);

/* Pick up to @max different dead members, starting at a random position. */
size_t members_pick_dead(struct members *members, size_t max, struct peer *ret);

void members_mark_self_left(struct members *members, ms_t now);
void members_set_own_profile(struct members *members, const struct profile *p, ms_t now);
void members_broadcast_own_profile(struct members *members, ms_t now);

/* ---- push-pull.c ------------------------------------------------------------------ */

struct push_pull *push_pull_new(struct gossip *gossip, struct members *members);
void push_pull_free(struct push_pull *sync);
void push_pull_start(struct push_pull *sync, ms_t now);
void push_pull_join_cluster(struct push_pull *sync, const struct node_addr *seeds, size_t n,
			    ms_t now);
void push_pull_request_member(struct push_pull *sync, const struct peer *from,
			      const struct node_id *id, ms_t now);

/* Compare the membership root in a peer's ping or ack, and start a push/pull if needed. */
void push_pull_on_peer_root(struct push_pull *sync, const struct origin *o, uint64_t root,
			    ms_t now);

extern const struct module_ops push_pull_ops;

/* ---- swim-probe.c ----------------------------------------------------------------- */

struct prober *probe_new_failure_detector(struct gossip *gossip, struct members *members,
					  struct push_pull *sync);
void probe_free_failure_detector(struct prober *p);
void probe_start_failure_detector(struct prober *p, ms_t now);

extern const struct module_ops probe_ops;

#endif
