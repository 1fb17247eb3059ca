/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stale-host-state - garbage collection of stale bridges, firewall rules and files on the host
 *
 * A bridge such as hb-0a1b2c3d4e5f survives `podman network rm` or the deletion of its
 * network's file.  It is stale if no network uses it, it has no ports, and netd does not
 * hold it for a cluster or for Docker, whose networks have no file here.
 *
 * The NetworkPolicy tables of heddle's Kubernetes agent stay in force without the agent.
 * They are stale once no network and no running pod uses the `policy` plugin.
 *
 * A resolv.conf that `heddle attach` wrote is stale once its named namespace is gone.
 *
 * Restoring a saved firewall can bring back the rules of containers that are gone:
 *
 *	iptables rules		by netfilter-persistent, or iptables-save and iptables-restore
 *	firewalld sources	by firewall-cmd --runtime-to-permanent
 *
 * nftables elements have owner tags, and are found through the inventory (inventory.h).
 * store_lock() removes what killed heddle processes left in the config directory.
 */
#ifndef GC_STALE_HOST_STATE_H
#define GC_STALE_HOST_STATE_H

#include <jansson.h>

struct host_conf;
struct err;
struct store;

/**
 * gc_find_stale_host_state() - find stale host state
 * @store: the existing networks
 * @stale: array; gets {"kind", "name"} for each stale object, some with "why" and their owner
 * @kept: array; gets the objects that may still be in use, with "why"
 *
 * Return: 0 or a negative errno.
 */
int gc_find_stale_host_state(const struct host_conf *host_conf, const struct store *store,
			     json_t *stale, json_t *kept, struct err *e);

/*
 * Removes what gc_find_stale_host_state() found, except bridges that have gained ports.  Call both under one
 * gc_pause_cni_adds().  Continues after a failure, and reports the first.  Objects that were not
 * removed are dropped from @stale.
 */
int gc_remove_stale_host_state(const struct host_conf *host_conf, json_t *stale, struct err *e);

/* Takes store_lock(), and releases the networks that netd no longer has.  Return: 0 or an errno. */
int gc_removed_cluster_networks(const struct host_conf *host_conf, struct err *e);

/* Removes the lookups and empty lease directories of unused networks that @s lacks.  Return: as above. */
int gc_files_of_absent_networks(const struct host_conf *host_conf, const struct store *s,
				struct err *e);

/* Whether any network uses the `policy` plugin, chained or built into another plugin. */
bool policy_table_is_wanted(const struct store *store);

#endif
