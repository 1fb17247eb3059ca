/* SPDX-License-Identifier: GPL-2.0-or-later */
/* find-container - ask dockerd for an endpoint's container, and whether that runs; see driver.h */

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"
#include "drivers/docker/driver.h"

bool driver_find_container(const struct driver *d, const struct docker_endpoint *record,
			   char **container, json_t *names)
{
	AUTO_FREE char *api_path = xasprintf("/networks/%s", record->docker_network_id);
	AUTO(engine_network_freep)
	struct engine_network *network =
		engine_network_from_docker(dockerd_get_json(d->dockerd_socket, api_path));
	const struct engine_network_member *member =
		engine_network_find_member(network, record->id);

	if (!member || !member->has_container)
		return false;
	*container = xstrdup(member->container_id);
	json_array_append_new(names, json_string(member->name));

	return true;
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
