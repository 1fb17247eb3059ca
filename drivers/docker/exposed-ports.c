/* SPDX-License-Identifier: GPL-2.0-or-later */
/* exposed-ports - see exposed-ports.h */
#include "drivers/docker/exposed-ports.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define TRAEFIK "traefik."

/* The IDs of containers that need no listed ports.  Labels never change, so each is read only once. */
#define PLAIN_FILE DOCKER_ENDPOINT_DIR "/.plain-containers"

/* Traefik ignores the case of a label, except in its prefix. */
static bool is_port_label(const char *key)
{
	return fnmatch(TRAEFIK "*.loadbalancer.server.port", key, FNM_CASEFOLD) == 0 ||
	       fnmatch(TRAEFIK "*.loadbalancer.server.url", key, FNM_CASEFOLD) == 0;
}

static bool needs_listed_ports(const struct engine_container *container)
{
	json_t *labels = container->labels;
	bool has_label = false;

	if (boolean_parse(json_text(labels, TRAEFIK "enable")) == 0)
		return false;
	JSON_EACH_MEMBER(key, value, labels) {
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
static bool is_on_network(const struct engine_container *container, const struct network *net,
			  const char *id, struct engine_network_list **networks)
{
	engine_endpoint_foreach(container, endpoint) {
		const char *key = endpoint->network_name;
		const struct engine_network *entry;

		if (strcmp(endpoint->network_id, id) == 0 || strcmp(key, net->name) == 0 ||
		    strncmp(key, id, strlen(key)) == 0)
			return true;
		if (*endpoint->network_id)
			continue;
		if (!*networks)
			*networks = dockerd_store_read_networks();
		entry = engine_network_list_find(*networks, id);
		if (entry && strcmp(key, entry->name) == 0)
			return true;
	}

	return false;
}

/* A lost update only costs the next start a few reads. */
static void save_plain_containers(const json_t *ids)
{
	AUTO_FREE char *temp = xasprintf(PLAIN_FILE ".%d", getpid());

	(void)json_file_save(AT_FDCWD, ids, JSON_COMPACT,
			     (struct file_new){
				     .name = PLAIN_FILE, .temp_name = temp, .mode = 0600 });
}

static json_t *load_plain_containers(void)
{
	AUTO_FD int fd = open(PLAIN_FILE, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *text = NULL;

	if (fd >= 0 && file_read(fd, INT32_MAX, &text, NULL) == 0)
		return json_loads(text, 0, NULL);
	return NULL;
}

static bool has_container_for_traefik(const struct network *net, const char *docker_id)
{
	AUTO_JSON json_t *saved_ids = load_plain_containers(), *plain_ids = json_object();
	AUTO(engine_network_list_freep) struct engine_network_list *networks = NULL;
	AUTO_DIR DIR *dir = dockerd_store_open_containers();
	bool found = false;

	for (const struct dirent *entry; dir && (entry = readdir(dir));) {
		const char *id = entry->d_name;
		const bool is_known = json_object_get(saved_ids, id);
		AUTO(engine_container_freep)
		struct engine_container *container =
			is_known || found || *id == '.'
				? NULL
				: dockerd_store_read_container(dir, id, "\"" TRAEFIK);

		if (container && needs_listed_ports(container))
			found = is_on_network(container, net, docker_id, &networks);
		else if (container || is_known)
			json_object_set_new(plain_ids, id, json_true());
	}
	if (!json_equal(saved_ids, plain_ids))
		save_plain_containers(plain_ids);

	return found;
}

bool exposed_ports_are_listed(const struct network *net, const char *docker_id,
			      bool has_ports_heddle_option)
{
	const struct driver_options o = driver_options_get(net);

	if (o.list_exposed_ports != LIST_EXPOSED_AUTO || has_ports_heddle_option)
		return o.list_exposed_ports == LIST_EXPOSED_TRUE;

	return has_container_for_traefik(net, docker_id);
}
