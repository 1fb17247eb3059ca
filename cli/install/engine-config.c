/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-config - see engine-config.h */
#include "cli/install/engine-config.h"

#include <errno.h>
#include <glob.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/config-edit-plan.h"
#include "host/base/toml-edit.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/dockerd-client.h"

/* ---- overriding drop-ins --------------------------------------------------- */

/*
 * Files that override heddle's drop-in for Podman or CRI-O
 *
 * Both engines read a drop-in directory in the order of file names, and the last value of a key
 * wins.  A Podman installed under another prefix reads other directories.
 *
 * Source: containers.conf(5); crio.conf.d(5).
 */

/* The keys that heddle's drop-ins set. */
static const struct toml_key dropin_keys[] = {
	{ { "network", "network_backend" }, 2 },     { { "network", "cni_plugin_dirs" }, 2 },
	{ { "network", "network_config_dir" }, 2 },  { { "network", "netavark_plugin_dirs" }, 2 },
	{ { "engine", "runtimes", "runc" }, 3 },     { { "engine", "runtimes", "crun" }, 3 },
	{ { "crio", "network", "network_dir" }, 3 }, { { "crio", "network", "plugin_dirs" }, 3 },
};

/* Finds the first string in a TOML value.  Return: its length; 0 if there is none. */
static size_t toml_first_string(const char *value, const char **ret)
{
	const char *quote = strpbrk(value, "\"'");
	const char *end = quote ? strchr(quote + 1, *quote) : NULL;

	*ret = end ? quote + 1 : value;

	return end ? (size_t)(end - quote - 1) : 0;
}

static int check_dropin_key_overrides(const char *file, const char *own_text, struct err *e)
{
	AUTO_FREE char *text = NULL;
	int r;

	if (install_read_config_file("", file, &text, NULL) < 0 || !text)
		return 0;
	for (size_t i = 0; i < ARRAY_SIZE(dropin_keys); i++) {
		const struct toml_key *key = &dropin_keys[i];
		const char *name = key->part[key->n_parts - 1], *own_first, *other_first;
		AUTO_FREE char *own_value = NULL, *other_value = NULL;
		size_t len;

		/* Invalid TOML is left for the engine to report. */
		if (toml_get(own_text, key, &own_value, NULL) < 0 || !own_value ||
		    toml_get(text, key, &other_value, NULL) < 0 || !other_value)
			continue;
		len = toml_first_string(own_value, &own_first);
		if ((toml_first_string(other_value, &other_first) != len ||
		     memcmp(own_first, other_first, len) != 0) &&
		    !(*own_value == '[' && strstr(other_value, "append"))) {
			r = err_msg(e, EEXIST,
				    "%s is read later, and its %s replaces that of heddle", file,
				    name);
			return err_advise(e, r, ": ", "set %s = %s there, or remove the line", name,
					  own_value);
		}
	}

	return 0;
}

/*
 * Checks that no later drop-in overrides the one at @path.  A list that starts with the same item
 * as heddle's, or that has the append attribute, does not override it.
 *
 * Return: 0; -EEXIST naming the file, the key and the required value.
 */
static int check_dropin_not_overridden(const char *root, const char *path, const char *text,
				       struct err *e)
{
	AUTO_FREE char *own_path = xasprintf("%s%s", root, path);
	AUTO_FREE char *pattern =
		xasprintf("%s%.*s/*.conf", root, (int)(strrchr(path, '/') - path), path);
	glob_t found = { 0 };
	int r = 0;

