/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-store - see dockerd-store.h */
#include "drivers/docker/dockerd-store.h"

#include <fcntl.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-data-root.h"

#define DATABASE_MAX (64U << 20)
#define RECORD_START "{\"addrSpace\":" /* Go writes the keys of a map in order */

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
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		json_array_append_new(configs,
				      json_pack("{s:s, s:s, s:O*}", "Subnet",
						json_text(item, "PreferredPool"), "IPRange",
						json_text(item, "SubPool"), "AuxiliaryAddresses",
						json_object_get(item, "AuxAddresses")));
}

static json_t *convert_network_to_api_json(const json_t *record)
{
	json_t *configs = json_array();

	add_ipam_configs(configs, json_text(record, "ipamV4Config"));
	add_ipam_configs(configs, json_text(record, "ipamV6Config"));

	return json_pack("{s:s, s:O*, s:{s:o}}", "Name", json_text(record, "name"), "Labels",
			 json_object_get(record, "labels"), "IPAM", "Config", configs);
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

json_t *dockerd_store_read_networks(void)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);
	AUTO_JSON json_t *records = scan_network_records(bytes, len);
	json_t *networks = json_object();
	const json_t *record;
	const char *id;

	json_object_foreach(records, id, record)
		json_object_set_new(networks, id, convert_network_to_api_json(record));

	return networks;
}

DIR *dockerd_store_open_containers(void)
{
	AUTO_FREE char *root = dockerd_data_root_get_path("containers");
	const int fd = dockerd_process_open(root, O_RDONLY | O_DIRECTORY);

	if (fd < 0)
		return NULL;
	return xcheck_alloc(fdopendir(fd));
}

json_t *dockerd_store_read_container(DIR *containers, const char *id,
				     const char *required_substring)
{
	AUTO_FREE char *path = xasprintf("%s/" DOCKER_CONTAINER_FILE, id);
	AUTO_FD int fd = openat(dirfd(containers), path, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *bytes = NULL;
	size_t len = 0;

	if (fd < 0 || file_read(fd, DATABASE_MAX, &bytes, &len) < 0 || len == 0)
		return NULL;

	if (memmem(bytes, len, required_substring, strlen(required_substring)))
		return json_load_lenient(bytes, len, NULL);
	return json_object();
}

json_t *dockerd_store_read_host_config(const char *id)
{
	AUTO_FREE char *name = xasprintf("containers/%s/hostconfig.json", id);
	AUTO_FREE char *path = dockerd_data_root_get_path(name);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);

	if (!bytes)
		return NULL;
	return json_load_lenient(bytes, len, NULL);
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
		if (json_array_size(json_object_get(found, DOCKERD_SANDBOX_SERVERS)) > 0)
			break;
	}

	return found;
}

json_t *dockerd_store_read_sandbox(const char *sandbox)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);

	if (!bytes)
		return NULL;
	return scan_sandbox_record(bytes, len, sandbox);
}

/* Return: owned by the caller, or NULL. */
static json_t *read_sandbox_container(const char *bytes, size_t len, const char *sandbox)
{
	AUTO_JSON json_t *record = scan_sandbox_record(bytes, len, sandbox);
	AUTO_DIR DIR *containers = NULL;

	if (*json_text(record, "Cid"))
		containers = dockerd_store_open_containers();
	if (!containers)
		return NULL;
	return dockerd_store_read_container(containers, json_text(record, "Cid"), "{");
}

static json_t *get_endpoints(const json_t *container)
{
	return json_object_get(json_object_get(container, "NetworkSettings"), "Networks");
}

/*
 * Until its first start a container may refer to a network only as the user did, by @key: a name, or
 * the prefix of an ID.  Of several records with that name, all but the newest are deleted ones.
 */
static const json_t *find_network_record(json_t *records, const char *key, const json_t *endpoint)
{
	const json_t *found = json_object_get(records, json_text(endpoint, "NetworkID")), *record;
	const char *id;

	if (found)
		return found;
	json_object_foreach(records, id, record)
		if (strcmp(json_text(record, "name"), key) == 0 &&
		    strcmp(json_text(record, "created"), json_text(found, "created")) >= 0)
			found = record;
	json_object_foreach(records, id, record)
		if (!found && strncmp(id, key, strlen(key)) == 0)
			found = record;

	return found;
}

json_t *dockerd_store_read_sandbox_container(const char *sandbox)
{
	AUTO_FREE char *path = dockerd_data_root_get_path(DOCKERD_DATABASE);
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);
	AUTO_JSON json_t *records = NULL;
	json_t *container, *endpoint;
	const char *key;

	if (!bytes)
		return NULL;
	container = read_sandbox_container(bytes, len, sandbox);
	if (!container)
		return NULL;
	(void)json_object_set(container, "Id", json_object_get(container, "ID"));
	records = scan_network_records(bytes, len);
	json_object_foreach(get_endpoints(container), key, endpoint)
		(void)json_object_set(endpoint, "NetworkID",
				      json_object_get(find_network_record(records, key, endpoint),
						      "id"));

	return container;
}

const json_t *dockerd_store_find_endpoint(const json_t *container, const char *network_id)
{
	const json_t *endpoint;
	const char *key;

	json_object_foreach(get_endpoints(container), key, endpoint)
		if (strcmp(json_text(endpoint, "NetworkID"), network_id) == 0)
			return endpoint;

	return NULL;
}

/* Without a parent, such a network is on a dummy interface, and has no gateway. */
static bool is_lan_network(const json_t *record)
{
	const json_t *options =
		json_object_get(json_object_get(record, "generic"), "com.docker.network.generic");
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
	AUTO_JSON json_t *container = NULL, *records = NULL;
	json_t *endpoints;
	const json_t *endpoint;
	bool has_lan = false;
	const char *key;

	if (*sandbox)
		bytes = read_dockerd_file(path, &len);
	/* Most hosts have no such network, and parse nothing. */
	if (bytes && memmem(bytes, len, lan_type_end, strlen(lan_type_end)))
		container = read_sandbox_container(bytes, len, sandbox);
	endpoints = get_endpoints(container);
	/* During `docker network connect` the file lacks the new network, so it may list only the macvlan. */
	if (json_object_size(endpoints) > 0)
		records = scan_network_records(bytes, len);
	json_object_foreach(endpoints, key, endpoint) {
		const json_t *record = find_network_record(records, key, endpoint);

		if (json_is_true(json_object_get(record, "internal")))
			continue;
		if (strcmp(json_text(record, "networkType"), "bridge") == 0)
			return false;
		has_lan |= is_lan_network(record);
	}

	return has_lan;
}
