/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * broadcast-queue - the broadcast queue: epidemic dissemination (gossip) of changes
 *
 * Theory of operation
 *
 * The queue holds references, not bytes: (class, key), where the class belongs to a module and the
 * key is that module's handle.  The module encodes the item when a datagram is filled, so the item
 * is always current and a newer state needs no new entry.
 *
 * Each item has a scope, the set of its receivers: scope 0 is all members, and the others are
 * networks.  A flush picks up to `fanout` random members of each scope that has items, and fills
 * one datagram for each: the least often sent items first, and among those the newest.  Membership
 * (class 0) may use at most half of a datagram, so that many suspicions do not starve rows.
 *
 * After an idle period the first flush is immediate.  Further ones follow every `gossip_gap`, and a
 * token bucket limits the byte rate.  Changes for all members of a small scope are urgent, because
 * a starting container waits for them: they are sent at once, under a separate rate limit.  With
 * `gossip_tick`, flushes happen only on the tick, as in memberlist.  Items are also piggybacked on
 * pings and acks.
 *
 * An item leaves the queue after `limit` transmissions.
 */
#ifndef OVERLAY_BROADCAST_QUEUE_H
#define OVERLAY_BROADCAST_QUEUE_H

#include "overlay/base/env.h"
#include "overlay/base/tlv.h"

struct gossip;

#define BROADCAST_CLASSES 8  /* upper bound of the classes */
#define BROADCAST_SCOPES  64 /* upper bound of the scopes; 0 is all members */
#define BROADCAST_FANOUT  16 /* maximum receivers of one flush */

/* The classes of all modules, in the order in which they fill a datagram. */
enum broadcast_class {
	BROADCAST_MEMBER = 0, /* membership: at most half of a datagram */
	BROADCAST_FORGET = 1, /* before successors' grants, which depend on them */
	BROADCAST_BLOCK = 2,
	BROADCAST_DEFINITION = 3, /* before rows, which refer to them */
	BROADCAST_ROW = 4,
};

/* The functions that a module provides for its class. */
struct broadcast_source {
	/*
	 * Append the TLV for @key.  Return: 1 if it was written, 0 if it does not fit, -ENOENT
	 * if the item is obsolete.
	 */
	int (*render)(void *self, uint32_t key, struct tlv_writer *w);
	void *self;
};

/* The members of a scope. */
struct broadcast_targets {
	/* Pick up to @max different random members, never this node. */
	size_t (*pick)(void *self, uint16_t scope, size_t max, struct peer *ret, ms_t now);
	void *self;
};

struct broadcast_queue;

void broadcast_set_source(struct broadcast_queue *queue, enum broadcast_class class,
			  struct broadcast_source source);
void broadcast_set_targets(struct broadcast_queue *queue, uint16_t scope,
			   struct broadcast_targets targets);

/**
 * broadcast_enqueue() - queue an item
 * @queue:		the queue
 * @scope:	its receivers
 * @class:	the module's class
 * @key:	the module's handle
 * @limit:	sends by this node from now on, 1 to 32; for a queued item at least that many
 * @fanout:	receivers of the first flush: 3, or BROADCAST_FANOUT for a small scope
 */
void broadcast_enqueue(struct broadcast_queue *queue, uint16_t scope, enum broadcast_class class,
		       uint32_t key, unsigned int limit, unsigned int fanout, ms_t now);

/* Remove an item from the queue, if it is there. */
void broadcast_cancel(struct broadcast_queue *queue, uint16_t scope, enum broadcast_class class,
		      uint32_t key);

/**
 * broadcast_piggyback() - add queued items to a datagram that is sent anyway
 * @queue:		the queue
 * @scope:	its items come first, then those of scope 0
 * @w:		filled until nothing fits; its present content is kept
 */
void broadcast_piggyback(struct broadcast_queue *queue, uint16_t scope, struct tlv_writer *w);

/* Number of queued items. */
size_t broadcast_queue_length(const struct broadcast_queue *queue);

#endif
