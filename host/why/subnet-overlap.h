/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnet-overlap - a container network that hides a LAN or an engine's bridge from this host; see why.h */
#ifndef WHY_SUBNET_OVERLAP_H
#define WHY_SUBNET_OVERLAP_H

#include <net/if.h>

struct ip_addr;
struct ip_net;
struct network;
struct route;
struct route_list;
struct why;

/* @ip is on a LAN of this host, which routes it to a container bridge instead. */
bool diagnose_lan_overlap(struct why *w, const struct ip_addr *ip);
/* A container bridge has the address of the router that leads to the target. */
bool diagnose_gateway_overlap(struct why *w);
/* The client or the server is on an engine's own bridge, and one of heddle's subnets has its address. */
bool diagnose_engine_overlap(struct why *w);

/*
 * Finds the route to a bridge of Docker or Podman whose subnet is wider than @subnet of @net, and
 * contains it.  @ret_bridge: its name, if there is one.  Return: an element of @routes, or NULL.
 */
const struct route *overlap_find_engine_route(const struct network *net,
					      const struct ip_net *subnet,
					      const struct route_list *routes,
					      char ret_bridge[IF_NAMESIZE]);

#endif
