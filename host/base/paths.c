/* SPDX-License-Identifier: GPL-2.0-or-later */
/* paths - see paths.h */
#include "host/base/paths.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/build-id.h"
#include "lib/base/cleanup.h"
#include "lib/base/subprocess.h"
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
bool host_is_in_podman_userns(void)
{
	return getenv("_CONTAINERS_ROOTLESS_UID");
}

bool host_is_rootless(void)
{
	return geteuid() != 0 || host_is_in_podman_userns();
}

/* ---- plugins ------------------------------------------------------------- */

/* Whether this executable is in a directory of heddle's plugins.  iproute2 has a `bridge` too. */
static bool is_beside_plugins(void)
{
	char path[PATH_MAX];
	AUTO_FD int fd = -1;

	if (sibling_program_path("bridge", path, NULL) == 0)
		fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && is_heddle_binary(fd);
}

/* Resolves @relative against the directory of this executable.  False if it does not exist. */
static bool resolve_from_executable(const char *relative, char ret[PATH_MAX])
{
	char path[PATH_MAX];

	return sibling_program_path(relative, path, NULL) == 0 && realpath(path, ret);
}

/* Finds the directory of the plugins that were installed with this executable. */
static bool find_own_plugin_dir(char ret[PATH_MAX])
{
	static const char *const links[] = {
		"../lib/heddle/plugins",    /* for PREFIX/bin/heddle */
		"../heddle/plugins",	    /* for PREFIX/lib/netavark/heddle */
		"../../lib/heddle/plugins", /* for PREFIX/libexec/netavark/heddle */
	};

	if (is_beside_plugins())
		return resolve_from_executable(".", ret);
	for (size_t i = 0; i < ARRAY_SIZE(links); i++)
		if (resolve_from_executable(links[i], ret))
			return true;

	return false;
}

/* Returns the engines' directories, after that of this executable's own plugins. */
static const char *default_plugin_path(void)
{
	static char path[PATH_MAX + sizeof(":" DEFAULT_CNI_PLUGIN_PATH)];
	const char *dir = DEFAULT_CNI_PLUGIN_PATH;
	char own_dir[PATH_MAX];

	if (!find_own_plugin_dir(own_dir))
		return DEFAULT_CNI_PLUGIN_PATH;

	snprintf(path, sizeof(path), "%s", own_dir);
	while (*dir) {
		const size_t len = strcspn(dir, ":");

		if (strlen(own_dir) != len || strncmp(dir, own_dir, len) != 0)
			text_append(path, sizeof(path), ":", "%.*s", (int)len, dir);
		dir += len + (dir[len] == ':');
	}

	return path;
}

/* ---- Podman's networks --------------------------------------------------- */

const char *host_default_graph_root(void)
{
	static char path[PATH_MAX];
	const char *data = getenv_or("XDG_DATA_HOME", ""), *home = getenv_or("HOME", "");

	if (!host_is_rootless())
		return PODMAN_STORAGE_DIR;
	snprintf(path, sizeof(path), "%s%s/containers/storage", *data ? data : home,
		 *data ? "" : "/.local/share");

	return path;
}

/*
 * Rootless networks are under the user's graph root. Source: containers/common,
 * libnetwork/netavark.
 */
static const char *default_podman_dir(void)
{
	static char path[PATH_MAX + sizeof("/networks")];

	if (!host_is_rootless())
		return PODMAN_NETWORK_DIR;
	snprintf(path, sizeof(path), "%s/networks", host_default_graph_root());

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

void host_conf_init(struct host_conf *ret)
{
	const char *nearest_dir = access(DEFAULT_CNI_CACHE_DIR, F_OK) == 0 ? DEFAULT_CNI_CACHE_DIR
									   : "/var/lib";

	*ret = (struct host_conf){
		.conf_dir = getenv_or("NETCONFPATH", DEFAULT_CNI_CONF_DIR),
		.podman_network_dir = default_podman_dir(),
		.is_default_podman_dir = true,
		.state_dir = DEFAULT_HEDDLE_STATE_DIR,
		.cache_dir = DEFAULT_CNI_CACHE_DIR,
		.plugin_path = getenv_or("CNI_PATH", default_plugin_path()),
		.is_default_plugin_path = !*getenv_or("CNI_PATH", ""),
		.netd_socket = getenv_or("HEDDLE_NETD_SOCKET", NETD_SOCKET),
	};
	/*
	 * Rootless Podman mounts private directories over /run and, with CNI, over /var/lib/cni or
	 * its nearest existing parent.
	 */
	if (host_is_in_podman_userns() && access(nearest_dir, W_OK) < 0)
		ret->cache_dir = ROOTLESS_CACHE;
}
