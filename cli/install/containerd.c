/* SPDX-License-Identifier: GPL-2.0-or-later */
/* containerd - edit containerd's config.toml so that its CRI plugin uses heddle */
#include "cli/install/engine-config.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/install/config-edit-plan.h"
#include "cli/install/containerd-dump.h"
#include "host/base/toml-edit.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/base/text.h"

#define CONTAINERD_CONFIG "/etc/containerd/config.toml"
#define CONTAINERD_NEW	  "version = 2 # the file was made by heddle\n"

static const char *const cri_tables[] = { CRI_TABLE_V3, CRI_TABLE_V2, CRI_TABLE_V1 };

/* The forms of config.toml, all owned. */
struct config_edit {
	char *old_text;	 /* NULL: there is no file */
	char *undo_text; /* without heddle's lines */
	char *new_text;
	char *undo_dump; /* containerd's effective configuration for each; NULL if unknown */
	char *new_dump;
};

static void config_edit_clear(struct config_edit *edit)
{
	free(edit->old_text);
	free(edit->undo_text);
	free(edit->new_text);
	free(edit->undo_dump);
	free(edit->new_dump);
}

/* Returns the value that a line of heddle's gives a CRI key, owned by the caller; NULL if there is no such line. */
static char *get_installed_value(const struct config_edit *edit, struct toml_key key)
{
	for (size_t i = 0; edit->old_text && i < ARRAY_SIZE(cri_tables); i++) {
		AUTO_FREE char *value = NULL, *original = NULL;

		key.part[1] = cri_tables[i];
		(void)toml_get(edit->old_text, &key, &value, NULL);
		(void)toml_get(edit->undo_text, &key, &original, NULL);
		if (value && (!original || strcmp(value, original) != 0))
			return MOVE_PTR(value);
	}

	return NULL;
}

/* ---- editing ---------------------------------------------------------------- */

/* The CRI plugin's table name by config version.  A file without a version is version 1. */
struct containerd_version {
	const char *version, *cri_table;
	/* Whether bin_dirs replaces bin_dir: always, or only since containerd 2.1. */
	bool has_bin_dirs, may_have_bin_dirs;
};

static const struct containerd_version containerd_versions[] = {
	{ "4", CRI_TABLE_V3, true, true },
	{ "3", CRI_TABLE_V3, false, true },
	{ "2", CRI_TABLE_V2, false, false },
	{ "1", CRI_TABLE_V1, false, false },
};

static const struct toml_key version_key = { { "version" }, 1 };

static int containerd_parse_config_version(const char *config,
					   const struct containerd_version **ret, struct err *e)
{
	AUTO_FREE char *found = NULL;
	struct text_position bad_char;
	int r = toml_get(config, &version_key, &found, e);
	const char *version = found ? found : "1";

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(containerd_versions); i++) {
		if (strcmp(version, containerd_versions[i].version) == 0) {
			*ret = &containerd_versions[i];
			return 0;
		}
	}

	if (text_find_invalid_char(version, strlen(version), &bad_char)) {
		r = err_msg(e, EINVAL,
			    "the value of version contains the character %s, which keeps "
			    "containerd from starting",
			    bad_char.char_name);
		return err_advise(e, r, ": ", "retype the line");
	}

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
	size_t common_len = 0;

	while (old && old[common_len] &&
	       (old[common_len] == value[common_len] ||
		(old[common_len] == '\'' && value[common_len] == '"')))
		common_len++;
	if (r < 0 || (old && old[common_len] == value[common_len]))
		return r;
	r = toml_set(*config, key, value, &changed, e);
	if (r < 0)
		return r;
	free(*config);
	*config = MOVE_PTR(changed);

	return 0;
}

/*
 * Chooses the table that the installed containerd reads.  containerd 2.0 to 2.2, which dump version 3,
 * ignore the CRI table of a version 1 file, but read their own table in it.  Adding `version` instead
 * would invalidate the file's short plugin names.
 */
