/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * hook-attached-containers - which networks containers have used through the LXC hook or the OCI hook
 *
 * A hook cannot tell a container that stops from one that is deleted, and does not know whom to ask:
 * LXC with any path, or whatever starts runc.  So the network counts as needed from the
 * first start until `heddle network rm`.  The record is a symbolic link in /var/lib/heddle/hooked:
 *
 *	NETWORK -> CONTAINER	the first container that used it
 */
#ifndef NETWORKS_HOOK_ATTACHED_CONTAINERS_H
#define NETWORKS_HOOK_ATTACHED_CONTAINERS_H

struct host_conf;
struct err;
struct network;

/* Records nothing for a cluster's network, which no prune removes.  A failure is a warning. */
void hook_users_record_container(const struct host_conf *host_conf, const struct network *net,
				 const char *container);

/* Return: 0 if there is no record; else -EAGAIN, with the container's name if it is readable. */
int hook_users_check_network_unused(const struct host_conf *host_conf, const char *network,
				    struct err *e);

/* Return: 0, also without a record, or a negative errno. */
int hook_users_rename_network(const struct host_conf *host_conf, const char *from, const char *to,
			      struct err *e);

void hook_users_remove_network(const struct host_conf *host_conf, const char *network);

#endif
