/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-pending - starts and teardowns of Docker's containers that the driver has not finished
 *
 * dockerd repeats none of its calls.  `heddle-docker --watch` tries these again, and doctor names them.
 */
#ifndef REPAIR_DOCKER_PENDING_H
#define REPAIR_DOCKER_PENDING_H

#include <stddef.h>

struct docker_endpoint;
struct sandbox_state;

/* The sandboxes with pending steps. */
struct pending_starts {
	struct sandbox_state *states; /* of those on which no Join is still working */
	size_t count;
	size_t n_still_joining; /* the number of the others */
};

/* Read all sandboxes' states.  docker_pending_clear_starts() frees the result. */
struct pending_starts docker_pending_list_starts(void);
void docker_pending_clear_starts(struct pending_starts *starts);

/* Whether the endpoint has joined, so that dockerd has stored it, but its interface is in no container now. */
bool docker_pending_may_need_teardown(const struct docker_endpoint *record);

#endif