static int choose_cri_table(const struct config_edit *edit, const struct containerd_version **ret,
			    struct err *e)
{
	static const struct containerd_version unmigrated = { "1", CRI_TABLE_V3, false, true };
	AUTO_FREE char *dumped_version = NULL, *old_v3_conf_dir = NULL;
	const int r = containerd_parse_config_version(edit->new_text, ret, e);

	if (r < 0 || strcmp((*ret)->version, "1") != 0)
		return r;
	if (edit->undo_dump)
		(void)toml_get(edit->undo_dump, &version_key, &dumped_version, NULL);
	else if (edit->old_text)
		(void)toml_get(edit->old_text, &CRI_CNI_KEY(CRI_TABLE_V3, "conf_dir"),
			       &old_v3_conf_dir, NULL);
	if (old_v3_conf_dir || (dumped_version && strcmp(dumped_version, "3") == 0))
		*ret = &unmigrated;

	return 0;
}

/* Whether @dirs has the directory @dir.  All are TOML strings, in either kind of quotes. */
static bool has_dir(const struct strlist *dirs, const char *dir)
{
	AUTO_FREE char *path = xstrndup(dir + 1, strlen(dir) - 2);

	for (size_t i = 0; i < dirs->count; i++)
		if (toml_first_string_equals(dirs->items[i], path))
			return true;

	return false;
}

/* Returns a TOML array of @dirs without the repeated and empty ones, owned by the caller. */
static char *format_dir_array(const struct strlist *dirs)
{
	AUTO_FREE char *items = xstrdup("");

	for (size_t i = 0; i < dirs->count; i++) {
		const struct strlist earlier = { .items = dirs->items, .count = i };
		AUTO_FREE char *previous = NULL;

		if (has_dir(&earlier, dirs->items[i]) ||
		    toml_first_string_equals(dirs->items[i], ""))
			continue;
		previous = items;
		items = xasprintf("%s%s%s", previous, *previous ? ", " : "", dirs->items[i]);
	}

	return xasprintf("[%s]", items);
}

/*
 * Returns the new bin_dirs, owned by the caller: @own_dir, and then the user's directories.
 *
 * @installed: the value in heddle's line, which the user may have edited; or NULL
 * @bin_dir, @list: the file's original bin_dir and bin_dirs, or NULL
 */
static char *merge_plugin_dirs(const char *own_dir, const char *installed, const char *bin_dir,
			       const char *list)
{
	AUTO(strlist_clear) struct strlist dirs = { 0 }, present = { 0 };
	bool has_moved;

	toml_list_strings(installed, &present);
	/* If heddle's plugins have moved, the first item is their former directory. */
	has_moved = !has_dir(&present, own_dir);
	strlist_add(&dirs, own_dir);
	for (size_t i = has_moved ? 1 : 0; i < present.count; i++)
		strlist_add(&dirs, present.items[i]);
	toml_list_strings(bin_dir, &dirs);
	if (has_moved)
		toml_list_strings(list, &dirs);

	return format_dir_array(&dirs);
}

/* Sets bin_dir, or bin_dirs since containerd 2.1, whose CRI plugin does not load if both have a value. */
static int set_plugin_dir(struct config_edit *edit, const struct containerd_version *v,
			  const char *dir, struct err *e)
{
	const struct toml_key list_key = CRI_CNI_KEY(v->cri_table, "bin_dirs");
	const struct toml_key single_key = CRI_CNI_KEY(v->cri_table, "bin_dir");
	AUTO_FREE char *dumped_list = containerd_get_cri_value(edit->undo_dump, list_key);
	AUTO_FREE char *installed = get_installed_value(edit, list_key);
	AUTO_FREE char *own_dir = xasprintf("\"%s\"", dir);
	AUTO_FREE char *list = NULL, *bin_dir = NULL, *merged = NULL;
	const bool may_read_list = dumped_list || !edit->undo_dump;
	bool uses_list, has_single;
	int r;

	(void)toml_get(edit->new_text, &list_key, &list, NULL);
	(void)toml_get(edit->new_text, &single_key, &bin_dir, NULL);
	uses_list = v->has_bin_dirs || list || installed ||
		    (v->may_have_bin_dirs && !bin_dir && dumped_list);
	if (!uses_list || !may_read_list)
		return containerd_set_config_key(&edit->new_text, &single_key, own_dir, e);

	has_single = bin_dir && !toml_first_string_equals(bin_dir, "");
	if (!has_single && !installed && toml_first_string_equals(list, dir))
		return 0;
	merged = merge_plugin_dirs(own_dir, installed, bin_dir, list);
	r = containerd_set_config_key(&edit->new_text, &list_key, merged, e);
	if (r < 0 || !has_single)
		return r;

	return containerd_set_config_key(&edit->new_text, &single_key, "\"\"", e);
}

