/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Create and remove the Linux bridge of a network. */
#ifndef NETWORKS_BRIDGE_H
#define NETWORKS_BRIDGE_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/kernel/bridge.h"

struct err;
struct network;

/* ---- gateway interface ----------------------------------------------------- */

/* The VLAN ID of the network's bridge ports; 0: none. */
uint32_t network_get_vlan_id(const struct network *net);

/*
 * The interface with the gateway address: the bridge, or a VLAN's own. @net->bridge_or_parent must
 * be set.
 */
const char *network_gateway_ifname(const struct network *net, char buf[IFNAMSIZ]);

/*
 * Whether the addresses in the subnets of @net, a bridge network, can only be its containers'.  They are
 * not if the bridge was adopted, or if another interface, as of a LAN or VPN, has a route to some of them.
 */
bool network_owns_subnets(const struct network *net);

/* ---- removal --------------------------------------------------------------- */

/**
 * bridge_remove() - delete a network's bridge and its VLAN gateway interface
 * @users: receives the interfaces for which the bridge is kept
 *
 * A bridge that is in use (bridge_is_in_use()), or was adopted, is kept. Its previous settings
 * are restored unless a container of another network is attached to it. One that is kept for a
 * stacked interface loses the network's gateway addresses, unless it has ports.
 *
 * Return: 0, also if there is no bridge; a negative errno.
 */
int bridge_remove(const struct network *net, struct bridge_users *users, struct err *e);

/* ---- creation -------------------------------------------------------------- */

enum bridge_state { BRIDGE_INTACT, BRIDGE_MISSING, BRIDGE_DOWN, BRIDGE_LACKS_GATEWAY };

/**
 * network_ensure_bridge() - ensure that a network's bridge exists and has the gateway addresses
 * @dry_run: only check its state
 *
 * This lets host processes bind to the gateway before the first container starts. The bridge is set
 * up as the plugin would do it. Does nothing for a network without a bridge of its own.
 *
 * Return: the enum bridge_state that it had before, or a negative errno.
 */
int network_ensure_bridge(const struct network *net, bool dry_run, struct err *e);

#endif
