/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * event - changes that the gossip core reports
 *
 * All modules use one struct, so the caller needs one handler.  All pointers are borrowed for the
 * call.
 */
#ifndef OVERLAY_EVENT_H
#define OVERLAY_EVENT_H

#include "overlay/base/node-id.h"

struct profile;

enum event_kind {
	EVENT_MEMBER_JOINED = 1, /* first seen, or alive again after dead or left */
	EVENT_MEMBER_CHANGED,	 /* new name, address or generation, or no longer suspect */
	EVENT_MEMBER_SUSPECT,	 /* failed a probe; its rows are still listed */
	EVENT_MEMBER_DEAD,	 /* its rows are hidden from names and listings */
	EVENT_MEMBER_LEFT,	 /* left the cluster: its rows are withdrawn */
	EVENT_MEMBER_FORGOTTEN,	 /* no longer in the table */
	/*
	 * payload: uint32_t generation.  Either another node runs a newer generation with this
	 * node's key, or it is this node's own generation, and it must restart: its incarnation
	 * numbers are exhausted by a false claim, or an earlier process has written rows in that
	 * generation.
	 */
	EVENT_ID_TAKEN,
	/* rows: from 32; definitions: from 48; blocks and forgets: from 64 */
	EVENT_ROW = 32,	    /* payload: struct row_event: a row was added, changed or removed */
	EVENT_ROWS_REMOVED, /* payload: struct network_id: all rows of @node in it were removed */
	/* payload: struct network_id: own rows are recovered; may recur */
	EVENT_OWN_ROWS_RECOVERED,
	/* payload: struct network_id: @node's rows are current after its return */
	EVENT_ROWS_CONFIRMED,
	/* @node: the author; payload: struct definition */
	EVENT_DEFINED = 48, /* a new definition; it may have lost a name conflict already */
	EVENT_UNDEFINED,    /* removed, expired, or replaced by a newer keyring version */
	EVENT_NAME_LOST,    /* another definition has taken its name; reported for the loser */
	EVENT_NAME_WON,	    /* it holds its name now: the previous holder was removed */
	EVENT_DATAPLANE_ACK =
		56,		 /* payload: struct dataplane_ack_event: @node installed our rows */
	EVENT_COUNT_REQUEST,	 /* payload: struct endpoint_count_request from @node */
	EVENT_COUNT_REPLY,	 /* @node has replied with its endpoint count */
	EVENT_TRACE_REQUEST,	 /* payload: struct trace_report: @node requests a packet trace */
	EVENT_TRACE_REPLY,	 /* payload: struct trace_report: the reply from @node */
	EVENT_BLOCK_GAINED = 64, /* payload: struct block_event: this node now owns the range */
	EVENT_BLOCK_LOST,	 /* another node owns the range: stop using its addresses */
	EVENT_BLOCK_FROZEN,	 /* two grants conflict on the range: an operator must settle it */
	EVENT_BLOCK_DENIED,	 /* the requested address, or any address, is not available now */
	EVENT_BLOCKS_READY,	 /* recovery is over: this node allocates from its ranges again */
	EVENT_BLOCKS_RESTORED,	 /* peers have newer grants by this node: its disk is stale */
	EVENT_FORGOTTEN,	 /* this node was forgotten: it needs a new identity */
	EVENT_FORGET_DONE,	 /* the issuer now owns the ranges of @node */
};

struct event {
	uint16_t kind;		       /* enum event_kind */
	struct node_id node;	       /* the member that the event concerns */
	uint64_t reporter;	       /* node_id_short() of the reporting node, 0: this node */
	const struct profile *profile; /* of @node, NULL when there is none */
	const void *payload;	       /* depends on @kind, or NULL */
};

#endif
