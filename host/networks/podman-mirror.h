/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-mirror - keep a file for each network in the directory of Podman 5
 *
 *	PODMANDIR/NAME.json		a mirror: heddle's network ID, and the option network=NAME
 *	STATEDIR/podman/NAME.json	a copy of a network that `podman network create` made
 *
 * `podman network rm` and prune delete the file without calling a driver.  So a mirror is written
 * again, and Podman's own network is restored from its copy while another engine's containers need it.
 * Nothing is written for a rootless Podman, or where heddle's driver is not installed.
 */
#ifndef NETWORKS_PODMAN_MIRROR_H
#define NETWORKS_PODMAN_MIRROR_H

#include <jansson.h>

struct host_conf;
struct err;
struct network;

/* Return: the file of Podman's network @name in @dir, owned by the caller; NULL if it cannot be read. */
json_t *podman_mirror_load_file(const char *dir, const char *name);

/* Whether heddle has written Podman's network @doc as a mirror.  @doc: may be NULL */
bool podman_mirror_is_mirror(const json_t *doc);

/* Write the mirror, unless Podman has a network of its own by that name. */
void podman_mirror_add_network(const struct host_conf *host_conf, const struct network *net);

/* Delete the mirror of a removed network. */
void podman_mirror_remove_network(const struct host_conf *host_conf, const char *name);

/* Delete the copy of Podman's network @name, under store_lock(), so that its removal is final. */
void podman_mirror_delete_backup(const struct host_conf *host_conf, const char *name);

/* Whether the name of @net means another network to Podman. */
bool podman_mirror_is_name_taken(const struct host_conf *host_conf, const struct network *net);

/* Reconcile all files.  Return: 0, or as store_lock() and store_load(). */
int podman_mirror_sync_networks(const struct host_conf *host_conf, struct err *e);

/*
 * Start a process that reconciles after each change in the two directories, and reports obstacles to
 * netd.  It ends with this one.
 */
void podman_mirror_start_watch(const struct host_conf *host_conf);

#endif
