/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lan-reply-routing - a container on a LAN and on a bridge replies through the ingress interface
 *
 * A LAN machine reaches a published port at the host's address, so its packets arrive by the
 * container's veth.  The container's route to the LAN would send the replies out of the macvlan,
 * past the host's NAT.  A policy rule for each veth address and LAN subnet routes them back:
 *
 *	from 10.48.0.2 to 192.0.2.0/24 lookup 104000003		(default via the veth's gateway)
 */
#ifndef LAN_REPLY_ROUTING_H
#define LAN_REPLY_ROUTING_H

#include <stdint.h>

struct err;
struct link;
struct nl;

/* Whether @link is a macvlan, ipvlan or VLAN interface.  It may be NULL. */
bool is_lan_iface(const struct link *link);

/**
 * lan_route_replies() - add these rules to a container, as its interfaces are now
 * @container_nl:	NETLINK_ROUTE socket of the container's namespace
 * @netns_fd:	that namespace
 * @priority:	of the rules; 0: before all others
 *
 * Does nothing unless the container has both a macvlan, ipvlan or VLAN interface and a veth with a
 * default route, in the main table or in its own.  May be called again.
 *
 * Return: 0, also on a kernel without policy routing; or a negative errno.
 */
int lan_route_replies(struct nl *container_nl, int netns_fd, uint32_t priority, struct err *e);

#endif
