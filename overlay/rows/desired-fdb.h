/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * desired-fdb - compute the desired FDB, neighbour and VTEP filter entries from the rows
 *
 * Theory of operation
 *
 * Each endpoint row of another node is a candidate for one FDB entry (its MAC is behind that node's
 * VTEP) and for one neighbour entry per address.  Each presence row is a candidate for an entry in
 * the filter of VTEPs from which the network's packets are accepted.  If several rows compete for
 * an entry, a live node beats a dead one, and otherwise the lower node id wins, so all nodes agree.
 * If this node's own endpoint wins, there is no entry, because the endpoint is local.
 *
 * The entries of a dead node thus stay until its rows are deleted or a live node announces the same
 * address.  They come back if the live node's row is removed first.
 *
 * The computation is incremental and does no I/O: rows and members go in, differences come out.
 * Each affected entry is evaluated once.
 */
#ifndef OVERLAY_DESIRED_FDB_H
#define OVERLAY_DESIRED_FDB_H

#include "overlay/rows/row-replication.h"

#define WANTED_IPS 4 /* maximum addresses of an endpoint */

struct event;
struct desired_fdb;

enum desired_kind {
	DESIRED_FDB,	   /* frames for @mac go to @vtep */
	DESIRED_NEIGHBOUR, /* @ip is at @mac */
	DESIRED_PEER,	   /* packets of the network from @vtep are accepted */
	DESIRED_KINDS,
};

struct desired_entry {
	uint8_t kind; /* enum desired_kind */
	uint8_t mac[6];
	struct network_id network;
	struct ip_addr ip;
	struct ip_addr vtep;
	struct node_id node; /* the node behind @vtep */
};

/* @old is NULL for a new entry, @entry for a removed one. */
struct desired_fdb_callback {
	void (*changed)(void *ctx, const struct desired_entry *old,
			const struct desired_entry *entry);
	void *ctx;
};

struct desired_fdb *desired_fdb_new(const struct node_id *self,
				    struct desired_fdb_callback changes);
void desired_fdb_free(struct desired_fdb *fdb);

/* A member was added or changed. */
void desired_fdb_update_member(struct desired_fdb *fdb, const struct node_id *id,
			       const struct ip_addr *vtep, bool live);

/* A row was added, changed or removed. */
void desired_fdb_update_row(struct desired_fdb *fdb, const struct network_id *network,
			    const struct node_id *owner, const struct row *row, bool is_removed);

/* All rows of an owner in a network were removed. */
void desired_fdb_remove_owner(struct desired_fdb *fdb, const struct network_id *network,
			      const struct node_id *owner);

/* This node joined a network, ROWS_NETWORKS at most: accept its members. */
void desired_fdb_join_network(struct desired_fdb *fdb, const struct network_id *network);

/* This node left a network: remove its entries. */
void desired_fdb_leave_network(struct desired_fdb *fdb, const struct network_id *network);

/* Handle events of members and rows; others are ignored. */
void desired_fdb_handle_event(struct desired_fdb *fdb, const struct event *ev);

struct desired_fdb_counters {
	uint32_t entries[DESIRED_KINDS]; /* current */
	uint32_t candidates;		 /* current number of candidates */
	uint64_t changes;		 /* reported */
	uint64_t reevaluated;		 /* entries that were re-evaluated */
	uint64_t invalid_rows;		 /* invalid endpoint rows */
};

const struct desired_fdb_counters *desired_fdb_counters(const struct desired_fdb *fdb);

#endif
