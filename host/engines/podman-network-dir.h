/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-network-dir - find Podman's networks if its configuration has moved them
 *
 * With netavark, they are in network_config_dir of containers.conf.  Without that key, a rootless user's are in
 * the directory "networks" of their graph root, which storage.conf may move.  With the backend CNI, the same
 * key names the directory of the conflists, and is ignored here.
 *
 * Source: containers.conf(5), containers-storage.conf(5).
 */
#ifndef ENGINES_PODMAN_NETWORK_DIR_H
#define ENGINES_PODMAN_NETWORK_DIR_H

struct host_conf;

enum podman_backend {
	PODMAN_BACKEND_CONFIGURED, /* whichever Podman's files name */
	PODMAN_BACKEND_NETAVARK,   /* for the driver, which only netavark runs */
};

/**
 * podman_network_dir_update() - set @host_conf->podman_dir to the directory that this user's Podman uses
 *
 * A directory that the user has given stays, and so does the default if Podman's directory is also that
 * of the CNI configs: other runtimes would take the files that heddle writes for Podman for theirs.  The
 * new string is valid until exit.  Reading Podman's files takes some dozens of system calls.
 *
 * Return: whether @host_conf has changed.
 */
bool podman_network_dir_update(struct host_conf *host_conf, enum podman_backend backend);

/* Whether Podman's files name the backend CNI.  This does not run Podman. */
bool podman_is_backend_cni(void);

#endif
