/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-order - see network-order.h */
#include "drivers/docker/network-order.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/container-name.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"
#include "lib/docker/sandbox-state.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/sandbox.h"
#include "lib/docker-dns/docker-dns.h"

#define FILE_MAX (1U << 20) /* bytes */

/* ---- Docker's order ------------------------------------------------------- */

struct ranked_network {
	const char *name;
	bool is_swarm, is_internal;
	json_int_t priority;
	size_t n_gateways;
	json_t *json; /* its item of "networks" */
};

static int compare_ranked_networks(const void *one, const void *other)
{
	const struct ranked_network *a = one, *b = other;

	if (a->is_swarm != b->is_swarm)
		return a->is_swarm ? -1 : 1;
	if (a->priority != b->priority)
		return a->priority > b->priority ? -1 : 1;
	if (a->is_internal != b->is_internal)
		return a->is_internal ? 1 : -1;
	if (!a->is_internal && a->n_gateways != b->n_gateways)
		return a->n_gateways > b->n_gateways ? -1 : 1;

	return strcmp(a->name, b->name);
}

static json_t *make_lower_case_name(const char *name)
{
	AUTO_FREE char *lower = xstrdup(name);

	for (char *at = lower; *at; at++)
		*at = (char)tolower((unsigned char)*at);

	return json_string(lower);
}

void network_order_add_implicit_names(const struct engine_container *container,
				      const struct engine_endpoint *endpoint, json_t *names)
{
	JSON_EACH(name, endpoint->dns_names) {
		const char *text = json_string_value(name) ?: "";

		if (strcmp(text, container->hostname) == 0 ||
		    (strlen(text) == CONTAINER_SHORT_ID &&
		     strncmp(text, container->id, CONTAINER_SHORT_ID) == 0))
			json_array_append(names, name);
	}
}

static json_t *list_docker_names(const struct engine_container *container,
				 const struct engine_endpoint *endpoint)
{
	AUTO_JSON json_t *aliases = json_array();
	json_t *names = json_array();

	json_array_append_new(names, make_lower_case_name(container->name));
	json_array_extend(aliases, endpoint->aliases);
	network_order_add_implicit_names(container, endpoint, aliases);
	JSON_EACH(alias, aliases)
		json_array_append_new(names, make_lower_case_name(json_string_value(alias) ?: ""));

	return names;
}

/* dockerd lists a link as NAME:ALIAS, or as NAME. */
static json_t *map_link_aliases(const struct engine_endpoint *endpoint)
{
	json_t *links = json_object();

	JSON_EACH(link, endpoint->links) {
		AUTO_FREE char *name = xstrdup(json_string_value(link) ?: "");
		char *colon = strchr(name, ':');

		if (colon)
			*colon = '\0';
		json_object_set_new(links, colon ? colon + 1 : name, make_lower_case_name(name));
	}

	return links;
}

static json_t *list_endpoint_addresses(const struct engine_endpoint *endpoint)
{
	json_t *list = json_array();

	for (size_t i = 0; i < ENGINE_N_FAMILIES; i++) {
		const struct engine_address *address = &endpoint->addresses[i];

		if (*address->ip)
			json_array_append_new(list, json_sprintf("%s/%d", address->ip,
								 address->prefix_len));
	}

	return list;
}

/* @all: dockerd's list of networks, or NULL */
static struct ranked_network rank_network(const struct engine_container *container,
					  const struct engine_endpoint *endpoint,
					  const struct engine_network_list *all)
{
	const char *id = endpoint->network_id, *name = endpoint->network_name;
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = docker_endpoint_load(endpoint->id);
	const struct engine_network *network = engine_network_list_find(all, id);
	const bool is_internal = network && network->is_internal;
	const bool has_heddle_driver = network && driver_has_heddle_in_name(network->driver_kind);
	const bool has_zone = record && record->network_has_dns;
	/* An endpoint of heddle's that is leaving has no record either. */
	const bool is_external = !record && !has_heddle_driver && !is_internal;
	/* Docker's resolver has no names of the default network, and forwards them. */
	json_t *names = strcmp(name, "bridge") == 0 ? json_array()
						    : list_docker_names(container, endpoint);
	size_t n_gateways = (size_t)!!*endpoint->addresses[ENGINE_IPV4].gateway +
			    !!*endpoint->addresses[ENGINE_IPV6].gateway;

	/* dockerd does not know the gateways of an endpoint with a spare (sandbox.h). */
	if (record && *record->ifname_at_add)
		n_gateways = record->n_gateways;

	return (struct ranked_network){
		.name = name,
		.is_swarm = network && strcmp(network->scope, "swarm") == 0,
		.is_internal = is_internal,
		.priority = endpoint->gateway_priority,
		.n_gateways = n_gateways,
		.json = json_pack("{s:s, s:s, s:s*, s:o*, s:o, s:o, s:o}", "id", id, "name", name,
				  "zone", has_zone ? record->network : NULL, "external",
				  is_external ? json_true() : NULL, "addresses",
				  list_endpoint_addresses(endpoint), "names", names, "links",
				  map_link_aliases(endpoint)),
	};
}

/* Return: the value of "networks", owned by the caller. */
static json_t *list_ordered_networks(const struct driver *d,
				     const struct engine_container *container)
{
	const size_t count = container->n_endpoints;
	AUTO(engine_network_list_freep) struct engine_network_list *all = NULL;
	AUTO_FREE struct ranked_network *ranked = xcalloc(count + 1, sizeof(*ranked));
	json_t *list = json_array();
	size_t n = 0;

	if (count > 1)
		all = engine_network_list_from_docker(
			dockerd_get_json(d->dockerd_socket, "/networks"));
	engine_endpoint_foreach(container, endpoint)
		if (*endpoint->id)
			ranked[n++] = rank_network(container, endpoint, all);
	qsort(ranked, n, sizeof(*ranked), compare_ranked_networks);
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, ranked[i].json);

	return list;
}

