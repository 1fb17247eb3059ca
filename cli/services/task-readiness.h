/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * task-readiness - decide whether new tasks are ready, and stay healthy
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
#include <stdint.h>

struct err;
struct host_conf;
struct replica_service;

enum task_readiness {
	TASK_READY,
	TASK_AWAITS_CHECK, /* which ends by itself, as healthy or unhealthy */
	TASK_AWAITS_PORT,
};

enum watched_task {
	WATCH_STARTED, /* by this process, so every restart counts */
	WATCH_FOUND,   /* it existed before, so its earlier restarts do not count */
	/* As WATCH_FOUND, with no old task left: its ports do not count, and it is never in @failed_names. */
	WATCH_ESTABLISHED,
};

/* The tasks that an update watches.  @state_by_task and @failed_names are NULL at first. */
struct task_watch {
	const struct replica_service *service;
	const struct host_conf *host_conf;
	const char *service_id;
	bool must_listen_on_any_port; /* even if the service publishes no port */
	json_t *state_by_task;	      /* {name: what earlier looks have found} */
	json_t *failed_names;	      /* an array of names */
	json_t *local_sibling;	      /* a task of service.inspect, or NULL: only its ports count */
};

void task_watch_add(struct task_watch *w, const char *name, enum watched_task kind);
void task_watch_clear(struct task_watch *w);

/**
 * task_watch_check() - look at all watched tasks once
 *
 * Return: enum task_readiness of a task that has not been ready yet, with what it waits for in @e;
 * -EIO if tasks have failed, which are added to @w->failed_names; or an error from the engine or
 * netd.
 */
int task_watch_check(struct task_watch *w, struct err *e);

/*
 * Whether a task runs, but does not listen yet, with the reason in @e.  False for one with a health
 * check that netd follows, because netd sends it no connection before it has passed.
 */
bool task_would_refuse(const struct task_watch *w, const char *name, struct err *e);

/*
 * Return: whether the service has a task that can take its connections.  If this host has such tasks
 * without a health check, the first becomes @w->local_sibling, and must listen on some port.  Those of
 * other hosts are assumed to listen.
 */
bool task_watch_find_sibling(struct task_watch *w);

/* Whether any look has found this watched task ready. */
bool task_was_ready(const struct task_watch *w, const char *name);

/* Whether a task runs, or the engine is about to restart it. */
bool task_is_active(const struct task_watch *w, const char *name);

/* Return: the container ID of a task, for free(); NULL if it is gone. */
char *task_fetch_id(const struct task_watch *w, const char *name);

/* Whether the task that @name was started to replace still runs, or can be started again. */
bool task_has_predecessor(const struct task_watch *w, const char *name);

/* Name the task that is replaced next, or NULL.  If it listens, so must a new one. */
void task_watch_set_predecessor(struct task_watch *w, const char *name);

#endif
