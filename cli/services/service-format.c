/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-format - see service-format.h */
#include "cli/services/service-format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/escape.h"
#include "lib/base/strlist.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/network.h"

#define NS_PER_MS 1000000

/* ---- health checks --------------------------------------------------------- */

static bool has_health_check(const json_t *health)
{
	return json_int(health, "port") > 0;
}

static bool is_http_health_check(const json_t *health)
{
	return json_text_is(health, "type", "http");
}

/* ":80/healthz" */
static json_t *format_health_target(const json_t *health)
{
	return json_sprintf("%s:%d%s",
			    is_http_health_check(health) ? json_text(health, "host") : "",
			    (int)json_int(health, "port"),
			    is_http_health_check(health) ? json_text(health, "path") : "");
}

char *service_format_health(const json_t *health)
{
	AUTO_JSON json_t *target = format_health_target(health);

	if (!has_health_check(health))
		return NULL;

	return xasprintf("%s %s every %gs, timeout %gs, start period %gs, %d retries",
			 json_text(health, "type"), json_string_value(target),
			 (double)json_int(health, "interval") / 1000,
			 (double)json_int(health, "timeout") / 1000,
			 (double)json_int(health, "startPeriod") / 1000,
			 (int)json_int(health, "retries"));
}

/*
 * Return: Docker's Healthcheck object, with times in nanoseconds; JSON null if there is no check.
 */
static json_t *format_docker_healthcheck(const json_t *health)
{
	if (!has_health_check(health))
		return json_null();

	return json_pack("{s:[s, o], s:I, s:I, s:I, s:I}", "Test",
			 is_http_health_check(health) ? "HTTP" : "TCP",
			 format_health_target(health), "Interval",
			 json_int(health, "interval") * NS_PER_MS, "Timeout",
			 json_int(health, "timeout") * NS_PER_MS, "StartPeriod",
			 json_int(health, "startPeriod") * NS_PER_MS, "Retries",
			 json_int(health, "retries"));
}

/* ---- ports ------------------------------------------------------------------------ */

/* "*:8080->80/tcp", "127.0.0.1:8080->80/tcp" */
static json_t *format_published_port(const json_t *port)
{
	const char *host_ip = json_text_or(port, "hostIP", "*");

	return json_sprintf(strchr(host_ip, ':') ? "[%s]:%d->%d/%s" : "%s:%d->%d/%s", host_ip,
			    (int)json_int(port, "publishedPort"), (int)json_int(port, "targetPort"),
			    json_text(port, "protocol"));
}

static json_t *format_service_ports(const json_t *service,
				    json_t *(*format_port)(const json_t *port))
{
	AUTO_JSON json_t *list = json_array();

	JSON_EACH(port, json_object_get(service, "ports")) {
		if (json_array_append_new(list, format_port(port)) < 0)
			return NULL;
	}

	return MOVE_PTR(list);
}

static json_t *format_docker_port(const json_t *port)
{
	return json_pack("{s:s, s:i, s:i, s:s, s:O*}", "Protocol", json_text(port, "protocol"),
			 "TargetPort", (int)json_int(port, "targetPort"), "PublishedPort",
			 (int)json_int(port, "publishedPort"), "PublishMode",
			 json_text(port, "publishMode"), "HostIP", json_object_get(port, "hostIP"));
}

/* ---- rows --------------------------------------------------------------------------- */

/* The number of tasks that should serve, including unhealthy ones and those on dead nodes. */
static int count_replicas(const json_t *service)
{
	return (int)json_int(service, "running") + (int)json_int(service, "unready") +
	       (int)json_int(service, "lost");
}

json_t *service_format_row(const json_t *service)
{
	int running = (int)json_int(service, "running");

	/* Docker shows running/desired. */
	return json_pack("{s:s, s:s, s:s, s:o, s:s, s:o, s:s, s:O}", "ID", json_text(service, "id"),
			 "Name", json_text(service, "name"), "Mode", "replicated", "Replicas",
			 json_sprintf("%d/%d", running, count_replicas(service)), "Network",
			 json_text(service, "network"), "Ports",
			 format_service_ports(service, format_published_port), "EndpointMode",
			 json_text(service, "mode"), "Labels", json_object_get(service, "labels"));
}

/* "Running (healthy)", as in `docker ps` */
static json_t *format_task_state(const json_t *task, bool draining)
{
	const char *health = json_text(task, "health");

	if (!draining && json_flag(task, "unreachable"))
		return json_string("Running (unreachable from this node)");
	if (draining || !*health)
		return json_string(draining ? "Draining" : "Running");
	if (json_flag(task, "neverHealthy"))
		return json_string("Running (unhealthy, has never passed)");
	if (strcmp(health, "starting") == 0)
		return json_sprintf("Running (health: %s)", health);

	return json_sprintf("Running (%s)", health);
}

json_t *service_format_task(const json_t *service, const json_t *task)
{
	bool draining = json_flag(task, "draining");
	const char *name = json_text(task, "name");
	const char *container = json_text(task, "container");

	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:o, s:s, s:O, s:s, s:s}", "ID", container,
			 "Name", *name ? name : container, "Service", json_text(service, "name"),
			 "Node", json_text(task, "node"), "DesiredState",
			 draining ? "Shutdown" : "Running", "CurrentState",
			 format_task_state(task, draining), "Health", json_text(task, "health"),
			 "Address", json_object_get(task, "ips"), "Image", json_text(task, "image"),
			 "ImageID", json_text(task, "imageID"));
}

