/* SPDX-License-Identifier: GPL-2.0-or-later */
/* task-readiness - see task-readiness.h */
#include "cli/services/task-readiness.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/services/drain.h"
#include "cli/services/replica-drain.h"
#include "cli/services/replica-engine.h"
#include "host/base/netd-request.h"
#include "host/health/engine-health.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"

/* What the engine and netd know about a task; all borrowed. */
struct task_view {
	const struct engine_container *inspect; /* the engine's */
	const json_t *service;			/* netd's service.inspect */
	json_t *task;				/* in @service; NULL: netd does not list it */
};

static struct task_view make_task_view(const struct engine_container *inspect,
				       const json_t *service)
{
	struct task_view v = { inspect, service, NULL };

	JSON_EACH(task, json_object_get(service, "tasks"))
		if (json_text_is(task, "container", inspect->id))
			v.task = task;

	return v;
}

static int fetch_service(const struct task_watch *w, json_t **ret, struct err *e)
{
	return netd_request_send(w->host_conf, "service.inspect",
				 json_pack("{s:s}", "name", w->service_id), NETD_REQUEST_MS, ret,
				 e);
}

bool task_was_ready(const struct task_watch *w, const char *name)
{
	return json_object_get(json_object_get(w->state_by_task, name), "wasReady") != NULL;
}

static bool is_active(const struct engine_container *inspect)
{
	return inspect && inspect->is_running;
}

bool task_is_active(const struct task_watch *w, const char *name)
{
	AUTO(engine_container_freep)
	struct engine_container *inspect = replica_engine_inspect_one(w->service, name);

	return is_active(inspect);
}

char *task_fetch_id(const struct task_watch *w, const char *name)
{
	AUTO(engine_container_freep)
	struct engine_container *inspect = replica_engine_inspect_one(w->service, name);

	return inspect ? xstrdup(inspect->id) : NULL;
}

bool task_has_predecessor(const struct task_watch *w, const char *name)
{
	AUTO(engine_container_freep)
	struct engine_container *inspect = replica_engine_inspect_one(w->service, name),
				*old = NULL;
	const char *id = replica_get_predecessor_id(inspect);

	if (*id)
		old = replica_engine_inspect_one(w->service, id);
	/* A stopped container with --rm exists until the engine has got round to removing it. */
	if (old && old->is_auto_removed)
		return is_active(old);

	return old != NULL;
}

static bool listens_on_any_port(const struct host_conf *host_conf, json_t *task)
{
	return service_task_listens(host_conf, task, "tcp", 0) ||
	       service_task_listens(host_conf, task, "udp", 0);
}

void task_watch_set_predecessor(struct task_watch *w, const char *name)
{
	AUTO(engine_container_freep) struct engine_container *inspect = NULL;
	AUTO_JSON json_t *service = NULL;
	json_t *task = NULL;

	if (name)
		inspect = replica_engine_inspect_one(w->service, name);
	if (inspect && fetch_service(w, &service, NULL) == 0)
		task = make_task_view(inspect, service).task;
	w->must_listen_on_any_port = task && listens_on_any_port(w->host_conf, task);
}

/* Put what the task waits for into @e.  Return: @state. */
static int awaits(enum task_readiness state, const char *what, struct err *e)
{
	(void)err_msg(e, EAGAIN, "%s", what);

	return (int)state;
}

static int check_ports(const struct task_watch *w, const struct task_view *v, struct err *e)
{
	const json_t *ports = json_object_get(v->service, "ports");
	const struct host_conf *host_conf = w->host_conf;
	bool has_used_port = false;

	JSON_EACH(port, ports) {
		const int target = (int)json_int(port, "targetPort");
		const char *proto = json_text(port, "protocol");

		if (strcmp(proto, "sctp") == 0 ||
		    service_task_listens(host_conf, v->task, proto, (uint16_t)target)) {
			has_used_port = true;
			continue;
		}
		if (w->local_sibling && listens_on_any_port(host_conf, w->local_sibling) &&
		    !service_task_listens(host_conf, w->local_sibling, proto, (uint16_t)target))
			continue;
		(void)err_msg(e, EAGAIN, "it does not listen on port %d/%s", target, proto);
		return TASK_AWAITS_PORT;
	}
	if (has_used_port || !w->must_listen_on_any_port || listens_on_any_port(host_conf, v->task))
		return TASK_READY;

	return awaits(TASK_AWAITS_PORT, "it listens on no port", e);
}

static enum watched_task get_kind(const json_t *record)
{
	return (enum watched_task)json_int(record, "kind");
}

/* @record: the task's entry in the watch.  Return: enum task_readiness, or -EIO if it has failed. */
static int check_task(const struct task_watch *w, const struct task_view *v, json_t *record,
		      struct err *e)
{
	const bool is_established = get_kind(record) == WATCH_ESTABLISHED;
	const bool has_restarted = v->inspect->restart_count > 0;
	const char *netd_health = json_text(v->task, "health"), *status = "none";

