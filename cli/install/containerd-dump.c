/* SPDX-License-Identifier: GPL-2.0-or-later */
/* containerd-dump - see containerd-dump.h */
#include "cli/install/containerd-dump.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "cli/install/config-edit-plan.h"
#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"

#define CONTAINERD_STDIN "/dev/stdin"

static const struct toml_key containerd_imports = { { "imports" }, 1 };

/*
 * Makes relative imports absolute: containerd resolves them against the config file's directory,
 * and gets this config on standard input.
 */
static char *containerd_make_imports_absolute(const char *config)
{
	AUTO_FREE char *list = NULL, *absolute = xstrdup("");
	const char *pos, *quote, *end, *list_start;

	(void)toml_get(config, &containerd_imports, &list, NULL);
	list_start = list ? strstr(config, list) : NULL;
	if (!list_start)
		return xstrdup(config);
	for (pos = list; (quote = strpbrk(pos, "\"'")) && (end = strchr(quote + 1, *quote));
	     pos = end + 1) {
		AUTO_FREE char *previous = absolute;

		absolute = xasprintf("%s%.*s%s%.*s", previous, (int)(quote + 1 - pos), pos,
				     quote[1] == '/' ? "" : "/etc/containerd/", (int)(end - quote),
				     quote + 1);
	}

	return xasprintf("%.*s%s%s%s", (int)(list_start - config), config, absolute, pos,
			 list_start + strlen(list));
}

static int run_dump(const char *config, struct subprocess_result *ret, struct err *e)
{
	static const char *const argv[] = { "containerd", "--config", CONTAINERD_STDIN,
					    "config",	  "dump",     NULL };

	return subprocess_run_within(argv, config, ENGINE_PATIENT_TIMEOUT_S, ret, e);
}

int containerd_dump_config(const char *config, char **ret, struct err *e)
{
	AUTO_FREE char *text = containerd_make_imports_absolute(config);
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 }, empty = { 0 };
	int r = run_dump(text, &result, e);
	const char *why;

	if (r == -ENOENT) {
		r = err_msg(e, ENOENT, "containerd is not installed");
		return err_advise(e, r, "; ", "repeat the command when it is");
	}
	if (r < 0)
		return r;
	if (result.status == 0) {
		*ret = MOVE_PTR(result.output);
		return 0;
	}
	/* Log lines may precede the error. */
	why = strstr(result.stderr_text, "\ncontainerd: ");
	why = why ? why + 1 : result.stderr_text;
	if (run_dump("", &empty, NULL) < 0 || empty.status != 0)
		return err_msg(e, EIO, "containerd config dump fails even for an empty file: %.*s",
			       (int)strcspn(why, "\n"), why);

	return err_msg(e, EBADMSG, "%.*s", (int)strcspn(why, "\n"), why);
}

char *containerd_get_cri_value(const char *settings, struct toml_key key)
{
	static const char *const tables[] = { CRI_TABLE_V3, CRI_TABLE_V2, CRI_TABLE_V1 };
	char *value = NULL;

	for (size_t i = 0; settings && i < ARRAY_SIZE(tables) && !value; i++) {
		key.part[1] = tables[i];
		(void)toml_get(settings, &key, &value, NULL);
	}

	return value;
}

char *containerd_get_plugin_dirs(const char *settings)
{
	AUTO_FREE char *list = containerd_get_cri_value(settings, CRI_CNI_KEY("", "bin_dirs"));
	AUTO_FREE char *single = containerd_get_cri_value(settings, CRI_CNI_KEY("", "bin_dir"));

	if (list && (!single || toml_first_string_equals(single, "")))
		return MOVE_PTR(list);

	return MOVE_PTR(single);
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

/* containerd 1 lists imports in any order, and includes the config file itself. */
char *containerd_find_import(const char *settings, const char *word)
{
	AUTO_FREE char *list = NULL;
	char *last = NULL;

	(void)toml_get(settings, &containerd_imports, &list, NULL);
	for (char *pos = list; pos && (pos = strpbrk(pos, "\"'"));) {
		const char quote[] = { *pos++, '\0' };
		const char *pattern = strsep(&pos, quote);

		if (*pattern == '/' && strcmp(pattern, CONTAINERD_STDIN) != 0)
			find_last_file_containing(pattern, word, &last);
	}

	return last;
}

char *containerd_find_overriding_import(const char *settings, const char *plugin_dir,
					const char *conf_dir)
{
	AUTO_FREE char *list = containerd_get_cri_value(settings, CRI_CNI_KEY("", "bin_dirs"));
	AUTO_FREE char *single_dir = containerd_get_cri_value(settings, CRI_CNI_KEY("", "bin_dir"));
	AUTO_FREE char *dumped_conf_dir =
		containerd_get_cri_value(settings, CRI_CNI_KEY("", "conf_dir"));
	AUTO_FREE char *dirs = containerd_get_plugin_dirs(settings);
	char *overriding = NULL;

	/*
	 * containerd 2 rejects having both keys.  Unless an import sets bin_dir, the list is only
	 * the default.
	 */
	if (list && single_dir && !toml_first_string_equals(single_dir, ""))
		overriding = containerd_find_import(settings, "bin_dir");
	/* A disabled CRI plugin has no settings in the dump. */
	if (overriding || !dirs || !dumped_conf_dir ||
	    (toml_first_string_equals(dirs, plugin_dir) &&
	     toml_first_string_equals(dumped_conf_dir, conf_dir)))
		return overriding;

	return containerd_find_import(settings, "cri");
}
