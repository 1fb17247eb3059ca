/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cut-off-endpoint - running containers whose overlay network is gone from this host */
#ifndef INVENTORY_CUT_OFF_ENDPOINT_H
#define INVENTORY_CUT_OFF_ENDPOINT_H

struct inventory_endpoint;
struct nl;

/*
 * Whether @ep is a running container of an overlay network whose veth is on no bridge, as after the
 * host has left its cluster by force.  @route_nl: a NETLINK_ROUTE socket.
 */
bool inventory_is_endpoint_cut_off(struct nl *route_nl, const struct inventory_endpoint *ep);

#endif
