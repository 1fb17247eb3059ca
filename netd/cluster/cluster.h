/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cluster - this node's cluster membership: connects the gossip core to sockets, keys and disk
 *
 * Theory of operation
 *
 * This is the control plane of netd.  A node belongs to no cluster until it founds one (netd init)
 * or joins one (netd join); node-state.h stores the result.  While it is a member it is "up": the
 * gossip core runs, and other modules get the gossip core's components from here.  One process may
 * go down and come up again: a node that detects a newer process with its key restarts the gossip
 * core with a higher generation.  A node that has left or was forgotten stays down.
 *
 * The gossip core is not reentrant, and reports events in the middle of a call.  Events are
 * therefore copied and queued, and dispatched to subscribers before the loop sleeps, when any
 * function may be called.  The one exception is the desired state, which has no side effects and is
 * updated immediately.
 *
 * The gossip core's modules may also be called at any time outside of events: the cluster asks the
 * gossip core for its next deadline before the loop sleeps.
 */
#ifndef NETD_CLUSTER_H
#define NETD_CLUSTER_H

#include "netd/model/id-format.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/base/event.h"
#include "overlay/rows/desired-fdb.h"

struct blocks;
struct cluster;
struct daemon;
struct definitions;
struct endpoint_counts;
struct dataplane_acks;
struct admitted_path;
struct rows;
struct remote_trace_module;
struct underlay;

enum cluster_phase {
	CLUSTER_NONE,	 /* not a member of any cluster */
	CLUSTER_JOINING, /* has a token, and is requesting admission */
	CLUSTER_UP,
	CLUSTER_LEAVING, /* still up while it notifies the other nodes */
};

/*
 * A subscriber to cluster events.  Any callback may be NULL; none is called inside the gossip core.
 */
struct cluster_subscriber {
	/*
	 * The gossip core has started: the modules below exist until on_gossip_stopping().  Rejoin
	 * the networks that are still in use here (rows_join_network()).
	 */
	void (*on_gossip_started)(void *ctx);
	/*
	 * The gossip core is about to stop.  @left: this node has left the cluster, so remove all
	 * its networks; otherwise keep them.
	 */
	void (*on_gossip_stopping)(void *ctx, bool left);
	/*
	 * Called with or after on_gossip_started(), once this node has caught up with the changes
	 * made while it was off, or has found no member reachable.  Containers may start from now
	 * on.
	 */
	void (*on_ready_for_containers)(void *ctx);
	/* Any event of event.h; its pointers are borrowed for the call. */
	void (*event)(void *ctx, const struct event *ev);
	/*
	 * Called before the loop sleeps, after all events, for work that is batched across events.
	 * Also called while the node is not up.
	 */
	void (*before_sleep)(void *ctx);
	/* Return: 0, or a negative errno if leaving should require --force. */
	int (*may_leave)(void *ctx, struct err *e);
	/* Called before this node leaves, while it is still up: publish what other nodes need. */
	void (*before_leave)(void *ctx);
	void *ctx;
};

/*
 * Whether deferred calls should be retried at once after @ev.  After a denial they wait for their
 * timer, because a retry would repeat the request, and with it the denial.
 */
static inline bool cluster_event_is_progress(const struct event *ev)
{
	return ev->kind != EVENT_BLOCK_DENIED;
}

/**
 * cluster_new() - create the cluster, and register its methods, metrics and status section
 * @d:		borrowed
 *
 * Nothing is opened or sent until cluster_start().
 */
struct cluster *cluster_new(struct daemon *d);
void cluster_free(struct cluster *c); /* accepts NULL */

/*
 * Call before cluster_start().  Callbacks run in subscription order, on_gossip_stopping() in
 * reverse order.
 */
void cluster_subscribe_to_events(struct cluster *c, const struct cluster_subscriber *subscriber);
/*
 * Set the receiver of desired-state changes, before cluster_start().  It is called inside the
 * gossip core, so it may only record them.
 */
void cluster_set_desired_fdb_callback(struct cluster *c, struct desired_fdb_callback changes);

/*
 * Set the receiver of the interfaces that are admitted for members, before cluster_start().  It
 * borrows the whole list after each change, and first before any subscriber's on_gossip_started().
 */
void cluster_set_member_paths_callback(struct cluster *c,
				       void (*fn)(void *ctx, const struct admitted_path *,
						  size_t n),
				       void *ctx);

/* Reselect this node's address whenever @u changes.  Call before cluster_start(). */
void cluster_watch_underlay(struct cluster *c, struct underlay *u);

