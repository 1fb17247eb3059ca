/* SPDX-License-Identifier: GPL-2.0-or-later */
/* replica-drain - see replica-drain.h */
#include "cli/services/replica-drain.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "cli/services/drain.h"
#include "cli/services/replica-command.h"
#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

static char *get_marker_path(const struct host_conf *host_conf, const char *name)
{
	return xasprintf("%s/services/.drained.%s", host_conf->state_dir, name);
}

static int create_marker(const struct host_conf *host_conf, const char *name, struct err *e)
{
	AUTO_FREE char *path = get_marker_path(host_conf, name);
	AUTO_FD int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0)
		return err_sys(e, errno, "create %s", path);
	return 0;
}

void replica_drain_unmark(const struct host_conf *host_conf, const char *name)
{
	AUTO_FREE char *path = get_marker_path(host_conf, name);

	(void)unlink(path);
}

bool replica_drain_is_temporary(const struct host_conf *host_conf, const char *name)
{
	AUTO_FREE char *path = get_marker_path(host_conf, name);

	return access(path, F_OK) == 0;
}

json_t *replica_drain_fetch_node(const struct host_conf *host_conf)
{
	AUTO_JSON json_t *status = NULL;

	(void)netd_request_send(host_conf, "status", json_object(), NETD_REQUEST_MS, &status, NULL);

	return json_incref(json_object_get(status, "cluster"));
}

/* Return: a new object {name: endpoints as from endpoint.drain} of the draining tasks on @node. */
static json_t *fetch_draining_tasks(const struct host_conf *host_conf, const char *service_id,
				    const json_t *node)
{
	AUTO_JSON json_t *service = NULL;
	json_t *ret = json_object();

	(void)netd_request_send(host_conf, "service.inspect",
				json_pack("{s:s}", "name", service_id), NETD_REQUEST_MS, &service,
				NULL);
	JSON_EACH(task, json_object_get(service, "tasks")) {
		if (!json_flag(task, "draining") ||
		    !json_text_is(task, "node", json_text(node, "name")))
			continue;
		(void)json_object_set(task, "network", json_object_get(service, "network"));
		(void)json_object_set_new(task, "services", json_pack("[s]", service_id));
		(void)json_object_set_new(ret, json_text(task, "name"), json_pack("[O]", task));
	}

	return ret;
}

bool replica_drain_is_permanent(const struct host_conf *host_conf, const char *service_id,
				const char *name)
{
	AUTO_JSON json_t *node = replica_drain_fetch_node(host_conf);
	AUTO_JSON json_t *draining = fetch_draining_tasks(host_conf, service_id, node);

	return json_object_get(draining, name) && !replica_drain_is_temporary(host_conf, name) &&
	       !json_flag(node, "draining");
}

static int wait_for_connections(const struct host_conf *host_conf, const char *name,
				const json_t *endpoints, const struct drain_limit *limit,
				struct err *e)
{
	int r;

	notice_wait_begin("the connections of %s to close (--timeout %u)", name, limit->timeout_s);
	r = drain_wait_within(host_conf, name, endpoints, limit, e);
	notice_wait_end();

	return r;
}

int replica_drain_tasks(const struct host_conf *host_conf, const char *service_id,
			const json_t *names, struct drain_limit *limit, struct err *e)
{
	AUTO_JSON json_t *node = replica_drain_fetch_node(host_conf), *response = NULL;
	AUTO_JSON json_t *draining = fetch_draining_tasks(host_conf, service_id, node);
	int r;

	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = replica_name_at(names, i);

		if (json_object_get(draining, name))
			continue;
		r = create_marker(host_conf, name, e);
		if (r < 0)
			return r;
		json_decref(MOVE_PTR(response));
		if (drain_begin(host_conf, name, &response, e) < 0)
			notice_warn("%s; stopping it anyway", e->msg);
		else
			(void)json_object_set(draining, name,
					      json_object_get(response, "endpoints"));
	}
	if (limit->timeout_s == 0)
		return 0;
	if (response)
		drain_wait_for_peers(response);
	limit->deadline_ms = clock_ms() + 1000 * (int64_t)limit->timeout_s;
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = replica_name_at(names, i);
		const json_t *endpoints = json_object_get(draining, name);

		if (!endpoints)
			continue;
		r = wait_for_connections(host_conf, name, endpoints, limit, e);
		if (r == -ECANCELED)
			return r;
		if (r < 0)
			notice_warn("%s; stopping it anyway", e->msg);
	}

	return 0;
}

int replica_drain_permanently(const struct host_conf *host_conf, const char *ref,
			      unsigned int wait_s, struct err *e)
{
	struct drain_limit limit = { .timeout_s = wait_s };
	AUTO_JSON json_t *response = NULL;
	const int r = drain_begin(host_conf, ref, &response, e);
	const json_t *endpoints = json_object_get(response, "endpoints");

	JSON_EACH(endpoint, endpoints)
		replica_drain_unmark(host_conf, json_text(endpoint, "name"));
	if (r < 0 || wait_s == 0)
		return r;
	drain_wait_for_peers(response);
	limit.deadline_ms = clock_ms() + 1000 * (int64_t)wait_s;

	return wait_for_connections(host_conf, ref, endpoints, &limit, e);
}

int replica_drain_hold(const struct host_conf *host_conf, const char *name, struct err *e)
{
	const int r = create_marker(host_conf, name, e);

	if (r < 0)
		return r;
	return service_hold_container(host_conf, name, true, e);
}

int replica_drain_release(const struct host_conf *host_conf, const char *name, struct err *e)
{
	int r = service_hold_container(host_conf, name, false, e);

	if (r == 0 && replica_drain_is_temporary(host_conf, name))
		r = service_undrain_container(host_conf, name, e);
	if (r < 0 && e->cni_code != CNI_E_UNKNOWN)
		return r;
	replica_drain_unmark(host_conf, name);

	return 0;
}
