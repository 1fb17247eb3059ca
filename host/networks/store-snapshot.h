/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * store-snapshot - one store for a pass over many containers or networks
 *
 * Each step of a repair needs its network's config as it is at that moment.  Loading the store for
 * each step would read every conflist for every container.
 */
#ifndef NETWORKS_STORE_SNAPSHOT_H
#define NETWORKS_STORE_SNAPSHOT_H

#include <time.h>

#include "host/networks/store.h"

struct store_snapshot {
	struct store store;
	struct timespec dir_ctimes[2]; /* of heddle's and Podman's directory, before the load */
};

/**
 * store_snapshot_refresh() - bring a snapshot up to date for one network
 * @snap: zeroed at first; free with store_snapshot_clear().  Pointers into its store become invalid.
 * @name: the network, which need not exist; NULL: all networks, by their files' timestamps
 *
 * The store is loaded again if a file has been added, replaced or removed, or if the file of @name
 * or of a network on the same bridge has another content.  Other networks may be outdated.
 *
 * Return: as store_load_skip_bridge_subnet().
 */
int store_snapshot_refresh(const struct host_conf *host_conf, const char *name,
			   struct store_snapshot *snap, struct err *e);
void store_snapshot_clear(struct store_snapshot *snap);

#endif
