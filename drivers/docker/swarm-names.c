/* SPDX-License-Identifier: GPL-2.0-or-later */
/* swarm-names - see swarm-names.h */
#include "drivers/docker/swarm-names.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"

#define SERVICE_LABEL "com.docker.swarm.service.name"
#define STACK_LABEL   "com.docker.stack.namespace"
#define ID_CHARACTERS "0123456789abcdefghijklmnopqrstuvwxyz"
#define TASK_ID_LEN   25

/* Whether @name is what Swarm calls a container of @service: SERVICE.SLOT.ID or SERVICE.NODE.ID. */
static bool is_task_name(const char *name, const char *service)
{
	size_t len = strlen(service);

	if (len == 0 || strncmp(name, service, len) != 0 || name[len] != '.')
		return false;
	name += len + 1;
	len = strspn(name, ID_CHARACTERS);
	if (len == 0 || name[len] != '.')
		return false;
	name += len + 1;

	return strspn(name, ID_CHARACTERS) == TASK_ID_LEN && !name[TASK_ID_LEN];
}

/*
 * Whether the container's image has the stack label @stack.  An image that has been deleted counts as
 * not having it, so that a running task keeps its name.
 */
static bool is_stack_from_image(const char *dockerd_socket,
				const struct engine_container *container, const char *stack)
{
	AUTO_FREE char *api_path = xasprintf("/images/%s/json", container->image_id);
	AUTO_JSON json_t *labels =
		engine_image_parse_labels(dockerd_get_json(dockerd_socket, api_path));

	return json_text_is(labels, STACK_LABEL, stack);
}

void swarm_names_add(const char *dockerd_socket, const struct engine_container *container,
		     json_t *names)
{
	const char *service = json_text(container->labels, SERVICE_LABEL);
	const char *stack = json_text(container->labels, STACK_LABEL);
	const size_t len = strlen(stack);

	if (!is_task_name(container->name, service))
		return;
	json_array_append_new(names, json_string(service));
	if (len > 0 && strncmp(service, stack, len) == 0 && service[len] == '_' &&
	    service[len + 1] && !is_stack_from_image(dockerd_socket, container, stack))
		json_array_append_new(names, json_string(service + len + 1));
}