	if (!json_object_get(record, "startedAt"))
		(void)json_object_set_new(record, "startedAt", json_string(v->inspect->started_at));
	if (!v->inspect->is_running || v->inspect->is_restarting ||
	    (get_kind(record) == WATCH_STARTED && has_restarted) ||
	    !json_text_is(record, "startedAt", v->inspect->started_at))
		return err_msg(e, EIO, "it has exited");
	/* The engine is asked directly, because netd knows its result only while a watcher runs. */
	if (json_object_get(json_object_get(v->service, "health"), "port"))
		status = *netd_health ? netd_health : "starting";
	else if (json_flag(v->service, "engineHealth"))
		status = engine_health_get_status(v->inspect, json_object_get(record, "history"),
						  engine_health_has_timers(), clock_ms());
	if (strcmp(status, "unhealthy") == 0)
		return err_msg(e, EIO, "it is unhealthy");
	if (json_object_get(record, "wasReady") || (is_established && !v->task))
		return TASK_READY;
	if (!v->task)
		return awaits(TASK_AWAITS_PORT, "netd does not list it as a task", e);
	if (strcmp(status, "starting") == 0 ||
	    (*netd_health && strcmp(netd_health, "healthy") != 0))
		return awaits(TASK_AWAITS_CHECK, "it has not passed its health check", e);

	if (is_established || strcmp(status, "healthy") == 0)
		return TASK_READY;
	return check_ports(w, v, e);
}

bool task_would_refuse(const struct task_watch *w, const char *name, struct err *e)
{
	AUTO(engine_container_freep)
	struct engine_container *inspect = replica_engine_inspect_one(w->service, name);
	AUTO_JSON json_t *service = NULL, *history = json_object();
	struct task_view v;
	bool has_check;

	if (!is_active(inspect))
		return false;
	if (fetch_service(w, &service, e) < 0)
		return true;
	v = make_task_view(inspect, service);
	if (!v.task)
		return awaits(TASK_AWAITS_PORT, "netd does not list it as a task", e) != TASK_READY;
	/* netd also shows a task without a check as starting, until the engine has reported on it. */
	has_check = json_object_get(json_object_get(service, "health"), "port") ||
		    strcmp(engine_health_get_status(inspect, history, engine_health_has_timers(),
						    clock_ms()),
			   "none") != 0;
	if (has_check && *json_text(v.task, "health"))
		return false;

	return check_ports(w, &v, e) != TASK_READY;
}

bool task_watch_find_sibling(struct task_watch *w)
{
	AUTO_JSON json_t *service = NULL, *node = replica_drain_fetch_node(w->host_conf);

	if (fetch_service(w, &service, NULL) < 0 || json_int(service, "running") == 0)
		return false;
	JSON_EACH(task, json_object_get(service, "tasks"))
		if (json_text_is(task, "node", json_text(node, "name")) &&
		    !json_flag(task, "draining") && !*json_text(task, "health")) {
			w->local_sibling = json_incref(task);
			return listens_on_any_port(w->host_conf, task);
		}

	return true;
}

void task_watch_add(struct task_watch *w, const char *name, enum watched_task kind)
{
	if (!w->state_by_task) {
		w->state_by_task = json_object();
		w->failed_names = json_array();
	}
	(void)json_object_set_new(w->state_by_task, name,
				  json_pack("{s:i, s:{}}", "kind", (int)kind, "history"));
}

void task_watch_clear(struct task_watch *w)
{
	json_decref(MOVE_PTR(w->state_by_task));
	json_decref(MOVE_PTR(w->failed_names));
	json_decref(MOVE_PTR(w->local_sibling));
}

/* Inspect the containers with these @names.  One that has exited is gone if it ran with --rm. */
static int inspect_watched_tasks(const struct task_watch *w, json_t *names,
				 struct engine_container_list **ret, struct err *e)
{
	const int r = replica_engine_inspect(w->service, names, ret, e);
	AUTO(replica_lists_clear) struct replica_lists found = { 0 };
	AUTO_JSON json_t *gone = NULL;
	AUTO_FREE char *text = NULL;

	if (r != -EIO ||
	    replica_engine_run(w->service, replica_build_list_command(w->service), &text, NULL) < 0)
		return r;
	found = replica_parse_list(w->service, text, names);
	gone = replica_list_subtract(names, found.all);
	if (json_array_size(gone) == 0)
		return r;

	return err_msg(e, EIO, "new task %s: it has exited", replica_name_at(gone, 0));
}

int task_watch_check(struct task_watch *w, struct err *e)
{
	AUTO_JSON json_t *names = json_array(), *service = NULL;
	AUTO(engine_container_list_freep) struct engine_container_list *containers = NULL;
	int r, result = TASK_READY;
	size_t i = 0;

	JSON_EACH_MEMBER(name, record, w->state_by_task)
		(void)json_array_append_new(names, json_string(name));
	if (json_array_size(names) == 0)
		return TASK_READY;
	r = inspect_watched_tasks(w, names, &containers, e);
	if (r == 0)
		r = fetch_service(w, &service, e);
	if (r < 0)
		return r;
	JSON_EACH_MEMBER(name, record, w->state_by_task) {
		const struct task_view v = make_task_view(&containers->items[i++], service);
		const bool is_new = get_kind(record) != WATCH_ESTABLISHED;
		struct err why = { 0 };

		r = check_task(w, &v, record, &why);
		if (r == TASK_READY)
			(void)json_object_set_new(record, "wasReady", json_true());
		if (r < 0 && is_new)
			(void)json_array_append_new(w->failed_names, json_string(name));
		if (r != TASK_READY && result >= 0) {
			result = r;
			(void)err_wrap(e, err_copy_message(e, why.errnum, &why), "%stask %s",
				       is_new ? "new " : "", name);
		}
	}

	return result;
}
