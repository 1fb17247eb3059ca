/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-store - see dockerd-store.h */
#include "lib/docker/dockerd-store.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-data-root.h"
#include "lib/docker/engine-container.h"

#define DATABASE_MAX	(64U << 20)
#define RECORD_START	"{\"addrSpace\":" /* Go writes the keys of a map in order */
#define SANDBOX_SERVERS "ExtDNS2"	  /* a key of a sandbox's record */

/* Return: the content, owned by the caller; NULL if the file cannot be read. */
static char *read_dockerd_file(const char *path, size_t *len)
{
	AUTO_FD int fd = dockerd_process_open(path, O_RDONLY);
	char *bytes;

	return fd >= 0 && file_read(fd, DATABASE_MAX, &bytes, len) == 0 ? bytes : NULL;
}

/* @text: a JSON array in a string */
static void add_ipam_configs(json_t *configs, const char *text)
{
	AUTO_JSON json_t *list = json_loads(text, 0, NULL);

	JSON_EACH(item, list)
		json_array_append_new(configs,
				      json_pack("{s:s, s:s, s:O*}", "Subnet",
						json_text(item, "PreferredPool"), "IPRange",
						json_text(item, "SubPool"), "AuxiliaryAddresses",
						json_object_get(item, "AuxAddresses")));
}

static json_t *get_driver_options(const json_t *record)
{
	return json_object_get(json_object_get(record, "generic"), "com.docker.network.generic");
}

static json_t *convert_network_to_api_json(const json_t *record)
{
	json_t *configs = json_array();

	add_ipam_configs(configs, json_text(record, "ipamV4Config"));
	add_ipam_configs(configs, json_text(record, "ipamV6Config"));

	return json_pack("{s:s, s:s, s:s, s:O*, s:O*, s:O*, s:{s:o}}", "Id",
			 json_text(record, "id"), "Name", json_text(record, "name"), "Driver",
			 json_text(record, "networkType"), "Internal",
			 json_object_get(record, "internal"), "Options", get_driver_options(record),
			 "Labels", json_object_get(record, "labels"), "IPAM", "Config", configs);
}

/* Return: {ID: dockerd's record of that network}, owned by the caller.  @bytes: may be NULL */
static json_t *scan_network_records(const char *bytes, size_t len)
{
	json_t *records = json_object();

	for (const char *at = bytes; at && (at = memmem(at, len - (size_t)(at - bytes),
							RECORD_START, strlen(RECORD_START)));
	     at++) {
		AUTO_JSON json_t *record =
			json_loadb(at, len - (size_t)(at - bytes), JSON_DISABLE_EOF_CHECK, NULL);

		if (*json_text(record, "id"))
			json_object_set(records, json_text(record, "id"), record);
	}

	return records;
}

struct engine_network_list *dockerd_store_read_networks(void)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);
	AUTO_JSON json_t *records = scan_network_records(bytes, len);
	json_t *networks = json_array();

	JSON_EACH_MEMBER(id, record, records)
		json_array_append_new(networks, convert_network_to_api_json(record));

	return engine_network_list_from_docker(networks);
}

DIR *dockerd_store_open_containers(void)
{
	AUTO_FREE char *root = dockerd_data_root_get_path("containers");
	const int fd = dockerd_process_open(root, O_RDONLY | O_DIRECTORY);

	if (fd < 0)
		return NULL;
	return xcheck_alloc(fdopendir(fd));
}

struct engine_container *dockerd_store_read_container(DIR *containers, const char *id,
						      const char *required_substring)
{
	AUTO_FREE char *path = xasprintf("%s/" DOCKER_CONTAINER_FILE, id);
	AUTO_FD int fd = openat(dirfd(containers), path, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *bytes = NULL;
	size_t len = 0;

	if (fd < 0 || file_read(fd, DATABASE_MAX, &bytes, &len) < 0 || len == 0)
		return NULL;

	if (memmem(bytes, len, required_substring, strlen(required_substring)))
		return engine_container_from_stored_config(json_load_lenient(bytes, len, NULL));
	return engine_container_from_stored_config(json_object());
}

struct engine_container *dockerd_store_read_host_config(const char *id)
{
	AUTO_FREE char *name = xasprintf("containers/%s/hostconfig.json", id);
	AUTO_FREE char *path = dockerd_data_root_get_path(name);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);

	if (!bytes)
		return NULL;
	return engine_container_from_stored_host_config(json_load_lenient(bytes, len, NULL));
}

/*
 * Find a sandbox's record.  A SandboxKey ends with the beginning of its ID.  Free pages may have earlier
 * versions, which lack the name servers.  Return: owned by the caller, or NULL.
 */
static json_t *scan_sandbox_record(const char *bytes, size_t len, const char *sandbox)
{
	const char *name = strrchr(sandbox, '/');
	AUTO_FREE char *start = xasprintf("{\"ID\":\"%s", name ? name + 1 : sandbox);
	json_t *found = NULL;

	for (const char *at = bytes;
	     (at = memmem(at, len - (size_t)(at - bytes), start, strlen(start))); at++) {
		json_t *record =
			json_loadb(at, len - (size_t)(at - bytes), JSON_DISABLE_EOF_CHECK, NULL);

		if (!record)
			continue;
		json_decref(found);
		found = record;
		if (json_array_size(json_object_get(found, SANDBOX_SERVERS)) > 0)
			break;
	}

	return found;
}