/* Whether the TOML string @value is a path whose last component is @name. */
static bool is_path_of(const char *value, const char *name)
{
	const char *base = (strrchr(value, '/') ?: value) + 1;

	return strlen(base) == strlen(name) + 1 && strncmp(base, name, strlen(name)) == 0;
}

/* Points the runtime runc at heddle's wrapper for --drain.  Without that option, keeps the lines of an earlier one. */
static int set_runtime(struct config_edit *edit, const char *table, const struct install_options *o,
		       struct err *e)
{
	const struct toml_key type_key = {
		{ "plugins", table, "containerd", "runtimes", "runc", "runtime_type" }, 6
	};
	AUTO_FREE char *installed = get_installed_value(edit, CRI_BINARY_KEY(table));
	AUTO_FREE char *installed_type = get_installed_value(edit, type_key);
	AUTO_FREE char *wrapper = xasprintf("\"%s-runc\"", o->heddle_path), *type = NULL;
	const char *binary = wrapper;
	int r;

	if (!o->drains_before_stop && !installed)
		return 0;
	if (!o->drains_before_stop && !is_path_of(installed, RUNC_WRAPPER))
		binary = installed;
	/* containerd drops its defaults for runc once the file has any key for it, so set the type too. */
	r = toml_get(edit->new_text, &type_key, &type, e);
	if (r == 0 && !type)
		r = containerd_set_config_key(&edit->new_text, &type_key,
					      installed_type ?: "\"io.containerd.runc.v2\"", e);
	if (r < 0)
		return r;

	return containerd_set_config_key(&edit->new_text, &CRI_BINARY_KEY(table), binary, e);
}

static int edit_config(const struct host_conf *host_conf, const struct install_options *o,
		       struct config_edit *edit, struct err *e)
{
	AUTO_FREE char *conf_dir = xasprintf("\"%s\"", host_conf->conf_dir);
	const struct containerd_version *v = containerd_versions;
	int r = choose_cri_table(edit, &v, e);

	if (r == 0)
		r = set_plugin_dir(edit, v, o->plugin_dir, e);
	if (r == 0)
		r = containerd_set_config_key(&edit->new_text,
					      &CRI_CNI_KEY(v->cri_table, "conf_dir"), conf_dir, e);
	if (r == 0)
		r = set_runtime(edit, v->cri_table, o, e);

	return r;
}

/* ---- verifying -------------------------------------------------------------- */

/* Fails if an imported file overrides heddle's settings: imports win over config.toml. */
static int containerd_check_not_overridden(const struct host_conf *host_conf,
					   const struct install_options *o, const char *config,
					   const char *dump, struct err *e)
{
	AUTO_FREE char *overriding =
		containerd_find_overriding_import(dump, o->plugin_dir, host_conf->conf_dir);
	AUTO_FREE char *dirs = install_format_plugin_dirs(host_conf, o);
	int r;

	if (!overriding)
		return 0;
	if (!strstr(config, "bin_dirs")) {
		r = err_msg(e, EEXIST, "it imports %s, whose settings replace those of heddle",
			    overriding);
		return err_advise(e, r, ": ",
				  "set bin_dir = \"%s\" and conf_dir = \"%s\" there, in the cni "
				  "table of the CRI plugin",
				  o->plugin_dir, host_conf->conf_dir);
	}

	r = err_msg(e, EEXIST, "it imports %s, whose settings replace those of heddle", overriding);

	return err_advise(e, r, ": ",
			  "set bin_dirs = %s and conf_dir = \"%s\" there, in the cni table of the "
			  "CRI plugin, and remove bin_dir",
			  dirs, host_conf->conf_dir);
}

