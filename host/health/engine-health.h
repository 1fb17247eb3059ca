/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-health - report the results of Docker's and Podman's health checks to netd
 *
 * netd lists the containers whose results count, which are the tasks of services without a check of
 * their own (netd/networks/engine-health.h).  Each is inspected about as often as its engine checks
 * it.  `heddle-docker --watch` does this for Docker, and `heddle repair --watch` for Podman,
 * both only while the host has a network that can have services.
 * Any other task is inspected once, for its image.
 *
 * A status is "starting", "healthy", "unhealthy", or "none" for a container without a check, with
 * one that the engine does not run, or that cannot be inspected twice in a row.
 *
 * netd is not root, so a key of its list that is no valid container ID is ignored.
 *
 * Source: State.Health and Config.Healthcheck in Docker's Engine API, which Podman follows.
 */
#ifndef HOST_HEALTH_ENGINE_HEALTH_H
#define HOST_HEALTH_ENGINE_HEALTH_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

struct engine_container;
struct engine_container_list;
struct host_conf;

/**
 * engine_health_get_status() - the status of one container
 * @container: from `docker inspect` or `podman inspect`; NULL: unreadable
 * @history: an object, at first empty, that the caller keeps for this container
 * @has_systemd_timers: whether systemd runs, whose timers start Podman's checks
 * @now: ms of clock_ms()
 *
 * Podman shows a check that nothing runs as "starting" forever.  That is "none" here.
 *
 * Return: a static string.
 */
const char *engine_health_get_status(const struct engine_container *container, json_t *history,
				     bool has_systemd_timers, int64_t now);

/* Whether systemd is this host's service manager: @has_timers above. */
bool engine_health_has_timers(void);

struct health_reporter {
	const char *engine;	 /* "docker" or "podman" */
	const char *netd_socket; /* NULL: the default */
	/*
	 * Inspect the containers with these IDs.  Return: a new list of those that the engine
	 * knows; NULL if it does not respond.
	 */
	struct engine_container_list *(*inspect)(const json_t *ids, const void *ctx);
	const void *ctx;
	/*
	 * netd also lists other engines' containers for this one, so a container that is missing from a
	 * response is not inspected again.  Otherwise that counts as a failure.
	 */
	bool gets_other_engines_ids;
	/* {ID: history}; NULL at first, and the caller releases it */
	json_t *history_by_container_id;
};

/**
 * health_reporter_run() - inspect the containers that are due, and report them
 * @changed_id: the ID of a container that is due in any case, or NULL
 *
 * Failures are retried by the next call.  Return: ms until that call.
 */
int health_reporter_run(struct health_reporter *h, const char *changed_id);

/*
 * Start or stop the child process that reports on root's Podman.  It ends with this process.
 * *@child: its ID; 0 while there is none
 */
void health_reporter_run_for_podman(const struct host_conf *host_conf, bool is_wanted,
				    pid_t *child);

#endif
