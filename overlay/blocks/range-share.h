/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * range-share - give a second member a range of a space before it asks for one
 *
 * A space with one owner is useless to all other nodes while that owner is off.  The owner therefore
 * grants a share of its free addresses to one other member, from which the others can then request
 * ranges.  A share is an ordinary grant, so a node of any release can hold one.  The ledger shows
 * whether a share was given, and nothing else is stored.
 */
#ifndef OVERLAY_RANGE_SHARE_H
#define OVERLAY_RANGE_SHARE_H

#include "overlay/blocks/distributed-ipam.h"

#define SHARE_MIN_ADDRESSES 4 /* two hosts, with one container each */
#define SHARE_MAX_ADDRESSES 256

/* The request ID in a share's grant: "share" in ASCII.  Those of real requests are random. */
#define SHARE_REQUEST_ID 0x7368617265

struct share_offer {
	struct grant_id space;
	struct span shareable_range; /* the addresses that may be shared */
	/* This node is about to be switched off, so holders that are off or drained do not count. */
	bool is_for_drain;
	bool needs_third_member; /* of two members, only one that drains gives a share */
};

enum share_result {
	SHARE_NOT_NEEDED, /* another member has a range or has had a share, or this node has none */
	SHARE_GIVEN,
	SHARE_NOT_READY, /* this node cannot trust or write its ledger yet: try again */
	SHARE_NO_TAKER,	 /* no other member is alive, not drained, and without an earlier share */
	SHARE_FEW_ADDRESSES, /* the share would be smaller than SHARE_MIN_ADDRESSES */
};

/**
 * share_give_if_needed() - grant a quarter of this node's free addresses to another member
 *
 * The share also lies within the bounds of blocks_set_allocation_bounds().  The caller must have marked
 * all addresses that are in use on this node.  No member gets two shares of one space.
 */
enum share_result share_give_if_needed(struct blocks *b, const struct share_offer *offer, ms_t now);

/* Whether another member is known to have the grants of all shares that this process has given. */
bool share_is_replicated(const struct blocks *b);

#endif
