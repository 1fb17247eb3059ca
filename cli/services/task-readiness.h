/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * task-readiness - decide whether the new tasks of a rolling update are ready, and stay healthy
 *
 * A task fails if it exits, restarts or becomes unhealthy.
 *
 * The first of these that applies decides whether it is ready:
 * the service's health check; the engine's; whether the
 * task listens on the targets of the service's published ports; whether it listens on any port, if
 * the task that it replaces did.
 */
#ifndef SERVICES_TASK_READINESS_H
#define SERVICES_TASK_READINESS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct err;
struct host_conf;
struct replica_service;

enum task_readiness {
	TASK_READY,
	TASK_AWAITS_CHECK, /* which ends by itself, as healthy or unhealthy */
	TASK_AWAITS_PORT,
};

/* The tasks that an update watches.  @state_by_task and @failed_names are NULL at first. */
struct task_watch {
	const struct replica_service *service;
	const struct host_conf *host_conf;
	const char *service_id;
	bool must_listen_on_any_port; /* even if the service publishes no port */
	int64_t old_task_started_us;  /* the label heddle.started of the task to replace, or 0 */
	json_t *state_by_task;	      /* {name: what earlier looks have found} */
	json_t *failed_names;	      /* an array of names */
};

/*
 * Watch a task.  @is_established: the task replaces no other, so that its earlier restarts and its
 * ports do not count, and it is never added to @w->failed_names
 */
void task_watch_add(struct task_watch *w, const char *name, bool is_established);
void task_watch_clear(struct task_watch *w);

/**
 * task_watch_check() - look at all watched tasks once
 *
 * Return: enum task_readiness of a task that has not been ready yet, with what it waits for in @e;
 * -EIO if tasks have failed, which are added to @w->failed_names; or an error from the engine or
 * netd.
 */
int task_watch_check(struct task_watch *w, struct err *e);

/* Whether the engine has restarted a task because it exited. */
bool task_has_restarted(const struct task_watch *w, const char *name);

/*
 * Name the task that is replaced next, or NULL.  If it listens, so must a new one.  In a rollback, tasks
 * are older than this one, and then their earlier restarts do not count.
 */
void task_watch_set_predecessor(struct task_watch *w, const char *name);

#endif
