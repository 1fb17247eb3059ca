/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * backend-rank - which tasks of a service get new connections, and which keep existing ones
 *
 *	rank
 *	0, 1	healthy; healthy and draining
 *	2, 3	the same, while its node is suspect, or this node cannot reach it
 *	4 to 7	the same four, for unhealthy tasks
 *	none	the task has not passed a check yet, even if it is unhealthy by now; or its node is dead
 *
 * New connections go to the tasks with the lowest rank.  So a service fails open if all its nodes
 * are suspect, as seen from a partitioned node, or if tasks that have served fail a new check.
 */
#ifndef NETD_SERVICES_BACKEND_RANK_H
#define NETD_SERVICES_BACKEND_RANK_H

#include <stdint.h>

#include "netd/plane/services/load-balancer.h"

struct rank_task {
	bool health_is_starting,
		health_is_failing; /* health check state; neither: healthy, or unchecked */
	bool draining;
	bool stopping;			    /* its drain has ended, and its stop signal follows */
	bool node_is_suspect, node_is_dead; /* state of its node */
	bool vip_tunnel_dead, port_tunnel_dead; /* probes to its node fail on that tunnel */
};

/* Set the task's ranks, and which of its existing connections it keeps. */
void backend_rank_compute(const struct rank_task *t, struct lb_task *ret);

/*
 * ---- hold-down of suspect nodes ----
 *
 * Gossip takes 4 to 10 s to declare a suspect node dead.  Its tasks are excluded earlier, but not
 * at once, as most suspicions are quickly refuted.  Each false alarm doubles the next delay
 * (exponential backoff), up to that of gossip itself.  So a flapping link does not reprogram
 * thousands of services again and again.
 *
 *	suspected ── HOLDDOWN_FIRST_MS ──> excluded ── refuted: back at once
 *	                                       HOLDDOWN_RESET_MS without a suspicion: reset
 *
 * No side effects: the caller runs the timer.
 */

#define HOLDDOWN_FIRST_MS      500
#define HOLDDOWN_MAX_DOUBLINGS 4 /* limit on doublings of the delay */
#define HOLDDOWN_RESET_MS      60000

/* One node's hold-down state.  All zeros: it was never suspected. */
struct holddown {
	bool suspected;
	bool tasks_are_excluded; /* its tasks get no new connections, if there are others */
	uint8_t false_alarms;	 /* times it was excluded and proved to be alive */
};

/**
 * backend_holddown_set_suspected() - record that the node is suspected, or has refuted the suspicion
 *
 * Return: whether @holddown->tasks_are_excluded has changed.
 */
bool backend_holddown_set_suspected(struct holddown *holddown, bool suspected);

/* The delay from a state change until backend_holddown_expire() must be called. */
uint32_t backend_holddown_ms(const struct holddown *holddown);

/*
 * Handle the timer's expiry.  Return: whether @holddown->tasks_are_excluded has changed; if not, the caller frees
 * @holddown.
 */
bool backend_holddown_expire(struct holddown *holddown);

#endif
