/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forwarding - turn the host's IP forwarding on for containers, and off again
 *
 * heddle enables it with the value 2, which the kernel treats as 1.  Programs that need forwarding
 * write a 1 over it, so a 2 means that nobody else has asked for it.  dockerd sets the policy of
 * FORWARD to DROP only if it finds a value other than 1, and so does that in any start order.
 *
 * A write to the global setting overwrites that of every interface, and for IPv4 also
 * accept_redirects.  The functions here write back what the administrator had set.
 *
 * Source: inet_forward_change() in net/ipv4/devinet.c and addrconf_fixup_forwarding() in
 * net/ipv6/addrconf.c of the kernel; moby's libnetwork/drivers/bridge/setup_ip_forwarding.go.
 */
#ifndef FORWARDING_H
#define FORWARDING_H

#include <stdint.h>

struct err;

#define FORWARDING_BY_HEDDLE "2"

/* Whether AF_INET or AF_INET6 forwarding is on only because heddle enabled it. */
bool forwarding_is_by_heddle(uint8_t family);

/* Whether the global setting is 0.  Single interfaces may forward nevertheless. */
bool forwarding_is_off(uint8_t family);

/*
 * While forwarding_is_by_heddle(): whether an interface forwards only as a side effect of that.  For
 * IPv6 one with the value 0 does, too: there the value only chooses between host and router behaviour.
 */
bool forwarding_is_side_effect(uint8_t family, const char *ifname);

/* While forwarding_is_off(): what forwarding_is_side_effect() will say after forwarding_enable(). */
bool forwarding_will_be_side_effect(uint8_t family, const char *ifname);

/*
 * Whether packets from an interface are forwarded regardless of heddle: it had its 1 before heddle
 * enabled forwarding, or has IPv6's force_forwarding.
 */
bool forwarding_was_preexisting(uint8_t family, const char *ifname);

/**
 * forwarding_enable() - let the host forward one address family, also from one interface
 * @ifname:	the interface towards containers; new interfaces may begin without forwarding
 *
 * Call it only for traffic that needs it: a container with an address of this family in a network
 * that is not internal, or a service's published port.  If forwarding is off, it first waits for the
 * transit filter (forwarding-handshake.h).
 *
 * Return: 0; -EROFS, -EACCES or -EPERM if it is off and cannot be changed; or another errno.
 */
int forwarding_enable(uint8_t family, const char *ifname, struct err *e);

/*
 * Forward only the IPv6 packets that arrive on one of heddle's own devices.  Before Linux 6.17 that
 * takes global forwarding.  Return: as forwarding_enable().
 */
int forwarding_enable_from(const char *ifname, struct err *e);

/*
 * Turn forwarding off if forwarding_is_by_heddle(), and restore what was changed with it.
 * Return: 1 if it was turned off, 0 if not, or a negative errno.
 */
int forwarding_restore(uint8_t family, struct err *e);

#endif
