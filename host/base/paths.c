/* SPDX-License-Identifier: GPL-2.0-or-later */
/* paths - see paths.h */
#include "host/base/paths.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/netd-client.h"

#define ROOTLESS_CACHE "/run/heddle/cni"

static const char *getenv_or(const char *name, const char *fallback)
{
	const char *value = getenv(name);

	return value && value[0] != '\0' ? value : fallback;
}

/* Rootless Podman sets this variable in its user namespace, where the UID is 0. */
static bool is_in_podman_userns(void)
{
	return getenv("_CONTAINERS_ROOTLESS_UID");
}

bool host_is_rootless(void)
{
	return geteuid() != 0 || is_in_podman_userns();
}

/* ---- plugins ------------------------------------------------------------- */

/* The target of the plugin symlink next to this executable, if any, comes first. */
static const char *default_plugin_path(void)
{
	static const char *const links[] = {
		"../lib/heddle/plugins", /* for PREFIX/bin/heddle */
		"../heddle/plugins",	 /* for PREFIX/lib/netavark/heddle */
	};
	static char path[PATH_MAX + sizeof(":" DEFAULT_CNI_PLUGIN_PATH)];
	char program[PATH_MAX], link[PATH_MAX + 32], own[PATH_MAX];
	const ssize_t n = readlink("/proc/self/exe", program, sizeof(program) - 1);
	const char *dir = DEFAULT_CNI_PLUGIN_PATH;
	bool found = false;
	char *slash;

	program[n > 0 ? n : 0] = '\0';
	slash = strrchr(program, '/');
	if (slash)
		*slash = '\0';
	for (size_t i = 0; slash && !found && i < sizeof(links) / sizeof(links[0]); i++) {
		snprintf(link, sizeof(link), "%s/%s", program, links[i]);
		found = realpath(link, own);
	}
	if (!found)
		return DEFAULT_CNI_PLUGIN_PATH;

	snprintf(path, sizeof(path), "%s", own);
	while (*dir) {
		const size_t len = strcspn(dir, ":");

		if (strlen(own) != len || strncmp(dir, own, len) != 0)
			text_append(path, sizeof(path), ":", "%.*s", (int)len, dir);
		dir += len + (dir[len] == ':');
	}

	return path;
}

/* ---- Podman's networks --------------------------------------------------- */

/*
 * Rootless networks are under the user's graph root. Source: containers/common,
 * libnetwork/netavark.
 */
static const char *default_podman_dir(void)
{
	static char path[PATH_MAX];
	const char *data = getenv_or("XDG_DATA_HOME", ""), *home = getenv_or("HOME", "");

	if (!host_is_rootless())
		return PODMAN_NETWORK_DIR;
	snprintf(path, sizeof(path), "%s%s/containers/storage/networks", *data ? data : home,
		 *data ? "" : "/.local/share");

	return path;
}

const char *host_user_conf_dir(void)
{
	static char path[PATH_MAX];
	const char *config = getenv_or("XDG_CONFIG_HOME", ""), *home = getenv_or("HOME", "");

	snprintf(path, sizeof(path), "%s%s/cni/net.d", *config ? config : home,
		 *config ? "" : "/.config");

	return getenv_or("NETCONFPATH", path);
}

void host_paths_init(struct host_paths *ret)
{
	const char *above = access(DEFAULT_CNI_CACHE_DIR, F_OK) == 0 ? DEFAULT_CNI_CACHE_DIR
								     : "/var/lib";

	*ret = (struct host_paths){
		.conf_dir = getenv_or("NETCONFPATH", DEFAULT_CNI_CONF_DIR),
		.podman_dir = default_podman_dir(),
		.state_dir = DEFAULT_HEDDLE_STATE_DIR,
		.cache_dir = DEFAULT_CNI_CACHE_DIR,
		.plugin_path = getenv_or("CNI_PATH", default_plugin_path()),
		.default_plugins = !*getenv_or("CNI_PATH", ""),
		.netd_socket = getenv_or("HEDDLE_NETD_SOCKET", NETD_SOCKET),
	};
	/*
	 * Rootless Podman mounts private directories over /run and, with CNI, over /var/lib/cni or
	 * its nearest existing parent.
	 */
	if (is_in_podman_userns() && access(above, W_OK) < 0)
		ret->cache_dir = ROOTLESS_CACHE;
}
