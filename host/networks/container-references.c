/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-references - see container-references.h */
#include "host/networks/container-references.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/engines/engine.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/hook-attached-containers.h"
#include "host/networks/store.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"

#define LXC_DIR	       "/var/lib/lxc/"
#define LXC_CONFIG_MAX ((size_t)1 << 20)
#define NERDCTL_LABEL  "nerdctl/networks="

void references_clear(struct references *refs)
{
	json_decref(refs->docker_by_network);
	json_decref(refs->podman_by_network);
	json_decref(refs->nerdctl_by_network);
	json_decref(refs->lxc_by_network);
	json_decref(refs->incus_by_network);
	json_decref(refs->lxd_by_network);
	engine_network_list_freep(&refs->docker_networks);
}

void references_stop_asking(struct references *refs)
{
	json_t **const answers[] = { &refs->docker_by_network,	   &refs->podman_by_network,
				     &refs->nerdctl_by_network,	   &refs->lxc_by_network,
				     &refs->incus_by_network,	   &refs->lxd_by_network,
				     &refs->docker_networks_status };

	for (size_t i = 0; i < ARRAY_SIZE(answers); i++)
		if (!*answers[i])
			*answers[i] = json_false();
}

static int check_network_unreferenced(const json_t *users, const char *key, const char *engine,
				      struct err *e)
{
	if (json_is_false(users))
		return err_msg(e, ENODATA, "it has changed since %s was asked about it", engine);
	if (json_is_null(users))
		return err_msg(e, EAGAIN,
			       "%s does not answer, so its stopped containers cannot be checked",
			       engine);
	if (json_object_get(users, key))
		return err_msg(e, EBUSY, "container %s of %s refers to it", json_text(users, key),
			       engine);

	return 0;
}

/* ---- Docker --------------------------------------------------------------- */

/* A container that has never run has no network ID yet, only the name or ID that the user typed. */
static json_t *list_docker_references(void)
{
	AUTO(engine_container_list_freep) struct engine_container_list *all = NULL;
	json_t *users = engine_list_containers(ENGINE_DOCKER, ENGINE_ALL, &all) == ENGINE_ANSWERED
				? json_object()
				: json_null();

	engine_container_foreach(all, container) {
		const char *name = *container->name ? container->name : container->id;

		engine_endpoint_foreach(container, endpoint) {
			const char *id = endpoint->network_id;

			json_object_set_new(users, *id ? id : endpoint->network_name,
					    json_string(name));
		}
	}

	return users;
}

int references_check_docker_network(struct references *refs, const struct engine_network *entry,
				    struct err *e)
{
	const char *id = entry->id;

	if (!refs->docker_by_network)
		refs->docker_by_network = list_docker_references();
	JSON_EACH_MEMBER(key, container, refs->docker_by_network)
		if (strncmp(id, key, strlen(key)) == 0 && strlen(key) >= 12)
			return check_network_unreferenced(refs->docker_by_network, key, "Docker",
							  e);

	return check_network_unreferenced(refs->docker_by_network, entry->name, "Docker", e);
}

static int check_docker_references(struct references *refs, const struct network *net,
				   struct err *e)
{
	int r = 0;

	if (!docker_ids_has_network(refs->host_conf, net->name))
		return 0;
	/* A stopped dockerd has its containers too. */
	if (!refs->docker_networks_status) {
		(void)engine_list_networks(ENGINE_DOCKER, &refs->docker_networks);
		refs->docker_networks_status = refs->docker_networks ? json_true() : json_null();
	}
	if (!refs->docker_networks)
		return check_network_unreferenced(refs->docker_networks_status, "", "Docker", e);
	engine_network_foreach(refs->docker_networks, entry) {
		AUTO_FREE char *name = docker_ids_resolve_nowait(refs->host_conf, entry->id);

		if (r == 0 && name && strcmp(name, net->name) == 0)
			r = references_check_docker_network(refs, entry, e);
	}

