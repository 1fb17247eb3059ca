/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-sync - mirror networks into the engines that read no CNI files
 *
 * Docker and Podman 5 keep lists of their own.  Each gets an entry with the option network=NAME, by
 * which its heddle driver attaches containers to the network (docker-mirror.h, podman-mirror.h).  An
 * engine that is not installed, or does not answer, is no error.
 */
#ifndef NETWORKS_ENGINE_SYNC_H
#define NETWORKS_ENGINE_SYNC_H

#include <jansson.h>

struct host_conf;
struct err;
struct network;

/* Register a new network with the engines. Warns if one of them rejects it. */
void engines_register_network(const struct host_conf *host_conf, const struct network *net);

/* Unregister removed networks. @names: an array of strings */
void engines_unregister_networks(const struct host_conf *host_conf, const json_t *names);

/* Reconcile the lists of both engines with the store.  Return: as docker_mirror_sync_networks(). */
int engines_sync_networks(const struct host_conf *host_conf, struct err *e);

#endif
