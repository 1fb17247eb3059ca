/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * well-known-paths - the paths and file names that several parts of heddle must agree on
 *
 * A path that belongs to one module is in that module's header, and Docker's are in lib/docker.  The
 * units in init/ and the packages in debian/ spell some of these, too.
 */
#ifndef WELL_KNOWN_PATHS_H
#define WELL_KNOWN_PATHS_H

/* ---- heddle ---- */

#define HEDDLE_RUN_DIR	 "/run/heddle" /* owned by netd's user; netd's default run-dir */
#define NETD_SOCKET_NAME "netd.sock"   /* the control socket, in netd's run-dir */
#define NETD_CONF_FILE	 "/etc/heddle/netd.conf"

#define DEFAULT_HEDDLE_STATE_DIR "/var/lib/heddle"
#define NETD_DATA_SUBDIR	 "netd" /* of the state directory: netd's default data-dir */
#define DOCKER_IDS_SUBDIR  "docker"  /* of the state directory; see host/networks/docker-id-map.h */
#define DOCKER_IDS_ADOPTED "adopted" /* the one symlink in it that is not named after an ID */

#define FIREWALLD_HELPER "heddle-firewalld" /* a program beside the plugins */

/* A file that is about to be renamed, in a directory that others read.  %d: the writer's PID. */
#define TEMP_FILE_FORMAT ".heddle-%d.tmp"

/* ---- CNI ---- */

#define DEFAULT_CNI_CONF_DIR "/etc/cni/net.d"

/* The file of the network @name, a string literal, in the config directory.  It sorts last. */
#define NETWORK_FILE_PREFIX	"zz-heddle-"
#define NETWORK_FILE_NAME(name) NETWORK_FILE_PREFIX name ".conflist"

#define DEFAULT_CNI_CACHE_DIR "/var/lib/cni"
#define CNI_RESULTS_SUBDIR    "results"	 /* of the cache directory: libcni's cached results */
#define CNI_LEASES_SUBDIR     "networks" /* of the cache directory: each network's leases */
#define DEFAULT_LEASE_DIR     DEFAULT_CNI_CACHE_DIR "/" CNI_LEASES_SUBDIR /* host-local's dataDir */

#define CNI_RUN_DIR "/run/cni" /* the plugins' locks and records */

/* ---- Podman ---- */

#define PODMAN_NETWORK_DIR  "/etc/containers/networks"
#define PODMAN_RUN_DIR	    "/run/libpod"
#define PODMAN_STORAGE_CONF "/etc/containers/storage.conf"
#define PODMAN_STORAGE_DIR  "/var/lib/containers/storage"

/* Initializes an array with the default netavark_plugin_dirs.  Source: containers.conf(5). */
#define NETAVARK_PLUGIN_DIRS                                                                       \
	{ "/usr/local/libexec/netavark", "/usr/libexec/netavark", "/usr/local/lib/netavark",       \
	  "/usr/lib/netavark" }

/* ---- the system ---- */

/* PATH for a program that an engine starts without one. */
#define DEFAULT_EXEC_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

#define HOST_RESOLV_CONF   "/etc/resolv.conf"
#define MACHINE_ID_FILE	   "/etc/machine-id"
#define NAMED_NETNS_DIR	   "/run/netns" /* Source: ip-netns(8), as is the next */
#define NETNS_ETC_DIR	   "/etc/netns"
#define SYSTEMD_BOOTED_DIR "/run/systemd/system" /* exists if systemd is init: sd_booted(3) */

/* The servers that systemd-resolved forwards to.  Source: systemd-resolved.service(8). */
#define RESOLVED_UPLINK_CONF "/run/systemd/resolve/resolv.conf"

#endif
