/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recent-events - see recent-events.h */
#include "host/engines/recent-events.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"

#define WINDOW_S   300
#define MAX_EVENTS 1000		    /* of each engine; the latest are kept */
#define RING_SIZE  (2 * MAX_EVENTS) /* so that the follower overwrites nothing that is being read */
#define DOCKER_TIMEOUT_MS 2000
#define RETRY_S		  2

/* Docker's word, and Podman's */
static const char *const actions[][2] = {
	{ "start", "start" }, { "kill", "kill" }, { "oom", "oom" },
	{ "die", "died" },    { "stop", "stop" }, { "destroy", "remove" },
};

struct event {
	char id[65], name[256];
	const char *action;
	int exit_status;
	int64_t at_ms; /* by clock_ms() */
};

/* Docker's and Podman's, in shared memory.  Only the engine's follower writes. */
static struct ring {
	_Atomic uint64_t count;
	_Atomic bool has_history;
	struct event events[RING_SIZE];
} *rings;

static const enum engine followed[] = { ENGINE_DOCKER, ENGINE_PODMAN };

/* Return: whether @json is a container's event of a known kind. */
static bool parse_event(enum engine engine, const json_t *json, bool is_history, struct event *ret)
{
	const bool is_docker = engine == ENGINE_DOCKER;
	const json_t *actor = json_object_get(json, "Actor");
	const json_t *attributes = json_object_get(actor, "Attributes");
	const time_t at = json_int(json, "time")
				  ?: engine_container_parse_time(json_text(json, "Time"));
	const json_int_t status =
		is_docker ? decimal_parse(json_text(attributes, "exitCode"), 0, INT32_MAX)
			  : json_int(json, "ContainerExitCode");

	*ret = (struct event){ .exit_status = (int)MAX(status, 0),
			       .at_ms =
				       clock_ms() - (is_history ? (time(NULL) - at) * 1000LL : 0) };
	snprintf(ret->id, sizeof(ret->id), "%s", json_text(is_docker ? actor : json, "ID"));
	snprintf(ret->name, sizeof(ret->name), "%s",
		 is_docker ? json_text(attributes, "name") : json_text(json, "Name"));
	for (size_t i = 0; i < ARRAY_SIZE(actions); i++)
		if (json_text_is(json, is_docker ? "Action" : "Status", actions[i][!is_docker]))
			ret->action = actions[i][0];

	return ret->action && json_text_is(json, "Type", "container");
}

/* Podman 5 logs no event for a stop, and has it only in the container's state. */
static bool is_stopped_by_podman(const char *id)
{
	AUTO(engine_container_list_freep) struct engine_container_list *inspected = NULL;
	AUTO_JSON json_t *ids = json_pack("[s]", id);

	(void)engine_inspect_containers(ENGINE_PODMAN, ids, ENGINE_COMMAND_TIMEOUT_S, &inspected);
	engine_container_foreach(inspected, c)
		if (c->was_stopped_by_user)
			return true;

	return false;
}

/* Adds the events of @stream, a sequence of objects, until it ends, and closes it.  @stream may be NULL. */
static void add_events(enum engine engine, FILE *stream, bool is_history, struct ring *ring)
{
	AUTO_JSON json_t *stopped = json_object(); /* by ID; the history asks only once */
	struct event event;

	for (json_t *json; stream && (json = json_loadf(stream, JSON_DISABLE_EOF_CHECK, NULL));
	     json_decref(json)) {
		uint64_t n = ring->count;

		if (!parse_event(engine, json, is_history, &event))
			continue;
		ring->events[n++ % RING_SIZE] = event;
		if (!is_history)
			(void)json_object_clear(stopped);
		if (engine == ENGINE_PODMAN && event.exit_status &&
		    !json_object_get(stopped, event.id))
			(void)json_object_set_new(stopped, event.id,
						  json_boolean(is_stopped_by_podman(event.id)));
		if (event.exit_status && json_flag(stopped, event.id)) {
			event.action = "stop";
			ring->events[n++ % RING_SIZE] = event;
		}
		ring->count = n;
	}
	if (stream)
		fclose(stream);
}

