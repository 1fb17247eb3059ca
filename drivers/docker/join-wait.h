/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * join-wait - after a Join, watch the container's namespace until dockerd has configured it
 *
 * Up to Docker 27 the namespace is created after Join, and no call follows, so this wait races the container's first
 * instruction with the resolver and the routes.  (Until the guards are in place, gwbridge-closure.h and hidden-gateway.h stand in.)
 * It therefore never calls dockerd's API, which blocks during the
 * container's start, and at boot during that of all containers.  A child process does that.
 */
#ifndef DOCKER_JOIN_WAIT_H
#define DOCKER_JOIN_WAIT_H

#include <stdint.h>

struct docker_endpoint;
struct driver;

#define JOIN_WAIT_EAGER_MS     2000 /* most starts take less; a wait polls less often afterwards */
#define JOIN_WAIT_MAX_PAUSE_MS 1000

/* Sleep between two polls.  @ms: how long the wait has slept so far.  Return: the same afterwards. */
int64_t join_wait_pause(int64_t ms, int eager_pause_ms, int max_pause_ms);

/**
 * join_wait_for_sandbox() - wait until the endpoint's interface is configured, or its container runs
 * @had_netns_at_join:	the namespace existed before Join was answered.  The routes are then left to EndpointOperInfo,
 *			or to the pass after `docker inspect`
 *
 * Return: the namespace, owned by the caller; a negative errno if the endpoint or the namespace is gone, or cannot be entered.
 */
int join_wait_for_sandbox(const struct driver *d, const struct docker_endpoint *record,
			  bool had_netns_at_join);

#endif
