/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-state - see docker-state.h */
#include "netd/docker-state.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-keys.h"
#include "lib/docker/endpoint-record.h"

static void count_docker_endpoints(json_t *row, const struct docker_endpoint_list *endpoints,
				   bool is_internal)
{
	json_int_t all = 0, running = 0, by_gwbridge = 0;

	for (size_t i = 0; i < endpoints->count; i++) {
		const struct docker_endpoint *record = endpoints->items[i];
		const bool has_joined = *record->sandbox_key || record->is_adopted_from_netd;

		if (strcmp(record->docker_network_id, json_text(row, "id")) != 0)
			continue;
		all++;
		running += has_joined;
		by_gwbridge += has_joined && docker_endpoint_uses_gwbridge(record, is_internal);
	}
	json_object_set_new(row, "endpoints", json_integer(all));
	json_object_set_new(row, "containers", json_integer(running));
	json_object_set_new(row, "gwbridge", json_integer(by_gwbridge));
}

static json_t *load_conflist(const char *file)
{
	json_t *doc = json_load_file(file, 0, NULL);

	config_keys_normalize(doc);

	return doc;
}

/* Return: the "docker.list" row, or NULL if @name is a pool or a removed network. */
static json_t *describe_docker_network(const char *conf_dir, const char *id, const char *name,
				       const struct docker_endpoint_list *endpoints)
{
	AUTO_FREE char *file = xasprintf("%s/" NETWORK_FILE_NAME("%s"), conf_dir, name);
	AUTO_FREE char *podman_file = xasprintf(PODMAN_NETWORK_DIR "/%s.json", name);
	AUTO_JSON json_t *doc = load_conflist(file);
	const json_t *meta, *subnet;
	const char *bridge;
	bool is_swarm;
	json_t *row;
	size_t i;

	if (!doc)
		doc = json_load_file(podman_file, 0, NULL);
	if (!doc)
		return NULL;
	/* Podman's file has "subnets" and "internal" in the same form. */
	meta = json_object_get(doc, "heddle") ?: doc;
	bridge = json_text(json_array_get(json_object_get(doc, "plugins"), 0), "bridge");
	is_swarm = strcmp(json_text(meta, "scope"), "swarm") == 0;
	row = json_pack("{s:s, s:s, s:s, s:[]}", "id", id, "bridge",
			*bridge ? bridge : json_text(doc, "network_interface"), "network",
			is_swarm ? name : "", "subnets");
	if (!row)
		return NULL;
	json_array_foreach(json_object_get(meta, "subnets"), i, subnet)
		json_array_append(json_object_get(row, "subnets"),
				  json_object_get(subnet, "subnet"));
	count_docker_endpoints(row, endpoints, json_is_true(json_object_get(meta, "internal")));
	if (strcmp(json_text(meta, "creatorID"), id) == 0) {
		json_object_set_new(row, "file", json_string(file));
		json_object_set_new(row, "ownsBridge",
				    json_boolean(!json_is_true(json_object_get(meta, "adopted"))));
	}

	return row;
}

json_t *docker_state_read_networks(const char *conf_dir)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list endpoints = { 0 };
	AUTO_DIR DIR *dir = opendir(DEFAULT_HEDDLE_STATE_DIR "/" DOCKER_IDS_SUBDIR);
	json_t *all = json_object();

	docker_endpoint_list_load(&endpoints);
	for (const struct dirent *file; dir && (file = readdir(dir));) {
		char name[NAME_MAX + 1] = "";

		if (strchr(file->d_name, '.') || strcmp(file->d_name, DOCKER_IDS_ADOPTED) == 0 ||
		    readlinkat(dirfd(dir), file->d_name, name, sizeof(name) - 1) <= 0)
			continue;
		name[strcspn(name, "/")] = '\0';
		json_object_set_new(all, file->d_name,
				    describe_docker_network(conf_dir, file->d_name, name,
							    &endpoints));
	}

	return all;
}