/**
 * cluster_start() - come up if this node belongs to a cluster, or resume a pending join
 *
 * Return: 0, also without a cluster; the errno of a socket call or of the store.
 */
int cluster_start(struct cluster *c, struct err *e);

/* Stop without notifying other nodes, for a restart.  They do not notice a short one. */
void cluster_stop(struct cluster *c);

/* Contact the configured seeds, until one of them responds. */
void cluster_contact_seeds(struct cluster *c);

enum cluster_phase cluster_phase(const struct cluster *c);

/* Return why the node is not up, with the command that helps; NULL if it is up. */
const char *cluster_why_not_up(const struct cluster *c);

/* Return: 0; -EAGAIN: this node is not up, and @e says why. */
int cluster_require_up(const struct cluster *c, struct err *e);

/* Return the name of a member, or its ID as a string if it is unknown. */
const char *cluster_node_name(const struct cluster *c, const struct node_id *id,
			      char ret[NODE_ID_TEXT + NODE_NAME_MAX]);

/*
 * Report a misbehaving member in the log, the status and a metric.  @offence: a constant, "has …".
 */
void cluster_report_misbehaviour(struct cluster *c, const struct node_id *id, const char *offence);

/* Call @fn once, when containers may start on this host: immediately, except after a reboot. */
void cluster_call_when_boot_ready(struct cluster *c, void (*fn)(void));
bool cluster_is_boot_ready(const struct cluster *c);

/*
 * Return why this node cannot allocate addresses now, and what to do; NULL if it can.  The string
 * is valid until the next call.
 */
const char *cluster_why_cannot_allocate_ips(struct cluster *c);

/* The same as an error.  Return: 0, or -EAGAIN. */
int cluster_require_ip_allocation(struct cluster *c, struct err *e);

/* Whether this process has advertised another address than the earlier process last did. */
bool cluster_has_changed_address(const struct cluster *c);

/* Append to @e, which may be NULL, the cause of a dead path to a member, if one is known.  Only while up. */
void cluster_append_path_fault(const struct cluster *c, struct err *e);
/* Return 'route "…"' to node @id, or "no route", owned by the caller; NULL in a cluster with a tunnel. */
char *cluster_describe_path_route(struct cluster *c, const struct node_id *id);
/* Report whether probes through VXLAN from node @id are lost.  Only while up. */
void cluster_set_path_vxlan_lost(struct cluster *c, const struct node_id *id, bool is_lost);

enum path_check { PATH_CHECK_PASSED, PATH_CHECK_PENDING, PATH_CHECK_FAILED };

/* Probe the member @id on netd's port until it answers.  Other nodes are ignored.  Only while up. */
void cluster_check_path(struct cluster *c, const struct node_id *id);
/* Get the result of the last such probes.  A cluster with a tunnel sends none, and always passes. */
enum path_check cluster_get_path_check(struct cluster *c, const struct node_id *id);

/* The clock to pass to the gossip core's modules: CLOCK_BOOTTIME in milliseconds. */
ms_t cluster_now_ms(const struct cluster *c);

/* NULL unless this node is up or leaving. */
struct gossip *cluster_gossip(const struct cluster *c);

/* Whether @id is this node. */
static inline bool cluster_is_local_node(const struct cluster *c, const struct node_id *id)
{
	return node_id_equal(id, gossip_node_id(cluster_gossip(c)));
}

/* Look up a member by ID. Return: NULL if it is unknown. */
static inline const struct member *cluster_find_member(const struct cluster *c,
						       const struct node_id *id)
{
	const struct members *all = gossip_members(cluster_gossip(c));
	const uint32_t at = members_find(all, id);

	return at == MEMBER_NONE ? NULL : members_at(all, at);
}
struct rows *cluster_gossip_rows(const struct cluster *c);
struct blocks *cluster_block_allocator(const struct cluster *c);
struct definitions *cluster_definitions(const struct cluster *c);
struct dataplane_acks *cluster_dataplane_acks(const struct cluster *c);
struct endpoint_counts *cluster_endpoint_counts(const struct cluster *c);
struct remote_trace_module *cluster_remote_traces(const struct cluster *c);
struct desired_fdb *cluster_desired_fdb(const struct cluster *c);

/* Whether the operator has drained this node (node.drain), which forbids new containers. */
bool cluster_is_draining(const struct cluster *c);

/*
 * This node's advertised address, which is also its VTEP. The IP is unset before
 * on_gossip_started().
 */
const struct node_addr *cluster_advertised_addr(const struct cluster *c);

#endif
