/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recent-events - see recent-events.h */
#include "host/engines/recent-events.h"

#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"

#define WINDOW_S	  120
#define MAX_EVENTS	  1000 /* the latest are kept */
#define DOCKER_TIMEOUT_MS 2000

/* Docker's word, and Podman's */
static const char *const actions[][2] = {
	{ "start", "start" }, { "kill", "kill" }, { "oom", "oom" },
	{ "die", "died" },    { "stop", "stop" }, { "destroy", "remove" },
};

/* Return: a member of the list; NULL if @event is of another kind. */
static json_t *convert_event(enum engine engine, const json_t *event)
{
	const bool is_docker = engine == ENGINE_DOCKER;
	const json_t *actor = json_object_get(event, "Actor");
	const json_t *attributes = json_object_get(actor, "Attributes");
	const char *id = json_text(is_docker ? actor : event, "ID");
	const char *name = is_docker ? json_text(attributes, "name") : json_text(event, "Name");
	const json_int_t status =
		is_docker ? decimal_parse(json_text(attributes, "exitCode"), 0, INT32_MAX)
			  : json_integer_value(json_object_get(event, "ContainerExitCode"));

	if (strcmp(json_text(event, "Type"), "container") != 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(actions); i++)
		if (strcmp(json_text(event, is_docker ? "Action" : "Status"),
			   actions[i][!is_docker]) == 0)
			return json_pack("{s:s, s:s, s:s, s:s, s:I}", "Engine",
					 engine_get_command(engine), "ID", id, "Name", name,
					 "Action", actions[i][0], "ExitStatus", MAX(status, 0));

	return NULL;
}

/* Appends the events of @stream, a sequence of objects, and closes it.  @stream may be NULL. */
static void add_events(enum engine engine, FILE *stream, json_t *events)
{
	json_t *event;

	if (!stream)
		return;
	while ((event = json_loadf(stream, JSON_DISABLE_EOF_CHECK, NULL))) {
		(void)json_array_append_new(events, convert_event(engine, event));
		if (json_array_size(events) > MAX_EVENTS)
			(void)json_array_remove(events, 0);
		json_decref(event);
	}
	fclose(stream);
}

/* Podman 5 logs no event for a stop, and has it only in the container's state. */
static void add_podman_stops(json_t *events)
{
	AUTO(engine_container_list_freep) struct engine_container_list *inspected = NULL;
	AUTO_JSON json_t *failed = json_object(), *ids = json_array();
	const json_t *event;
	const char *id;
	size_t i;

	json_array_foreach(events, i, event) {
		id = json_text(event, "ID");
		if (strcmp(json_text(event, "Action"), "destroy") == 0)
			(void)json_object_del(failed, id);
		else if (strcmp(json_text(event, "Engine"), "podman") == 0 &&
			 json_integer_value(json_object_get(event, "ExitStatus")) != 0)
			(void)json_object_set_new(failed, id, json_true());
	}
	json_object_foreach(failed, id, event)
		(void)json_array_append_new(ids, json_string(id));
	(void)engine_inspect_containers(ENGINE_PODMAN, ids, ENGINE_COMMAND_TIMEOUT_S, &inspected);
	engine_container_foreach(inspected, c)
		if (c->was_stopped_by_user)
			(void)json_array_append_new(events, json_pack("{s:s, s:s}", "ID", c->id,
								      "Action", "stop"));
}

json_t *recent_events_list(void)
{
	AUTO_FREE char *path = NULL, *since = xasprintf("--since=%ds", WINDOW_S), *text = NULL;
	const char *const argv[] = { "podman", "events",	"--stream=false",
				     since,    "--format=json", NULL };
	json_t *events = json_array();
	struct timespec now = { 0 };

	/* dockerd responds at once only if "until" has passed. */
	(void)clock_gettime(CLOCK_REALTIME, &now);
	path = xasprintf("/events?since=%lld&until=%lld.%09ld", (long long)now.tv_sec - WINDOW_S,
			 (long long)now.tv_sec, now.tv_nsec);
	if (engine_is_running(ENGINE_DOCKER))
		add_events(ENGINE_DOCKER, dockerd_open(DOCKERD_SOCKET, path, DOCKER_TIMEOUT_MS),
			   events);
	if (engine_is_running(ENGINE_PODMAN) && engine_run_command(argv, &text) == ENGINE_ANSWERED)
		add_events(ENGINE_PODMAN, fmemopen(text, strlen(text), "r"), events);
	add_podman_stops(events);

	return events;
}
