/* SPDX-License-Identifier: GPL-2.0-or-later */
/* exposed-ports - see exposed-ports.h */
#include "libexec/docker-driver/exposed-ports.h"

#include <fnmatch.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"
#include "libexec/docker-driver/dockerd-store.h"

#define TRAEFIK "traefik."

/* Traefik ignores the case of a label, except in its prefix. */
static bool is_port_label(const char *key)
{
	return fnmatch(TRAEFIK "*.loadbalancer.server.port", key, FNM_CASEFOLD) == 0 ||
	       fnmatch(TRAEFIK "*.loadbalancer.server.url", key, FNM_CASEFOLD) == 0;
}

static bool needs_listed_ports(const json_t *container)
{
	json_t *labels = json_object_get(json_object_get(container, "Config"), "Labels");
	bool has_label = false;
	const json_t *value;
	const char *key;

	if (boolean_parse(json_text(labels, TRAEFIK "enable")) == 0)
		return false;
	json_object_foreach(labels, key, value) {
		if (is_port_label(key))
			return false;
		has_label |= strncmp(key, TRAEFIK, strlen(TRAEFIK)) == 0;
	}

	return has_label;
}

/*
 * Until its first start a container may refer to a network only as the user did: by Docker's name for
 * it, or by a prefix of its ID.  @networks: dockerd's, read on first use and owned by the caller.
 */
static bool is_on_network(const json_t *container, const struct network *net, const char *id,
			  json_t **networks)
{
	const json_t *settings = json_object_get(container, "NetworkSettings"), *endpoint;
	const char *key;

	json_object_foreach(json_object_get(settings, "Networks"), key, endpoint) {
		if (strcmp(json_text(endpoint, "NetworkID"), id) == 0 ||
		    strcmp(key, net->name) == 0 || strncmp(key, id, strlen(key)) == 0)
			return true;
		if (*json_text(endpoint, "NetworkID"))
			continue;
		*networks = *networks ?: dockerd_store_read_networks();
		if (strcmp(key, json_text(json_object_get(*networks, id), "Name")) == 0)
			return true;
	}

	return false;
}

bool exposed_ports_are_listed(const struct network *net, const char *docker_id, bool direct_ports)
{
	AUTO_JSON json_t *containers = NULL, *networks = NULL;
	struct driver_options o = { .list_exposed = LIST_EXPOSED_AUTO };
	const json_t *container;
	size_t i;

	(void)driver_options_parse(net, &o, NULL);
	if (o.list_exposed != LIST_EXPOSED_AUTO || direct_ports)
		return o.list_exposed == LIST_EXPOSED_TRUE;
	containers = dockerd_store_read_containers("\"" TRAEFIK);
	json_array_foreach(containers, i, container)
		if (needs_listed_ports(container) &&
		    is_on_network(container, net, docker_id, &networks))
			return true;

	return false;
}
