/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-access-option - compare a macvlan network's option host-access with this host and its LAN */
#ifndef NETWORKS_HOST_ACCESS_OPTION_H
#define NETWORKS_HOST_ACCESS_OPTION_H

#include "lib/base/ip.h"
#include "lib/host-access/device.h"

struct err;
struct network;
struct network_subnet;
struct store;

/* What the conflist of @net asks for: disabled if its key is absent or invalid.  Borrows @net's name. */
struct host_access network_get_host_access(const struct network *net);

/**
 * network_check_host_access() - check that the option can work, before a network is saved
 * @old: the network before an update, or NULL; an option that stays the same is not checked
 *
 * The caller holds store_lock().
 *
 * Return: 0, also without the option; -EADDRINUSE if an address is taken; -EEXIST if the user has
 * a macvlan for the same purpose; -ENOTSUP for an unsuitable parent; or another errno.
 */
int network_check_host_access(const struct store *s, const struct network *old,
			      const struct network *net, struct err *e);

/* Whether Docker's own IPAM serves @net, and may give @ip to a container. */
bool network_can_docker_allocate(const struct network *net, const struct ip_addr *ip);

/* Warn if that holds for a host access address of @net that @old lacks.  @old: as above */
void network_warn_about_host_access(const struct network *old, const struct network *net);

/*
 * Create the withdrawn device of @net again, without routes, if its addresses are free.  The caller
 * holds store_lock().  @e must not be NULL.  Return: 1 if they are, 0, or an errno.
 */
int network_restore_host_access(const struct network *net, bool dry_run, struct err *e);

/*
 * Suggest an address of @subnet, a subnet of @net: the highest of its range that nothing on this
 * host uses; with Docker's own IPAM, the highest outside the range.  The LAN is not probed.
 * Return: unset if there is none.
 */
struct ip_addr network_suggest_host_access(const struct store *s, const struct network *net,
					   const struct network_subnet *subnet);

#endif
