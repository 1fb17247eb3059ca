/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * task-readiness - decide whether the new task of a rolling update can take connections
 *
 * The first of these that applies decides: the service's health check; the engine's; whether the
 * task listens on the targets of the service's published ports; whether it listens on any port, if
 * the task that it replaces did.
 */
#ifndef SERVICES_TASK_READINESS_H
#define SERVICES_TASK_READINESS_H

#include <jansson.h>
#include <stdbool.h>

struct err;
struct replica_set;

enum task_readiness {
	TASK_READY,
	TASK_AWAITS_CHECK, /* which ends by itself, as healthy or unhealthy */
	TASK_AWAITS_PORT,
};

struct new_task {
	const struct replica_set *set;
	const char *service_id;
	unsigned int number;
	bool must_listen; /* even if the service publishes no port */
	json_t *history;  /* for engine_health_get_status() */
};

/**
 * task_check_readiness() - look at the task once
 *
 * Return: enum task_readiness, with what it waits for in @e; -EIO if the task has ended or is
 * unhealthy; or an error from netd.
 */
int task_check_readiness(const struct new_task *t, struct err *e);

/* Whether a running task listens on a TCP or UDP port that other containers can reach. */
bool task_is_listening(const struct replica_set *set, const char *service_id, unsigned int number);

#endif
