/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * blocks - each node assigns numbers by itself, and no number is assigned twice
 *
 * Theory of operation
 *
 * A node assigns only numbers that it owns (titles.h), so no two nodes assign the same one.  The
 * founder of a space owns all of it.  A node with few free numbers asks an owner, which gives
 * half of its largest free range by a signed link, stored on its disk before it is sent.  Nodes
 * ask in advance (until an eighth of the owner's numbers is left), so they still have some during
 * a partition.
 *
 * Three events could cause a number to be assigned twice, and each has its rule:
 *
 *  - An owner is restored from a backup that lacks links it has signed.  So after a reboot a node
 *    does not use or give its own numbers until a member has sent the links from it and to it.  If
 *    these are more than its disk had, all members that still exist must send them.  Meanwhile it
 *    uses new ranges from others, which it cannot have given away.
 *  - The heir of a dead node does not know all links that the node signed.  So a forget takes
 *    effect only when every other member has stored an acknowledgement of it and has sent the
 *    subject's links.
 *  - Two nodes forget the same member.  A member acknowledges one forget for each generation of a
 *    member; the issuer with the higher id withdraws.
 *
 * Three cases cannot be prevented: a live node is forgotten; a forgotten node, or an old backup,
 * starts while no member that knows it can be reached.  They are detected when the links meet.  All
 * nodes resolve them in the same way and raise an alarm.
 *
 * docs/gossip-addresses.md has the counterexamples, and tests/explore checks them.
 */
#ifndef OVERLAY_BLOCKS_H
#define OVERLAY_BLOCKS_H

#include "overlay/blocks/ledger.h"
#include "overlay/base/module.h"
#include "overlay/blocks/pool.h"

struct blocks;
struct member;

/* How this process was started, which decides whether its disk is trusted. */
enum blocks_start {
	BLOCKS_SAME_BOOT, /* the previous process ran since this machine's boot, and was ready */
	BLOCKS_REBOOT,	  /* the disk may be a backup: a member must answer first */
	BLOCKS_ALONE,	  /* reboot, but without peers so far, or the disk is known to be current */
};

/* Data of the events from 64 on. */
struct block_event {
	struct block_link_id space;
	struct span run;
};

extern const struct module_ops blocks_ops;

/* For engine_attach(e, &blocks_ops, b). */
struct blocks *blocks_new(struct engine *e);
void blocks_free(struct blocks *b);

/* Call it when all records are restored and the engine is started. */
void blocks_begin(struct blocks *b, enum blocks_start how, ms_t now);

/*
 * Whether this node gives numbers to others, and uses those that it owned before its start; if
 * not, the number of members that have not answered yet.
 */
bool blocks_ready(const struct blocks *b);
uint32_t blocks_unmet(const struct blocks *b);
bool blocks_is_unmet(const struct blocks *b, const struct member *m);

/* Whether a member has answered since the start, or none has to. */
bool blocks_met(const struct blocks *b);

/**
 * blocks_trust_disk() - go on without an answer
 *
 * For a caller that knows that this host's network works, and no member is there, or that has
 * waited for long.  It does nothing if a member has answered, or is known to forget this node.
 *
 * Return: as blocks_ready().
 */
bool blocks_trust_disk(struct blocks *b, ms_t now);

/* Whether numbers are available: a node that is not ready needs a live member to ask. */
bool blocks_may_take(const struct blocks *b);

/* For wanted state, operators and tests. */
const struct ledger *blocks_ledger(const struct blocks *b);

/**
 * blocks_found() - found a space
 * @count:	how many numbers it has, from 0
 * @ret:	its id
 *
 * Return: 0, or the errno of store().
 */
int blocks_found(struct blocks *b, uint64_t count, struct block_link_id *ret, ms_t now,
		 struct err *e);

/* The range for automatic assignment; the default is the whole space. */
int blocks_set_bounds(struct blocks *b, const struct block_link_id *space, struct span bounds,
		      struct err *e);

/**
 * blocks_take() - assign the lowest free number of this node
 * @ret:	the number
 *
 * Return: 0; -EAGAIN: other nodes are asked, EVENT_BLOCK_GAINED or _DENIED follows; -EBUSY: not
 * ready, and all have refused; -ENOENT: unknown space.
 */
int blocks_take(struct blocks *b, const struct block_link_id *space, uint64_t *ret, ms_t now,
		struct err *e);

/*
 * When blocks_take() was denied: assign the number of this node that has rested longest.  Return:
 * 0; -ENOSPC: all are in use; -ENOENT: unknown space.
 */
int blocks_take_rested(struct blocks *b, const struct block_link_id *space, uint64_t *ret,
		       struct err *e);

/*
 * Assign @number.  Return: as blocks_take(); -EADDRINUSE: in use here, or resting; -EADDRNOTAVAIL:
 * frozen.
 */
int blocks_take_exact(struct blocks *b, const struct block_link_id *space, uint64_t number,
		      ms_t now, struct err *e);

/* Register a number in use since before this process.  Return: 0, -EPERM: another node's, … */
int blocks_hold(struct blocks *b, const struct block_link_id *space, uint64_t number,
		struct err *e);

/* The number is no longer used: it rests, then it is free.  Return: 0, -ENOENT. */
int blocks_release(struct blocks *b, const struct block_link_id *space, uint64_t number, ms_t now);

/* The signed link that returns a parked number to the node that parked it. */
struct parked {
	uint16_t len;
	uint8_t bytes[LINK_BYTES_MAX];
};

#define PARKING_SEED_LEN 32

/**
 * blocks_park() - take a number out of use on all nodes
 * @number:	in use on this node, which no longer owns it after that
 * @seed:	random; keep it on the disk until @ret is stored
 * @ret:	keep it where all members find it: nothing else returns the number
 *
 * No node assigns it, of whatever version, also if this one is forgotten.
 *
 * Return: 0; -EPERM: this node does not own it, or may not use its own numbers yet; the errno of
 * store().
 */
int blocks_park(struct blocks *b, const struct block_link_id *space, uint64_t number,
		const uint8_t seed[PARKING_SEED_LEN], struct parked *ret, ms_t now, struct err *e);

/**
 * blocks_find_parked() - the way back for a number whose @ret was lost
 * @seed:	of blocks_park()
 *
 * Use it only if no node has the first one: two ways back are a conflict.  Return: 0; -ENOENT: the
 * number is not parked with this seed.
 */
int blocks_find_parked(const struct blocks *b, const struct block_link_id *space, uint64_t number,
		       const uint8_t seed[PARKING_SEED_LEN], struct parked *ret);

/**
 * blocks_unpark() - return a parked number; any member may do it, also several of them
 *
 * Return: 0; -ENOENT: this node has not heard yet that it is parked; -EBADMSG or -EKEYREJECTED: @p
 * is damaged; the errno of store().
 */
int blocks_unpark(struct blocks *b, const struct parked *p, ms_t now, struct err *e);

/**
 * blocks_forget() - become the heir of a member that will not return
 *
 * Returns at once.  EVENT_FORGET_DONE follows when all other members that are not forgotten have
 * acknowledged it.
 *
 * Return: 0, also if it is under way; -ENOENT: unknown member; -EINVAL: it is this node; -EBUSY:
 * another node forgets it already; the errno of store().
 */
int blocks_forget(struct blocks *b, const struct node_id *id, ms_t now, struct err *e);

/*
 * End the freeze of this node's numbers: the operator has resolved the conflict.  Return: the
 * number of ranges; -ENOENT: unknown space; -EBUSY: not ready.
 */
int blocks_settle(struct blocks *b, const struct block_link_id *space, ms_t now, struct err *e);

/*
 * Before leaving: give own numbers to a live member.  A node that is not ready keeps those of its
 * disk.  Return: the number of ranges given.
 */
int blocks_hand_over(struct blocks *b, ms_t now);

#endif
