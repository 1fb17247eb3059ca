/* SPDX-License-Identifier: GPL-2.0-or-later */
/* shared-text - values and notes that the plans of several engines contain; see engine-config.h */
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/config-edit-plan.h"
#include "cli/install/engine-config.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/base/well-known-paths.h"

void append_format(char **text, const char *fmt, ...)
{
	AUTO_FREE char *before = *text, *more = NULL;
	va_list ap;

	va_start(ap, fmt);
	more = xvasprintf(fmt, ap);
	va_end(ap);
	*text = xasprintf("%s%s", before, more);
}

/* Returns the plugin path as a TOML list, with heddle's directory first. */
char *install_format_plugin_dirs(const struct host_conf *host_conf, const struct install_options *o)
{
	char *list = xasprintf("[\"%s\"", o->plugin_dir);
	const char *dir = host_conf->plugin_path;

	while (*dir) {
		const size_t len = strcspn(dir, ":");

		if (len > 0 &&
		    (strlen(o->plugin_dir) != len || strncmp(dir, o->plugin_dir, len) != 0))
			append_format(&list, ", \"%.*s\"", (int)len, dir);
		dir += len + (dir[len] == ':');
	}
	append_format(&list, "]");

	return list;
}

/* Returns @dirs with absolute paths, owned by the caller: a hook runs in another directory. */
static char *make_dirs_absolute(const char *dirs, const char *separator)
{
	AUTO_FREE char *copy = xstrdup(dirs), *cwd = getcwd(NULL, 0);
	char *ret = xstrdup(""), *rest = copy;

	while (rest) {
		const char *dir = strsep(&rest, separator);

		if (cwd && *dir && *dir != '/')
			append_format(&ret, "%s/", cwd);
		append_format(&ret, "%s%s", dir, rest ? separator : "");
	}

	return ret;
}

char *install_format_hook_command(const struct host_conf *host_conf,
				  const struct install_options *o)
{
	const struct {
		const char *option, *separator, *value, *default_value;
	} dirs[] = {
		{ "--cni-conf-dir", "", host_conf->conf_dir, DEFAULT_CNI_CONF_DIR },
		{ "--cni-plugin-path", ":", host_conf->plugin_path,
		  host_conf->is_default_plugin_path ? host_conf->plugin_path
						    : DEFAULT_CNI_PLUGIN_PATH },
		{ "--state-dir", "", host_conf->state_dir, DEFAULT_HEDDLE_STATE_DIR },
		{ "--cache-dir", "", host_conf->cache_dir, DEFAULT_CNI_CACHE_DIR },
	};
	char *ret = shell_word_quote(o->heddle_path);

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
		AUTO_FREE char *path = make_dirs_absolute(dirs[i].value, dirs[i].separator);
		AUTO_FREE char *word = shell_word_quote(path);

		if (strcmp(dirs[i].value, dirs[i].default_value) != 0)
			append_format(&ret, " %s %s", dirs[i].option, word);
	}

	return ret;
}

/* --drain --undo keeps the network settings, which may predate --drain. */
void install_note_network_settings_kept(struct install_plan *p, const char *engine)
{
	install_plan_add_note(
		p, "the network settings are kept: heddle install --engine %s --undo removes them",
		engine);
}
