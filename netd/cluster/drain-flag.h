/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * drain-flag - whether the operator has drained this node; stored, and gossiped in its profile
 *
 * netd/networks/node-drain.h has the effects on containers.
 */
#ifndef NETD_CLUSTER_DRAIN_FLAG_H
#define NETD_CLUSTER_DRAIN_FLAG_H

struct cluster;
struct err;

/* Return: 0; or as cluster_require_up() and store_put(), and nothing has changed. */
int cluster_set_draining(struct cluster *c, bool on, struct err *e);

/*
 * Whether this node is drained, and its tasks get no new connections.  A drain that release 2.0.0
 * stored only refuses containers.
 */
bool cluster_drain_moves_traffic(const struct cluster *c);

#endif
