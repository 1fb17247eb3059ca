/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conf-file - see conf-file.h */
#include "host/networks/conf-file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/cni.h"
#include "lib/cni/config-keys.h"
#include "lib/network/network.h"

/* ---- reading --------------------------------------------------------------- */

static int read_config_file(const char *path, char **ret, size_t *ret_len, struct stat *st,
			    struct err *e)
{
	/* O_NONBLOCK: if the path is a FIFO, open() must not wait for a writer. */
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	int r;

	if (fd < 0 || fstat(fd, st) < 0)
		return err_sys(e, errno, "open");
	if (!S_ISREG(st->st_mode))
		return err_cni(e, CNI_E_IO, "not a regular file");
	if (st->st_size > CONF_FILE_MAX)
		return err_msg(e, EFBIG, "the file has %lld bytes, more than the limit of %u",
			       (long long)st->st_size, CONF_FILE_MAX);
	/* Allocate only the file's size: there may be hundreds of files. */
	r = file_read(fd, (size_t)st->st_size, ret, ret_len);
	if (r < 0)
		return err_sys(e, -r, "read");

	return 0;
}

/* ---- engine compatibility -------------------------------------------------- */

static void note_encoding_problem(const char *text, size_t len, struct err *ret)
{
	struct text_position invalid;

	if (len >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0)) {
		(void)err_msg(ret, EINVAL,
			      "only heddle can use this network: containerd, CRI-O and Podman "
			      "cannot read UTF-16");
		(void)err_advise(ret, 0, ": ", "save the file as UTF-8");
	} else if (text_find_invalid_char(text, len, &invalid)) {
		(void)err_msg(ret, EINVAL,
			      "only heddle can use this network: containerd, CRI-O and Podman "
			      "cannot read line %zu, column %zu: %s",
			      invalid.line, invalid.column, invalid.char_name);
		(void)err_advise(ret, 0, ": ", "save the file as UTF-8 without that character");
	}
}

/* ---- drop-in plugins ------------------------------------------------------- */

static int is_dropin_plugin_file(const struct dirent *d)
{
	const size_t len = strlen(d->d_name);

	return d->d_type != DT_DIR && len > 5 && strcmp(d->d_name + len - 5, ".conf") == 0;
}

static int compare_file_names(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

static int append_dropin_plugin_file(const char *path, json_t *plugins, struct err *note,
				     struct err *e)
{
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *doc = NULL;
	struct err encoding_problem = { 0 };
	struct jnode root, type;
	struct stat st;
	size_t len = 0;
	int r;

	r = read_config_file(path, &text, &len, &st, e);
	if (r < 0)
		return r;
	r = jn_parse(text, len, &doc, e);
	if (r < 0)
		return r;
	config_keys_normalize(doc);
	root = jn_root(doc);
	if (!jn_get(&root, "type", &type))
		return jn_error(&root, e, "a plugin needs a type");
	note_encoding_problem(text, len, &encoding_problem);
	if (encoding_problem.errnum && !note->errnum) {
		*note = encoding_problem;
		text_append(note->msg, sizeof(note->msg), " ", "(in its plugin %s)", path);
	}

	return json_array_append(plugins, doc);
}

static bool allows_dropin_plugins(const struct jnode *doc, const char **ret_name)
{
	struct jnode name, only_inlined, type;

	if (!jn_get(doc, "name", &name) || !json_is_string(name.json) ||
	    cni_validate_id(json_string_value(name.json), "name", CNI_E_CONFIG, NULL) < 0)
		return false;
	*ret_name = json_string_value(name.json);
	if (jn_get(doc, "type", &type))
		return false;

	/* libcni also accepts the value as a string. */
	return !jn_get(doc, "loadOnlyInlinedPlugins", &only_inlined) ||
	       !(json_is_true(only_inlined.json) ||
		 (json_is_string(only_inlined.json) &&
		  boolean_parse(json_string_value(only_inlined.json)) > 0));
}

static int append_dropin_plugins(const char *path, const struct jnode *doc, struct err *note,
				 struct err *e)
{
	const char *slash = strrchr(path, '/'), *name;
	AUTO_FREE char *dir = NULL;
	struct jnode plugins = { 0 };
	struct dirent **files;
	int n, r = 0;

	if (!allows_dropin_plugins(doc, &name))
		return 0;
	dir = xasprintf("%.*s/%s", slash ? (int)(slash - path) : 1, slash ? path : ".", name);
	n = scandir(dir, &files, is_dropin_plugin_file, compare_file_names);
	if (n <= 0) {
		if (n == 0)
			free(files);
		if (n == 0 || errno == ENOENT || errno == ENOTDIR)
			return 0;
		return err_sys(e, errno, "list %s", dir);
	}
	if (!jn_get(doc, "plugins", &plugins)) {
		plugins.json = json_array();
		(void)json_object_set_new(doc->json, "plugins", plugins.json);
	}
	r = jn_array(&plugins, e);
	for (int i = 0; i < n; i++) {
		AUTO_FREE char *file = xasprintf("%s/%s", dir, files[i]->d_name);

		if (r == 0) {
			r = append_dropin_plugin_file(file, plugins.json, note, e);
			if (r < 0)
				(void)err_wrap(e, r, "its plugin %s", file);
		}
		free(files[i]);
	}
	free(files);

	return r;
}

/* ---- conflist files -------------------------------------------------------- */

int conf_file_read(const char *path, bool with_dropins, struct conf_file *ret, struct stat *st,
		   struct err *e)
{
	const char *dot = strrchr(path, '.');
	const bool is_list = dot && strcmp(dot, ".conflist") == 0;
	struct conf_file f = { 0 };
	AUTO_FREE char *text = NULL;
	struct jnode root, node;
	bool has_list;
	size_t len = 0;
	int r;

	r = read_config_file(path, &text, &len, st, e);
	if (r < 0)
		return r;
	r = jn_parse(text, len, &f.doc, e);
	if (r < 0)
		return r;
	config_keys_normalize(f.doc);

	/* libcni tells a list from a single plugin by the file name extension. */
	root = jn_root(f.doc);
	has_list = jn_get(&root, "plugins", &node);
	if (!is_list && has_list) {
		(void)err_msg(&f.compat_warning, EINVAL,
			      "only heddle can use this network: containerd, CRI-O and Podman "
			      "expect one plugin in a %s file, and this is a list",
			      dot ? dot : "");
		(void)err_advise(&f.compat_warning, 0, ": ", "rename it to .conflist");
	} else if (is_list && !has_list && jn_get(&root, "type", &node)) {
		(void)err_msg(
			&f.compat_warning, EINVAL,
			"only heddle can use this network: containerd, CRI-O and Podman expect a "
			"list of plugins in a .conflist file, and this is one plugin");
		(void)err_advise(&f.compat_warning, 0, ": ", "rename it to .conf");
	}
	note_encoding_problem(text, len, &f.compat_warning);

	if (with_dropins)
		r = append_dropin_plugins(path, &root, &f.compat_warning, e);
	else
		r = 0;
	if (r < 0)
		json_decref(f.doc);
	else
		*ret = f;

	return r;
}
