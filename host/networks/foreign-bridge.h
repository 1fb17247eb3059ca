/* SPDX-License-Identifier: GPL-2.0-or-later */
/* foreign-bridge - what a network cannot promise on a bridge that heddle did not create */
#ifndef FOREIGN_BRIDGE_H
#define FOREIGN_BRIDGE_H

struct err;
struct network;

/*
 * Whether the network's bridge is a LAN bridge (lan-bridge.h) on which another machine routes: the
 * network's gateway, or this host's.  False if that cannot be read.
 */
bool foreign_bridge_has_router(const struct network *net);

/*
 * The same, but the network's gateway must answer ARP or neighbour discovery, which takes up to 90 ms.
 * heddle fills in a gateway also where no machine has that address.
 */
bool foreign_bridge_confirm_router(const struct network *net);

/* The setting that containers can bypass through that router: "--internal", "icc=false", or NULL. */
const char *foreign_bridge_find_bypassed_setting(const struct network *net);

/*
 * Refuse a network that is to become internal behind a confirmed router.  icc=false is not refused: it also
 * closes the containers' ports to the LAN.  Return: 0 or -EINVAL.
 */
int foreign_bridge_check_internal(const struct network *net, struct err *e);

/* Warn about such a setting of a new or updated network. */
void foreign_bridge_warn_about_bypass(const struct network *net);

/* Whether the firewall plugin takes the network's bridge for a LAN bridge (lan-isolation.h). */
bool foreign_bridge_is_lan(const struct network *net);

/* Warn if the containers of a new network would lower the MTU of the bridge that it has adopted. */
void foreign_bridge_warn_about_mtu(const struct network *net);

#endif
