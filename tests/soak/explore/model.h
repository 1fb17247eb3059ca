/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * model - an abstract model of the address allocation protocol, for model checking
 *
 * Theory of operation
 *
 * There are a few nodes and one indivisible block: a link (a grant) transfers the whole block, so a
 * set of links has one owner (overlay/blocks/range-map.h).  A node's state is the links it knows
 * and which of them are on its disk, the forgets it knows and their states, the acknowledgements it
 * has sent and received, and the members that have replied to its recovery request.  All nodes know
 * each other, and that A created the block.
 *
 * The network is not modelled.  Knowledge only grows while a process runs, so a delayed message
 * contains nothing that its sender could not send now: a move in which one node informs another is
 * a delivered message, and a lost message is a move not taken.  This omits messages that arrive
 * after their sender has exited; docs/internals/gossip-addresses.md explains why that is safe.
 *
 * The block may be parked, that is, reserved (overlay/blocks/vip-reservation.c): no node owns it, and any
 * node that knows of the reservation may return it.
 *
 * A node may also lose power and come back with its disk.  The others may have forgotten it
 * meanwhile, which applies only to its first generation (`life`): what it obtains in the second is
 * its own.  No node is forgotten in its second generation here.
 *
 * The safety property is violated if two running nodes may both allocate from the block, if a node
 * that may allocate learns that another owns the block, or if one may allocate while another knows
 * that the block is reserved.
 */
#ifndef EXPLORE_MODEL_H
#define EXPLORE_MODEL_H

#include <stdint.h>

#define NODES_MAX 4
#define PARKED	  NODES_MAX /* instead of a node that has the block */
#define LINKS_MAX 8	    /* the founding one is 0 */

/* Rules that can be left out or weakened, one at a time. */
enum rule {
	ALL_RULES,
	HEIR_BY_HASH,
	HEIR_WHO_SAYS_SO,
	NO_WAIT_AFTER_RESTORE,
	MEETING_OF_OWN_LINKS,
	ACK_WITHOUT_CHAINS,
	ACK_OF_SUBJECT,
	ACK_BEFORE_MEETING,
	ACK_TWICE,
	DROP_OF_ORPHANS,
	WORDS_OF_BEFORE,
	HEIR_BEFORE_READY,
	READY_BEFORE_DISK,
	USE_OF_EARLIER_GIFT,
	TRUST_AFTER_NEWS,
	TRUST_FIRST_ANSWER,
	TRUST_WHILE_FORGOTTEN,
	RULES
};

/* Bounds on the number of events of each kind. */
struct bounds {
	uint8_t nodes, links; /* links: the founding one included */
	uint8_t deaths, crashes, reboots, restores;
	uint8_t parks;
	uint8_t sharers; /* the first so many nodes give shares */
	uint8_t offs;	 /* losses of power, after which the node may return */
	bool abrupt;	 /* power fails right after a grant that no other node has received */
	bool forget_off; /* operators forget nodes that return, too */
	bool wary;	 /* a node distrusts its disk even without evidence that it is stale */
	bool alone;	 /* a node trusts its disk if no other one is up */
	uint8_t moves;
};

enum { NO_FORGET, ISSUED, WITHDRAWN, COMPLETE };

struct link {
	uint8_t parent, by, to;
	uint8_t sequence; /* counts the links of @by, as it remembers them */
	uint8_t life;	  /* of @to, when it got the block: 0 or 1 */
};

/* What survives a crash. */
struct disk {
	uint8_t links;		 /* bit by number */
	uint8_t acks[NODES_MAX]; /* by subject: the issuer and 1 */
	/* State by subject and issuer: 2 bits each. */
	uint8_t forgets[NODES_MAX];
};

enum { UP, OFF, DEAD };

struct node {
	struct disk disk;
	uint8_t links;		  /* those on the disk, and what is written when convenient */
	uint8_t acked[NODES_MAX]; /* by subject: who has acknowledged this node's forget */
	uint8_t met;
	uint8_t asked;	  /* links that answer a question of this very process, heard or not */
	uint8_t answered; /* who has replied to its recovery request since it started */
	uint8_t seen;	  /* who has returned, as far as it knows */
	uint8_t life;	  /* 1: it has returned */
	bool ready;
	bool old; /* another node knew later links of it than its disk */
	uint8_t down;
};

/* Only byte-sized members, so that states can be compared and hashed as memory. */
struct state {
	struct node nodes[NODES_MAX];
	struct disk backup;
	uint8_t backup_of; /* node and 1 */
	struct link links[LINKS_MAX];
	uint8_t n_links;
	uint8_t deaths, crashes, reboots, restores, parks, offs;
	uint8_t lost; /* 1 + the node that used the block and then learned that it lost it */
};

/* A state transition; the meaning of the arguments depends on the kind. */
struct move {
	uint8_t kind, actor, arg1, arg2;
};

/* The first state: A has the block, and all know it. */
struct state model_start(const struct bounds *bounds);

/* Calls @found for each state that is one move away. */
typedef void (*model_found)(void *ctx, const struct state *s, struct move m);
void model_moves(const struct state *s, enum rule broken, const struct bounds *bounds,
		 model_found found, void *ctx);

/* Whether the state violates the safety property; if so, @buf describes how. */
bool model_violates_safety(const struct state *s, const struct bounds *bounds, char *buf,
			   unsigned int size);

/* Describe a move made in state @before. */
void model_describe_move(const struct state *before, struct move m, char *buf, unsigned int size);

#endif
