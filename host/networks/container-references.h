/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-references - which containers of Docker, Podman, nerdctl, LXC, Incus and LXD refer to a network
 *
 * A stopped container has no attachment, so only its engine knows that it needs the network for its
 * next start.  Each engine is asked at most once, and only if it has state on this host.
 * Other users of the hooks cannot be asked: see hook-attached-containers.h.
 */
#ifndef NETWORKS_CONTAINER_REFERENCES_H
#define NETWORKS_CONTAINER_REFERENCES_H

#include <jansson.h>

#include "host/networks/ownership.h"

struct host_conf;
struct engine_network;
struct engine_network_list;
struct err;
struct network;
struct store;

/* Initialise @host_conf and @store, which are borrowed, and zero the rest. */
struct references {
	const struct host_conf *host_conf;
	const struct store *store;
	/* {engine's network name or ID: container}; JSON null: failed; NULL: not asked yet; false: may not be asked */
	json_t *docker_by_network, *podman_by_network, *nerdctl_by_network, *lxc_by_network,
		*incus_by_network, *lxd_by_network;
	struct engine_network_list *docker_networks;
	json_t *docker_networks_status; /* as above; true: dockerd has sent that list */
};

void references_clear(struct references *refs);

/*
 * From now on, the checks use only the answers that @refs has.  No engine may be asked under store_lock(),
 * for which its driver may be waiting.  So a caller runs its checks once without the lock, calls this, and
 * repeats them under the lock.
 */
void references_stop_asking(struct references *refs);

/**
 * references_check_network_unused() - whether no container, running or stopped, refers to a network
 * @except:	the engine whose containers do not count, as it has asked for the removal;
 *		CREATOR_COMMAND: all count
 *
 * Return: 0; -EBUSY with the container's name; -EAGAIN if an engine does not answer, or
 * cannot be asked; -ENODATA if it was not asked before references_stop_asking().
 */
int references_check_network_unused(struct references *refs, const struct network *net,
				    enum creator except, struct err *e);

/* The same for one network of dockerd's list. */
int references_check_docker_network(struct references *refs, const struct engine_network *entry,
				    struct err *e);

#endif
