/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-mirror - keep an entry for each network in dockerd's list of networks
 *
 * An entry is either the one of `docker network create -d heddle`, or a mirror: one that heddle has
 * created, with the label heddle.network.  Docker starts a container by the ID of its entry, and
 * entries cannot be changed.  So a mirror is replaced only if its subnets or `internal` are wrong,
 * and only while no container, running or stopped, refers to it.
 */
#ifndef NETWORKS_DOCKER_MIRROR_H
#define NETWORKS_DOCKER_MIRROR_H

#include <jansson.h>
#include <stdbool.h>

struct host_paths;
struct err;
struct network;

/* Other tools' networks get no entry, nor does a macvlan with DHCP: Docker needs a subnet. */
bool docker_mirror_is_possible(const struct network *net);

/* Create the entry, unless it exists.  Warns if Docker refuses.  Do not hold store_lock(). */
void docker_mirror_add_network(const struct host_paths *env, const struct network *net);

/* Delete the entries of removed networks.  @names: an array of strings */
void docker_mirror_remove_networks(const struct host_paths *env, const json_t *names);

/* Reconcile all entries.  Return: 0, or as store_load(). */
int docker_mirror_sync_networks(const struct host_paths *env, struct err *e);

/* Whether netd.conf has "docker-socket = off": Docker is then not served on this host. */
bool docker_mirror_is_disabled(void);

#endif