	if (glob(pattern, 0, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc && r == 0; i++)
		if (strcmp(found.gl_pathv[i], own_path) > 0)
			r = check_dropin_key_overrides(found.gl_pathv[i], text, e);
	globfree(&found);

	if (r < 0)
		return err_wrap(e, r, "%s", own_path);
	return 0;
}

/* ---- a Podman with a prefix ------------------------------------------------------- */

/* "PREFIX/share/containers/containers.conf" of the first Podman in PATH; NULL: there is none. */
static char *podman_find_prefix_conf(void)
{
	AUTO_FREE char *program = engine_find_podman();

	if (!program)
		return nullptr;
	/* The program is PREFIX/bin/podman. */
	*strrchr(program, '/') = '\0';
	*strrchr(program, '/') = '\0';

	return xasprintf("%s/share/containers/containers.conf", program);
}

/*
 * Finds the network directory of a Podman installed under another prefix.
 *
 * conda-forge's Podman reads PREFIX/share/containers/containers.conf, and keeps its networks in
 * PREFIX/etc.
 *
 * Return: the directory, owned by the caller; NULL if the Podman in PATH uses the default.
 */
static char *podman_find_prefix_network_dir(void)
{
	static const struct toml_key key = { { "network", "network_config_dir" }, 2 };
	AUTO_FREE char *file = podman_find_prefix_conf(), *text = NULL, *value = NULL;
	const char *dir;
	size_t len;

	if (!file || strncmp(file, "/usr/share/", strlen("/usr/share/")) == 0 ||
	    install_read_config_file("", file, &text, NULL) < 0 || !text ||
	    toml_get(text, &key, &value, NULL) < 0 || !value)
		return NULL;
	len = toml_first_string(value, &dir);

	return len > 0 ? xasprintf("%.*s", (int)len, dir) : NULL;
}

/* ---- engines ------------------------------------------------------------------------ */

int install_find_own_binary(struct install_options *o, struct err *e)
{
	const ssize_t len = readlink("/proc/self/exe", o->heddle_path, sizeof(o->heddle_path) - 1);

	if (len < 0)
		return err_sys(e, errno, "find the heddle binary");
	o->heddle_path[len] = '\0';

	return 0;
}

/* Adds a TOML drop-in to the plan; fails if a later file would override it. */
static int plan_toml_dropin(struct install_plan *p, const struct install_options *o,
			    const char *path, const char *content, struct err *e)
{
	int r;

	if (!o->undo) {
		r = check_dropin_not_overridden(o->root_dir, path, content, e);
		if (r < 0)
			return r;
	}
	return install_plan_add_owned_file(p, o->root_dir, path, content, true, e);
}

/* ---- draining before a stop ------------------------------------------------ */

/* Returns the path of an OCI runtime without the --root prefix; NULL if it is not installed. */
static char *find_oci_runtime(const struct install_options *o, const char *name)
{
	static const char *const dirs[] = { "/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
					    "/usr/bin" };

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
		AUTO_FREE char *path = xasprintf("%s%s/%s", o->root_dir, dirs[i], name);

		if (access(path, X_OK) == 0)
			return xstrdup(path + strlen(o->root_dir));
	}

	return NULL;
}

static bool file_exists_in_root(const struct install_options *o, const char *file)
{
	AUTO_FREE char *path = xasprintf("%s%s", o->root_dir, file);

	return access(path, F_OK) == 0;
}

/* ---- Podman, and Buildah ------------------------------------------------------ */

/* Where Podman looks for drivers without a setting. */
static const char *const podman_driver_dirs[] = NETAVARK_PLUGIN_DIRS;

static bool has_netavark_plugin(const struct install_options *o, const char *dir)
{
	AUTO_FREE char *path = xasprintf("%s%s/heddle", o->root_dir, dir);

	return access(path, X_OK) == 0;
}

/*
 * Finds the directory of heddle's netavark plugin: PREFIX/lib/netavark for PREFIX/bin/heddle, else
 * beside the binary, else among Podman's defaults.
 */
static char *find_netavark_plugin_dir(const struct install_options *o)
{
	const char *slash = strrchr(o->heddle_path, '/');
	const int dir_len = slash ? (int)(slash - o->heddle_path) : 0;
	AUTO_FREE char *sibling_dir = xasprintf("%.*s/netavark", dir_len, o->heddle_path);
	AUTO_FREE char *prefix = xasprintf("%.*s", dir_len, o->heddle_path);
	char *last_slash = strrchr(prefix, '/'), *lib;

	if (last_slash)
		*last_slash = '\0';
	lib = last_slash ? xasprintf("%s/lib/netavark", prefix) : NULL;
	if (lib && has_netavark_plugin(o, lib))
		return lib;
	free(lib);
	if (has_netavark_plugin(o, sibling_dir))
		return MOVE_PTR(sibling_dir);
	for (size_t i = 0; i < ARRAY_SIZE(podman_driver_dirs); i++)
		if (has_netavark_plugin(o, podman_driver_dirs[i]))
			return xstrdup(podman_driver_dirs[i]);

	return NULL;
}