static bool is_cri_in_disabled_plugins(const char *disabled)
{
	return strstr(disabled, "\"cri\"") || strstr(disabled, "'cri'") ||
	       strstr(disabled, ".cri\"") || strstr(disabled, ".cri'");
}

/*
 * Adds a note if the CRI plugin is disabled, as in Docker's containerd package.  @dump: the
 * effective configuration, NULL if unknown
 */
static int note_if_cri_disabled(const char *config, const char *dump, struct install_plan *p,
				struct err *e)
{
	const struct toml_key key = { { "disabled_plugins" }, 1 };
	AUTO_FREE char *file_list = NULL, *dump_list = NULL, *import = NULL;
	int r = toml_get(config, &key, &file_list, e);
	const char *list = file_list;

	if (r < 0)
		return r;
	if (dump && (!file_list || !is_cri_in_disabled_plugins(file_list))) {
		(void)toml_get(dump, &key, &dump_list, NULL);
		import = containerd_find_import(dump, "disabled_plugins");
		list = import ? dump_list : NULL;
	}
	if (!list || !is_cri_in_disabled_plugins(list))
		return 0;

	install_plan_add_note(p,
			      "containerd runs no pods: its line disabled_plugins = %s in %s "
			      "turns off \"cri\"; remove that word from it",
			      list, import ? import : CONTAINERD_CONFIG);

	return 0;
}

/* Sets the plan's refusal if containerd's @dump lacks one of heddle's settings. */
static void check_effect(const struct host_conf *host_conf, const struct install_options *o,
			 const char *dump, struct install_plan *p)
{
	AUTO_FREE char *dirs = containerd_get_plugin_dirs(dump);
	AUTO_FREE char *conf_dir = containerd_get_cri_value(dump, CRI_CNI_KEY("", "conf_dir"));
	AUTO_FREE char *binary = containerd_get_cri_value(dump, CRI_BINARY_KEY(""));
	AUTO_FREE char *wrapper = xasprintf("%s-runc", o->heddle_path);

	if (!dirs || !conf_dir) {
		install_plan_note_unverified(
			p, "containerd shows no settings of a disabled CRI plugin");
	} else if (!toml_first_string_equals(dirs, o->plugin_dir) ||
		   !toml_first_string_equals(conf_dir, host_conf->conf_dir)) {
		(void)err_msg(&p->refusal, EINVAL,
			      "containerd would ignore heddle's lines in " CONTAINERD_CONFIG
			      ", and use the plugins in %s and the networks in %s",
			      dirs, conf_dir);
		(void)err_advise(&p->refusal, 0, ": ",
				 "give the file the version and the table names that containerd "
				 "config default prints");
	} else if (o->drains_before_stop && !toml_first_string_equals(binary, wrapper)) {
		AUTO_FREE char *import = containerd_find_import(dump, "BinaryName")
						 ?: containerd_find_import(dump, "cri");

		(void)err_msg(&p->refusal, EINVAL,
			      "containerd would ignore heddle's runtime in " CONTAINERD_CONFIG);
		(void)err_advise(&p->refusal, 0, ": ",
				 "set BinaryName = \"%s\" in the options of the runtime runc in %s",
				 wrapper, import ?: "the file that defines it");
	}
}

/* Has containerd dump the wanted file, and records in @p what that shows.  Return: 0; -EEXIST if an import overrides it. */
static int verify_config(const struct host_conf *host_conf, const struct install_options *o,
			 struct config_edit *edit, struct install_plan *p, struct err *e)
{
	struct err failure = { 0 };
	int r;

