/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * route-events - pick the route notifications that concern containers' subnets
 *
 * A VPN may add its routing rule once, and change only the routes of that rule's table later (route.h,
 * "Keeping container subnets reachable").  A router with a BGP table changes routes all the time, so the
 * kernel discards the other notifications before they wake the process or overflow its socket.
 *
 * Source: rtnetlink(7); Documentation/networking/filter.rst of the kernel.
 */
#ifndef ROUTE_EVENTS_H
#define ROUTE_EVENTS_H

#include <stddef.h>

struct ip_net;
struct nlmsghdr;

/*
 * Whether @nlh reports that another program has added or deleted a route, of any type, in a table other
 * than main and local.  @ret is then the route's destination.
 */
bool route_event_is_in_policy_table(const struct nlmsghdr *nlh, struct ip_net *ret);

/**
 * route_events_set_filter() - attach a socket filter that discards unrelated route notifications
 * @fd: an rtnetlink notification socket; an earlier filter is replaced
 * @subnets: @n subnets; their host bits are ignored
 *
 * What passes: all that is not about a route; default routes; routes outside main and local that may overlap a
 * subnet; and in main and local, the routes of the kernel, of router advertisements and of DHCP, and other
 * deleted routes unless a routing daemon had added them.  If the kernel refuses the filter, as for thousands of
 * subnets, everything passes.
 */
void route_events_set_filter(int fd, const struct ip_net *subnets, size_t n);

#endif