/* As fork(), but the child ends with its parent. */
static pid_t fork_dependent(void)
{
	const pid_t parent = getpid(), pid = fork();

	if (pid == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent))
		_exit(1);

	return pid;
}

/* Adds the events from @since until now, or else for as long as the engine sends them. */
static void read_events(enum engine engine, time_t since, bool is_history, struct ring *ring)
{
	AUTO_FREE char *arg = NULL;
	int ends[2];
	pid_t pid;

	if (engine == ENGINE_DOCKER) {
		/* dockerd responds at once only if "until" has passed. */
		arg = is_history ? xasprintf("/events?since=%lld&until=%lld", (long long)since,
					     (long long)time(NULL))
				 : xasprintf("/events?since=%lld", (long long)since);
		add_events(engine,
			   dockerd_open(DOCKERD_SOCKET, arg, is_history ? DOCKER_TIMEOUT_MS : 0),
			   is_history, ring);
		return;
	}
	arg = xasprintf("--since=%lld", (long long)since);
	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	pid = fork_dependent();
	if (pid == 0) {
		if (dup2(ends[1], STDOUT_FILENO) >= 0)
			(void)execlp("podman", "podman", "events", arg, "--format=json",
				     is_history ? "--stream=false" : NULL, NULL);
		_exit(1);
	}
	close(ends[1]);
	add_events(engine, xcheck_alloc(fdopen(ends[0], "r")), is_history, ring);
	if (pid > 0 && kill(pid, SIGKILL) == 0)
		(void)waitpid(pid, NULL, 0);
}

/* The engines take whole seconds, so some events may come twice. */
[[noreturn]] static void follow_engine(enum engine engine, struct ring *ring)
{
	const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	if (null < 0 || dup2(null, STDOUT_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0)
		_exit(1);
	for (time_t since = time(NULL) - WINDOW_S;; sleep(RETRY_S)) {
		const time_t began = time(NULL);
		const bool is_running = engine_is_running(engine);

		if (is_running)
			read_events(engine, since, true, ring);
		ring->has_history = true;
		if (is_running) {
			read_events(engine, began, false, ring);
			since = time(NULL);
		}
	}
}

void recent_events_follow(void)
{
	rings = mmap(NULL, ARRAY_SIZE(followed) * sizeof(*rings), PROT_READ | PROT_WRITE,
		     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	(void)xcheck_alloc(rings == MAP_FAILED ? NULL : rings);
	for (size_t i = 0; i < ARRAY_SIZE(followed); i++)
		if (fork_dependent() == 0)
			follow_engine(followed[i], &rings[i]);
}

bool recent_events_is_incomplete(void)
{
	return rings && !(rings[0].has_history && rings[1].has_history);
}

uint64_t recent_events_count(void)
{
	return rings ? rings[0].count + rings[1].count : 0;
}

json_t *recent_events_list(void)
{
	json_t *events = json_array();

	for (size_t k = 0; rings && k < ARRAY_SIZE(followed); k++) {
		const uint64_t count = rings[k].count;

		for (uint64_t i = count - MIN(count, MAX_EVENTS); i < count; i++) {
			const struct event *event = &rings[k].events[i % RING_SIZE];
			const json_int_t age_ms = clock_ms() - event->at_ms;

			if (age_ms < WINDOW_S * 1000LL)
				(void)json_array_append_new(
					events, json_pack("{s:s, s:s, s:s, s:s, s:i, s:I}",
							  "Engine", engine_get_command(followed[k]),
							  "ID", event->id, "Name", event->name,
							  "Action", event->action, "ExitStatus",
							  event->exit_status, "AgeMs", age_ms));
		}
	}

	return events;
}
