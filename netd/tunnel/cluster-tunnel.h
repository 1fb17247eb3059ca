/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cluster-tunnel - the cluster tunnel: one WireGuard interface to all other nodes, with NAT traversal
 *
 * Theory of operation
 *
 * In a cluster with a tunnel, a node's address is inside the tunnel (netd/model/tunnel-address.h)
 * and never changes.  Gossip, streams and VXLAN use it like any other address, so higher layers
 * know nothing of NAT or underlay addresses.
 *
 * What this node advertises has been tested.  It is "open", that is publicly reachable, if a node
 * behind a different NAT has reached it by TCP, or from a UDP port that it never sent to
 * (PATH_PROBE_NAT_TEST).  On a multihomed host, a reply that arrives on another uplink than the kernel's
 * choice moves that peer's traffic there, by a host route.
 *
 * Every other node is a WireGuard peer, whose allowed IPs are set once, when its advert (endpoint-advert.h)
 * arrives.  A path to it is simply the peer's endpoint, which path-select.h selects by probing.  All of
 * this state is in the kernel, so traffic keeps flowing while netd is down.
 */
#ifndef NETD_CLUSTER_TUNNEL_H
#define NETD_CLUSTER_TUNNEL_H

#include "netd/node/node-state.h"
#include "netd/tunnel/path-select.h"

struct conn;
struct err;
struct ev_loop;
struct cluster_tunnel;
struct underlay;

struct tunnel_conf {
	const struct node_state *self; /* borrowed: identity and frame keys, which may change */
	struct underlay *underlay;     /* NULL: advertise no local addresses */
	uint16_t wg_port;	       /* WireGuard's UDP port */
	uint16_t tcp_port;	       /* the TCP port that this node listens on */
	struct ip_addr extra_advertised_ip; /* an extra address to advertise; may be unset */
	bool may_relay;		   /* relay other nodes' traffic, if this host is suitable */
	bool request_port_mapping; /* request a port mapping by PCP or NAT-PMP */
	/* This node's advert has changed: publish it.  Called from the loop. */
	void (*on_advert_change)(void *ctx);
	/* List a node's TCP endpoints on the underlay.  Return: their number, at most @max. */
	size_t (*list_tcp_endpoints)(void *ctx, const struct node_id *id, struct node_addr *list,
				     size_t max);
	/* A node that is not a peer has replied to tunnel_probe_nonmember(). */
	void (*nonmember_replied)(void *ctx, const struct node_id *id);
	/* Whether to ignore path probes: the members would take a reply for a split brain. */
	bool (*is_locked_out)(void *ctx);
	void *ctx;
};

/* Nothing is created in the kernel until cluster_tunnel_start(). */
struct cluster_tunnel *cluster_tunnel_new(struct ev_loop *loop, const struct tunnel_conf *conf);
/* Leaves the interface in place. */
void cluster_tunnel_free(struct cluster_tunnel *t); /* accepts NULL */

/**
 * cluster_tunnel_start() - ensure the interface, and start probing the known peers
 *
 * Idempotent.
 *
 * Return: 0; errors of tunnel_interface_ensure() and path_probe_socket_open().
 */
int cluster_tunnel_start(struct cluster_tunnel *t, struct err *e);

/* Delete the interface, routes and peers, because this node has left the cluster. */
void cluster_tunnel_destroy(struct cluster_tunnel *t);

/* Build this node's advert.  Works before cluster_tunnel_start() too. */
void tunnel_build_own_advert(const struct cluster_tunnel *t, struct endpoint_advert *ret);

/*
 * Restore the reachability flags from the previous process's advert, if the local addresses are
 * unchanged.  Call after cluster_tunnel_start().
 */
void tunnel_load_reachability_flags(struct cluster_tunnel *t, const struct endpoint_advert *advert);

/* Add a peer, or update its advert. */
void tunnel_set_peer(struct cluster_tunnel *t, const struct node_id *id,
		     const struct endpoint_advert *advert);
void tunnel_remove_peer(struct cluster_tunnel *t, const struct node_id *id);

/* Remove the peers for which @is_wanted returns false. */
void tunnel_prune_peers(struct cluster_tunnel *t,
			bool (*is_wanted)(const void *ctx, const struct node_id *id),
			const void *ctx);

/* List a node's candidate endpoints on the underlay.  Return: their number. */
size_t tunnel_candidate_endpoints(const struct cluster_tunnel *t, const struct node_id *id,
				  struct node_addr ret[ADVERT_ADDRS]);
/* Probe a node that is not a peer, without giving it access to the tunnel. */
void tunnel_probe_nonmember(struct cluster_tunnel *t, const struct node_id *id,
			    const struct node_addr *endpoint, size_t n);

/* Record that another node has connected by TCP over the underlay. */
void tunnel_record_inbound_tcp(struct cluster_tunnel *t);
/* Take over an accepted CONN_TCP_FALLBACK connection. */
void tunnel_accept_tcp_fallback(struct cluster_tunnel *t, struct conn *conn);

/* Generate a new boot ID and nonce key, so that a cloned machine's probes differ. */
void tunnel_renew_boot_id(struct cluster_tunnel *t);
/* Probe all endpoints of a node again, because its state has changed. */
void tunnel_reprobe_peer(struct cluster_tunnel *t, const struct node_id *id);
/* Readvertise and reprobe if this host's addresses have changed. */
void tunnel_on_underlay_change(struct cluster_tunnel *t);

/* As path_counts(), path_state() and path_is_relayed_via(). */
struct path_counts tunnel_count_paths(const struct cluster_tunnel *t);
enum path_state tunnel_path_state(const struct cluster_tunnel *t, const struct node_id *id,
				  struct node_addr *ret);
bool tunnel_is_relayed_via(const struct cluster_tunnel *t, const struct node_id *id,
			   const struct node_id *relay);

#endif
