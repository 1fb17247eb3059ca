/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman - whether Podman is in use, and its answers from the command podman; see engine.h */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/toml-edit.h"
#include "host/engines/podman-conf.h"
#include "host/engines/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/json-lenient.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"

/* ---- whether it is in use -------------------------------------------------- */

static bool exists_in(const char *dir, const char *name)
{
	AUTO_FREE char *path = dir ? xasprintf("%s/%s", dir, name) : NULL;

	return path && access(path, F_OK) == 0;
}

/* SQLite's file is in the graph root or static_dir; BoltDB's is in static_dir, by default the former's libpod. */
static bool has_database(const char *dir)
{
	return exists_in(dir, "db.sql") || exists_in(dir, "bolt_state.db") ||
	       exists_in(dir, "libpod");
}

/* Whether the directory that @key of the TOML file @path names has a database.  @path: may be NULL */
static bool names_database(const char *path, const struct toml_key *key)
{
	AUTO_FREE char *value = path ? podman_conf_read_value(path, key) : NULL;

	return value && has_database(strtok_r(value, "\"'", &(char *){ NULL }));
}

static bool has_database_in_static_dir(void)
{
	static const struct toml_key key = { { "engine", "static_dir" }, 2 };
	AUTO(globfree) glob_t files = { 0 };

	podman_conf_list_files("", &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (names_database(files.gl_pathv[i], &key))
			return true;

	return false;
}

/* The value may contain variables, so its directory is not examined. */
static bool moves_users_storage(const char *storage_conf)
{
	static const struct toml_key key = { { "storage", "rootless_storage_path" }, 2 };
	AUTO_FREE char *value = podman_conf_read_value(storage_conf, &key);

	return value;
}

static bool has_podman_run_since_boot(void)
{
	return access(PODMAN_RUN_DIR, F_OK) == 0;
}

/* storage.conf and the storage itself prove nothing: packages ship the file, and CRI-O and Buildah use both. */
static bool is_used_by_root(void)
{
	static const struct toml_key graph_root = { { "storage", "graphroot" }, 2 };

	/* Drop-in files may move the database anywhere. */
	return has_podman_run_since_boot() || has_database(PODMAN_STORAGE_DIR) ||
	       names_database(getenv("CONTAINERS_STORAGE_CONF"), &graph_root) ||
	       names_database(PODMAN_STORAGE_CONF, &graph_root) ||
	       names_database(PODMAN_VENDOR_STORAGE_CONF, &graph_root) ||
	       exists_in("/etc/containers", "storage.conf.d") ||
	       exists_in("/etc/containers", "storage.rootful.conf.d");
}

/* Its UID is 0 only in Podman's user namespace.  No package writes a user's storage.conf, so that file counts. */
static bool is_used_by_user(void)
{
	return geteuid() == 0 || getenv("CONTAINERS_STORAGE_CONF") ||
	       exists_in(getenv("XDG_RUNTIME_DIR"), "libpod") ||
	       has_database(host_default_graph_root()) ||
	       exists_in(getenv("XDG_CONFIG_HOME"), "containers/storage.conf") ||
	       exists_in(getenv("HOME"), ".config/containers/storage.conf") ||
	       moves_users_storage(PODMAN_STORAGE_CONF) ||
	       moves_users_storage(PODMAN_VENDOR_STORAGE_CONF);
}

bool engine_is_podman_in_use(void)
{
	return (host_is_rootless() ? is_used_by_user() : is_used_by_root()) ||
	       has_database_in_static_dir();
}

/* ---- the program ------------------------------------------------------------ */

char *engine_find_podman(void)
{
	AUTO_FREE char *path = xstrdup(getenv("PATH") ?: "");
	char *rest = path, *dir;

	while ((dir = strsep(&rest, ":")))
		if (strchr(dir, '/')) {
			AUTO_FREE char *program = xasprintf("%s/podman", dir);

			if (access(program, X_OK) == 0)
				return MOVE_PTR(program);
		}

	return nullptr;
}

int engine_get_podman_major(int timeout_s, struct err *e)
{
	static const char *const argv[] = { "podman", "--version", nullptr };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const int r = subprocess_run_within(argv, "", timeout_s, &result, e);
	const char *digits;
	int64_t major;

	if (r < 0)
		return r;
	digits = result.output + strcspn(result.output, "0123456789");
	major = decimal_scan(&digits, 0, INT_MAX);
	if (result.status != 0 || major < 0)
		return err_msg(e, EIO,
			       "podman --version prints no version, and exits with status %d",
			       result.status);

	return (int)major;
}

/* ---- questions ------------------------------------------------------------- */

/*
 * Run a command that prints a JSON array.  @may_fail: `inspect` prints the objects that Podman knows, and
 * fails for the others.
 */
static enum engine_reply ask_podman(const char *const argv[], int timeout_s, bool may_fail,
				    json_t **ret)
{
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *list = NULL;
	int status = 0;
	enum engine_reply reply = ENGINE_ABSENT;

	if (engine_is_podman_in_use())
		reply = command_run_limited(argv, timeout_s, &text, &status);
	if (reply != ENGINE_ANSWERED)
		return reply;
	if (*text || status != 0)
		list = json_load_lenient(text, strlen(text), NULL);
	else
		list = json_array();
	if (status != 0 && (!may_fail || !json_is_array(list)))
		return silence_record(ENGINE_PODMAN, false, "podman %s exits with status %d",
				      argv[1], status);
	if (!json_is_array(list))
		return silence_record(ENGINE_PODMAN, false, "podman %s prints no JSON array",
				      argv[1]);
	*ret = MOVE_PTR(list);

	return ENGINE_ANSWERED;
}

static enum engine_reply list_containers(enum engine_selection which, json_t **ret)
{
	static const char *const commands[][7] = {
		[ENGINE_RUNNING] = { "podman", "ps", "--format=json" },
		[ENGINE_STOPPED] = { "podman", "ps", "--format=json", "--all",
				     "--filter=status=exited", "--filter=status=created" },
		[ENGINE_ALL] = { "podman", "ps", "--format=json", "--all" },
	};

	return ask_podman(commands[which], ENGINE_COMMAND_TIMEOUT_S, false, ret);
}

static enum engine_reply inspect_containers(const json_t *ids, int timeout_s, json_t **ret)
{
	static const char *const command[] = { "podman", "container", "inspect", "--" };
	AUTO_FREE const char **argv =
		xcalloc(ARRAY_SIZE(command) + json_array_size(ids) + 1, sizeof(*argv));

	memcpy(argv, command, sizeof(command));
	for (size_t i = 0; i < json_array_size(ids); i++)
		argv[ARRAY_SIZE(command) + i] = json_string_value(json_array_get(ids, i));

	return ask_podman(argv, timeout_s, true, ret);
}

static enum engine_reply list_networks(struct engine_network_list **ret)
{
	static const char *const argv[] = { "podman", "network", "ls", "--format=json", NULL };
	json_t *doc = NULL;
	const enum engine_reply reply = ask_podman(argv, ENGINE_COMMAND_TIMEOUT_S, false, &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_network_list_from_podman(doc);

	return reply;
}

static enum engine_reply inspect_network(const char *name, struct engine_network **ret)
{
	const char *const argv[] = { "podman", "network", "inspect", "--", name, NULL };
	AUTO_JSON json_t *list = NULL;
	const enum engine_reply reply = ask_podman(argv, ENGINE_COMMAND_TIMEOUT_S, true, &list);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_network_from_podman(json_incref(json_array_get(list, 0)));

	return reply;
}

const struct engine_ops podman_engine_ops = {
	.command = "podman",
	.is_running = has_podman_run_since_boot,
	.list_containers = list_containers,
	.inspect_containers = inspect_containers,
	.list_networks = list_networks,
	.inspect_network = inspect_network,
};
