/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * default-route-order - the default routes of a container on several networks
 *
 * The lowest metric is preferred, and among equal metrics the newest route.  The kernel would choose
 * between equal ones by the gateways' neighbour state (IPv4) or by a hash (IPv6), so the older
 * route's metric is raised by one.
 *
 * Each interface whose default route is not the preferred one gets source routing, so that replies
 * from its addresses still leave through it.  The other network would drop or masquerade them.
 *
 *	from 10.48.0.2 lookup main suppress_prefixlength 0
 *	from 10.48.0.2 lookup 104000002		(default via that interface's gateway)
 */
#ifndef DEFAULT_ROUTE_ORDER_H
#define DEFAULT_ROUTE_ORDER_H

struct err;
struct nl;
struct route;

/**
 * default_route_order_insert() - give a new default route its place among the container's others
 * @container_nl:	NETLINK_ROUTE socket of the container's namespace
 * @netns_fd:	that namespace
 * @added:	a default route that has just been added.  Only the main table is ordered
 *
 * Return: 1 if another interface has routes of that family; 0 if not; or a negative errno.  A
 * kernel without policy routing is no error.
 */
int default_route_order_insert(struct nl *container_nl, int netns_fd, const struct route *added,
			       struct err *e);

#endif
