/* SPDX-License-Identifier: GPL-2.0-or-later */
/* task-names - see task-names.h */
#include "netd/networks/task-names.h"

#include <stdio.h>
#include <string.h>

#include "lib/cni/container-name.h"
#include "netd/networks/private.h"

bool task_names_is_added(const struct endpoint_info *info, size_t index)
{
	return index > 0 && index < info->n_names && *info->names[index] == *DERIVED_NAME_MARK;
}

bool task_names_is_unhealthy(const struct endpoint_info *info, const char *name)
{
	char derived[sizeof(DERIVED_NAME_MARK) + ENDPOINT_NAME_MAX];

	snprintf(derived, sizeof(derived), DERIVED_NAME_MARK "%s", container_name_strip_mark(name));

	return endpoint_health(info, derived) == ENDPOINT_UNHEALTHY;
}

struct endpoint *task_names_next_sibling(const struct endpoint *ep, const struct endpoint *previous)
{
	struct endpoint *other = previous ? previous->next : ep->nets->endpoints;

	while (other && (other->network == ep->network || !endpoint_is_published(other) ||
			 strcmp(endpoints_get_id(other), endpoints_get_id(ep)) != 0))
		other = other->next;

	return other;
}

/* Add the service @name to @ret if @task is one of its tasks, and has passed its check. */
static void add_service_name(const struct endpoint *task, const char *name,
			     struct endpoint_info *ret)
{
	const struct networks_watcher *w = &task->nets->service_callbacks;
	const struct network_id *id = &task->network->id;
	const bool has_check = service_has_health_check(task->network, name);
	const enum endpoint_health health = endpoint_health(&task->info, name);
	char derived[ENDPOINT_NAME_MAX + 1];

	if (!w->has_service || !w->has_service(w->ctx, id, name) ||
	    w->is_leftover(w->ctx, id, name, nullptr, task->info.names[0]) ||
	    (has_check &&
	     (health == ENDPOINT_STARTING || endpoint_was_never_healthy(&task->info, name))) ||
	    ret->n_names == ENDPOINT_NAMES ||
	    snprintf(derived, sizeof(derived), DERIVED_NAME_MARK "%s", name) >=
		    (int)sizeof(derived))
		return;
	memcpy(ret->names[ret->n_names++], derived, sizeof(derived));
	if (task->info.draining || (has_check && health == ENDPOINT_UNHEALTHY))
		endpoint_set_health(ret, derived, ENDPOINT_UNHEALTHY);
}

void task_names_describe_endpoint(const struct endpoint *ep, struct endpoint_info *ret)
{
	*ret = ep->info;
	/* An endpoint that was restored from its row has the names of that time. */
	while (ret->n_names > 0 && task_names_is_added(ret, ret->n_names - 1)) {
		endpoint_set_health(ret, ret->names[ret->n_names - 1], ENDPOINT_UNCHECKED);
		ret->n_names--;
	}
	for (const struct endpoint *task = nullptr; (task = task_names_next_sibling(ep, task));)
		for (size_t i = 0; ret->n_names > 0 && i < task->info.n_names; i++)
			add_service_name(task, task->info.names[i], ret);
}

void task_names_mark_dirty(const struct cluster_network *n)
{
	for (const struct endpoint *ep = n->nets->endpoints; ep; ep = ep->next)
		for (struct endpoint *other = nullptr;
		     ep->network == n && (other = task_names_next_sibling(ep, other));)
			endpoint_mark_dirty(other);
}
