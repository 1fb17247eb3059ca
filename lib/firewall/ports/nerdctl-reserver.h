/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nerdctl-reserver - the processes that hold host ports for nerdctl's containers
 *
 * nerdctl 2.1.6 and later bind a container's published ports before ADD, and leave the sockets to
 * `sleep infinity`.  Only /run/nerdctl/NAMESPACE/ID/port-reserver.pid tells that process from others.
 */
#ifndef NERDCTL_RESERVER_H
#define NERDCTL_RESERVER_H

#include <stddef.h>
#include <sys/types.h>

struct nerdctl_reserver {
	pid_t pid;
	char container_id[160]; /* as in CNI_CONTAINERID: "NAMESPACE-ID" */
};

/* Lists those that are running.  @ret: owned by the caller.  Return: how many. */
size_t nerdctl_list_reservers(struct nerdctl_reserver **ret);

#endif
