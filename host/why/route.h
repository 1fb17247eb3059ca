/* SPDX-License-Identifier: GPL-2.0-or-later */
/* route - diagnose the routes to the target and back, including those of macvlans; see why.h */
#ifndef WHY_ROUTE_H
#define WHY_ROUTE_H

#include <stdint.h>

struct ip_addr;
struct link;
struct nl;
struct route;
struct why;

/* The interface of the namespace @netns that has the address @ip.  Return: whether there is one. */
bool find_link_with_address(int netns, const struct ip_addr *ip, struct link *ret);
/* The route from the local address @from (NULL: any) to @to.  Return: all zero if there is none. */
struct route find_matching_route(struct nl *nl, const struct ip_addr *from,
				 const struct ip_addr *to);

/* The client's egress interface for the target. Return: whether it has a route. */
bool find_client_egress_link(const struct why *w, struct link *ret);

/*
 * This host's address towards the main table's default gateway, if a full tunnel has taken over from that
 * route.  Visitors still arrive there.  Return: false if there is no such tunnel.
 */
bool find_uplink_address(uint8_t family, struct ip_addr *ret);

/* This host routes the server's or the client's address via another interface than its bridge. */
bool diagnose_route_conflict(struct why *w);
/* The client's next hop is on another host, in an overlay with anti-spoofing. */
bool diagnose_gateway_on_overlay(struct why *w);
/* heddle has dropped a container's packet because a foreign route or rule takes its address. */
bool diagnose_diverted_source(struct why *w);
/* A UDP server on the wildcard address would reply from another address than the query's. */
bool diagnose_udp_reply_source(struct why *w);
/* A LAN client connects: notes if clients behind the router would fail, by asymmetric routing. */
void note_asymmetric_routing(struct why *w);
/* The port is published, but the probe was not DNATed to its container. */
bool diagnose_missing_dnat(struct why *w);

/* Explains why this host does not forward the probe, although no rule drops it. */
bool diagnose_forwarding_route(struct why *w);
bool diagnose_missing_host_route(struct why *w);
/* The probe left via another interface than the one on the target's subnet, such as a VPN's. */
bool diagnose_wrong_egress(struct why *w);

/* The kernel separates a macvlan from its own host: the client is on one, and the target is this host or its published port. */
bool diagnose_macvlan_to_host(struct why *w);
bool diagnose_macvlan_to_port(struct why *w);
/* The same for a target on a macvlan, which the client would reach through this host. */
bool diagnose_host_to_macvlan(struct why *w);

/* Return: the type of route that makes a lookup fail with the positive errno @error. */
const char *why_route_type_of_errno(int error);

#endif
