/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * health - schedule periodic health checks of this node's tasks; see private.h
 *
 * The result is gossiped in the task's row, so all nodes choose the same tasks.  At most
 * MAX_RUNNING_PROBES probes run at once; the others wait in a queue.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/services/health-probe.h"
#include "netd/services/private.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

#define MAX_RUNNING_PROBES 64

struct health {
	struct health_probe probe;
	struct task *task;
	ev_timer timer; /* until the next check */
	struct service_health_history history;
	struct health *next; /* in the probe queue */
	bool is_queued, is_running;
};

static const struct service_health *get_health_check_settings(const struct health *h)
{
	return &h->task->service->settings.health_check;
}

/* ---- health state ---------------------------------------------------------- */

static const char *const health_names[] = {
	[ENDPOINT_STARTING] = "starting",
	[ENDPOINT_HEALTHY] = "healthy",
	[ENDPOINT_UNHEALTHY] = "unhealthy",
};

const char *task_health_status_name(const struct task *t)
{
	if (service_get_check(&t->service->settings) != SERVICE_CHECK_NONE)
		return health_names[t->health];
	return NULL;
}

/* Gossip a task's health if it has changed.  @why: the reason of a failed check, or NULL */
static void publish_task_health(struct task *t, enum endpoint_health health, const char *why)
{
	char ip[IP_STRLEN];
	struct err e = { 0 };

	if (t->health == health)
		return;
	if (health == ENDPOINT_UNHEALTHY)
		log_warning("service %s: task %s is unhealthy: %s", t->service->name,
			    ip_str(&t->ips[!ip_is_set(&t->ips[0])], ip), why);
	else if (t->health == ENDPOINT_UNHEALTHY && health == ENDPOINT_HEALTHY)
		log_info("service %s: task %s is healthy again", t->service->name,
			 ip_str(&t->ips[!ip_is_set(&t->ips[0])], ip));
	if (networks_set_endpoint_health(t->service->svcs->nets, t->row_key, t->service->name,
					 health, &e) < 0)
		log_warning("service %s: %s", t->service->name, e.msg);
}

/*
 * Set the health of a task that has not been checked yet.  A service that was created with a check
 * uses no task before it passes.  If the check was added later, or netd has restarted, the task is
 * already in use and counts as healthy.
 */
static void set_initial_task_health(struct task *t)
{
	if (t->health == ENDPOINT_UNCHECKED)
		publish_task_health(t,
				    t->service->history.revision == 1 &&
						    t->service->svcs->lb_has_all_services
					    ? ENDPOINT_STARTING
					    : ENDPOINT_HEALTHY,
				    NULL);
}

/* ---- one check ---------------------------------------------------------------------- */

static void schedule_next_health_check(struct health *h)
{
	const uint32_t ms = service_health_next_check_delay(get_health_check_settings(h),
							    &h->history, h->task->health,
							    clock_ms());

	ev_timer_set(&h->timer, ms / 1000., 0.);
	ev_timer_start(h->task->service->svcs->daemon->loop, &h->timer);
}

static void record_health_probe_result(struct health *h, const char *why)
{
	struct services *svcs = h->task->service->svcs;

	svcs->n_health_checks++;
	svcs->n_health_checks_failed += why != NULL;
	publish_task_health(h->task,
			    service_health_next_state(get_health_check_settings(h), &h->history,
						      h->task->health, !why, clock_ms()),
			    why);
	schedule_next_health_check(h);
}

/* Return: whether the probe is running. */
static bool start_task_health_probe(struct health *h)
{
	const struct task *t = h->task;
	struct networks_local_state local;
	int r;

	if (!networks_local_state(t->service->svcs->nets, &t->service->def.network, &local)) {
		schedule_next_health_check(h);
		return false;
	}
	r = health_probe_start(&h->probe, t->service->svcs->daemon->loop,
			       get_health_check_settings(h), &t->ips[!ip_is_set(&t->ips[0])],
			       local.bridge);
	if (r < 0)
		record_health_probe_result(h, strerror(-r));

	return r == 0;
}

