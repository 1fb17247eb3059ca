/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-migrate-networks - migrate Podman 4's networks between its netavark and CNI backends
 *
 *	/etc/containers/networks/NAME.json	a netavark network
 *	CONFDIR/zz-heddle-NAME.conflist		the same network for CNI
 *
 * A container refers to its networks by name, and starts only if the backend has them, so
 * each netavark network is converted to CNI.  Running containers must be stopped first:
 * the new backend would not remove the old one's interfaces and rules.
 */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/install/engine-config.h"
#include "cli/install/config-edit-plan.h"
#include "host/base/toml-edit.h"
#include "host/engines/engine.h"
#include "host/engines/podman-conf.h"
#include "host/networks/conf-file.h"
#include "host/networks/netavark.h"
#include "host/networks/store.h"
#include "cli/print/subcommand-args.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/engine-container.h"
#include "lib/network/network.h"

/* The default network, which both backends have without a file, with its bridge under CNI. */
static const struct network default_network = { .name = (char[]){ "podman" },
						.driver = (char[]){ "bridge" },
						.bridge_or_parent = (char[]){ "cni-podman0" } };

#define BACKEND_WITHOUT_CNI 5 /* the first Podman version without CNI */

int podman_supports_cni(struct err *e)
{
	const int major = engine_get_podman_major(ENGINE_PATIENT_TIMEOUT_S, nullptr);

	if (major < 0)
		return err_msg(e, ENOENT,
			       "cannot get a version from podman --version: Podman's settings "
			       "depend on its version, so install it first");

	return major < BACKEND_WITHOUT_CNI;
}

/*
 * Whether Podman uses the backend @name.  Without @reads_containers_conf, ignores all of
 * containers.conf.
 */
static bool podman_uses_backend(const char *name, bool reads_containers_conf)
{
	static const char *const argv[] = { "env",	"CONTAINERS_CONF=/dev/null",
					    "podman",	"info",
					    "--format", "{{.Host.NetworkBackend}}",
					    NULL };
	AUTO_FREE char *backend = subprocess_get_output(reads_containers_conf ? argv + 2 : argv,
							ENGINE_PATIENT_TIMEOUT_S);

	return backend && strncmp(backend, name, strlen(name)) == 0 &&
	       backend[strlen(name)] == '\n';
}

char *podman_get_other_setting(const char *root, const char *drop_in, const struct toml_key *key)
{
	AUTO_FREE char *own_path = xasprintf("%s%s", root, drop_in);
	AUTO(globfree) glob_t files = { 0 };
	char *value = NULL;

	podman_conf_list_files(root, &files);
	for (size_t i = files.gl_pathc; i-- > 0 && !value;)
		if (strcmp(files.gl_pathv[i], own_path) != 0)
			value = podman_conf_read_value(files.gl_pathv[i], key);

	return value;
}

/* Whether Podman would use netavark without heddle's drop-in: by another file's setting, or else by its own choice. */
static bool is_netavark_next(void)
{
	static const struct toml_key key = { { "network", "network_backend" }, 2 };
	AUTO_FREE char *backend = podman_get_other_setting("", PODMAN_DROP_IN, &key);

	if (backend && !toml_first_string_equals(backend, ""))
		return toml_first_string_equals(backend, "netavark");

	return podman_uses_backend("netavark", false);
}

/* ---- networks ------------------------------------------------------------- */

/*
 * Converts the netavark network in @file to an equivalent CNI conflist.
 *
 * @name, @ret: its name and the conflist, owned by the caller; unset if it is not a bridge network
 */
static int convert_netavark_to_conflist(const struct host_conf *host_conf, const char *file,
					char **name, char **ret, struct err *e)
{
	AUTO(network_clear) struct network net = { 0 };
	AUTO_FREE char *lease_dir = store_get_lease_dir(host_conf), *text = NULL;
	AUTO_JSON json_t *doc = NULL;
	struct conf_file conf;
	const char *driver;
	json_t *options;
	struct stat st;
	int r = conf_file_read(file, false, &conf, &st, e);

	if (r < 0)
		return r;
	doc = conf.doc;
	driver = json_text_or(doc, "driver", NULL);
	if (!driver || strcmp(driver, "bridge") != 0)
		return 0;
	json_object_set_new(doc, "driver", json_string(NETAVARK_DRIVER));
	options = json_object_get(doc, "options");
	if (!options) {
		options = json_object();
		json_object_set_new(doc, "options", options);
	}
	if (json_flag(doc, "dns_enabled"))
		json_object_set_new(options, "dns", json_string("true"));
	/* netavark does not isolate networks by default, but heddle does. */
	if (!json_object_get(options, "isolate"))
		json_object_set_new(options, "isolate", json_string("false"));

	r = netavark_parse_network(doc, lease_dir, &net, e);
	if (r < 0)
		return err_wrap(e, r, "%s", file);
	text = json_dumps(net.conflist, JSON_INDENT(2));
	*ret = xasprintf("%s\n", text);
	*name = xstrdup(net.name);

	return 0;
}

static int plan_network_conversion(const struct host_conf *host_conf,
				   const struct install_options *o, struct install_plan *p,
				   struct err *e)
{
	AUTO_FREE char *pattern = xasprintf("%s/*.json", host_conf->podman_network_dir);
	glob_t found = { 0 };
	int r = 0;

