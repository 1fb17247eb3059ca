/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * task-names - a service's name on the other overlays of its tasks
 *
 * A client on such a network has no route to the VIP, and its host may not know the tasks.  So a task's
 * own host adds the service's name to the task's other endpoints, as a derived one
 * (lib/cni/container-name.h).  These names are in rows and zone files, and are not stored.
 */
#ifndef NETWORKS_TASK_NAMES_H
#define NETWORKS_TASK_NAMES_H

#include <stddef.h>

struct cluster_network;
struct endpoint;
struct endpoint_info;

/*
 * @ret: @ep's data, with the names of the services that its container may serve on other networks.  Such a
 * name is unhealthy while the service prefers other tasks.
 */
void task_names_describe_endpoint(const struct endpoint *ep, struct endpoint_info *ret);

/* Whether the name at @index is one of those. */
bool task_names_is_added(const struct endpoint_info *info, size_t index);

/*
 * Whether @name is such an unhealthy name, or an alias that equals one.  Podman's --network-alias applies
 * to all of a container's networks.
 */
bool task_names_is_unhealthy(const struct endpoint_info *info, const char *name);

/* Iterate over the published endpoints of @ep's container on other networks.  @previous: NULL at first */
struct endpoint *task_names_next_sibling(const struct endpoint *ep,
					 const struct endpoint *previous);

/* Have the names published again that follow from the services of @n. */
void task_names_mark_dirty(const struct cluster_network *n);

#endif
