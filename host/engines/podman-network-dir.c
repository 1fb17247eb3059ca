/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-network-dir - see podman-network-dir.h */
#include "host/engines/podman-network-dir.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/toml-edit.h"
#include "host/engines/podman-conf.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"

#define VARIABLE_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define BACKEND_FILE_BYTES  64

/* ---- values ---------------------------------------------------------------- */

/* Return: the string @key of the TOML file @path without its quotes, owned by the caller; or NULL. */
static char *read_string(const char *path, const struct toml_key *key)
{
	AUTO_FREE char *value = podman_conf_read_value(path, key);
	const char *end;

	if (!value || (*value != '"' && *value != '\''))
		return NULL;
	end = strchr(value + 1, *value);

	return end ? xstrndup(value + 1, (size_t)(end - value - 1)) : NULL;
}

/* Return: the key @name of the table [network] in the last of @files that has it, as read_string(). */
static char *read_network_setting(const glob_t *files, const char *name)
{
	const struct toml_key key = { { "network", name }, 2 };
	char *value = NULL;

	for (size_t i = files->gl_pathc; i > 0 && !value; i--)
		value = read_string(files->gl_pathv[i - 1], &key);

	return value;
}

/* $UID is the user's ID outside Podman's user namespace. */
static void print_variable(const char *name, FILE *out)
{
	const bool is_uid = strcmp(name, "UID") == 0;
	const char *value = getenv(is_uid ? "_CONTAINERS_ROOTLESS_UID" : name);

	if (value)
		fputs(value, out);
	else if (is_uid)
		fprintf(out, "%u", geteuid());
}

/* Return: @text with $NAME and ${NAME} replaced, as in the paths of storage.conf; owned by the caller. */
static char *expand_variables(const char *text)
{
	char *expanded = NULL;
	size_t size;
	FILE *out = xcheck_alloc(open_memstream(&expanded, &size));

	while (*text) {
		const char *start = text + (text[1] == '{' ? 2 : 1);
		AUTO_FREE char *name = NULL;

		if (*text != '$') {
			fputc(*text++, out);
			continue;
		}
		name = xstrndup(start, strspn(start, VARIABLE_CHARACTERS));
		print_variable(name, out);
		text = start + strlen(name);
		if (start[-1] == '{' && *text == '}')
			text++;
	}
	fclose(out);

	return xcheck_alloc(expanded);
}

/* ---- the graph root -------------------------------------------------------- */

/* Return: the path @name of the table [storage] in @file, owned by the caller; NULL if it is unset. */
static char *read_storage_path(const char *file, const char *name)
{
	const struct toml_key key = { { "storage", name }, 2 };
	AUTO_FREE char *value = read_string(file, &key);

	return value && *value ? expand_variables(value) : NULL;
}

/* Return: the storage.conf that replaces the system's for this user, owned by the caller; or NULL. */
static char *find_own_storage_conf(void)
{
	const char *given = getenv("CONTAINERS_STORAGE_CONF");
	AUTO_FREE char *path = NULL;

	if (given && *given)
		return xstrdup(given);
	if (!host_is_rootless())
		return NULL;
	path = podman_conf_format_user_path("storage.conf");

	return access(path, F_OK) == 0 ? MOVE_PTR(path) : NULL;
}

/* Podman reads one storage.conf.  Return: the graph root that it sets, owned by the caller; or NULL. */
static char *find_configured_graph_root(void)
{
	AUTO_FREE char *user_file = find_own_storage_conf();
	const char *file = user_file;
	char *root = NULL;

	if (!file && access(PODMAN_STORAGE_CONF, F_OK) == 0)
		file = PODMAN_STORAGE_CONF;
	else if (!file)
		file = PODMAN_VENDOR_STORAGE_CONF;

	/* The graphroot of the system's file is root's. */
	if (user_file || !host_is_rootless())
		root = read_storage_path(file, "graphroot");
	if (!root && host_is_rootless())
		root = read_storage_path(file, "rootless_storage_path");

	return root;
}

/* ---- the directory --------------------------------------------------------- */

/* Without network_backend, Podman chooses one at its first run, and records it in the graph root. */
static bool has_backend(const glob_t *files, const char *name)
{
	AUTO_FREE char *backend = read_network_setting(files, "network_backend");
	AUTO_FREE char *root = NULL, *path = NULL, *recorded = NULL;
	AUTO_FD int fd = -1;
	size_t len;

	if (backend && *backend)
		return strcmp(backend, name) == 0;
	root = find_configured_graph_root();
	path = xasprintf("%s/defaultNetworkBackend", root ? root : host_default_graph_root());
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	return fd >= 0 && file_read(fd, BACKEND_FILE_BYTES, &recorded, &len) == 0 &&
	       strcmp(recorded, name) == 0;
}

bool podman_is_backend_cni(void)
{
	AUTO(globfree) glob_t files = { 0 };

	podman_conf_list_files("", &files);

	return has_backend(&files, "cni");
}

/* Return: the directory that Podman's files set, owned by the caller; or NULL. */
static char *find_configured_dir(enum podman_backend backend)
{
	AUTO(globfree) glob_t files = { 0 };
	AUTO_FREE char *dir = NULL, *root = NULL;

	podman_conf_list_files("", &files);
	dir = read_network_setting(&files, "network_config_dir");
	if (dir && *dir) {
		if (backend == PODMAN_BACKEND_NETAVARK || has_backend(&files, "netavark"))
			return MOVE_PTR(dir);
		return NULL;
	}
	if (host_is_rootless())
		root = find_configured_graph_root();

	return root ? xasprintf("%s/networks", root) : NULL;
}

static bool is_same_dir(const char *one, const char *other)
{
	struct stat a, b;

	if (strcmp(one, other) == 0)
		return true;

	return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

bool podman_network_dir_update(struct host_conf *host_conf, enum podman_backend backend)
{
	static char path[PATH_MAX];
	AUTO_FREE char *dir = host_conf->is_default_podman_dir ? find_configured_dir(backend)
							       : NULL;

	if (!dir || *dir != '/' || strlen(dir) >= sizeof(path) ||
	    is_same_dir(dir, host_conf->podman_network_dir) ||
	    is_same_dir(dir, host_conf->conf_dir) || is_same_dir(dir, DEFAULT_CNI_CONF_DIR))
		return false;
	snprintf(path, sizeof(path), "%s", dir);
	host_conf->podman_network_dir = path;
	host_conf->is_default_podman_dir = false;

	return true;
}