	if (*o->root_dir) {
		install_plan_note_unverified(
			p,
			"containerd is not queried with --root; repeat the command on that system");
		return 0;
	}
	r = containerd_dump_config(edit->new_text, &edit->new_dump, &failure);
	if (r == -EBADMSG) {
		(void)err_msg(&p->refusal, EINVAL,
			      "containerd rejects " CONTAINERD_CONFIG " %s heddle's lines (%s)",
			      edit->undo_dump ? "with" : "even without", failure.msg);
		(void)err_advise(&p->refusal, 0, ": ", "correct the file, and repeat the command");
	} else if (r < 0) {
		install_plan_note_unverified(p, failure.msg);
	}
	if (r < 0)
		return 0;
	check_effect(host_conf, o, edit->new_dump, p);

	return containerd_check_not_overridden(host_conf, o, edit->new_text, edit->new_dump, e);
}

/* Warns if one of heddle's lines gets another directory, because the user may have edited that line. */
static void warn_of_replaced_dir(const struct config_edit *edit, const char *name, const char *dir,
				 const char *option)
{
	AUTO_FREE char *installed = get_installed_value(edit, CRI_CNI_KEY("", name));

	if (installed && !toml_first_string_equals(installed, dir) &&
	    !toml_first_string_equals(installed, ""))
		notice_warn("%s in " CONTAINERD_CONFIG
			    " changes from %s to \"%s\"; %s selects that directory",
			    name, installed, dir, option);
}

/* Says which pods --drain applies to, and warns if it replaces the administrator's runtime. */
static void report_drain_effect(const struct config_edit *edit, struct install_plan *p)
{
	static const struct toml_key default_key = {
		{ "plugins", "", "containerd", "default_runtime_name" }, 4
	};
	AUTO_FREE char *name =
		containerd_get_cri_value(edit->new_dump ?: edit->new_text, default_key);
	AUTO_FREE char *binary = get_installed_value(edit, CRI_BINARY_KEY(""));

	if (!binary || is_path_of(binary, RUNC_WRAPPER)) {
		free(binary);
		binary = containerd_get_cri_value(edit->undo_text, CRI_BINARY_KEY(""));
	}
	if (binary && !is_path_of(binary, RUNC_WRAPPER) && !toml_first_string_equals(binary, "") &&
	    !toml_first_string_equals(binary, "runc"))
		notice_advise(
			xasprintf("--drain replaces containerd's runtime %s with " RUNC_WRAPPER
				  ", which runs the runc in PATH",
				  binary),
			"; ",
			"to revert that, run: heddle install --engine containerd --drain --undo");
	if (name && !toml_first_string_equals(name, "runc"))
		notice_warn("containerd's default runtime is %s, whose pods are not drained: "
			    "--drain applies only to the runtime runc",
			    name);
	else
		install_plan_add_note(p,
				      "pods that are service tasks are drained before they stop; "
				      "this applies only to containers created from now on");
}

/* ---- the plan --------------------------------------------------------------- */

static int plan_write(const struct host_conf *host_conf, const struct install_options *o,
		      struct config_edit *edit, struct install_plan *p, struct err *e)
{
	int r;

	if (!*o->root_dir)
		(void)containerd_dump_config(edit->new_text, &edit->undo_dump, NULL);
	r = edit_config(host_conf, o, edit, e);
	if (r == 0)
		r = verify_config(host_conf, o, edit, p, e);
	if (r < 0 || p->refusal.errnum)
		return r;
	warn_of_replaced_dir(edit, "bin_dir", o->plugin_dir, "--cni-plugin-path");
	warn_of_replaced_dir(edit, "conf_dir", host_conf->conf_dir, "--cni-conf-dir");
	if (o->drains_before_stop)
		report_drain_effect(edit, p);

	return note_if_cri_disabled(edit->new_text, edit->new_dump, p, e);
}

/* For --drain --undo: puts the CNI directory keys back into the undone file. */
static int keep_cni_dirs(struct config_edit *edit, struct install_plan *p, struct err *e)
{
	static const char *const names[] = { "bin_dirs", "bin_dir", "conf_dir" };
	AUTO_FREE char *original = xstrdup(edit->undo_text);

	for (size_t table = 0; table < ARRAY_SIZE(cri_tables); table++) {
		for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
			const struct toml_key key = CRI_CNI_KEY(cri_tables[table], names[i]);
			AUTO_FREE char *value = NULL;
			int r = toml_get(edit->old_text, &key, &value, e);

			if (r == 0 && value)
				r = containerd_set_config_key(&edit->undo_text, &key, value, e);
			if (r < 0)
				return r;
		}
	}
	if (strcmp(original, edit->undo_text) != 0)
		install_note_network_settings_kept(p, "containerd");

	return 0;
}

