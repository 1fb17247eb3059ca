/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * swarm-names - the DNS names that a Swarm task has from its service
 *
 * dockerd shows them only in labels, and a container's labels include those of its image.  So each
 * label needs a confirmation that no image can give.
 */
#ifndef DOCKER_SWARM_NAMES_H
#define DOCKER_SWARM_NAMES_H

#include <jansson.h>

struct engine_container;

/**
 * swarm_names_add() - append the name of a task's service, and for STACK_SERVICE also SERVICE
 * @dockerd_socket: the path of its socket; the image of a stack's task is inspected there
 * @container: the response to `docker inspect`; nothing is appended unless it is a task
 * @names: an array
 */
void swarm_names_add(const char *dockerd_socket, const struct engine_container *container,
		     json_t *names);

#endif
