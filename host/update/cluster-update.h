/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cluster-update - update a network of the cluster through netd
 *
 * netd gossips the change, and rewrites the conflist on every node.  There the watcher of
 * `heddle repair` applies it to the running containers.
 */
#ifndef UPDATE_CLUSTER_UPDATE_H
#define UPDATE_CLUSTER_UPDATE_H

#include <jansson.h>

struct err;
struct host_conf;
struct network;
struct store;
struct update_job;

/**
 * update_save_cluster_network() - validate an update, and have netd publish it
 * @old: a network of @s that netd manages
 *
 * When this returns, this host's conflist has the new settings.  With @job->force, members whose
 * release cannot apply the change do not prevent it.
 *
 * Return: 0; as network_update_apply(), network_update_compare(), update_check_host() and
 * netd_request_send().
 */
int update_save_cluster_network(const struct host_conf *host_conf, const struct store *s,
				const struct network *old, struct update_job *job, struct err *e);

/*
 * Wait up to five seconds for the other nodes to apply the network's settings, and warn about those
 * that have not, or have an obstacle.  Return: a new array with them, [{"node": …, "reason": …}].
 */
json_t *update_wait_for_nodes(const struct host_conf *host_conf, const char *name);

/* Whether that array has a node that is alive or too old, and may thus run without a restriction. */
bool update_has_pending_live_node(const json_t *pending);

/* Warn that a @node that is too old may lack the settings of @name.  @kind: "network" or "service" */
void update_warn_of_old_node(const char *kind, const char *name, const char *node);

/* Explain a "reason" of netd's list "pending" other than "old", in words that follow "node NAME". */
const char *update_describe_pending(const char *reason);

#endif