/* Warns of each directory that the user has added to heddle's bin_dirs line, if --undo removes that line. */
static void warn_of_removed_dirs(const struct config_edit *edit)
{
	AUTO_FREE char *installed = get_installed_value(edit, CRI_CNI_KEY("", "bin_dirs"));
	AUTO_FREE char *list =
		containerd_get_cri_value(edit->undo_text, CRI_CNI_KEY("", "bin_dirs"));
	AUTO_FREE char *bin_dir =
		containerd_get_cri_value(edit->undo_text, CRI_CNI_KEY("", "bin_dir"));
	AUTO(strlist_clear) struct strlist present = { 0 }, original = { 0 };

	toml_list_strings(installed, &present);
	toml_list_strings(list, &original);
	toml_list_strings(bin_dir, &original);
	for (size_t i = 1; i < present.count; i++)
		if (!has_dir(&original, present.items[i]))
			notice_advise(xasprintf("the directory %s is removed with heddle's "
						"bin_dirs line in " CONTAINERD_CONFIG,
						present.items[i]),
				      ": ", "add it again if pods need its plugins");
}

static int plan_undo(const struct install_options *o, struct config_edit *edit,
		     struct install_plan *p, struct err *e)
{
	AUTO_FREE char *present_dump = NULL;
	struct err failure = { 0 };
	int r;

	if (!edit->old_text || strcmp(edit->old_text, edit->undo_text) == 0)
		return 0;
	if (o->drains_before_stop) {
		r = keep_cni_dirs(edit, p, e);
		if (r < 0)
			return r;
	}
	/* This happens if the user has spread one of heddle's lines over several. */
	if (!*o->root_dir &&
	    containerd_dump_config(edit->undo_text, &edit->undo_dump, &failure) == -EBADMSG &&
	    containerd_dump_config(edit->old_text, &present_dump, NULL) == 0) {
		r = err_msg(e, EINVAL,
			    "containerd would reject the file without heddle's lines (%s)",
			    failure.msg);
		return err_advise(e, r, ": ", "remove heddle's settings yourself");
	}
	warn_of_removed_dirs(edit);

	return 0;
}

int install_plan_containerd(const struct host_conf *host_conf, const struct install_options *o,
			    struct install_plan *p, struct err *e)
{
	AUTO(config_edit_clear) struct config_edit edit = { 0 };
	int r = install_read_config_file(o->root_dir, CONTAINERD_CONFIG, &edit.old_text, e);

	if (r < 0)
		return r;
	edit.undo_text = toml_undo_edits(edit.old_text ?: "");
	edit.new_text = xstrdup(*edit.undo_text ? edit.undo_text : CONTAINERD_NEW);
	if (o->undo)
		r = plan_undo(o, &edit, p, e);
	else
		r = plan_write(host_conf, o, &edit, p, e);
	if (r < 0)
		return err_wrap(e, r, "%s" CONTAINERD_CONFIG, o->root_dir);
	/* Only the first line of a file that we created is left: delete the file. */
	if (strcmp(edit.undo_text, CONTAINERD_NEW) == 0)
		*edit.undo_text = '\0';
	install_plan_add_shared_file(p, o->root_dir, CONTAINERD_CONFIG, edit.old_text,
				     edit.new_text, edit.undo_text);

	if (!o->undo && strcmp(o->plugin_dir, "/opt/cni/bin") != 0)
		install_plan_add_note(
			p,
			"ctr run --cni ignores this file, and looks for plugins in /opt/cni/bin; "
			"if that does not exist yet, run: "
			"mkdir -p /opt/cni && ln -sT %s /opt/cni/bin",
			o->plugin_dir);
	install_plan_add_note(p, "containerd reads its config when it starts: systemctl restart "
				 "containerd, which leaves pods running");

	return 0;
}
