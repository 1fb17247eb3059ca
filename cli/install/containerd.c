/* SPDX-License-Identifier: GPL-2.0-or-later */
/* containerd - edit containerd's config.toml so that its CRI plugin uses heddle */
#include "cli/install/engine-config.h"

#include <errno.h>
#include <glob.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/config-edit-plan.h"
#include "host/base/toml-edit.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/text.h"

/*
 * containerd's effective configuration
 *
 * Imported files can override config.toml, and each containerd version merges them differently.  So
 * the merged result is taken from `containerd config dump`.
 */

#define CONTAINERD_STDIN "/dev/stdin"

static const struct toml_key containerd_imports = { { "imports" }, 1 };

/*
 * Makes relative imports absolute: containerd resolves them against the config file's directory,
 * and gets this config on standard input.
 */
static char *containerd_make_imports_absolute(const char *config)
{
	AUTO_FREE char *list = NULL, *whole = xstrdup("");
	const char *at, *quote, *end, *place;

	(void)toml_get(config, &containerd_imports, &list, NULL);
	place = list ? strstr(config, list) : NULL;
	if (!place)
		return xstrdup(config);
	for (at = list; (quote = strpbrk(at, "\"'")) && (end = strchr(quote + 1, *quote));
	     at = end + 1) {
		AUTO_FREE char *shorter = whole;

		whole = xasprintf("%s%.*s%s%.*s", shorter, (int)(quote + 1 - at), at,
				  quote[1] == '/' ? "" : "/etc/containerd/", (int)(end - quote),
				  quote + 1);
	}

	return xasprintf("%.*s%s%s%s", (int)(place - config), config, whole, at,
			 place + strlen(list));
}

/*
 * Runs `containerd config dump` on @config.
 *
 * Return: TOML, owned by the caller; NULL if containerd is not installed or rejects @config.
 */
static char *containerd_dump_config(const char *config)
{
	AUTO_FREE char *text = containerd_make_imports_absolute(config);
	static const char *const argv[] = { "containerd", "--config", CONTAINERD_STDIN,
					    "config",	  "dump",     NULL };
	AUTO(subprocess_result_clear) struct subprocess_result end = { 0 };

	return subprocess_run(argv, text, &end, NULL) == 0 && end.status == 0 ? MOVE_PTR(end.output)
									      : NULL;
}

/* Returns the value of @name in the CRI plugin's cni table, owned by the caller, or NULL. */
static char *containerd_get_cni_key(const char *settings, const char *name)
{
	static const char *const tables[] = { "io.containerd.cri.v1.runtime",
					      "io.containerd.grpc.v1.cri" };
	char *value = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(tables) && !value; i++) {
		const struct toml_key key = { { "plugins", tables[i], "cni", name }, 4 };

		(void)toml_get(settings, &key, &value, NULL);
	}

	return value;
}

/* Whether containerd has the bin_dirs list (2.1 and later).  @settings may be NULL. */
static bool containerd_has_bin_dirs(const char *settings)
{
	AUTO_FREE char *list = settings ? containerd_get_cni_key(settings, "bin_dirs") : NULL;

	return list;
}

/* Whether the TOML @value is the string @text, or a list whose first item is @text. */
static bool toml_first_string_equals(const char *value, const char *text)
{
	const size_t len = strlen(text);

	value += strspn(value, "[ \t\n");

	return (*value == '"' || *value == '\'') && strncmp(value + 1, text, len) == 0 &&
	       value[1 + len] == *value;
}

/* ---- files that are imported ----------------------------------------------------- */

