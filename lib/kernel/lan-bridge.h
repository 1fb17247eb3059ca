/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lan-bridge - recognise a bridge that containers share with other machines
 *
 * A LAN bridge is one that heddle did not create, and that has a port which is not a container's: a
 * NIC, or a VM's tap device.  It may be the host's uplink, so nothing that is meant for a network's
 * containers may apply to the whole interface.  The bridge's name proves nothing either way.
 */
#ifndef LAN_BRIDGE_H
#define LAN_BRIDGE_H

#include <stddef.h>

struct err;
struct ip_addr;
struct link;
struct nl;

/*
 * Whether @name is that of another project's container port.  Docker and the upstream plugins use "veth"
 * and seven or eight hexadecimal digits.  netavark lets the kernel choose, which appends a decimal number.
 */
bool lan_bridge_is_engine_port_name(const char *name);

/* Whether @link is a bridge that heddle did not create, judged by its settings (bridge-origin.h). */
bool lan_bridge_is_foreign(const struct link *link);

/*
 * Whether @link is a LAN bridge now.  @route_nl: a NETLINK_ROUTE socket, used only for a foreign bridge.
 * Return: 1, 0 or a negative errno.
 */
int lan_bridge_detect(struct nl *route_nl, const struct link *link, struct err *e);

/* As lan_bridge_detect(), by name; 0 if there is no such interface.  @ret: receives it. */
int lan_bridge_find(struct nl *route_nl, const char *name, struct link *ret, struct err *e);

/**
 * lan_bridge_list_used_addresses() - the addresses that IPAM should avoid on a LAN bridge
 * @name: the bridge
 * @ret: those of this host, and the next hops of its routes through the bridge; the caller frees it
 * @ret_n_forbidden: how many at the start of @ret no container may be given: the host's, and the next hops
 *	of default routes.  The others are a last resort, since the host may route through a container
 *
 * Return: their number; 0, with the outputs untouched, if it is no LAN bridge; or a negative errno.
 */
int lan_bridge_list_used_addresses(const char *name, struct ip_addr **ret, size_t *ret_n_forbidden,
				   struct err *e);

#endif
