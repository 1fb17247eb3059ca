/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-pools - share dockerd's default-address-pools without giving out a subnet twice
 *
 * People set these pools because their site uses other ranges, so heddle's networks use them too.  But when dockerd
 * chooses a subnet, it skips only those of its own IPAM, the host's name servers, and on-link IPv4 routes.  So:
 *
 * - An IPv4 subnet comes from the pools only if the network gives the host a route to it.
 * - An IPv6 subnet comes from a pool's far end, since dockerd starts at the front, and only if the pool is large enough
 *   that the two do not meet.  That would not protect IPv4: Docker 26 continues after the last subnet that it gave out.
 *
 * Source: InferReservedNetworks() and the default IPAM driver of Docker's libnetwork.
 */
#ifndef NETWORKS_DOCKERD_POOLS_H
#define NETWORKS_DOCKERD_POOLS_H

struct err;
struct ip_net;
struct network;
struct pools;

/* Whether dockerd's flags or daemon.json set any pool. */
bool dockerd_pools_exist(void);

/*
 * Adds those of dockerd's pools that are safe for the new network @net, and marks dockerd's subnets as used.
 * Return: 1; 0 if dockerd has no pools; -EINVAL for a pool that heddle cannot use, or if @net needs routed IPv6 and no
 * pool is safe.
 */
int dockerd_pools_add_safe(const struct network *net, struct pools *pools, struct err *e);

/*
 * Checks a @subnet that heddle has chosen for @net before it knew the network's options.
 * Return: 0; -EINVAL if dockerd could give it out again, or if routed IPv6 did not get the site's prefix.
 */
int dockerd_pools_check_automatic_subnet(const struct network *net, const struct ip_net *subnet,
					 struct err *e);

/* Whether dockerd may choose @subnet of @net for one of its next networks. */
bool dockerd_pools_may_give_out(const struct network *net, const struct ip_net *subnet);

#endif
