/* SPDX-License-Identifier: GPL-2.0-or-later */
/* draft-conf-dir - see draft-conf-dir.h */
#include "host/networks/draft-conf-dir.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host/networks/store.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/well-known-paths.h"

/* The directories that engines of this host read; NULL: not set. */
struct host_dirs {
	const char *list[4];
	char netd_dir[PATH_MAX];
};

static const char *read_netd_cni_conf_dir(char ret[PATH_MAX])
{
	FILE *f = fopen(NETD_CONF_FILE, "re");
	char line[PATH_MAX];
	size_t len;

	*ret = '\0';
	while (f && !*ret && fgets(line, sizeof(line), f))
		(void)!sscanf(line, " cni-conf-dir = %4095[^\n]", ret);
	if (f)
		fclose(f);
	for (len = strlen(ret); len > 0 && isspace((unsigned char)ret[len - 1]); len--)
		ret[len - 1] = '\0';

	return len > 0 ? ret : NULL;
}

static void list_host_cni_conf_dirs(struct host_dirs *dirs)
{
	const char *variable = getenv("NETCONFPATH");

	dirs->list[0] = DEFAULT_CNI_CONF_DIR;
	dirs->list[1] = variable && *variable ? variable : NULL;
	dirs->list[2] = host_is_rootless() ? host_user_conf_dir() : NULL;
	dirs->list[3] = read_netd_cni_conf_dir(dirs->netd_dir);
}

static bool is_same_dir(const char *a, const char *b)
{
	struct stat x, y;

	return strcmp(a, b) == 0 || (stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev &&
				     x.st_ino == y.st_ino);
}

bool is_draft_conf_dir(const struct host_conf *host_conf)
{
	struct host_dirs dirs;

	list_host_cni_conf_dirs(&dirs);
	for (size_t i = 0; i < ARRAY_SIZE(dirs.list); i++)
		if (dirs.list[i] && is_same_dir(dirs.list[i], host_conf->conf_dir))
			return false;

	return true;
}

static bool dir_has_same_name_or_bridge(const struct host_conf *host_conf, const char *dir,
					const struct network *net)
{
	AUTO(store_clear) struct store s = { 0 };
	struct host_conf dir_env = *host_conf;

	dir_env.conf_dir = dir;
	if (store_load_skip_bridge_subnet(&dir_env, &s, NULL) < 0)
		return true;
	for (const struct network *other = s.networks; other < s.networks + s.n_networks; other++) {
		/* Podman's networks and templates are in the store of every directory. */
		if (other->conflist_path && net->conflist_path &&
		    strcmp(other->conflist_path, net->conflist_path) == 0)
			continue;
		if ((net->name && strcmp(other->name, net->name) == 0) ||
		    (other->bridge_or_parent && net->bridge_or_parent &&
		     strcmp(other->bridge_or_parent, net->bridge_or_parent) == 0))
			return true;
	}

	return false;
}

bool draft_network_is_shadowed(const struct host_conf *host_conf, const struct network *net)
{
	struct host_dirs dirs;

	if (!is_draft_conf_dir(host_conf))
		return false;
	list_host_cni_conf_dirs(&dirs);
	for (size_t i = 0; i < ARRAY_SIZE(dirs.list); i++)
		if (dirs.list[i] && dir_has_same_name_or_bridge(host_conf, dirs.list[i], net))
			return true;

	return false;
}

bool draft_is_host_bridge(const struct host_conf *host_conf, char *bridge)
{
	return draft_network_is_shadowed(host_conf,
					 &(struct network){ .bridge_or_parent = bridge });
}
