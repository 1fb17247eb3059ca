/* SPDX-License-Identifier: GPL-2.0-or-later */
/* find-container - ask dockerd for an endpoint's container, and whether that runs; see driver.h */
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "drivers/docker/driver.h"

bool driver_find_container(const struct driver *d, const struct docker_endpoint *record,
			   char **container, json_t *names)
{
	AUTO_FREE char *api_path = xasprintf("/networks/%s", record->docker_network_id);
	AUTO_JSON json_t *net = dockerd_get_json(d->dockerd_socket, api_path);
	const char *key;
	const json_t *entry;

	json_object_foreach(json_object_get(net, "Containers"), key, entry)
		if (strcmp(json_text(entry, "EndpointID"), record->id) == 0 &&
		    strncmp(key, "ep-", 3) != 0) {
			*container = xstrdup(key);
			json_array_append(names, json_object_get(entry, "Name"));
			return true;
		}

	return false;
}

struct engine_container *driver_inspect_container(const struct driver *d, const char *id)
{
	AUTO_FREE char *api_path = xasprintf("/containers/%s/json", id);

	return engine_container_from_inspect(dockerd_get_json(d->dockerd_socket, api_path));
}

bool driver_is_container_running(const struct driver *d, const char *id)
{
	AUTO(engine_container_freep)
	struct engine_container *container = driver_inspect_container(d, id);

	return container && container->is_running;
}