static int plan_podman_netavark(const struct install_options *o, struct install_plan *p,
				struct err *e)
{
	AUTO_FREE char *dir = find_netavark_plugin_dir(o), *content = NULL, *networks = NULL;
	int r;

	if (!dir) {
		r = err_msg(e, ENOENT,
			    "this Podman has no CNI, and heddle's driver for it is not in "
			    "%s/usr/lib/netavark",
			    o->root_dir);
		return err_advise(e, r, ": ", "make install");
	}
	/* The key replaces Podman's own list, so the other directories follow ours. */
	content = xasprintf("[network]\nnetavark_plugin_dirs = [\"%s\"", dir);
	for (size_t i = 0; i < ARRAY_SIZE(podman_driver_dirs); i++)
		if (strcmp(podman_driver_dirs[i], dir) != 0)
			append_format(&content, ", \"%s\"", podman_driver_dirs[i]);
	append_format(&content, "]\n");
	r = plan_toml_dropin(p, o, PODMAN_DROP_IN, content, e);
	if (r < 0)
		return r;
	install_plan_add_note(p, "Podman stores its own networks; create one with: podman network "
				 "create --driver heddle NETWORK");

	networks = *o->root_dir ? NULL : podman_find_prefix_network_dir();
	if (networks)
		install_plan_add_note(
			p,
			"this Podman keeps its networks in %s, and does not read /etc/containers: "
			"heddle --podman-conf-dir %s network ls lists them",
			networks, networks);

	return 0;
}

static int plan_podman_cni(const struct host_conf *host_conf, const struct install_options *o,
			   struct install_plan *p, struct err *e)
{
	AUTO_FREE char *dirs = install_format_plugin_dirs(host_conf, o), *networks = NULL,
		       *content = NULL;
	int r = 0;

	/*
	 * Leave the default unset, so that each rootless Podman user keeps a directory of their
	 * own.
	 */
	networks = strcmp(host_conf->conf_dir, DEFAULT_CNI_CONF_DIR) == 0
			   ? xstrdup("")
			   : xasprintf("network_config_dir = \"%s\"\n", host_conf->conf_dir);
	content = xasprintf("[network]\n"
			    "network_backend = \"cni\"\n"
			    "cni_plugin_dirs = %s\n"
			    "%s",
			    dirs, networks);
	if (!o->undo || file_exists_in_root(o, PODMAN_DROP_IN))
		r = podman_plan_backend_change(host_conf, o, p, e);
	if (r < 0)
		return r;

	/* The drop-in is written last, because it switches the backend. */
	return plan_toml_dropin(p, o, PODMAN_DROP_IN, content, e);
}

/* Warns if containers.conf gives the runtime @name a program other than @path, which the wrapper runs. */
static void warn_of_replaced_runtime(const struct install_options *o, const char *name,
				     const char *path)
{
	const struct toml_key key = { { "engine", "runtimes", name }, 3 };
	AUTO_FREE char *value = podman_get_other_setting(o->root_dir, PODMAN_DRAIN, &key);
	AUTO(strlist_clear) struct strlist programs = { 0 };

	toml_list_strings(value, &programs);
	for (size_t i = 0; i < programs.count; i++) {
		AUTO_FREE char *program =
			xstrndup(programs.items[i] + 1, strlen(programs.items[i]) - 2);

		if (!file_exists_in_root(o, program))
			continue;
		if (strcmp(program, path) != 0)
			notice_advise(xasprintf("--drain replaces Podman's runtime %s with "
						"heddle-%s, which runs %s",
						program, name, path),
				      "; ",
				      "to revert that, run: heddle install --engine podman --drain "
				      "--undo");
		return;
	}
}

/*
 * Points each installed runtime's name at heddle's wrapper, with the real runtime as the fallback:
 * Podman uses the first path that exists.
 */
static int plan_podman_runtime_wrappers(const struct install_options *o, struct install_plan *p,
					struct err *e)
{
	static const char *const names[] = { "runc", "crun" };
	AUTO_FREE char *content = xstrdup("[engine.runtimes]\n");
	int r;

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		AUTO_FREE char *path = find_oci_runtime(o, names[i]);