	return r;
}

/* ---- engines queried through their CLIs ------------------------------------ */

/* Return: the output, owned by the caller, "" if the program is not installed; NULL: it failed. */
static char *run_engine_cli(const char *const argv[])
{
	char *output = NULL;

	return engine_run_command(argv, &output) == ENGINE_ABSENT ? xstrdup("") : output;
}

#define RUN_TOOL(...) run_engine_cli((const char *const[]){ __VA_ARGS__, NULL })

static void add_container_references(json_t *users, const json_t *networks, const char *container)
{
	JSON_EACH(network, networks)
		if (json_is_string(network))
			json_object_set_new(users, json_string_value(network),
					    json_string(container ?: "?"));
}

static json_t *list_podman_references(void)
{
	AUTO(engine_container_list_freep) struct engine_container_list *all = NULL;
	json_t *users;

	if (engine_list_containers(ENGINE_PODMAN, ENGINE_ALL, &all) == ENGINE_SILENT)
		return json_null();
	users = json_object();
	engine_container_foreach(all, container)
		engine_endpoint_foreach(container, endpoint)
			json_object_set_new(users, endpoint->network_name,
					    json_string(*container->name ? container->name : "?"));

	return users;
}

static int check_podman_references(struct references *refs, const struct network *net,
				   struct err *e)
{
	const struct network_pairs *joined = &refs->store->heddle_name_by_podman_name;
	int r;

	if (!refs->podman_by_network)
		refs->podman_by_network = list_podman_references();
	r = check_network_unreferenced(refs->podman_by_network, net->name, "Podman", e);
	for (size_t i = 0; r == 0 && i < joined->count; i++)
		if (ownership_has_name_or_alias(net, joined->items[i].value))
			r = check_network_unreferenced(refs->podman_by_network,
						       joined->items[i].key, "Podman", e);

	return r;
}

/*
 * Add the references in @lines.  Each is a container's name and its labels, of which one is a JSON array
 * of its networks.  An image's label may contain the same text, so every match counts: a false one
 * only keeps a network.
 */
static void add_nerdctl_references(json_t *users, char *lines)
{
	for (char *line; (line = strsep(&lines, "\n"));) {
		AUTO_FREE char *name = xasprintf("%.*s", (int)strcspn(line, " "), line);

		for (const char *at = line; (at = strstr(at, NERDCTL_LABEL));) {
			AUTO_JSON json_t *networks = NULL;

			at += strlen(NERDCTL_LABEL);
			networks = json_loads(at, JSON_DISABLE_EOF_CHECK, NULL);
			add_container_references(users, networks, name);
		}
	}
}

static json_t *list_nerdctl_references(void)
{
	AUTO_FREE char *namespaces = !host_is_rootless() && access("/var/lib/nerdctl", F_OK) == 0
					     ? RUN_TOOL("nerdctl", "namespace", "ls", "--quiet")
					     : xstrdup("");
	AUTO_JSON json_t *users = json_object();
	char *rest = namespaces;

	if (!namespaces)
		return json_null();
	for (const char *name; (name = strsep(&rest, "\n")) && *name;) {
		AUTO_FREE char *lines = RUN_TOOL("nerdctl", "--namespace", name, "ps", "--all",
						 "--format", "{{.Names}} {{.Labels}}");

		if (!lines)
			return json_null();
		add_nerdctl_references(users, lines);
	}

	return MOVE_PTR(users);
}

/* ---- LXC, Incus and LXD --------------------------------------------------------- */

/* Treats every token as a network name: a false match only keeps a network. */
static void add_tokens_as_references(json_t *users, const char *text, const char *container)
{
	AUTO_FREE char *copy = xstrdup(text);

	for (char *rest = copy, *word; (word = strsep(&rest, " \t\r\"'=:;,"));)
		if (*word)
			json_object_set_new(users, word,
					    json_string(container) ?: json_string("?"));
}

