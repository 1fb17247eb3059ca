/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * interface - the WireGuard interface of a cluster with a tunnel, with its addresses and routes
 *
 *	heddle-wg-all	address: tunnel_address_of_node() of the node	route: tunnel_direct_prefix()
 *			tunnel_relayed_address() of each relay and the node	tunnel_prefix_via_relay() of it
 *
 * Its key is derived from the node's identity, so it can be recreated at any time.  It outlives
 * netd, so traffic keeps flowing.
 */
#ifndef NETD_TUNNEL_INTERFACE_H
#define NETD_TUNNEL_INTERFACE_H

#include <stdint.h>

#include "netd/model/tunnel-address.h"
#include "netd/node/underlay.h"
#include "netd/tunnel/endpoint-advert.h"

struct err;
struct nl;

#define TUNNEL_ALL TUNNEL_DEVICE_PREFIX "-all"

#define TUNNEL_RELAYS 8 /* members that can relay traffic to this node */

struct tunnel_interface {
	struct node_id self;
	struct node_id relays[TUNNEL_RELAYS];
	size_t n_relays;
	bool is_relay; /* this node is a relay, too */
	/* relaying is disabled: undo what a previous process set up for it */
	bool is_relay_disabled_by_conf;
	bool recreate_if_unreadable; /* recreate it if its state cannot be read */
	/* keep the blackhole routes even if it cannot be recreated */
	bool keep_blackholes_on_error;
	uint8_t private_key[ADVERT_KEY_LEN];
	uint16_t port;
};

/* Add @id to the relays of @want, in sorted order.  All nodes must choose the same ones: the lowest IDs. */
void tunnel_interface_add_relay(struct tunnel_interface *want, const struct node_id *id);

/* Check that this host supports WireGuard.  Return: as wg_check_support(). */
int tunnel_check_wireguard_support(struct err *e);

/**
 * tunnel_interface_ensure() - create or repair the interface, its addresses and its routes
 * @nl:		open rtnetlink socket with an empty queue
 * @index:	receives the interface index
 *
 * Return: 1: it was created, and has no peers; 0: it existed, and may have been repaired; -EINVAL:
 * this host lacks support, and @e says what is missing; -EADDRINUSE: the port is in use; other
 * errnos of the kernel.
 */
int tunnel_interface_ensure(struct nl *nl, const struct tunnel_interface *want, int *index,
			    struct err *e);

/*
 * Add (@lower) or remove a route that lowers the MTU to node @id to a size that fits any path, even
 * a relayed one.  Return: 0 or an errno.
 */
int tunnel_limit_peer_mtu(struct nl *nl, const struct node_id *self, const struct node_id *id,
			  bool lower, struct err *e);

/*
 * Add (@on) or remove a host route that sends traffic for the underlay address @to through an
 * uplink other than the best default route.  tunnel_clear_uplink_routes() removes all such routes.  Return:
 * 0 or an errno.
 */
int tunnel_route_via_uplink(struct nl *nl, const struct ip_addr *to,
			    const struct underlay_uplink *uplink, bool on, struct err *e);
void tunnel_clear_uplink_routes(struct nl *nl);

/* Delete the interface, if it exists, and the blackhole routes for the tunnel's prefixes. */
void tunnel_interface_delete(struct nl *nl);

#endif