	if (glob(pattern, 0, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc && r == 0; i++) {
		AUTO_FREE char *name = NULL, *text = NULL, *path = NULL, *before = NULL;

		r = convert_netavark_to_conflist(host_conf, found.gl_pathv[i], &name, &text, e);
		if (r < 0 || !text)
			continue;
		path = xasprintf("%s/" NETWORK_FILE_NAME("%s"), host_conf->conf_dir, name);
		r = install_read_config_file("", path, &before, e);
		/* An existing file with other content belongs to the user. */
		if (r == 0 && (before ? strcmp(before, text) == 0 : !o->undo))
			r = install_plan_add_owned_file(p, "", path, text, false, e);
	}
	globfree(&found);

	return r;
}

/* ---- containers ----------------------------------------------------------- */

struct migration {
	const struct host_conf *host_conf;
	const struct install_options *options;
	const struct install_plan *plan;
	struct store store;
	char *running_names; /* their names, each after a space */
};

static void backend_migration_clear(struct migration *migration)
{
	store_clear(&migration->store);
	free(migration->running_names);
}

/* Whether the new backend will have a network @name, counting the conflists in the plan. */
static bool new_backend_has_network(const struct migration *migration, const char *name)
{
	AUTO_FREE char *path =
		xasprintf("%s/" NETWORK_FILE_NAME("%s"), migration->host_conf->conf_dir, name);

	if (strcmp(name, default_network.name) == 0 ||
	    (!migration->options->undo && store_network_by_name(&migration->store, name)))
		return true;
	for (size_t i = 0; i < migration->plan->n_files && !migration->options->undo; i++)
		if (strcmp(migration->plan->files[i].path, path) == 0)
			return true;
	for (size_t i = 0; i < migration->store.n_netavark_networks && migration->options->undo;
	     i++)
		if (strcmp(migration->store.netavark_networks[i].name, name) == 0)
			return true;

	return false;
}

static int check_container_can_migrate(struct migration *migration,
				       const struct engine_container *container, struct err *e)
{
	const char *name = container->name, *state = container->status;
	int r;

	if (!*name || !*state || container->n_endpoints == 0)
		return 0;
	engine_endpoint_foreach(container, endpoint) {
		const char *network_name = endpoint->network_name;

		if (!new_backend_has_network(migration, network_name)) {
			r = err_msg(e, ENOTSUP,
				    "Podman's container %s would not start again: its network %s "
				    "is for %s only",
				    name, network_name,
				    migration->options->undo ? "CNI" : "netavark");
			return err_advise_interrupting(e, r, STOPS_CONTAINER, "; ",
						       "remove the container first: podman rm %s",
						       name);
		}
	}
	if (strcmp(state, "running") == 0 || strcmp(state, "paused") == 0) {
		AUTO_FREE char *before = migration->running_names;

		migration->running_names = xasprintf("%s %s", before, name);
	}

	return 0;
}

int podman_plan_backend_change(const struct host_conf *host_conf, const struct install_options *o,
			       struct install_plan *p, struct err *e)
{
	static const char *const list_all[] = { "podman", "ps", "--all", "--format", "json", NULL };
	AUTO(backend_migration_clear)
	struct migration migration = { .host_conf = host_conf, .options = o, .plan = p };
	AUTO_FREE char *text = NULL;
	AUTO(engine_container_list_freep) struct engine_container_list *list = NULL;
	int r;

	/* Podman creates the directory when it first runs with netavark. */
	if (*o->root_dir || !host_conf->podman_network_dir ||
	    (!o->undo && access(host_conf->podman_network_dir, F_OK) < 0) ||
	    !podman_uses_backend(o->undo ? "cni" : "netavark", true) ||
	    (o->undo && !is_netavark_next()))
		return 0;
	r = plan_network_conversion(host_conf, o, p, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, NULL, &migration.store, e);
	if (r < 0)
		return r;

	migration.running_names = xstrdup("");
	text = subprocess_get_output(list_all, ENGINE_PATIENT_TIMEOUT_S);
	if (text)
		list = engine_container_list_from_ps(json_loads(text, 0, NULL));
	if (!list) {
		r = err_msg(e, EIO,
			    "cannot change Podman's network backend without knowing which "
			    "containers run: podman ps --all failed");
		return err_advise(e, r, "; ", "run it to see why");
	}
	engine_container_foreach(list, container) {
		r = check_container_can_migrate(&migration, container, e);
		if (r < 0)
			return r;
	}
	if (*migration.running_names) {
		r = err_msg(e, EBUSY,
			    "Podman's networks change from %s to %s, but containers are running on "
			    "them",
			    o->undo ? "CNI" : "netavark", o->undo ? "netavark" : "CNI");
		return err_advise(e, r, ". ",
				  "Stop the containers, repeat this command, and start them again: "
				  "podman stop%s",
				  migration.running_names);
	}
	/*
	 * The old bridge's route would shadow that of netavark's bridge, which gets the same
	 * subnet.
	 */
	if (o->undo)
		p->undo_removes_bridge_of = &default_network;

	return 0;
}