static void start_queued_health_probes(struct services *svcs)
{
	while (svcs->probe_queue && svcs->n_running_health_probes < MAX_RUNNING_PROBES) {
		struct health *h = svcs->probe_queue;

		svcs->probe_queue = h->next;
		h->is_queued = false;
		ev_timer_stop(svcs->daemon->loop, &h->timer); /* see wake_probe_queue() */
		h->is_running = start_task_health_probe(h);
		svcs->n_running_health_probes += h->is_running;
	}
}

/* Run the queue from the loop, by its first task's timer: the caller may be removing tasks. */
static void wake_probe_queue(struct services *svcs)
{
	struct health *h = svcs->probe_queue;

	if (!h || svcs->n_running_health_probes >= MAX_RUNNING_PROBES)
		return;
	ev_timer_stop(svcs->daemon->loop, &h->timer);
	ev_timer_set(&h->timer, 0., 0.);
	ev_timer_start(svcs->daemon->loop, &h->timer);
}

static void on_health_probe_done(struct health_probe *probe, const char *why)
{
	struct health *h = (struct health *)probe;
	struct services *svcs = h->task->service->svcs;

	h->is_running = false;
	svcs->n_running_health_probes--;
	record_health_probe_result(h, why);
	start_queued_health_probes(svcs);
}

static void on_health_check_timer(struct ev_loop *, ev_timer *timer, int)
{
	struct health *h = timer->data, **end = &h->task->service->svcs->probe_queue;

	if (h->is_queued) {
		start_queued_health_probes(h->task->service->svcs);
		return;
	}
	set_initial_task_health(h->task);
	/* A rolling update keeps a new task drained until it has passed. */
	if (h->task->health != ENDPOINT_STARTING &&
	    networks_is_endpoint_drained(h->task->service->svcs->nets, h->task->row_key)) {
		schedule_next_health_check(h);
		return;
	}
	while (*end)
		end = &(*end)->next;
	h->next = NULL;
	h->is_queued = true;
	*end = h;
	start_queued_health_probes(h->task->service->svcs);
}

/* ---- starting and stopping checks ------------------------------------------ */

static void start_task_health_checks(struct task *t)
{
	struct health *h = xcalloc(1, sizeof(*h));

	*h = (struct health){ .probe.done = on_health_probe_done,
			      .task = t,
			      .history.started_at = clock_ms() };
	ev_timer_init(&h->timer, on_health_check_timer, 0., 0.);
	h->timer.data = h;
	ev_timer_start(t->service->svcs->daemon->loop, &h->timer);
	t->health_check = h;
}

void health_stop_task_checks(struct task *t)
{
	struct services *svcs = t->service->svcs;
	struct health *h = t->health_check, **at = &svcs->probe_queue;

	if (!h)
		return;
	t->health_check = NULL;
	while (h->is_queued && *at != h)
		at = &(*at)->next;
	if (h->is_queued)
		*at = h->next;
	if (h->is_running) {
		health_probe_cancel(&h->probe);
		svcs->n_running_health_probes--;
	}
	ev_timer_stop(svcs->daemon->loop, &h->timer);
	free(h);
	wake_probe_queue(svcs);
}

void health_sync_service_checks(const struct service *s)
{
	const struct node_id *self = gossip_node_id(cluster_gossip(s->svcs->cluster));
	bool is_on = service_health_is_enabled(&s->settings.health_check);

	for (struct task *t = s->tasks; t; t = t->next) {
		if (!is_on)
			health_stop_task_checks(t);
		else if (!t->health_check && node_id_equal(&t->node, self))
			start_task_health_checks(t);
	}
}

void health_reset_service_tasks(const struct service *s)
{
	const struct node_id *self = gossip_node_id(cluster_gossip(s->svcs->cluster));

	for (struct task *t = s->tasks; t; t = t->next)
		if (node_id_equal(&t->node, self))
			publish_task_health(t, ENDPOINT_UNCHECKED, NULL);
}
