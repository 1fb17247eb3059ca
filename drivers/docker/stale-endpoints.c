/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stale-endpoints - see stale-endpoints.h */
#include "drivers/docker/stale-endpoints.h"

#include "host/repair/docker-pending.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-network.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/endpoint-teardown.h"

static bool is_endpoint_unknown_to_dockerd(const struct driver *d,
					   const struct docker_endpoint *record)
{
	AUTO_FREE char *api_path = xasprintf("/networks/%s", record->docker_network_id),
		       *why = NULL;
	AUTO(engine_network_freep)
	struct engine_network *network =
		engine_network_from_docker(dockerd_get_json(d->dockerd_socket, api_path));

	if (network)
		return !engine_network_find_member(network, record->id);
	return dockerd_call(d->dockerd_socket, "GET", api_path, NULL, &why) == 404;
}

size_t stale_endpoints_remove(const struct driver *d, json_t **suspects)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO_JSON json_t *previous_suspects = *suspects;

	*suspects = json_object();
	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.count; i++) {
		const char *id = all.items[i]->id;

		if (!docker_pending_may_need_teardown(all.items[i]))
			continue;
		if ((!previous_suspects || json_object_get(previous_suspects, id)) &&
		    is_endpoint_unknown_to_dockerd(d, all.items[i]))
			endpoint_delete_abandoned(d, id);
		if (docker_endpoint_exists(id))
			json_object_set_new(*suspects, id, json_true());
	}

	return json_object_size(*suspects);
}
