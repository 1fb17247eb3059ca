/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * router-conflict - a bridge network whose gateway has the address of one of the host's routers
 *
 * The bridge gets that address.  The host then delivers its packets for the router to itself, and
 * answers the LAN's ARP requests for it.  Only --force may create such a network.
 */
#ifndef NETWORKS_ROUTER_CONFLICT_H
#define NETWORKS_ROUTER_CONFLICT_H

struct err;
struct network;
struct network_subnet;
struct route;
struct route_list;

/**
 * router_conflict_find() - find a route through another interface whose next hop is a subnet's gateway
 * @subnet:	one of @net
 * @routes:	the host's
 *
 * Return: borrowed from @routes; NULL if there is none, or if no bridge of @net gets the gateway's address.
 */
const struct route *router_conflict_find(const struct network *net,
					 const struct network_subnet *subnet,
					 const struct route_list *routes);

/* Warns of each such subnet of the new network @net, which has its conflist.  Return: 0; with @is_refused, -EINVAL instead. */
int router_conflict_check(const struct network *net, bool is_refused, struct err *e);

#endif