/* ---- the files ------------------------------------------------------------ */

int network_order_save(const struct driver *d, const struct engine_container *container,
		       struct err *e)
{
	const char *sandbox = container ? container->sandbox_key : "";
	AUTO_FREE char *state_file = sandbox_state_get_file(sandbox);
	AUTO_FREE char *file = xasprintf("%s" NETWORK_ORDER_SUFFIX, state_file);
	AUTO_FREE char *next = xasprintf("%s.%d", file, getpid());
	const struct file_new new = { .name = file, .temp_name = next, .mode = 0644 };
	AUTO_JSON json_t *saved = NULL, *order = NULL;
	AUTO_FD int guard_change_lock
		__attribute__((unused)) = docker_dns_guard_begin_change(sandbox);
	bool affects_guard;
	int r;

	if (!container || !*sandbox || !container->is_running) {
		network_order_prune();
		return 0;
	}
	order = json_pack("{s:s, s:o}", "sandbox", sandbox, "networks",
			  list_ordered_networks(d, container));
	saved = json_load_file(file, 0, NULL);
	/* A container on one network has had its guard since it joined. */
	affects_guard = !json_equal(saved, order) &&
			(saved || json_array_size(json_object_get(order, "networks")) > 1);
	/* The resolver may ask Docker's as soon as it sees the file. */
	if (affects_guard)
		(void)docker_dns_guard_sync(sandbox, order, NULL);
	if (!json_equal(saved, order)) {
		r = file_make_dirs(SANDBOX_DIR, 0700);
		if (r >= 0)
			r = json_file_save(AT_FDCWD, order, 0, new);
		if (r < 0)
			return err_sys(e, -r, "write %s", file);
	}
	/* The container may have stopped meanwhile, and its last event been handled. */
	if (!dockerd_process_has_path(sandbox))
		(void)unlink(file);

	if (!affects_guard)
		return 0;
	return docker_dns_guard_sync(sandbox, NULL, e);
}

/* Return: owned by the caller; NULL if @name is no such file. */
static json_t *load_order_file(const char *name)
{
	const char *suffix = strrchr(name, '.');
	AUTO_FREE char *path = NULL, *bytes = NULL;
	AUTO_FD int fd = -1;
	size_t len;

	if (!suffix || strcmp(suffix, NETWORK_ORDER_SUFFIX) != 0)
		return NULL;
	path = xasprintf(SANDBOX_DIR "/%s", name);
	fd = file_broker_open(path, O_RDONLY);
	if (fd < 0 || file_read(fd, FILE_MAX, &bytes, &len) < 0)
		return NULL;

	return json_loadb(bytes, len, 0, NULL);
}

void network_order_prune(void)
{
	AUTO_DIR DIR *dir = opendir(SANDBOX_DIR);
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		AUTO_JSON json_t *order = load_order_file(entry->d_name);

		/* Up to Docker 26 the file of a stopped container's namespace stays for a minute. */
		if (order && sandbox_is_gone(json_text(order, "sandbox")))
			(void)unlinkat(dirfd(dir), entry->d_name, 0);
	}
}

/* ---- the index of names ---------------------------------------------------- */

#define TICK_NS 20000000 /* changes within a tick of the kernel's clock get the same mtime */

static struct {
	json_t *names;	       /* name -> the result of network_order_find_name() */
	DIR *dir;	       /* open while there is an index */
	struct timespec mtime; /* of @dir, before it was read */
	bool is_settled;       /* any later change gets another mtime */
} name_index;

void network_order_flush_index(void)
{
	json_decref(MOVE_PTR(name_index.names));
	if (name_index.dir)
		closedir(MOVE_PTR(name_index.dir));
}

static void index_network_names(const json_t *network)
{
	JSON_EACH(item, json_object_get(network, "names")) {
		const char *name = json_string_value(item) ?: "";

		if (!json_object_get(name_index.names, name))
			json_object_set_new(name_index.names, name, json_object());
		json_object_set(json_object_get(name_index.names, name), json_text(network, "id"),
				json_object_get(network, "zone") ?: json_null());
	}
}

static bool is_index_current(void)
{
	struct stat st;

	return name_index.dir && name_index.is_settled && fstat(dirfd(name_index.dir), &st) == 0 &&
	       st.st_nlink > 0 && st.st_mtim.tv_sec == name_index.mtime.tv_sec &&
	       st.st_mtim.tv_nsec == name_index.mtime.tv_nsec;
}

static void build_index(void)
{
	const struct dirent *entry;
	struct timespec now;
	struct stat st;

	network_order_flush_index();
	name_index.dir = file_broker_opendir(SANDBOX_DIR);
	name_index.is_settled = false;
	if (!name_index.dir || clock_gettime(CLOCK_REALTIME, &now) < 0 ||
	    fstat(dirfd(name_index.dir), &st) < 0)
		return;
	name_index.names = json_object();
	name_index.mtime = st.st_mtim;
	name_index.is_settled = llabs((long long)(now.tv_sec - st.st_mtim.tv_sec) * 1000000000 +
				      now.tv_nsec - st.st_mtim.tv_nsec) > TICK_NS;
	while ((entry = readdir(name_index.dir))) {
		AUTO_JSON json_t *order = load_order_file(entry->d_name);

		JSON_EACH(network, json_object_get(order, "networks"))
			index_network_names(network);
	}
}

json_t *network_order_find_name(const char *name)
{
	if (!is_index_current())
		build_index();

	return json_incref(json_object_get(name_index.names, name));
}
