/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * members - this node's view of the cluster's membership (SWIM)
 *
 * Theory of operation
 *
 * A claim is one of SWIM's alive, suspect and dead messages, or a leave message.  It carries a
 * version (generation, incarnation, state), with the states ordered alive < suspect < dead < left.
 * Versions are compared as tuples and the greatest one is kept, so merging is idempotent and
 * independent of order.  Only the member itself increments its generation (at each start) and its
 * incarnation number (to refute a suspicion), which lets it override any claim by others.  The
 * generation must be that of its signed profile; claims about another generation are ignored.
 *
 * The root is the XOR of one hash per member.  Two nodes with equal roots know the same members
 * with the same versions.  In the root a suspect counts as alive, because suspicions resolve
 * without anti-entropy, and a member that left counts as unknown.
 */
#ifndef OVERLAY_MEMBERS_H
#define OVERLAY_MEMBERS_H

#include "overlay/base/env.h"

struct gossip;
struct profile;

enum member_state {
	MEMBER_ALIVE,
	MEMBER_SUSPECT, /* becomes ALIVE by a refutation, DEAD after the timeout */
	MEMBER_DEAD,	/* becomes ALIVE only by a higher incarnation or generation */
	MEMBER_LEFT,	/* like DEAD, but announced by the member itself */
};

struct member_version {
	uint32_t generation;
	uint32_t incarnation;
	enum member_state state;
};

/* One entry of the member table.  With its share of the indexes it takes at most MEMBER_BYTES. */
struct member {
	const struct profile *profile; /* shared; NULL: a free slot */
	union {
		uint32_t generation;	 /* the profile's */
		uint32_t next_free_slot; /* while this slot is free */
	};
	uint32_t incarnation;
	uint32_t state_since_s;		  /* when the state began, in seconds of the local clock */
	uint16_t suspicion_slot_plus_one; /* slot of its suspicion + 1; 0: none */
	uint8_t state;			  /* enum member_state */
};

#define MEMBER_BYTES 64

struct members;

#define MEMBER_NONE UINT32_MAX

/* Members by index, which is valid until the member is forgotten. */
uint32_t members_find(const struct members *members, const struct node_id *id);
const struct member *members_at(const struct members *members, uint32_t index);
uint32_t members_slot_count(
	const struct members *members); /* upper bound of the indexes; some may be free */

/* Number of members in the table, and of those alive or suspect, including this node. */
uint32_t members_count(const struct members *members);
uint32_t members_alive_count(const struct members *members);

uint64_t members_root_hash(const struct members *members);

/* Memory used by the table: at most MEMBER_BYTES per member, except in very small tables. */
size_t members_memory_size(const struct members *members);

/* The address and id to send to. */
struct peer member_peer(const struct member *m);

/* Whether one of the @n @peers has @id. */
bool members_peer_list_contains(const struct node_id *id, const struct peer *peers, size_t n);

/*
 * Pick @max different random members that are alive or suspect, or all if there are fewer; never
 * this node or @except, which may be NULL.  Return: how many.
 */
size_t members_pick_random_alive(struct members *members, size_t max, const struct node_id *except,
				 struct peer *ret);

/* Decides whether a generation of a member is forgotten and must be refused. */
struct members_forgotten {
	bool (*is_forgotten)(void *ctx, const struct node_id *id, uint32_t generation);
	/* Called first if a node that is not in the table sends its own profile; may be NULL. */
	void (*on_contact)(void *ctx, const struct node_id *id, uint32_t generation, ms_t now);
	void *ctx;
};

void members_set_forgotten_filter(struct members *members, struct members_forgotten filter);

/*
 * members_forget() - remove a member from the table permanently
 *
 * Only the forget protocol calls this.  Claims about this and earlier generations are ignored from
 * now on.
 */
void members_forget(struct members *members, const struct node_id *id, uint32_t generation,
		    ms_t now);

#endif
