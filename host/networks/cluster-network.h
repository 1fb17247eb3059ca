/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Create, inspect and remove cluster networks, which netd manages.
 *
 * A swarm-scoped network spans the nodes; a global one has the same definition on each. netd writes
 * the conflists of both on every node, so commands create and remove them through netd but read
 * them from the config directory like any other network.
 */
#ifndef NETWORKS_CLUSTER_NETWORK_H
#define NETWORKS_CLUSTER_NETWORK_H

#include <jansson.h>

struct host_conf;
struct err;
struct network;
struct pools;
struct store;

/* Whether netd has written the conflist of @net. */
bool is_managed_by_netd(const struct network *net);

/*
 * Whether @net is created or removed through netd: always for swarm scope, and for global scope if netd
 * is running, unless the network was stored without netd.
 */
bool is_cluster_network(const struct host_conf *host_conf, const struct network *net);

/* Whether @s has a network that can have services.  netd is not asked. */
bool store_has_service_network(const struct store *s);

/**
 * cluster_network_create() - create a network on all nodes
 * @net:	the user's options; netd chooses missing ones
 * @dry_run:	only have netd check them
 *
 * When this returns, the network exists here, and on all live nodes that were
 * notified.
 *
 * Return: 0; -EAGAIN or another errno if netd does not answer; or netd's error.
 */
int cluster_network_create(const struct host_conf *host_conf, const struct network *net,
			   bool dry_run, struct err *e);

/**
 * cluster_network_inspect() - add the data of other nodes
 * @doc:	network_json_inspect()'s; receives "Peers", the nodes of the network; in
 *		"Containers" those of other nodes, each with its "Node"; and "Conflicts" with
 *		older networks
 *
 * Return: 0; -EAGAIN or another errno if netd does not answer, with @doc unchanged; -ENOMEM.
 */
int cluster_network_inspect(const struct host_conf *host_conf, const struct network *net,
			    json_t *doc, struct err *e);

/*
 * Remove a network from all nodes; with @force even if one of its nodes is unreachable.
 *
 * Return: 0, or as cluster_network_create(); e->cni is CNI_E_UNKNOWN if netd has no such network.
 */
int cluster_network_remove(const struct host_conf *host_conf, const struct network *net, bool force,
			   struct err *e);

/*
 * Whether @ref looks like a cluster-wide ID, the only handle of a network that lost a name
 * conflict.
 */
bool is_cluster_network_id(const char *ref);
/* Like cluster_network_remove(), by name or cluster-wide ID. */
int cluster_network_remove_by_id(const struct host_conf *host_conf, const char *id, bool force,
				 struct err *e);

/* Whether netd answers, and confirms that it no longer has the ID in the conflist of @net. */
bool cluster_network_is_gone(const struct host_conf *host_conf, const struct network *net);

/*
 * Tell netd that this host's containers follow the conflist of @net, so that the other nodes count
 * its settings as applied here.  Does nothing unless @net is a cluster network that was updated.
 */
void cluster_network_report_repaired(const struct host_conf *host_conf, const struct network *net);

/*
 * Mark the subnets of all nodes' LANs and networks as used in @pools.  Does nothing outside a
 * cluster, or if netd does not answer.
 */
void cluster_mark_subnets_in_use(const struct host_conf *host_conf, struct pools *pools);

/*
 * Warn about networks that lost a conflict with an older network, or that this node's release
 * cannot serve; no listing shows that.
 */
void cluster_network_warn_conflicts(const struct host_conf *host_conf);

#endif