		if (path && !o->undo)
			warn_of_replaced_runtime(o, names[i], path);
		if (path)
			append_format(&content, "%s = [\"%s-%s\", \"%s\"]\n", names[i],
				      o->heddle_path, names[i], path);
	}
	r = plan_toml_dropin(p, o, PODMAN_DRAIN, content, e);
	if (r == 0 && !o->undo)
		install_plan_add_note(p, "podman stop drains service tasks of the runtimes named "
					 "runc and crun, including containers "
					 "that are already running");

	return r;
}

/* The CNI and netavark settings share one drop-in, so --undo need not know which is in use. */
static int plan_podman_config(const struct host_conf *host_conf, const struct install_options *o,
			      struct install_plan *p, struct err *e)
{
	int has_cni = !o->assumes_netavark, r = 0;

	/* With --root, Podman cannot be run to find its version. */
	if (!o->undo && !*o->root_dir)
		has_cni = podman_supports_cni(e);
	if (has_cni < 0)
		return has_cni;
	if (!o->undo || !o->drains_before_stop) {
		if (o->undo || has_cni)
			r = plan_podman_cni(host_conf, o, p, e);
		else
			r = plan_podman_netavark(o, p, e);
	} else if (file_exists_in_root(o, PODMAN_DROP_IN)) {
		install_note_network_settings_kept(p, "podman");
	}
	if (r == 0 && (o->drains_before_stop || (o->undo && file_exists_in_root(o, PODMAN_DRAIN))))
		r = plan_podman_runtime_wrappers(o, p, e);
	if (r == 0 && o->applies_changes)
		podman_plan_verification(o, p);

	return r;
}

/* ---- CRI-O ------------------------------------------------------------------------ */

static int plan_crio_config(const struct host_conf *host_conf, const struct install_options *o,
			    struct install_plan *p, struct err *e)
{
	AUTO_FREE char *dirs = install_format_plugin_dirs(host_conf, o);
	AUTO_FREE char *content = xasprintf("[crio.network]\n"
					    "network_dir = \"%s\"\n"
					    "plugin_dirs = %s\n",
					    host_conf->conf_dir, dirs);
	int r = plan_toml_dropin(p, o, "/etc/crio/crio.conf.d/50-heddle.conf", content, e);

	if (r == 0)
		install_plan_add_note(p, "CRI-O reads its config when it starts: systemctl restart "
					 "crio, which leaves pods running");
	if (o->applies_changes)
		install_plan_note_unverified(p, "heddle does not query CRI-O");

	return r;
}

/* ---- Docker ----------------------------------------------------------------------- */

/* The plugin's .spec file holds only the address, so it cannot have a checksum comment. */
static int plan_docker_config(const struct host_conf *, const struct install_options *o,
			      struct install_plan *p, struct err *e)
{
	AUTO_FREE char *address = xasprintf("unix://%s\n", o->driver_socket);
	int r = 0;

	if (strcmp(o->driver_socket, PLUGIN_SOCKET) != 0)
		r = install_plan_add_owned_file(p, o->root_dir, "/etc/docker/plugins/heddle.spec",
						address, false, e);
	if (r < 0)
		return r;
	install_plan_add_note(p,
			      "Docker does not use CNI: it reaches heddle's network driver at "
			      "%s%s",
			      o->driver_socket,
			      p->n_files == 0 ? ", where dockerd looks by default" : "");
	if (o->applies_changes && p->n_files > 0)
		install_plan_note_unverified(
			p, "dockerd reads heddle.spec only when it first uses the driver");
	if (!o->drains_before_stop)
		return 0;

	return install_plan_docker_runtime(o, p, e);
}

/* ---- dhcpcd, the DHCP client -------------------------------------------------------- */

#define DHCPCD_CONFIG "/etc/dhcpcd.conf"

/* dhcpcd.conf needs a comment on a line of its own.  init/networkd has the same name patterns. */
#define DHCPCD_MARK "# heddle install: the next line is heddle's\n"
#define DHCPCD_LINE "denyinterfaces hv????????????? hi????????????? hv-* hb-* heddle-wg*\n"

static int plan_dhcpcd_config(const struct host_conf *, const struct install_options *o,
			      struct install_plan *p, struct err *e)
{
	AUTO_FREE char *old_text = NULL, *undo_text = NULL, *new_text = NULL;
	const char *text, *mark, *rest;
	int r = install_read_config_file(o->root_dir, DHCPCD_CONFIG, &old_text, e);

