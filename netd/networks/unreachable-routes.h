/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * unreachable-routes - keep packets for an encrypted network off the default route
 *
 * A host without the network's bridge would send them in clear text.  Each subnet therefore has a route of
 * the type unreachable.  It has the highest metric, so the bridge's route and the administrator's win, and it
 * stays while netd is stopped.
 */
#ifndef NETD_UNREACHABLE_ROUTES_H
#define NETD_UNREACHABLE_ROUTES_H

struct cluster_network;

/* Add or delete the routes of @n, if it is encrypted.  A subnet within a directly connected one gets none. */
void unreachable_routes_set(const struct cluster_network *n, bool wanted);

#endif
