/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * path-select - path selection for NAT traversal: which endpoint WireGuard should use for each peer
 *
 * Theory of operation
 *
 * A path is an endpoint of another node that has replied to a probe.  Probes are sent from
 * WireGuard's own port, so they open the NATs on the path for WireGuard too, and the reply reports
 * the translated endpoint.
 *
 * During discovery a node is probed at all endpoints in its advert, and at those that its own
 * probes came from.  Both sides do this at the same time (UDP hole punching), because a NAT accepts
 * packets only from hosts that it has sent to.  The first endpoint that replies is used, and only
 * that one is probed until replies stop.  During discovery WireGuard keeps its current endpoint.
 *
 * While no endpoint replies, probes also go through the relays to which this node has a direct
 * path.  They are sent to addresses inside the tunnel (netd/model/tunnel-address.h), which the relay
 * forwards; to WireGuard that is just another endpoint.  Discovery continues, and the first direct
 * reply ends the relaying.
 *
 * While no relay is reachable, UDP may be blocked.  Publicly reachable members are then dialled by
 * TCP (tcp-fallback.h), one more each second, until one replies.  Such a path has a loopback endpoint, and
 * the first reply by UDP replaces it.
 *
 * A path that drops large packets, or that runs through another VPN, is used only while there is no
 * better one (enum path_quality).
 *
 * Two WireGuard handshakes that cross cancel each other, and the retry comes 5 s later.  So only
 * the node with the lower ID initiates; the other one does so after a timeout.
 *
 * This module does no I/O: the caller passes the time, and probes and endpoint changes go out
 * through struct path_table_ops.  All times are in milliseconds.
 */
#ifndef NETD_PATH_SELECT_H
#define NETD_PATH_SELECT_H

#include "netd/tunnel/endpoint-advert.h"
#include "overlay/base/env.h"

struct path_table;

/* How to apply a new endpoint to WireGuard. */
enum path_action {
	PATH_SWITCH_ENDPOINT, /* switch to it and send a packet now, keeping the session */
	PATH_START_HANDSHAKE, /* start a handshake with it now */
};

struct path_table_ops {
	/* Send a probe to node @id. */
	void (*send_probe)(void *ctx, const struct node_id *id, const struct node_addr *endpoint);
	void (*set_endpoint)(void *ctx, const struct node_id *id, const struct node_addr *endpoint,
			     enum path_action action);
	/* Ensure a TCP connection to a node, and probe through it. */
	void (*dial_tcp)(void *ctx, const struct node_id *id);
};

/* @ops: borrowed.  The callbacks must not call this module. */
struct path_table *path_table_new(const struct node_id *self, const struct path_table_ops *ops,
				  void *ctx);
void path_table_free(struct path_table *paths); /* accepts NULL */

/* Add a peer, or update its advert. */
void path_table_set_peer(struct path_table *paths, const struct node_id *id,
			 const struct endpoint_advert *advert, ms_t now);
void path_table_remove_peer(struct path_table *paths, const struct node_id *id);

/* Handle a probe request that node @id sent from @from. */
void path_table_on_probe(struct path_table *paths, const struct node_id *id,
			 const struct node_addr *from, ms_t now);
/* The quality of a path that replies. */
enum path_quality {
	PATH_GOOD,
	PATH_VIA_VPN, /* it runs through another VPN */
	PATH_LOW_MTU, /* full-size packets are not known to pass */
};

/* Handle a probe reply that node @id sent from @from. */
void path_table_on_probe_reply(struct path_table *paths, const struct node_id *id,
			       const struct node_addr *from, enum path_quality quality, ms_t now);

/*
 * Report WireGuard's state of a peer: whether it has a session, and its endpoint @endpoint, which
 * may be unset.  WireGuard follows a roaming peer automatically, and so does this module.
 */
void path_table_on_wg_state(struct path_table *paths, const struct node_id *id, bool has_session,
			    const struct node_addr *endpoint, ms_t now);

/* Restart discovery for node @id; if NULL, for all nodes, as after a local address change. */
void path_table_restart_discovery(struct path_table *paths, const struct node_id *id, ms_t now);

/* Run the timers that are due; path_table_next_deadline() returns when to call it again. */
void path_table_run_timers(struct path_table *paths, ms_t now);
ms_t path_table_next_deadline(const struct path_table *paths);

enum path_state {
	PATH_NONE, /* no endpoint has replied yet */
	PATH_DIRECT,
	PATH_RELAYED,
	PATH_LOST, /* the path has stopped replying */
	PATH_TCP,
};

/* Return the state of a node's path, PATH_NONE if unknown.  @ret: its endpoint; may be NULL. */
enum path_state path_state(const struct path_table *paths, const struct node_id *id,
			   struct node_addr *ret);
/* Whether the path to node @id goes through @relay. */
bool path_is_relayed_via(const struct path_table *paths, const struct node_id *id,
			 const struct node_id *relay);
/* Whether the path to node @id drops full-size packets. */
bool path_has_low_mtu(const struct path_table *paths, const struct node_id *id);
/* The number of peers with each kind of path. */
struct path_counts {
	unsigned int direct, relayed, tcp;
};
struct path_counts path_counts(const struct path_table *paths);
/* Whether any peer has a working path but no WireGuard session yet. */
bool path_table_awaits_handshake(const struct path_table *paths);

#endif
