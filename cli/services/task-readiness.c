/* SPDX-License-Identifier: GPL-2.0-or-later */
/* task-readiness - see task-readiness.h */
#include "cli/services/task-readiness.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/services/drain.h"
#include "cli/services/replica-set.h"
#include "host/base/netd-request.h"
#include "host/health/engine-health.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"

/* What the engine and netd know about a task. */
struct task_view {
	json_t *inspect; /* the engine's */
	json_t *service; /* netd's service.inspect */
	json_t *task;	 /* borrowed from @service; NULL: netd does not list it yet */
};

static void task_view_clear(struct task_view *v)
{
	json_decref(v->inspect);
	json_decref(v->service);
}

static int fetch_task_view(const struct replica_set *set, const char *service_id,
			   unsigned int number, struct task_view *v, struct err *e)
{
	AUTO_JSON json_t *all = NULL;
	AUTO_FREE char *text = NULL;
	json_t *task;
	size_t i;
	int r;

	if ((r = replica_run_engine(replica_build_command(&set->service, "container inspect",
							  number),
				    &text, e)) < 0 ||
	    (r = netd_request_send(set->env, "service.inspect",
				   json_pack("{s:s}", "name", service_id), NETD_REQUEST_MS,
				   &v->service, e)) < 0)
		return r;
	all = json_load_lenient(text, strlen(text), NULL);
	v->inspect = json_incref(json_array_get(all, 0));
	json_array_foreach(json_object_get(v->service, "tasks"), i, task)
		if (strcmp(json_text(task, "container"), json_text(v->inspect, "Id")) == 0)
			v->task = task;

	return 0;
}

bool task_is_listening(const struct replica_set *set, const char *service_id, unsigned int number)
{
	AUTO(task_view_clear) struct task_view v = { 0 };
	struct err e = { 0 };

	return fetch_task_view(set, service_id, number, &v, &e) == 0 && v.task &&
	       (service_task_listens(set->env, v.task, "tcp", 0) ||
		service_task_listens(set->env, v.task, "udp", 0));
}

/* Put what the task waits for into @e.  Return: @state. */
static int awaits(enum task_readiness state, const char *what, struct err *e)
{
	(void)err_msg(e, EAGAIN, "%s", what);

	return (int)state;
}

static int check_ports(const struct new_task *t, const struct task_view *v, struct err *e)
{
	const json_t *ports = json_object_get(v->service, "ports"), *port;
	const struct host_paths *env = t->set->env;
	size_t i;

	json_array_foreach(ports, i, port) {
		const int target = (int)json_integer_value(json_object_get(port, "targetPort"));
		const char *proto = json_text(port, "protocol");

		if (strcmp(proto, "sctp") == 0 ||
		    service_task_listens(env, v->task, proto, (uint16_t)target))
			continue;
		(void)err_msg(e, EAGAIN, "it does not listen on port %d/%s", target, proto);
		return TASK_AWAITS_PORT;
	}
	if (json_array_size(ports) > 0 || !t->must_listen ||
	    service_task_listens(env, v->task, "tcp", 0) ||
	    service_task_listens(env, v->task, "udp", 0))
		return TASK_READY;

	return awaits(TASK_AWAITS_PORT, "it listens on no port", e);
}

int task_check_readiness(const struct new_task *t, struct err *e)
{
	AUTO(task_view_clear) struct task_view v = { 0 };
	const char *in_netd, *status = "none";
	const json_t *state;
	int r = fetch_task_view(t->set, t->service_id, t->number, &v, e);

	if (r < 0)
		return r;
	state = json_object_get(v.inspect, "State");
	if (!json_is_true(json_object_get(state, "Running")) ||
	    json_is_true(json_object_get(state, "Restarting")) ||
	    json_integer_value(json_object_get(v.inspect, "RestartCount")) > 0)
		return err_msg(e, EIO, "it has exited");
	if (!v.task)
		return awaits(TASK_AWAITS_PORT, "netd does not list it as a task", e);
	in_netd = json_text(v.task, "health");
	/* The engine is asked directly, because netd knows its result only while a watcher runs. */
	if (json_object_get(json_object_get(v.service, "health"), "port"))
		status = *in_netd ? in_netd : "starting";
	else if (json_is_true(json_object_get(v.service, "engineHealth")))
		status = engine_health_get_status(v.inspect, t->history, engine_health_has_timers(),
						  clock_ms());
	if (strcmp(status, "unhealthy") == 0)
		return err_msg(e, EIO, "it is unhealthy");
	if (strcmp(status, "starting") == 0 || (*in_netd && strcmp(in_netd, "healthy") != 0))
		return awaits(TASK_AWAITS_CHECK, "it has not passed its health check", e);

	return strcmp(status, "healthy") == 0 ? TASK_READY : check_ports(t, &v, e);
}
