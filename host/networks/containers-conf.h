/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * containers-conf - the settings of Podman's containers.conf that reach only Podman's own driver
 *
 * The files are those that this user's Podman reads, and the last one with a key wins.  A file that is
 * unreadable or invalid is left for Podman to report.
 *
 * Source: containers.conf(5).
 */
#ifndef NETWORKS_CONTAINERS_CONF_H
#define NETWORKS_CONTAINERS_CONF_H

struct dns_servers;
struct err;
struct pools;

/**
 * containers_conf_get_dns_servers() - the setting dns_servers
 * @ret: empty at first; gets the servers that a network could use
 *
 * Return: the file that sets it, owned by the caller; NULL if there are no such servers.
 */
char *containers_conf_get_dns_servers(struct dns_servers *ret);

/* Adds the setting default_subnet_pools, if any, to @pools.  Return: 0; -EINVAL for a pool that heddle cannot use. */
int containers_conf_add_subnet_pools(struct pools *pools, struct err *e);

#endif
