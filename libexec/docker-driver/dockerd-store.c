/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-store - see dockerd-store.h */
#include "libexec/docker-driver/dockerd-store.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"

#define DATABASE_MAX (64U << 20)
#define RECORD_START "{\"addrSpace\":" /* Go writes the keys of a map in order */

/* Return: the content, owned by the caller; NULL if the file cannot be read. */
static char *read_dockerd_file(const char *path, size_t *len)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *bytes;

	return fd >= 0 && file_read(fd, DATABASE_MAX, &bytes, len) == 0 ? bytes : NULL;
}

/* Return: the value of the last "@flag VALUE" or "@flag=VALUE" in a command line, or NULL. */
static const char *find_dockerd_flag(const char *args, size_t len, const char *flag)
{
	const size_t n = strlen(flag);
	const char *value = NULL;

	for (const char *at = args; at < args + len; at += strlen(at) + 1)
		if (strncmp(at, flag, n) == 0 && (at[n] == '=' || !at[n]) && at + n < args + len)
			value = at + n + 1;

	return value;
}

/* Return: the path of @name in dockerd's data root, owned by the caller. */
static char *get_data_root_path(const char *name)
{
	size_t len = 0;
	AUTO_FREE char *pid = read_dockerd_file(DOCKERD_PIDFILE, &len);
	AUTO_JSON json_t *config = NULL;
	const char *root;
	char args[4096];

	len = pid ? file_read_proc(atoi(pid), "cmdline", args, sizeof(args)) : 0;
	root = find_dockerd_flag(args, len, "--data-root");
	if (!root) {
		config = json_load_file(find_dockerd_flag(args, len, "--config-file")
						?: DOCKERD_CONFIG,
					0, NULL);
		root = json_text(config, "data-root");
	}

	return xasprintf("%s/%s", *root ? root : "/var/lib/docker", name);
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

json_t *dockerd_store_read_networks(void)
{
	AUTO_FREE char *path = get_data_root_path("network/files/local-kv.db");
	size_t len = 0;
	AUTO_FREE char *bytes = read_dockerd_file(path, &len);
	json_t *networks = json_object();

	if (!bytes)
		return networks;
	for (const char *at = bytes, *end = bytes + len;
	     (at = memmem(at, (size_t)(end - at), RECORD_START, strlen(RECORD_START))); at++) {
		AUTO_JSON json_t *record =
			json_loadb(at, (size_t)(end - at), JSON_DISABLE_EOF_CHECK, NULL);

		if (*json_text(record, "id"))
			json_object_set_new(networks, json_text(record, "id"),
					    convert_network_to_api_json(record));
	}

	return networks;
}

DIR *dockerd_store_open_containers(void)
{
	AUTO_FREE char *root = get_data_root_path("containers");

	return opendir(root);
}

json_t *dockerd_store_read_container(DIR *containers, const char *id, const char *text)
{
	AUTO_FREE char *path = xasprintf("%s/" DOCKER_CONTAINER_FILE, id);
	AUTO_FD int fd = openat(dirfd(containers), path, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *bytes = NULL;
	size_t len = 0;

	if (fd < 0 || file_read(fd, DATABASE_MAX, &bytes, &len) < 0 || len == 0)
		return NULL;

	return memmem(bytes, len, text, strlen(text)) ? json_load_lenient(bytes, len, NULL)
						      : json_object();
}
