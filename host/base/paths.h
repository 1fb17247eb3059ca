/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Default directories and sockets of heddle's programs.
 *
 * NETCONFPATH, CNI_PATH and HEDDLE_NETD_SOCKET override the defaults. The plugin path starts with
 * the plugins that were installed with the program, followed by the engines' directories.
 * heddle-docker and heddle-users have them in their own directory; the command and the netavark
 * plugin follow the symlink PREFIX/lib/heddle/plugins.
 */
#ifndef HOST_PATHS_H
#define HOST_PATHS_H

#include "lib/cni/plugin-env.h"

/* The other default directories are in lib/base/well-known-paths.h. */
#define DEFAULT_CNI_PLUGIN_PATH                                                                    \
	"/usr/local/libexec/cni:/usr/libexec/cni:/usr/local/lib/cni:/usr/lib/cni:/opt/cni/bin"

/* Paths and global options. All strings are borrowed. */
struct host_conf {
	const char *conf_dir;		/* networks: --cni-conf-dir */
	const char *podman_network_dir; /* Podman's own networks: --podman-conf-dir; NULL: none */
	/* podman_network_dir is the default, which Podman's files may override */
	bool is_default_podman_dir;
	const char *state_dir;	     /* ours: --state-dir */
	const char *cache_dir;	     /* libcni's cache; only results/ is used */
	const char *plugin_path;     /* colon-separated: --cni-plugin-path, CNI_PATH or default */
	bool is_default_plugin_path; /* plugin_path is the default */
	const char *netd_socket;     /* --netd-socket, HEDDLE_NETD_SOCKET, or netd's own */
	bool json_output;	     /* --json */
	/* Passed to every plugin of a chain. A caller that needs a parameter sets it in a copy. */
	struct plugin_env plugin_env;
};

/* Fill @ret from the environment and the defaults. The strings stay valid until exit. */
void host_conf_init(struct host_conf *ret);

/* Whether this process runs in rootless Podman's user namespace, as under `podman unshare`. */
bool host_is_in_podman_userns(void);

/* Whether this process is unprivileged, or runs in rootless Podman's user namespace. */
bool host_is_rootless(void);

/* This user's graph root of Podman, unless storage.conf moves it. */
const char *host_default_graph_root(void);

/* The user's own CNI config directory: NETCONFPATH, or ~/.config/cni/net.d. */
const char *host_user_conf_dir(void);

#endif