static void add_lxc_config_references(json_t *users, const char *config, const char *container)
{
	AUTO_FREE char *copy = xstrdup(config);

	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
		const char *words = strstr(line, "lxc-hook") ?: strstr(line, "HEDDLE_NETWORK");

		if (words && line[strspn(line, " \t")] != '#')
			add_tokens_as_references(users, words, container);
	}
}

static json_t *list_lxc_references(void)
{
	AUTO(globfree) glob_t found = { 0 };
	AUTO_JSON json_t *users = json_object();

	(void)glob(LXC_DIR "*/config", 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *name = found.gl_pathv[i] + strlen(LXC_DIR);
		AUTO_FREE char *container = xstrndup(name, strcspn(name, "/")), *config = NULL;
		AUTO_FD int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);

		if (fd < 0 || file_read(fd, LXC_CONFIG_MAX, &config, NULL) < 0)
			return json_null();
		add_lxc_config_references(users, config, container);
	}

	return MOVE_PTR(users);
}

/* A query would socket-activate the daemon, so it is made only if the glob @instances matches. */
static json_t *list_incus_references(const char *command, const char *instances)
{
	AUTO(globfree) glob_t found = { 0 };
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *all = NULL;
	json_t *users;

	if (glob(instances, GLOB_BRACE, NULL, &found) == 0)
		text = RUN_TOOL(command, "query",
				"local:/1.0/instances?recursion=1&all-projects=true");
	else
		text = xstrdup("[]");
	if (text)
		all = json_load_lenient(text, strlen(text), NULL);
	users = json_is_array(all) ? json_object() : json_null();

	JSON_EACH(instance, all) {
		const json_t *config = json_object_get(instance, "expanded_config");
		const char *name = json_text(instance, "name");

		add_tokens_as_references(users, json_text(config, "environment.HEDDLE_NETWORK"),
					 name);
		add_lxc_config_references(users, json_text(config, "raw.lxc"), name);
	}

	return users;
}

static int check_name_and_alias_unused(const json_t *users, const struct network *net,
				       const char *engine, struct err *e)
{
	const int r = check_network_unreferenced(users, net->name, engine, e);

	if (r < 0)
		return r;
	return check_network_unreferenced(users, ownership_get_network_alias(net), engine, e);
}

static int check_lxc_references(struct references *refs, const struct network *net, struct err *e)
{
	int r;

	if (host_is_rootless())
		return 0;
	if (!refs->lxc_by_network) {
		refs->lxc_by_network = list_lxc_references();
		refs->incus_by_network =
			list_incus_references("incus", "/var/lib/incus/containers/*");
		refs->lxd_by_network =
			list_incus_references("lxc", "/var/{lib,snap/lxd/common}/lxd/containers/*");
	}
	r = check_name_and_alias_unused(refs->lxc_by_network, net, "LXC", e);
	if (r < 0)
		return r;
	r = check_name_and_alias_unused(refs->incus_by_network, net, "Incus", e);
	if (r < 0)
		return r;

	return check_name_and_alias_unused(refs->lxd_by_network, net, "LXD", e);
}

int references_check_network_unused(struct references *refs, const struct network *net,
				    enum creator except, struct err *e)
{
	int r = 0;

	if (except != CREATOR_DOCKER)
		r = check_docker_references(refs, net, e);
	if (r == 0 && except != CREATOR_PODMAN)
		r = check_podman_references(refs, net, e);
	if (r == 0)
		r = check_lxc_references(refs, net, e);
	if (r == 0)
		r = hook_users_check_network_unused(refs->host_conf, net->name, e);
	/* nerdctl reads only conflists, so it cannot use Podman's networks. */
	if (r < 0 || net->origin != NETWORK_OURS)
		return r;
	if (!refs->nerdctl_by_network)
		refs->nerdctl_by_network = list_nerdctl_references();

	return check_name_and_alias_unused(refs->nerdctl_by_network, net, "nerdctl", e);
}
