/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-pending - starts and teardowns of Docker's containers that the driver has not finished
 *
 * dockerd repeats none of its calls.  `heddle-docker --watch` tries these again, and doctor names them.
 */
#ifndef REPAIR_DOCKER_PENDING_H
#define REPAIR_DOCKER_PENDING_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct docker_endpoint;

/* The key in a sandbox's state: {STEP: its last error, or "" if it has not run to its end yet}. */
#define SANDBOX_PENDING "pending"

/*
 * Return: the states of the sandboxes with pending steps, on which no Join is still working; an array, owned by the caller.
 * @n_busy: gets the number of those with such a Join; may be NULL
 */
json_t *docker_pending_list_starts(size_t *n_busy);

/* Whether the endpoint has joined, so that dockerd has stored it, but its interface is in no container now. */
bool docker_pending_may_need_teardown(const struct docker_endpoint *record);

/* Whether dockerd's description of a @network has the endpoint @id. */
bool docker_pending_is_listed(const json_t *network, const char *id);

#endif
