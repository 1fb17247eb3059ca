/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * module - the interface between the gossip core and its modules
 *
 * A module owns some tables, some TLV kinds (overlay/base/tlv.h), some record kinds
 * (overlay/base/env.h) and some broadcast classes (overlay/members/broadcast-queue.h).  Only the
 * gossip core calls these hooks.  A module that needs another one gets a pointer to it at set-up.
 * Dependencies:
 *
 *  desired FDB  -> rows, blocks -> broadcast queue, members
 *  probe, push/pull             -> members -> broadcast queue
 *  all modules                  -> gossip core's sending functions, env
 *
 * Every hook may be NULL.  Hooks must not block and cannot fail: invalid input from the network
 * is counted and dropped.
 */
#ifndef OVERLAY_MODULE_H
#define OVERLAY_MODULE_H

#include "overlay/base/env.h"
#include "overlay/base/tlv.h"

struct gossip;
struct event;

/* The sender of a message; the frame has authenticated @sender.id. */
struct origin {
	struct peer sender; /* the address is the packet's source, not the profile's */
	bool is_stream;	    /* received over a stream: the reply may have any size */
};

struct module_ops {
	const char *name;

	/* Handle a TLV whose kind is in first_tlv_kind..last_tlv_kind. */
	uint8_t first_tlv_kind, last_tlv_kind;
	void (*receive)(void *self, const struct origin *o, const struct tlv *tlv, ms_t now);

	/* Run all work that is due; return when tick() must be called next. */
	void (*tick)(void *self, ms_t now);
	ms_t (*deadline)(const void *self);

	/*
	 * This process was stalled for @late ms and could not receive messages: extend the timeouts
	 * of other members by that time.
	 */
	void (*on_process_stall)(void *self, ms_t late);

	/*
	 * A digest of the state that this module shares with @peer, piggybacked on every ping and
	 * ack.  on_peer_digest() learns whether the peer's digest is equal.
	 */
	uint64_t (*digest)(void *self, const struct node_id *peer);
	void (*on_peer_digest)(void *self, const struct origin *o, bool equal, ms_t now);

	/* A member joined, changed, died or left; called before env's event(). */
	void (*on_member_event)(void *self, const struct event *ev, ms_t now);

	/* Load a record that an earlier process stored; called before gossip_start(). */
	uint16_t first_record_kind, last_record_kind;
	void (*restore)(void *self, const struct record *record);
};

#endif
