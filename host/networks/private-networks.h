/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * private-networks - refer an ordinary user to the command that sees their private networks
 *
 * A private network is one that rootless Podman created with heddle's driver.  Its file is readable,
 * but its containers, leases and rules exist only inside Podman's namespaces.
 */
#ifndef NETWORKS_PRIVATE_NETWORKS_H
#define NETWORKS_PRIVATE_NETWORKS_H

struct host_conf;
struct network;

/* Whether @net is a private network, and this process is outside Podman's namespaces. */
bool is_unseen_private_network(const struct network *net);

/*
 * Warns that `heddle @command @name` misses the containers of such a network, and names the command that
 * sees them.  @name: the network that the user asks about; NULL: all
 */
void private_networks_warn(const struct host_conf *host_conf, const char *command,
			   const char *name);

#endif
