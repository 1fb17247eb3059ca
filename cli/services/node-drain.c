/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-drain - see node-drain.h */
#include "cli/services/node-drain.h"

#include <errno.h>
#include <string.h>

#include "cli/print/subcommand-args.h"
#include "cli/print/terminal-report.h"
#include "cli/services/drain.h"
#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/cni/kubernetes-node.h"

/* Whether the connections of the service with this name stay on this node.  Warns if they do. */
static bool keeps_serving(const struct host_paths *env, const char *name)
{
	AUTO_JSON json_t *service = NULL;
	const json_t *port;
	size_t i;

	if (netd_request_send(env, "service.inspect", json_pack("{s:s}", "name", name),
			      NETD_REQUEST_MS, &service, NULL) < 0)
		return false;
	if (json_integer_value(json_object_get(service, "running")) == 0) {
		notice_warn(
			"service %s has no healthy task on a node that is not drained, so its "
			"last tasks keep serving: start one elsewhere before you stop this host",
			name);
		return true;
	}
	json_array_foreach(json_object_get(service, "ports"), i, port)
		if (strcmp(json_text(port, "publishMode"), "host") == 0)
			notice_warn("service %s: port %d has mode=host, so clients of this host "
				    "still reach the tasks here",
				    name,
				    (int)json_integer_value(
					    json_object_get(port, "publishedPort")));

	return false;
}

/* Return: {container: its endpoints} for the tasks whose connections go elsewhere now. */
static json_t *select_moving_tasks(const struct host_paths *env, const json_t *endpoints)
{
	AUTO_JSON json_t *stays = json_object(); /* by service */
	json_t *tasks = json_object(), *endpoint, *service;
	size_t i, k;

	json_array_foreach(endpoints, i, endpoint) {
		const json_t *services = json_object_get(endpoint, "services");
		const char *id = json_text(endpoint, "container");
		bool moves = false;

		json_array_foreach(services, k, service) {
			const char *name = json_string_value(service) ?: "";

			if (!json_object_get(stays, name))
				(void)json_object_set_new(stays, name,
							  json_boolean(keeps_serving(env, name)));
			moves |= json_is_false(json_object_get(stays, name));
		}
		if (moves && !json_object_get(tasks, id))
			(void)json_object_set_new(tasks, id, json_array());
		if (moves)
			(void)json_array_append(json_object_get(tasks, id), endpoint);
	}

	return tasks;
}

/* All tasks drain at once, so they share the time limit.  Return: whether all have drained. */
static bool wait_for_tasks(const struct host_paths *env, json_t *tasks, unsigned int wait_s)
{
	const int64_t deadline = clock_ms() + 1000 * (int64_t)wait_s;
	const json_t *endpoints;
	bool drained = true;
	const char *id;

	json_object_foreach(tasks, id, endpoints) {
		const char *name = json_text(json_array_get(endpoints, 0), "name");
		struct err e = { 0 };
		int r;

		notice_wait_begin("the connections of %s to close", *name ? name : id);
		r = drain_wait_for_endpoints(env, *name ? name : id, endpoints, deadline, wait_s,
					     &e);
		notice_wait_end();
		/* A container that has ended has no connections. */
		if (r == 0 || r == -ENOENT)
			continue;
		notice_warn("%s", e.msg);
		drained = false;
	}

	return drained;
}

int command_node_drain(const struct host_paths *env, struct command_line *line, struct err *e)
{
	unsigned int wait_s = DRAIN_WAIT_S;
	bool off = false, closed = false;
	const struct command_option options[] = {
		{ "off", 0, NULL, "Accept new connections and containers again", .flag = &off },
		{ "timeout", 't', "SECONDS",
		  "Time to wait for open connections to close (60); 0: do not wait",
		  .number = &wait_s, .max = DRAIN_WAIT_MAX_S },
		{ 0 },
	};
	AUTO_JSON json_t *response = NULL, *tasks = NULL;
	int r;

	command_parse_args(
		line, options, NULL,
		"Prepare this node for maintenance: send the services' new connections to other "
		"nodes, wait for the open ones, and refuse containers that have not run here "
		"before. No container is stopped.");
	r = netd_request_send(env, "node.drain", json_pack("{s:b}", "on", !off), NETD_REQUEST_MS,
			      &response, e);
	if (r == 0 && off)
		command_report_at_terminal(
			line, "This node accepts new connections and containers again.");
	if (r < 0 || off)
		return r;
	if (!json_object_get(response, "endpoints")) {
		notice_warn("netd runs an earlier release, which moves no traffic and refuses all "
			    "containers: %s, then repeat this command",
			    kubernetes_node_advise_netd_upgrade());
		return 0;
	}
	tasks = select_moving_tasks(env, json_object_get(response, "endpoints"));
	if (wait_s > 0 && json_object_size(tasks) > 0) {
		drain_wait_for_peers(response);
		closed = wait_for_tasks(env, tasks, wait_s);
	}
	command_report_at_terminal(
		line,
		"This node is drained. Tasks that get no new connections: %zu%s. To resume: "
		"heddle node drain --off",
		json_object_size(tasks), closed ? ", and none is open" : "");

	return 0;
}
