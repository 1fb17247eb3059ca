/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * obstacle - what keeps one host's containers from using a cluster network as it is defined
 *
 * Only that host's administrator can remove an obstacle.  netd finds those in the CNI config
 * directory, and root's watchers find those in the engines.  netd gossips all of them
 * (netd/networks/obstacle-reports.c).
 */
#ifndef NETWORK_OBSTACLE_H
#define NETWORK_OBSTACLE_H

/* Named locks (lock.h).  While an engine's watcher holds one, netd expects its reports. */
#define OBSTACLE_DOCKER_LOCK "obstacles in Docker"
#define OBSTACLE_PODMAN_LOCK "obstacles in Podman"
#define OBSTACLE_LOCK_MS     1000 /* netd holds them for an instant, to test them */

/* These values are gossiped as bit numbers in a byte, so they must not change. */
enum obstacle {
	OBSTACLE_NONE,
	OBSTACLE_LOCAL_NAME,	      /* a local network's conflist has the name */
	OBSTACLE_PODMAN_NAME,	      /* another network of Podman has the name */
	OBSTACLE_DOCKER_NAME,	      /* another network of Docker has the name */
	OBSTACLE_DOCKER_LACKS_SUBNET, /* Docker's entry lacks a subnet of the network */
	OBSTACLE_DOCKER_INTERNAL,     /* Docker's entry is internal, and the network is not */
	OBSTACLE_DOCKER_OLD_SUBNET,   /* Docker's entry has a subnet that the network lacks */
	N_OBSTACLES,
};

/* Return: its constant name in JSON. */
const char *obstacle_get_name(enum obstacle obstacle);

/* Return: the obstacle called @name; OBSTACLE_NONE also for an unknown name. */
enum obstacle obstacle_parse(const char *name);

/* Return: a constant clause with cause and effect, which follows "network NAME on node NODE: ". */
const char *obstacle_describe(enum obstacle obstacle);

#endif
