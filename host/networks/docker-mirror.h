/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-mirror - keep an entry for each network in dockerd's list of networks
 *
 * An entry is either the one of `docker network create -d heddle`, or a mirror: one that heddle has
 * created, with the label heddle.network.  Docker starts a container by the ID of its entry, and
 * entries cannot be changed.  So a mirror is replaced only if its subnets or `internal` are wrong,
 * and only while no container, running or stopped, refers to it.  Stopped containers do not count if
 * the network has none of the mirror's subnets, because they cannot start on it anyway.
 */
#ifndef NETWORKS_DOCKER_MIRROR_H
#define NETWORKS_DOCKER_MIRROR_H

#include <jansson.h>

#include "lib/network/obstacle.h"

struct host_conf;
struct engine_network;
struct err;
struct network;
struct store;

/* Other tools' networks get no entry, nor does a macvlan with DHCP: Docker needs a subnet. */
bool docker_mirror_is_possible(const struct network *net);

/* Create the entry, unless it exists.  Warns if Docker refuses.  Do not hold store_lock(). */
void docker_mirror_add_network(const struct host_conf *host_conf, const struct network *net);

/* Delete the entries of removed networks.  @names: an array of strings */
void docker_mirror_remove_networks(const struct host_conf *host_conf, const json_t *names);

/**
 * docker_mirror_find_obstacle() - whether an entry of dockerd's list is outdated, or has a cluster network's name
 * @ret: receives the affected network of @s, unless the result is OBSTACLE_NONE
 */
enum obstacle docker_mirror_find_obstacle(const struct host_conf *host_conf, const struct store *s,
					  const struct engine_network *entry,
					  const struct network **ret);

/*
 * Reconcile all entries, and report the remaining obstacles to netd.
 * Return: 1 if an outdated entry stays; otherwise 0, or as store_load().
 */
int docker_mirror_sync_networks(const struct host_conf *host_conf, struct err *e);

/* Return: 0 if Docker is served on this host; -EPERM if netd.conf has "docker-socket = off"; -EILSEQ if that file is not UTF-8. */
int docker_mirror_check_enabled(struct err *e);

#endif
