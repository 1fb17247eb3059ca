/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-obstacles - tell netd of this host's obstacles (lib/network/obstacle.h), and warn of other hosts' */
#ifndef NETWORKS_CLUSTER_OBSTACLES_H
#define NETWORKS_CLUSTER_OBSTACLES_H

#include <jansson.h>

#include "lib/network/obstacle.h"

struct host_conf;
struct store;

/**
 * obstacles_report_to_netd() - send an engine's result for each cluster network of @s
 * @engine:	"docker" or "podman"
 * @obstacles:	one for each network of @s, in its order
 *
 * Does nothing if @s has no cluster network.  Errors are ignored, as the watchers repeat the report.
 */
void obstacles_report_to_netd(const struct host_conf *host_conf, const char *engine,
			      const struct store *s, const enum obstacle *obstacles);

/**
 * obstacles_warn_of_other_nodes() - print a warning for each obstacle to network @name on another node
 * @response:	of network.wait; may be NULL
 * @nodes:	an array that receives {"node": …, "reason": …} for each; may be NULL
 */
void obstacles_warn_of_other_nodes(const char *name, const json_t *response, json_t *nodes);

/* Wait up to five seconds for the other nodes to check the new network @name, and warn as above. */
void obstacles_wait_and_warn(const struct host_conf *host_conf, const char *name);

#endif
