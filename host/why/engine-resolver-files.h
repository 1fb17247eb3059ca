/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-resolver-files - addresses that an engine has copied from the host into a container's files
 *
 * Docker forwards queries to the servers that the host had when the container started, and lists them
 * in a comment of its resolv.conf.  Podman writes one of the host's addresses into /etc/hosts, and uses
 * the gateway only for its own driver.  Neither follows a change on the host.
 *
 * @netns is always a descriptor of the container's network namespace.
 */
#ifndef WHY_ENGINE_RESOLVER_FILES_H
#define WHY_ENGINE_RESOLVER_FILES_H

struct ip_addr;
struct network;

#define PODMAN_HOST_NAME "host.containers.internal"

/*
 * Whether Docker forwards the container's queries only to servers that the host no longer lists.
 * @sandbox: the path of @netns.  @ret: the first of them.
 */
bool docker_find_stale_dns_server(const char *sandbox, int netns, struct ip_addr *ret);

/* Whether the container's /etc/hosts has PODMAN_HOST_NAME. */
bool podman_read_host_address(int netns, struct ip_addr *ret);

/* Why @ip does not lead from the container to this host.  Return: a static clause; NULL if it does. */
const char *podman_describe_host_address_problem(int netns, const struct ip_addr *ip);

/* The host's address on a bridge network, IPv4 first.  Return: borrowed; NULL if none, or @net is NULL. */
const struct ip_addr *podman_find_host_gateway(const struct network *net);

#endif