	if (r < 0)
		return r;
	text = old_text ? old_text : "";
	mark = strstr(text, DHCPCD_MARK);
	rest = mark ? mark + strlen(DHCPCD_MARK) : "";
	rest += strcspn(rest, "\n");
	rest += *rest == '\n';
	undo_text = xasprintf("%.*s%s", mark ? (int)(mark - text) : (int)strlen(text), text, rest);
	/*
	 * Insert at the top: further down, the line could fall into an interface block and have no
	 * effect.
	 */
	new_text = xasprintf(DHCPCD_MARK DHCPCD_LINE "%s", undo_text);
	install_plan_add_shared_file(p, o->root_dir, DHCPCD_CONFIG, old_text, new_text, undo_text);
	p->files[p->n_files - 1].own_lines = DHCPCD_MARK DHCPCD_LINE;
	install_plan_add_note(p, "dhcpcd reads its file when it starts: systemctl restart dhcpcd, "
				 "which interrupts the host's traffic");
	if (o->applies_changes)
		install_plan_note_unverified(p, "dhcpcd has no dump of its configuration");

	return 0;
}

/* ---- LXC --------------------------------------------------------------------------- */

static int plan_lxc_config(const struct host_conf *host_conf, const struct install_options *o,
			   struct install_plan *p, struct err *e)
{
	AUTO_FREE char *command = install_format_hook_command(host_conf, o), *content = NULL;
	int r;

	content = xasprintf("lxc.net.0.type = empty\n"
			    "lxc.hook.version = 1\n"
			    "lxc.hook.start-host = %s lxc-hook\n"
			    "lxc.hook.post-stop = %s lxc-hook\n",
			    command, command);
	r = install_plan_add_owned_file(p, o->root_dir, "/etc/lxc/heddle.conf", content, true, e);

	if (r == 0)
		install_plan_add_note(p, "to connect a container, add this line to its config: "
					 "lxc.include = /etc/lxc/heddle.conf");
	if (o->applies_changes)
		install_plan_note_unverified(
			p, "LXC reads the file only for a container that includes it");

	return r;
}

/* ---- Incus, and LXD ------------------------------------------------------------------ */

/* Images configure eth0 by DHCP, which would remove its address: see heddle-lxc(8). */
static int plan_lxc_hook_profile(const char *client, const char *title,
				 const struct host_conf *host_conf, const struct install_options *o,
				 struct install_plan *p, struct err *e)
{
	AUTO_FREE char *command = install_format_hook_command(host_conf, o), *content = NULL;
	int r;

	if (*o->root_dir)
		return err_msg(e, ENOTSUP,
			       "--root is not supported: %s is in a database, which only the "
			       "running daemon can change",
			       title);
	content = xasprintf("lxc.hook.start-host = %s lxc-hook --ifprefix net\n"
			    "lxc.hook.post-stop = %s lxc-hook\n",
			    command, command);
	r = install_plan_add_incus_profile(p, client, title, content, e);

	if (r == 0)
		install_plan_add_note(p,
				      "to connect a container, launch it with this profile: %s "
				      "launch IMAGE NAME --profile heddle --storage POOL --config "
				      "environment.HEDDLE_NETWORK=NETWORK",
				      client);

	return r;
}

static int plan_incus_profile(const struct host_conf *host_conf, const struct install_options *o,
			      struct install_plan *p, struct err *e)
{
	return plan_lxc_hook_profile("incus", "the profile heddle of Incus", host_conf, o, p, e);
}

static int plan_lxd_profile(const struct host_conf *host_conf, const struct install_options *o,
			    struct install_plan *p, struct err *e)
{
	return plan_lxc_hook_profile("lxc", "the profile heddle of LXD", host_conf, o, p, e);
}

const struct install_engine install_engines[] = {
	{ "podman", plan_podman_config },
	{ "containerd", install_plan_containerd },
	{ "docker", plan_docker_config },
	{ "crio", plan_crio_config },
	{ "lxc", plan_lxc_config },
	{ "incus", plan_incus_profile },
	{ "lxd", plan_lxd_profile },
	{ "dhcpcd", plan_dhcpcd_config },
	{ NULL, NULL },
};
