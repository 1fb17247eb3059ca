/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * filter - the nftables chains of a host access device
 *
 * The device accepts IP packets only for its own addresses, and only from sources that are routed
 * through it, which are the network's containers.  Other interfaces accept nothing for these
 * addresses.  The chains DEVICE-in, DEVICE-forward and DEVICE-nat are in the table `inet heddle`.
 *
 * Nothing is forwarded from or to the device, unless the config asks for it.  Then DNATed connections
 * pass from it, and those of bridge containers pass to it, with the device's address as their source.
 * heddle's containers are known by the mark that their network's policy sets, the engines' own by the
 * name of their bridge.
 */
#ifndef HOST_ACCESS_FILTER_H
#define HOST_ACCESS_FILTER_H

struct err;
struct host_access;

/* Install the chains, unless they are current.  Return: 0 or an errno. */
int host_access_filter_ensure(const char *ifname, const struct host_access *a, struct err *e);

/*
 * @with_bridges: also compare the list of Docker's bridges, which changes with Docker's networks.
 * Return: 0; -ESTALE with CNI_E_CHECK if a chain is missing or differs; or another errno.
 */
int host_access_filter_check(const char *ifname, const struct host_access *a, bool with_bridges,
			     struct err *e);

/* Return: 0, also if there are no chains, or they cannot be listed; or an errno. */
int host_access_filter_remove(const char *ifname, struct err *e);

#endif
