/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tunnel-address - a node's addresses inside WireGuard
 *
 *	fd53:6865:6464:7767:ID, the first 8 bytes of the node's id, of which the last two bits are
 *
 *		0	the destination address, to which other nodes send
 *		1, 2	the source addresses of its first and second WireGuard interface
 *
 * During key rotation a node has two interfaces.  WireGuard accepts an address from only one
 * key, so each key has a source of its own, and the destination stays the same.
 */
#ifndef NETD_TUNNEL_ADDRESS_H
#define NETD_TUNNEL_ADDRESS_H

#include "overlay/base/node-id.h"

#define TUNNEL_SLOTS 2 /* maximum WireGuard interfaces, and keys, per node */
#define TUNNEL_BITS  2 /* low address bits that select the role */

/* tunnel_direct_prefix() as text, for constant rules. */
#define TUNNEL_DIRECT_PREFIX "fd53:6865:6464:7767::/64"

/* "heddle-wg0" and "heddle-wg1". */
#define TUNNEL_DEVICE_PREFIX "heddle-wg"

struct ip_addr tunnel_address_of_node(const struct node_id *id);
/* A node's source address on interface @wg_interface_slot, 0 or 1. */
struct ip_addr tunnel_source_address(const struct node_id *id, unsigned int wg_interface_slot);
/* Map any of a node's tunnel addresses to its destination address. */
struct ip_addr tunnel_destination_address(const struct ip_addr *ip);
/* Whether @ip is a destination address rather than a source address. */
bool tunnel_is_destination_address(const struct ip_addr *ip);
/* The prefix that contains all nodes' direct addresses. */
struct ip_net tunnel_direct_prefix(void);

/*
 * In a cluster with a tunnel two nodes may reach each other through a relaying member:
 *
 *	fd53:6865:6464:7772:RRRR:RRRR:NNNN:NNNN, the first 32 bits of the ids of that member and of
 *	the node
 *
 * Since the address identifies its relay, the two directions may use different relays.
 */
struct ip_addr tunnel_relayed_address(const struct node_id *relay, const struct node_id *id);
/* The prefix of all addresses relayed through @relay. */
struct ip_net tunnel_prefix_via_relay(const struct node_id *relay);
/* The prefix of all relayed addresses. */
struct ip_net tunnel_relayed_prefix(void);
/* Whether @ip is a tunnel address, direct or relayed. */
bool tunnel_contains_address(const struct ip_addr *ip);

#endif