/* Updates @last to the alphabetically last file that matches @pattern and contains @word. */
static void find_last_file_containing(const char *pattern, const char *word, char **last)
{
	glob_t found = { 0 };

	if (glob(pattern, 0, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		AUTO_FREE char *text = NULL;

		if (install_read_config_file("", found.gl_pathv[i], &text, NULL) < 0 || !text ||
		    !strstr(text, word) || (*last && strcmp(*last, found.gl_pathv[i]) > 0))
			continue;
		free(*last);
		*last = xstrdup(found.gl_pathv[i]);
	}
	globfree(&found);
}

/*
 * Returns the last imported file that contains @word.  containerd 1 lists imports in any order, and
 * includes the config file itself.
 */
static char *containerd_find_import(const char *settings, const char *word)
{
	AUTO_FREE char *list = NULL;
	char *last = NULL;

	(void)toml_get(settings, &containerd_imports, &list, NULL);
	for (char *at = list; at && (at = strpbrk(at, "\"'"));) {
		const char quote[] = { *at++, '\0' };
		const char *pattern = strsep(&at, quote);

		if (*pattern == '/' && strcmp(pattern, CONTAINERD_STDIN) != 0)
			find_last_file_containing(pattern, word, &last);
	}

	return last;
}

/*
 * Finds the imported file that overrides heddle's CNI directories.
 *
 * Return: its path, owned by the caller; NULL if there is none.
 */
static char *containerd_find_overriding_import(const char *settings, const char *plugin_dir,
					       const char *conf_dir)
{
	AUTO_FREE char *list = containerd_get_cni_key(settings, "bin_dirs");
	AUTO_FREE char *one = containerd_get_cni_key(settings, "bin_dir");
	AUTO_FREE char *networks = containerd_get_cni_key(settings, "conf_dir");
	const char *dirs = list ? list : one;
	char *overriding = NULL;

	/*
	 * containerd 2 rejects having both keys.  Unless an import sets bin_dir, the list is only
	 * the default.
	 */
	if (list && one && !toml_first_string_equals(one, "")) {
		overriding = containerd_find_import(settings, "bin_dir");
		dirs = one;
	}
	/* A disabled CRI plugin has no settings in the dump. */
	if (overriding || !dirs || !networks ||
	    (toml_first_string_equals(dirs, plugin_dir) &&
	     toml_first_string_equals(networks, conf_dir)))
		return overriding;

	return containerd_find_import(settings, "cri");
}

/* ---- containerd's CRI ----------------------------------------------------------- */

#define CONTAINERD_CONFIG "/etc/containerd/config.toml"
#define CONTAINERD_NEW	  "version = 2 # the file was made by heddle\n"

/* The CRI plugin's table name by config version.  A file without a version is version 1. */
struct containerd_version {
	const char *version, *cri;
	/* Whether bin_dirs replaces bin_dir: always, or only since containerd 2.1. */
	bool lists, lists_later;
};

static const struct containerd_version containerd_versions[] = {
	{ "4", "io.containerd.cri.v1.runtime", true, true },
	{ "3", "io.containerd.cri.v1.runtime", false, true },
	{ "2", "io.containerd.grpc.v1.cri", false, false },
	{ "1", "cri", false, false },
};

static int containerd_parse_config_version(const char *before,
					   const struct containerd_version **ret, struct err *e)
{
	static const struct toml_key key = { { "version" }, 1 };
	AUTO_FREE char *found = NULL;
	struct text_position odd;
	int r = toml_get(before, &key, &found, e);
	const char *version = found ? found : "1";

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(containerd_versions); i++) {
		if (strcmp(version, containerd_versions[i].version) == 0) {
			*ret = &containerd_versions[i];
			return 0;
		}
	}

	if (text_find_invalid_char(version, strlen(version), &odd))
		return err_msg(e, EINVAL,
			       "the value of version contains the character %s, which keeps "
			       "containerd from starting: retype the line",
			       odd.name);

	return err_msg(e, EINVAL, "version %s is not known: expected 1 to 4", version);
}

/*
 * Sets a key unless it has the value already.  Ignores quote style: containerd 2 writes 'single'.
 */
static int containerd_set_config_key(char **config, const struct toml_key *key, const char *value,
				     struct err *e)
{
	AUTO_FREE char *old = NULL, *changed = NULL;
	int r = toml_get(*config, key, &old, e);
	size_t same = 0;

	while (old && old[same] &&
	       (old[same] == value[same] || (old[same] == '\'' && value[same] == '"')))
		same++;
	if (r < 0 || (old && old[same] == value[same]))
		return r;
	r = toml_set(*config, key, value, &changed, e);
	if (r < 0)
		return r;
	free(*config);
	*config = MOVE_PTR(changed);

	return 0;
}

static int containerd_set_cni_key(char **config, const char *cri, const char *name,
				  const char *value, struct err *e)
{
	const struct toml_key key = { { "plugins", cri, "cni", name }, 4 };

	return containerd_set_config_key(config, &key, value, e);
}

/* Returns @list with @dir moved or added to the front; owned by the caller. */
static char *toml_list_move_to_front(const char *list, const char *dir)
{
	AUTO_FREE char *own = xasprintf("\"%s\"", dir);
	const char *again = strstr(list, own), *rest;
	size_t before;

	if (!again)
		return xasprintf("[%s, %s", own, list + 1);
	rest = again + strlen(own);
	rest += strspn(rest, " ");
	before = (size_t)(again - list - 1);
	if (*rest == ',')
		rest += 1 + strspn(rest + 1, " ");
	else
		while (before > 0 && strchr(", ", list[before]))
			before--;

	return xasprintf("[%s%s%.*s%s", own, before > 0 || *rest != ']' ? ", " : "", (int)before,
			 list + 1, rest);
}

