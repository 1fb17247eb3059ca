/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * filter - the nftables chains of a host access device
 *
 * The device accepts IP packets only for its own addresses, and only from sources that are routed
 * through it, which are the network's containers.  Other interfaces accept nothing for these
 * addresses, and nothing is forwarded from or to the device.  The chains DEVICE-in and
 * DEVICE-forward are in the table `inet heddle`.
 *
 * @addrs is the device's IPv4 and IPv6 address, either of which may be unset.
 */
#ifndef HOST_ACCESS_FILTER_H
#define HOST_ACCESS_FILTER_H

#include "lib/base/ip.h"

struct err;

/* Install the chains, unless they are current.  Return: 0 or an errno. */
int host_access_filter_ensure(const char *ifname, const struct ip_addr addrs[2], struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if a chain is missing or differs; or another errno. */
int host_access_filter_check(const char *ifname, const struct ip_addr addrs[2], struct err *e);

/* Return: 0, also if there are no chains, or they cannot be listed; or an errno. */
int host_access_filter_remove(const char *ifname, struct err *e);

#endif
