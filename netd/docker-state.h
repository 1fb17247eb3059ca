/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-state - read what heddle-docker has recorded about Docker's networks and endpoints */
#ifndef NETD_DOCKER_STATE_H
#define NETD_DOCKER_STATE_H

#include <jansson.h>

/**
 * docker_state_read_networks() - Docker's networks that map to a network of this host
 * @conf_dir:	the CNI config directory
 *
 * Return: {Docker's ID: its row of "docker.list"}, owned by the caller.  The row of the entry that
 * created its network also has "file", the conflist, and "ownsBridge".
 */
json_t *docker_state_read_networks(const char *conf_dir);

#endif