/*
 * Sets bin_dir, or bin_dirs since containerd 2.1, which rejects having both.  @now: the effective
 * configuration, NULL if unknown
 */
static int containerd_set_plugin_dir(char **config, const struct containerd_version *v,
				     const char *now, const struct install_options *o,
				     struct err *e)
{
	const struct toml_key key = { { "plugins", v->cri, "cni", "bin_dirs" }, 4 };
	const struct toml_key old_key = { { "plugins", v->cri, "cni", "bin_dir" }, 4 };
	AUTO_FREE char *list = NULL, *old = NULL, *value = NULL;
	int r = toml_get(*config, &key, &list, e);
	bool lists;

	if (r == 0)
		r = toml_get(*config, &old_key, &old, e);
	if (r < 0 || (list && toml_first_string_equals(list, o->plugin_dir)))
		return r;
	lists = list || v->lists || (v->lists_later && !old && containerd_has_bin_dirs(now));
	if (!list)
		value = xasprintf(lists ? "[\"%s\"]" : "\"%s\"", o->plugin_dir);
	else if (strchr(list, '\n'))
		return err_msg(e, EINVAL,
			       "cannot edit bin_dirs, which spans several lines: add \"%s\" as its "
			       "first item by hand",
			       o->plugin_dir);
	else
		value = toml_list_move_to_front(list, o->plugin_dir);

	return containerd_set_cni_key(config, v->cri, lists ? "bin_dirs" : "bin_dir", value, e);
}

/* Whether an earlier --drain has set the runtime.  @undone: @before without our lines */
static bool containerd_has_drain(const char *before, const char *undone)
{
	struct toml_key key = {
		{ "plugins", "", "containerd", "runtimes", "runc", "options", "BinaryName" }, 7
	};
	AUTO_FREE char *now = NULL, *own = NULL;
	const struct containerd_version *v = NULL;

	if (!before || containerd_parse_config_version(before, &v, NULL) < 0 || !v)
		return false;
	key.part[1] = v->cri;
	(void)toml_get(before, &key, &now, NULL);
	(void)toml_get(undone, &key, &own, NULL);

	return now && (!own || strcmp(now, own) != 0);
}

static int containerd_edit_config(const struct host_paths *env, const struct install_options *o,
				  bool drain, char **config, struct err *e)
{
	AUTO_FREE char *now = *o->root ? NULL : containerd_dump_config(*config);
	AUTO_FREE char *networks = xasprintf("\"%s\"", env->conf_dir);
	AUTO_FREE char *runtime = xasprintf("\"%s-runc\"", o->program), *type = NULL;
	struct toml_key type_key = {
		{ "plugins", "", "containerd", "runtimes", "runc", "runtime_type" }, 6
	};
	struct toml_key runtime_key = {
		{ "plugins", "", "containerd", "runtimes", "runc", "options", "BinaryName" }, 7
	};
	const struct containerd_version *v = NULL;
	int r;

	if ((r = containerd_parse_config_version(*config, &v, e)) < 0 ||
	    (r = containerd_set_plugin_dir(config, v, now, o, e)) < 0 ||
	    (r = containerd_set_cni_key(config, v->cri, "conf_dir", networks, e)) < 0 || !drain)
		return r;

	/*
	 * containerd drops its defaults for runc once the file has any key for it, so set the type
	 * too.
	 */
	type_key.part[1] = runtime_key.part[1] = v->cri;
	r = toml_get(*config, &type_key, &type, e);
	if (r == 0 && !type)
		r = containerd_set_config_key(config, &type_key, "\"io.containerd.runc.v2\"", e);

	return r < 0 ? r : containerd_set_config_key(config, &runtime_key, runtime, e);
}

/* Fails if an imported file overrides heddle's settings: imports win over config.toml. */
static int containerd_check_not_overridden(const struct host_paths *env,
					   const struct install_options *o, const char *config,
					   const char *then, struct err *e)
{
	AUTO_FREE char *overriding =
		containerd_find_overriding_import(then, o->plugin_dir, env->conf_dir);
	AUTO_FREE char *dirs = install_format_plugin_dirs(env, o);

	if (!overriding)
		return 0;
	if (!strstr(config, "bin_dirs"))
		return err_msg(
			e, EEXIST,
			"it imports %s, whose settings replace those of heddle: set bin_dir = "
			"\"%s\" and conf_dir = \"%s\" there, in the cni table of the CRI plugin",
			overriding, o->plugin_dir, env->conf_dir);

	return err_msg(
		e, EEXIST,
		"it imports %s, whose settings replace those of heddle: set bin_dirs = %s and "
		"conf_dir = \"%s\" there, in the cni table of the CRI plugin, and remove bin_dir",
		overriding, dirs, env->conf_dir);
}

