/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-remove - remove networks and their left-overs on this host
 *
 *	struct network_remover m = NETWORK_REMOVER_CLOSED;
 *
 *	network_remover_open(&m, host_conf, e);
 *	for each: network_remover_remove(&m, net, e);
 *	network_remover_close(&m);
 *
 * Attachments are listed once, under the store's lock, which is held until the
 * end.  A network that has cached results is listed again, once no container can join it.
 */
#ifndef NETWORK_REMOVE_H
#define NETWORK_REMOVE_H

#include "host/networks/store.h"
#include "host/inventory/inventory.h"

struct host_conf;
struct err;

struct network_remover {
	const struct host_conf *host_conf;
	struct store store;
	struct attachment_inventory inventory;
	int lock;
	bool force; /* passed to cluster_network_remove() */
};

#define NETWORK_REMOVER_CLOSED ((struct network_remover){ .lock = -1 })

/* Return: 0 or a negative errno; close it in any case. */
int network_remover_open(struct network_remover *remover, const struct host_conf *host_conf,
			 struct err *e);
void network_remover_close(struct network_remover *remover);

/**
 * network_remover_check() - check that a network can be removed
 *
 * Return: 0; -EPERM if it is predefined; -ENOENT if it is gone by now; -EBUSY if something is
 * attached to it, or a network was created from it.
 */
int network_remover_check(const struct network_remover *remover, const struct network *net,
			  struct err *e);

/**
 * network_remover_remove() - check and remove a network
 * @net:	of @remover->store
 *
 * Removes the left-overs of dead attachments, then the bridge, unless it is
 * older than the network or has foreign ports, and last the file, so that a
 * failed removal can be repeated.  Of networks that are neither ours nor
 * Podman's or nerdctl's it removes only the file.
 *
 * Return: 0; the error of network_remover_check(); the errno of removing.
 */
int network_remover_remove(const struct network_remover *remover, const struct network *net,
			   struct err *e);

#endif
