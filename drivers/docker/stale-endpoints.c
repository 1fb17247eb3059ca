/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stale-endpoints - see stale-endpoints.h */
#include "drivers/docker/stale-endpoints.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "drivers/docker/driver.h"

/*
 * The endpoint has joined, so dockerd has stored it, but its interface is no longer in a container.
 */
static bool endpoint_has_lost_container(const struct docker_endpoint *record)
{
	const char *sandbox = *record->adopted.netns ? record->adopted.netns : record->sandbox;

	return *sandbox &&
	       (!dockerd_process_has_path(sandbox) || if_nametoindex(record->ifname) > 0);
}

static bool is_endpoint_unknown_to_dockerd(const struct driver *d,
					   const struct docker_endpoint *record)
{
	AUTO_FREE char *what = xasprintf("/networks/%s", record->network_id), *why = NULL;
	AUTO_JSON json_t *network = dockerd_get_json(d->dockerd, what);
	const json_t *container;
	const char *key;

	if (!network)
		return dockerd_call(d->dockerd, "GET", what, NULL, &why) == 404;
	json_object_foreach(json_object_get(network, "Containers"), key, container)
		if (strcmp(json_text(container, "EndpointID"), record->id) == 0)
			return false;

	return true;
}

static void delete_stale_endpoint(const struct driver *d, const char *id)
{
	AUTO_JSON json_t *request = json_pack("{s:s}", "EndpointID", id), *reply = NULL;
	const struct driver_method *m = endpoint_methods;
	struct err e = { 0 };

	while (strcmp(m->name, "/NetworkDriver.DeleteEndpoint") != 0)
		m++;
	if (m->fn(d, request, &reply, &e) < 0)
		escape_print_line(stderr,
				  "cannot remove endpoint %.12s, which Docker has deleted: %s", id,
				  e.msg);
}

void stale_endpoints_remove(const struct driver *d)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };

	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.n; i++)
		if (endpoint_has_lost_container(all.v[i]) &&
		    is_endpoint_unknown_to_dockerd(d, all.v[i]))
			delete_stale_endpoint(d, all.v[i]->id);
}
