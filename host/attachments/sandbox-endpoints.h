/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sandbox-endpoints - the endpoints of one Docker container, by the state that heddle-docker keeps for its sandbox
 *
 * A sandbox is dockerd's name for a container's network namespace, and @path below is its SandboxKey.
 * lib/docker/sandbox-state.h describes the state.
 */
#ifndef ATTACHMENTS_SANDBOX_ENDPOINTS_H
#define ATTACHMENTS_SANDBOX_ENDPOINTS_H

struct docker_endpoint_list;
struct sandbox_state;

/*
 * Whether @path is a namespace neither on the host nor for dockerd; false in doubt.  Up to Docker 27 that is also so
 * while the container starts.
 */
bool sandbox_is_gone(const char *path);

/* Append the records of a sandbox's endpoints to @list. */
void sandbox_load_endpoints(const char *path, struct docker_endpoint_list *list);

/* The same, with its @state. */
void sandbox_load_listed_endpoints(const char *path, const struct sandbox_state *state,
				   struct docker_endpoint_list *list);

/* The same, by reading the records of all endpoints of the host. */
void sandbox_search_endpoints(const char *path, struct docker_endpoint_list *list);

#endif