json_t *service_format_tasks(const json_t *service)
{
	json_t *rows = json_array();

	JSON_EACH(task, json_object_get(service, "tasks"))
		(void)json_array_append_new(rows, service_format_task(service, task));
	JSON_EACH(task, json_object_get(service, "lostTasks")) {
		json_t *row = service_format_task(service, task);

		(void)json_object_set_new(row, "CurrentState", json_string("Lost (node is dead)"));
		(void)json_object_set_new(row, "Health", json_string(""));
		(void)json_array_append_new(rows, row);
	}

	return rows;
}

static int compare_by_name_and_node(const void *a, const void *b)
{
	const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
	int r = natural_cmp(json_text(x, "Name"), json_text(y, "Name"));

	return r ? r : natural_cmp(json_text(x, "Node"), json_text(y, "Node"));
}

void service_sort_rows(json_t *rows)
{
	size_t n = json_array_size(rows);
	AUTO_FREE json_t **sorted = xcalloc(n, sizeof(json_t *));

	for (size_t i = 0; i < n; i++)
		sorted[i] = json_incref(json_array_get(rows, i));
	qsort(sorted, n, sizeof(json_t *), compare_by_name_and_node);
	for (size_t i = 0; i < n; i++)
		(void)json_array_set_new(rows, i, sorted[i]);
}

/* ---- inspect -------------------------------------------------------------------------- */

static json_t *format_timestamp(const json_t *service, const char *key)
{
	const struct timespec timestamp = { .tv_sec = (time_t)json_int(service, key) };
	AUTO_FREE char *text = network_time_str(&timestamp);

	return json_string(text);
}

static json_t *format_vips(const json_t *service)
{
	json_t *list = json_array();
	char network[NETWORK_ID_DIGITS + 1];

	/* The ID that `network ls` shows. */
	network_id(json_text(service, "network"), network);

	JSON_EACH(vip, json_object_get(service, "vips")) {
		(void)json_array_append_new(list, json_pack("{s:s, s:O}", "NetworkID", network,
							    "Addr", vip));
	}

	return list;
}

json_t *service_format_inspect(const json_t *service)
{
	AUTO_JSON json_t *ports = format_service_ports(service, format_docker_port);
	AUTO_JSON json_t *spec =
		json_pack("{s:s, s:O}", "Mode", json_text(service, "mode"), "Ports", ports);
	AUTO_JSON json_t *tasks = service_format_tasks(service);

	return json_pack("{s:s, s:{s:i}, s:o, s:o, s:{s:s, s:O, s:{s:{s:i}}, s:O}, s:{s:O, s:O, "
			 "s:o}, s:s, s:b, s:b, s:o, s:O, s:O}",
			 "ID", json_text(service, "id"), "Version", "Index",
			 (int)json_int(service, "revision"), "CreatedAt",
			 format_timestamp(service, "created"), "UpdatedAt",
			 format_timestamp(service, "updated"), "Spec", "Name",
			 json_text(service, "name"), "Labels", json_object_get(service, "labels"),
			 "Mode", "Replicated", "Replicas", count_replicas(service), "EndpointSpec",
			 spec, "Endpoint", "Spec", spec, "Ports", ports, "VirtualIPs",
			 format_vips(service), "Network", json_text(service, "network"), "Affinity",
			 json_flag(service, "affinity"), "PreferLocal",
			 json_flag(service, "preferLocal"), "Healthcheck",
			 format_docker_healthcheck(json_object_get(service, "health")), "Tasks",
			 tasks, "Conflicts", json_object_get(service, "conflicts"));
}

/* ---- inspect --pretty -------------------------------------------------------------------- */

static void print_string_list(FILE *f, const char *heading, const json_t *list)
{
	if (json_array_size(list) == 0)
		return;
	fprintf(f, "%s:\n", heading);
	JSON_EACH(item, list)
		escape_print_line(f, " %s", json_string_value(item));
}

char *service_format_pretty(const json_t *service)
{
	AUTO_FREE char *health = service_format_health(json_object_get(service, "health"));
	json_t *labels = json_object_get(service, "labels");
	const json_t *ports = json_object_get(service, "ports");
	char *text = NULL;
	size_t len;
	FILE *f = xcheck_alloc(open_memstream(&text, &len));

	fprintf(f, "ID:\t\t%s\nName:\t\t%s\n", json_text(service, "id"),
		json_text(service, "name"));
	if (json_object_size(labels) > 0)
		fputs("Labels:\n", f);
	JSON_EACH_MEMBER(key, value, labels)
		escape_print_line(f, " %s=%s", key, json_string_value(value));
	fprintf(f, "Service Mode:\tReplicated\n Replicas:\t%d\nNetwork:\t%s\nEndpoint Mode:\t%s\n",
		count_replicas(service), json_text(service, "network"), json_text(service, "mode"));
	if (json_flag(service, "preferLocal"))
		fputs("Prefer Local:\ttrue\n", f);
	if (health)
		fprintf(f, "Health Check:\t%s\n", health);
	else if (json_flag(service, "engineHealth"))
		fputs("Health Check:\tthe engine's, for tasks that have one\n", f);
	print_string_list(f, "Virtual IPs", json_object_get(service, "vips"));
	if (json_array_size(ports) > 0)
		fputs("Ports:\n", f);
	JSON_EACH(port, ports) {
		fprintf(f,
			" PublishedPort = %d\n  Protocol = %s\n  TargetPort = %d\n"
			"  PublishMode = %s\n",
			(int)json_int(port, "publishedPort"), json_text(port, "protocol"),
			(int)json_int(port, "targetPort"), json_text(port, "publishMode"));
		if (json_object_get(port, "hostIP"))
			fprintf(f, "  HostIP = %s\n", json_text(port, "hostIP"));
	}
	print_string_list(f, "Conflicts", json_object_get(service, "conflicts"));

	return xcheck_alloc(fclose(f) == 0 ? text : NULL);
}
