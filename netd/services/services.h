/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * services - load-balanced names: a VIP whose backends (tasks) are the containers of that name
 *
 * It serves the service.* methods of the control socket (docs/internals/control.md).  From the service
 * definitions and the endpoint rows it derives the desired state that netd/plane/services programs
 * into this node's kernel.
 *
 *	definitions, rows ── services ── netd/plane/services
 *	                        └─────── netd/networks: addresses, networks, names
 */
#ifndef NETD_SERVICES_H
#define NETD_SERVICES_H

struct load_balancer;
struct services;
struct cluster;
struct daemon;
struct err;
struct networks;

/**
 * services_manager_new() - create the module, and register its methods, metrics, status and cluster
 * callbacks
 * @nets: borrowed; this module is its networks_set_watcher() watcher
 * @lb: borrowed; the load balancer that gets the services
 *
 * Call it after networks_manager_new() and before cluster_start().
 */
struct services *services_manager_new(struct daemon *d, struct cluster *c, struct networks *nets,
				      struct load_balancer *lb);

/* Accepts NULL.  The kernel keeps balancing. */
void services_manager_free(struct services *svcs);

#endif