static bool is_cri_in_disabled_plugins(const char *disabled)
{
	return strstr(disabled, "\"cri\"") || strstr(disabled, "'cri'") ||
	       strstr(disabled, ".cri\"") || strstr(disabled, ".cri'");
}

/*
 * Adds a note if the CRI plugin is disabled, as in Docker's containerd package.  @then: the
 * effective configuration, NULL if unknown
 */
static int note_if_cri_disabled(const char *config, const char *then, struct install_plan *p,
				struct err *e)
{
	const struct toml_key key = { { "disabled_plugins" }, 1 };
	AUTO_FREE char *own = NULL, *all = NULL, *import = NULL;
	int r = toml_get(config, &key, &own, e);
	const char *list = own;

	if (r < 0)
		return r;
	if (then && (!own || !is_cri_in_disabled_plugins(own))) {
		(void)toml_get(then, &key, &all, NULL);
		import = containerd_find_import(then, "disabled_plugins");
		list = import ? all : NULL;
	}
	if (!list || !is_cri_in_disabled_plugins(list))
		return 0;

	install_plan_add_note(p,
			      "containerd runs no pods: its line disabled_plugins = %s in %s "
			      "turns off \"cri\"; remove that word from it",
			      list, import ? import : CONTAINERD_CONFIG);

	return 0;
}

/*
 * For --drain --undo: puts the CNI directory keys back into @undone, which has none of our lines.
 */
static int containerd_keep_cni_dirs(const char *before, char **undone, struct install_plan *p,
				    struct err *e)
{
	static const char *const names[] = { "bin_dirs", "bin_dir", "conf_dir" };
	AUTO_FREE char *without = xstrdup(*undone);
	const struct containerd_version *v = NULL;
	int r = containerd_parse_config_version(before, &v, e);

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(names); i++) {
		const struct toml_key key = { { "plugins", v->cri, "cni", names[i] }, 4 };
		AUTO_FREE char *value = NULL;

		r = toml_get(before, &key, &value, e);
		if (r == 0 && value)
			r = containerd_set_config_key(undone, &key, value, e);
	}

	if (r == 0 && strcmp(without, *undone) != 0)
		install_note_network_settings_kept(p, "containerd");

	return r;
}

int install_plan_containerd(const struct host_paths *env, const struct install_options *o,
			    struct install_plan *p, struct err *e)
{
	AUTO_FREE char *before = NULL, *undone = NULL, *wanted = NULL, *then = NULL;
	int r = install_read_config_file(o->root, CONTAINERD_CONFIG, &before, e);

	if (r < 0)
		return r;
	undone = before ? toml_undo_edits(before) : xstrdup("");
	wanted = xstrdup(*undone ? undone : CONTAINERD_NEW);
	if (!o->undo)
		r = containerd_edit_config(env, o, o->drain || containerd_has_drain(before, undone),
					   &wanted, e);
	else if (o->drain && before)
		r = containerd_keep_cni_dirs(before, &undone, p, e);
	if (r == 0 && !o->undo && !*o->root)
		then = containerd_dump_config(wanted);
	if (then)
		r = containerd_check_not_overridden(env, o, wanted, then, e);
	if (r < 0)
		return err_wrap(e, r, "%s" CONTAINERD_CONFIG, o->root);
	/* Only the first line of a file that we created is left: delete the file. */
	if (strcmp(undone, CONTAINERD_NEW) == 0)
		*undone = '\0';
	install_plan_add_shared_file(p, o->root, CONTAINERD_CONFIG, before, wanted, undone);
	if (!o->undo)
		r = note_if_cri_disabled(wanted, then, p, e);
	if (r == 0 && o->drain && !o->undo)
		install_plan_add_note(p,
				      "pods that are service tasks are drained before they stop; "
				      "this applies only to containers created from now on");
	if (r < 0)
		return r;

	if (!o->undo && strcmp(o->plugin_dir, "/opt/cni/bin") != 0)
		install_plan_add_note(
			p,
			"ctr run --cni ignores this file, and looks for plugins in /opt/cni/bin "
			"(Debian 12's in /usr/lib/cni); if that does not exist yet, run: "
			"mkdir -p /opt/cni && ln -sT %s /opt/cni/bin",
			o->plugin_dir);
	install_plan_add_note(p, "containerd reads its config when it starts: systemctl restart "
				 "containerd, which leaves pods running");

	return 0;
}
