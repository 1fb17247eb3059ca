/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-health - the results of Docker's and Podman's own health checks, as the health of tasks
 *
 * netd may not talk to the engines, so root's watchers report the results with endpoint.health
 * (host/health/engine-health.h).  They count for the services that have no check of their own.  A
 * result that is not repeated expires, so that a watcher that has stopped leaves no task without
 * connections.
 */
#ifndef NETD_NETWORKS_ENGINE_HEALTH_H
#define NETD_NETWORKS_ENGINE_HEALTH_H

#include "overlay/rows/endpoint-row.h"

struct cluster_network;
struct endpoint;
struct err;
struct jnode;
struct networks;

/* Register endpoint.health, and prepare the timer @nets->health_timer. */
void engine_health_init(struct networks *nets);

/*
 * Read "starting", "healthy", "unhealthy" or "none" from the member @key of @params, if it exists.
 * Return: 1; 0 if it is absent; -EINVAL.
 */
int engine_health_read(const struct jnode *params, const char *key, enum endpoint_health *ret,
		       struct err *e);

/* Set the health for those names of @info whose service counts the engine's check. */
void engine_health_set(const struct cluster_network *n, struct endpoint_info *info,
		       enum endpoint_health health);

/* As engine_health_set(), for an endpoint; publish a change, and log an error. */
void engine_health_publish(struct endpoint *ep, enum endpoint_health health);

/* Return: "docker"; "podman" if the ID has the form of Podman's; else "". */
const char *guess_engine(const struct endpoint_info *info);

/* If Podman's watcher is about to report on a new container, mark it as starting until then. */
void engine_health_await_report(const struct cluster_network *n, struct endpoint_info *info);

/* The endpoint's health has just been set or confirmed: restart its time to expiry. */
void engine_health_renew(struct endpoint *ep);

#endif
