/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replica-drain - drain tasks for `service scale` and `service update`, so that it can be undone
 *
 * netd does not know who has drained a container.  The empty file STATE-DIR/services/.drained.NAME
 * therefore marks a drain as temporary: after a failure or an interruption, only those are ended.
 * `service drain` deletes the marker, which needs no lock, so it also counts during an update.
 */
#ifndef SERVICES_REPLICA_DRAIN_H
#define SERVICES_REPLICA_DRAIN_H

#include <jansson.h>

struct drain_limit;
struct err;
struct host_conf;

/**
 * replica_drain_tasks() - drain local tasks temporarily and all at once, and wait for them
 * @service_id: their service
 * @names: an array; a task that is draining already is only waited for
 * @limit: for all tasks together; its deadline is set here
 *
 * Warns of a task that does not drain.  Return: 0; -ECANCELED; or the errno of writing a marker.
 */
int replica_drain_tasks(const struct host_conf *host_conf, const char *service_id,
			const json_t *names, struct drain_limit *limit, struct err *e);

/*
 * Drain a container on all its networks, so that no later scale or update ends the drain.  It keeps
 * its UDP flows.  @wait_s, Return: as service_drain_on_network()
 */
int replica_drain_permanently(const struct host_conf *host_conf, const char *ref,
			      unsigned int wait_s, struct err *e);

/* Return: this node's "cluster" in netd's status, as a new reference; or NULL. */
json_t *replica_drain_fetch_node(const struct host_conf *host_conf);

/* Whether the user has drained this task.  On a drained node, that is unknown and counts as false. */
bool replica_drain_is_permanent(const struct host_conf *host_conf, const char *service_id,
				const char *name);
bool replica_drain_is_temporary(const struct host_conf *host_conf, const char *name);

/* Let the container with this name start as temporarily drained.  Return: 0 or a negative errno. */
int replica_drain_hold(const struct host_conf *host_conf, const char *name, struct err *e);

/* End the hold and a temporary drain.  Return: 0, even if the container is gone; or netd's error. */
int replica_drain_release(const struct host_conf *host_conf, const char *name, struct err *e);

/* Delete the marker, and leave the container as it is. */
void replica_drain_unmark(const struct host_conf *host_conf, const char *name);

#endif
