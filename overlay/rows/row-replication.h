/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * row-replication - eventually consistent replication of every member's rows in this node's networks
 *
 * Theory of operation
 *
 * Each member writes only its own rows (row.h) and keeps one table per owner and network (row-table.h).
 * A change goes directly to all members of a small network; in a large one it goes to three
 * members, which gossip it.  Anti-entropy repairs lost changes (anti-entropy.c).
 *
 * Network membership is itself kept in rows: every node is in the cluster network, where it has a
 * presence row for each other network that it has joined.  A member's table in a network exists as
 * long as that row does.
 *
 * The rows of a dead member stay in the tables.  DNS names and listings skip them, but forwarding
 * uses them.  They are deleted when their owner removes them, leaves, or is forgotten.  When the
 * owner returns, they are stale until it has confirmed them (stale-rows.c).
 *
 * Tables are persisted (table-store.c), and those of a network are loaded by the time rows_join_network()
 * returns.  The disk may lack the latest changes, so a restarted node first recovers its own rows
 * from other members and defers its writes until then.  Its first change then applies a version of
 * the new generation to the old table, so the others need only that change.  If the node has lost
 * some rows, the others keep the old table until they have the complete new one.
 */
#ifndef OVERLAY_ROW_REPLICATION_H
#define OVERLAY_ROW_REPLICATION_H

#include "overlay/base/module.h"
#include "overlay/rows/row-table.h"

#define ROWS_NETWORKS 63 /* per node, not counting the cluster network */

struct rows;

/* Data of EVENT_ROW: the row's current state.  The same state may be reported more than once. */
struct row_event {
	struct network_id network;
	const struct row *row; /* its last state, if it was removed */
	bool is_removed;
};

extern const struct module_ops rows_ops;

/* For gossip_attach_module(gossip, &rows_ops, rows). */
struct rows *rows_new(struct gossip *gossip);
void rows_free(struct rows *rows);

/* Store changed tables now instead of within STORE_LAZY_MS; call it before the process ends. */
void rows_flush_to_disk(struct rows *rows);

/* Start replication; call it after gossip_start(). */
void rows_start_replication(struct rows *rows, ms_t now);

/**
 * rows_join_network() - join a network and receive its rows
 *
 * Return: 0, also if this node is in it already; -ENOSPC: in ROWS_NETWORKS already.
 */
int rows_join_network(struct rows *rows, const struct network_id *network, ms_t now, struct err *e);

/*
 * Leave a network: withdraw this node's rows there, and drop those of others.  Also for a network
 * that an earlier process of this node joined.
 */
void rows_leave_network(struct rows *rows, const struct network_id *network, ms_t now);

/*
 * Call this if the host's state shows that own rows are missing from its disk.  While no member is
 * alive, recovery then waits for a minute instead of seconds, because other nodes would drop their
 * copies of the rows that this node lacks.  It also waits for replies from different members.
 */
void rows_extend_recovery_timeout(struct rows *rows);

/* Whether this node has recovered its own rows of the network after a restart. */
bool rows_own_are_recovered(const struct rows *rows, const struct network_id *network);

/* Whether recovery still defers a write in a network that has other members. */
bool rows_has_deferred_writes(const struct rows *rows);

/*
 * Whether the rows of all live members have arrived since this node joined the network.  Also true
 * after a timeout of a few seconds, and if this node is not in the network.
 */
bool rows_initial_sync_is_done(const struct rows *rows, const struct network_id *network);

/**
 * rows_put_own() - write an own row, replacing any row of the same kind and key
 *
 * The write is deferred until rows_own_are_recovered().
 *
 * Return: 0; -EINVAL: a field is out of range; -ENOENT: this node is not in that network; -ENOSPC:
 * too many rows.
 */
int rows_put_own(struct rows *rows, const struct network_id *network,
		 const struct row_content *content, ms_t now, struct err *e);

/* Remove an own row.  Return: as rows_put_own(); 0 also if there is none. */
int rows_remove_own(struct rows *rows, const struct network_id *network, uint8_t kind,
		    const uint8_t *key, size_t key_len, ms_t now, struct err *e);

/* The owners whose rows are included. */
enum rows_filter {
	ROWS_LIVE, /* without dead members: listings */
	ROWS_ALL,  /* with dead members: forwarding */
};

struct owned_row {
	const struct node_id *owner;
	const struct row *row; /* NULL: the end of a list */
};

/*
 * List the rows of a network; the caller frees the array.  Each row stays valid until its owner
 * changes or removes it.
 */
struct owned_row *rows_list_in_network(const struct rows *rows, const struct network_id *network,
				       enum rows_filter filter);

/**
 * rows_row_is_current() - whether new traffic may be directed by a row: DNS and services
 * @row: of @owner in @network; NULL asks about all its rows there
 *
 * False while the owner is dead, and from its return until EVENT_ROWS_CONFIRMED, except for rows
 * that it has written after a restart.  This state survives a restart of this node.
 */
bool rows_row_is_current(const struct rows *rows, const struct network_id *network,
			 const struct node_id *owner, const struct row *row);

/* Whether this node is in the network, and rows_row_is_current() holds for all its members. */
bool rows_all_members_are_current(const struct rows *rows, const struct network_id *network);

/* Whether a member that counts as alive has yet to confirm its rows in some network. */
bool rows_await_confirmation(const struct rows *rows);

/* Whether a member was dead before this process started, and has not been heard from since. */
bool rows_was_dead_at_start(const struct rows *rows, const struct node_id *id);

/* The current state of a row, or NULL. */
const struct row *rows_find(const struct rows *rows, const struct network_id *network,
			    const struct node_id *owner, uint8_t kind, const uint8_t *key,
			    size_t key_len);

/*
 * The version of this node's latest change in a network, or 0.  Deferred writes have no version
 * yet.
 */
uint64_t rows_own_latest_version(const struct rows *rows, const struct network_id *network);

/* Get up to @max live members of a network, without this node.  Return: their number. */
size_t rows_list_live_peers(const struct rows *rows, const struct network_id *network, size_t max,
			    struct peer *ret);

/* Number of known members of a network, including this node. */
uint32_t rows_member_count(const struct rows *rows, const struct network_id *network);

/* The network's root hash, equal on members with the same rows; 0 if this node is not in it. */
uint64_t rows_network_root_hash(const struct rows *rows, const struct network_id *network);

struct rows_counters {
	uint64_t applied;	  /* changes that were added to the base */
	uint64_t out_of_order;	  /* changes that arrived out of order */
	uint64_t stale;		  /* duplicate or stale changes */
	uint64_t tables_replaced; /* tables that were replaced as a whole */
	uint64_t pulls;		  /* sent */
	uint64_t root_mismatches; /* tables that did not match the signed root: requested again */
	uint64_t not_in_network;  /* for a network that this node, or the owner, is not in */
	uint64_t over_limit;	  /* rejected because of a limit */
	uint64_t rate_limited;	  /* pulls dropped by the rate limit */
	uint64_t comparisons_started; /* comparisons that this node started */
	uint64_t sync_messages;	      /* sent for comparisons and repairs */
	uint64_t sync_bytes;	      /* their size, with frames */
	/* heads of this node's generation that another node made */
	uint64_t own_heads_by_other_node;
};

const struct rows_counters *rows_counters(const struct rows *rows);

#endif
