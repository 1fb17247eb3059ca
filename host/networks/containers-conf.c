/* SPDX-License-Identifier: GPL-2.0-or-later */
/* containers-conf - see containers-conf.h */
#include "host/networks/containers-conf.h"

#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/toml-edit.h"
#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

#define MAX_BYTES (1 << 20)

static void add_files(glob_t *files, const char *dir, const char *pattern)
{
	AUTO_FREE char *path = xasprintf("%s%s", dir, pattern);

	(void)glob(path, GLOB_BRACE | (files->gl_pathv ? GLOB_APPEND : 0), NULL, files);
}

/* By file name; for the same name, /etc comes after /usr, and the directory for root or users last. */
static int compare_drop_ins(const void *a, const void *b)
{
	const char *x = *(char *const *)a, *y = *(char *const *)b;
	const int by_name = strcmp(strrchr(x, '/'), strrchr(y, '/'));
	const int by_tree = !strstr(x, "/usr/share/") - !strstr(y, "/usr/share/");

	return by_name ?: by_tree ?: strcmp(x, y);
}

/* Adds the system's drop-in files.  Podman 6 reads four directories; earlier versions, fewer. */
static void add_drop_ins(glob_t *files, const char *root)
{
	const size_t first = files->gl_pathc;
	AUTO_FREE char *pattern =
		xasprintf("/{usr/share,etc}/containers/containers{,.%s}.conf.d/*.conf",
			  !*root && host_is_rootless() ? "rootless" : "rootful");

	add_files(files, root, pattern);
	if (files->gl_pathc > first)
		qsort(files->gl_pathv + first, files->gl_pathc - first, sizeof(char *),
		      compare_drop_ins);
}

/* In the order in which Podman reads them.  @ret: zeroed at first; free it with globfree(). */
static void list_files(const char *root, glob_t *ret)
{
	const char *only = *root ? NULL : getenv("CONTAINERS_CONF");
	const char *last = *root ? NULL : getenv("CONTAINERS_CONF_OVERRIDE");
	const char *xdg = getenv("XDG_CONFIG_HOME") ?: "";
	AUTO_FREE char *own = *xdg ? xstrdup(xdg) : xasprintf("%s/.config", getenv("HOME") ?: "");

	if (only && *only) {
		add_files(ret, only, "");
	} else {
		add_files(ret, root, "/usr/share/containers/containers.conf");
		add_files(ret, root, "/etc/containers/containers.conf");
		add_drop_ins(ret, root);
		if (!*root) {
			add_files(ret, own, "/containers/containers.conf");
			add_files(ret, own, "/containers/containers.conf.d/*.conf");
		}
	}
	if (last && *last)
		add_files(ret, last, "");
}

/* Return: as it is written, owned by the caller; NULL if the file lacks @key. */
static char *read_value(const char *path, const struct toml_key *key)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	AUTO_FREE char *text = NULL;
	char *value = NULL;
	size_t len;

	if (fd >= 0 && file_read(fd, MAX_BYTES, &text, &len) == 0)
		(void)toml_get(text, key, &value, NULL);

	return value;
}

/* @array: a TOML array, which is overwritten.  It replaces @servers unless it has {append=true}. */
static void parse_dns_servers(char *array, struct dns_servers *servers)
{
	const char *attribute = strstr(array, "append");
	char *line, *word;

	if (!attribute || !strstr(attribute, "true"))
		servers->n = 0;
	while ((line = strsep(&array, "\n"))) {
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, "\"'"))) {
			struct ip_addr ip;

			if (ip_parse(word, &ip) == 0)
				(void)dns_servers_add_text(servers, word, NULL);
		}
	}
}

char *containers_conf_get_dns_servers(const char *root, struct dns_servers *ret)
{
	static const struct toml_key key = { { "containers", "dns_servers" }, 2 };
	AUTO(globfree) glob_t files = { 0 };
	const char *file = NULL;

	list_files(root, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		AUTO_FREE char *value = read_value(files.gl_pathv[i], &key);

		if (!value)
			continue;
		parse_dns_servers(value, ret);
		file = files.gl_pathv[i];
	}

	return file && ret->n > 0 ? xstrdup(file) : NULL;
}

char *containers_conf_find_subnet_pools(const char *root)
{
	static const struct toml_key array = { { "network", "default_subnet_pools" }, 2 };
	static const struct toml_key tables = { { "network", "default_subnet_pools", "base" }, 3 };
	AUTO_FREE char *own = xasprintf("%s" POOLS_FILE, root);
	AUTO(globfree) glob_t files = { 0 };

	if (access(own, F_OK) == 0)
		return NULL;
	list_files(root, &files);
	for (size_t i = files.gl_pathc; i-- > 0;) {
		const char *file = files.gl_pathv[i];
		AUTO_FREE char *value = read_value(file, &array) ?: read_value(file, &tables);

		if (value)
			return strchr(value, '/') ? xstrdup(file) : NULL;
	}

	return NULL;
}