/* As dockerd_store_read_sandbox(), from the @bytes of the database. */
static struct dockerd_sandbox parse_sandbox(const char *bytes, size_t len, const char *sandbox)
{
	AUTO_JSON json_t *record = scan_sandbox_record(bytes, len, sandbox);
	const json_t *servers = json_object_get(record, SANDBOX_SERVERS);
	struct dockerd_sandbox parsed = { .has_dns_servers = json_array_size(servers) > 0 };

	snprintf(parsed.container_id, sizeof(parsed.container_id), "%s", json_text(record, "Cid"));
	JSON_EACH(server, servers) {
		if (json_flag(server, "HostLoopback"))
			break;
		(void)dns_servers_add_text(&parsed.container_side_servers,
					   json_text(server, "IPStr"), NULL);
	}

	return parsed;
}

struct dockerd_sandbox dockerd_store_read_sandbox(const char *sandbox)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);

	if (!bytes)
		return (struct dockerd_sandbox){ 0 };
	return parse_sandbox(bytes, len, sandbox);
}

/* Return: owned by the caller, or NULL. */
static struct engine_container *read_sandbox_container(const char *bytes, size_t len,
						       const char *sandbox)
{
	const struct dockerd_sandbox record = parse_sandbox(bytes, len, sandbox);
	AUTO_DIR DIR *containers = NULL;

	if (*record.container_id)
		containers = dockerd_store_open_containers();
	if (!containers)
		return NULL;
	return dockerd_store_read_container(containers, record.container_id, "{");
}

/*
 * Until its first start a container may refer to a network only as the user did: by a name, or
 * the prefix of an ID.  Of several records with that name, all but the newest are deleted ones.
 */
static const json_t *find_network_record(json_t *records, const struct engine_endpoint *endpoint)
{
	const json_t *found = json_object_get(records, endpoint->network_id);
	const char *key = endpoint->network_name;

	if (found)
		return found;
	JSON_EACH_MEMBER(id, record, records)
		if (json_text_is(record, "name", key) &&
		    strcmp(json_text(record, "created"), json_text(found, "created")) >= 0)
			found = record;
	JSON_EACH_MEMBER(id, record, records)
		if (!found && strncmp(id, key, strlen(key)) == 0)
			found = record;

	return found;
}

struct engine_container *dockerd_store_read_sandbox_container(const char *sandbox)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);
	AUTO_JSON json_t *records = NULL;
	struct engine_container *container;

	if (!bytes)
		return NULL;
	container = read_sandbox_container(bytes, len, sandbox);
	if (!container)
		return NULL;
	records = scan_network_records(bytes, len);
	for (size_t i = 0; i < container->n_endpoints; i++) {
		const json_t *record = find_network_record(records, &container->endpoints[i]);

		if (record)
			engine_container_set_network_id(container, i, json_text(record, "id"));
	}

	return container;
}

bool dockerd_store_has_network_of_driver(const char *sandbox, const char *driver)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *networks = dockerd_store_read_networks();
	AUTO(engine_container_freep)
	struct engine_container *container = dockerd_store_read_sandbox_container(sandbox);

	engine_network_foreach(networks, network)
		if (strcmp(network->driver, driver) == 0 && !network->is_internal &&
		    engine_endpoint_find_by_network_id(container, network->id))
			return true;

	return false;
}

/* Without a parent, such a network is on a dummy interface, and has no gateway. */
static bool is_lan_network(const json_t *record)
{
	const json_t *options = get_driver_options(record);
	const char *driver = json_text(record, "networkType");

	return (strcmp(driver, "macvlan") == 0 || strcmp(driver, "ipvlan") == 0) &&
	       (*json_text(options, "parent") || *json_text(record, "configFrom"));
}

bool dockerd_store_has_lan_gateway(const char *sandbox)
{
	static const char lan_type_end[] = "vlan\",\""; /* of "macvlan" and "ipvlan" */
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = NULL;
	AUTO(engine_container_freep) struct engine_container *container = NULL;
	AUTO_JSON json_t *records = NULL;
	bool has_lan = false;

	if (*sandbox)
		bytes = read_dockerd_file(path, &len);
	/* Most hosts have no such network, and parse nothing. */
	if (bytes && memmem(bytes, len, lan_type_end, strlen(lan_type_end)))
		container = read_sandbox_container(bytes, len, sandbox);
	/* During `docker network connect` the file lacks the new network, so it may list only the macvlan. */
	if (container && container->n_endpoints > 0)
		records = scan_network_records(bytes, len);
	engine_endpoint_foreach(container, endpoint) {
		const json_t *record = find_network_record(records, endpoint);

		if (json_flag(record, "internal"))
			continue;
		if (json_text_is(record, "networkType", "bridge"))
			return false;
		has_lan |= is_lan_network(record);
	}

	return has_lan;
}
