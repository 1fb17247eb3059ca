/* SPDX-License-Identifier: GPL-2.0-or-later */
/* find-container - ask Podman, Docker and nerdctl for a container by name or ID; see engine.h */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/engines/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* Each function inspect_…() returns the output of `inspect`, owned by the caller, or NULL. */

static json_t *inspect_by_command(const char *program, const char *ref)
{
	const char *const argv[] = { program, "container", "inspect", "--", ref, NULL };
	AUTO_FREE char *output = NULL;
	AUTO_JSON json_t *list = NULL;

	if (engine_run_command(argv, &output) != ENGINE_ANSWERED)
		return NULL;
	list = json_load_lenient(output, strlen(output), NULL);

	return json_incref(json_array_get(list, 0));
}

static json_t *inspect_in_podman(const char *ref)
{
	if (!engine_is_podman_in_use())
		return NULL;
	return inspect_by_command("podman", ref);
}

/* Whether DOCKER_CONTEXT, or else `docker context use`, has chosen another dockerd than the host's. */
static bool has_other_docker_context(void)
{
	const char *context = getenv("DOCKER_CONTEXT"), *dir = getenv("DOCKER_CONFIG");
	AUTO_JSON json_t *config = NULL;
	AUTO_FREE char *path = NULL;

	if (!context) {
		if (dir)
			path = xasprintf("%s/config.json", dir);
		else
			path = xasprintf("%s/.docker/config.json", getenv("HOME") ?: "/root");
		config = json_load_file(path, 0, NULL);
		context = json_text(config, "currentContext");
	}

	return *context && strcmp(context, "default") != 0;
}

/* The command docker also finds a dockerd at another socket, such as a rootless one. */
static json_t *inspect_in_docker(const char *ref)
{
	const char *host = getenv("DOCKER_HOST") ?: "";
	const bool is_elsewhere = (*host && strcmp(host, "unix://" DOCKERD_SOCKET) != 0 &&
				   strcmp(host, "unix:///var" DOCKERD_SOCKET) != 0) ||
				  has_other_docker_context();
	json_t *container = NULL;

	if (is_elsewhere || access(DOCKERD_SOCKET, W_OK) < 0)
		return inspect_by_command("docker", ref);
	/* The command would start a stopped dockerd through its socket. */
	if (host_is_rootless() && dockerd_is_running())
		return inspect_by_command("docker", ref);
	(void)engine_inspect_docker_container(ref, &container);

	return container;
}

static json_t *inspect_in_nerdctl(const char *ref)
{
	return inspect_by_command("nerdctl", ref);
}

/* @inspect: consumed; may be NULL */
static struct engine_container parse_container(const char *program, const char *ref,
					       json_t *inspect)
{
	const json_t *state = json_object_get(inspect, "State");
	const char *name = json_text(inspect, "Name");
	struct engine_container container = {
		.engine_command = program,
		.inspect = inspect,
		.id = json_text(inspect, "Id"),
		.name = name + (*name == '/'),
		.pid = (pid_t)json_integer_value(json_object_get(state, "Pid")),
	};

	container.is_exact_match = strcmp(container.id, ref) == 0 ||
				   strcmp(container.name, ref) == 0;
	if (!*container.id || !*container.name)
		engine_container_clear(&container);

	return container;
}

static int rank_container(const struct engine_container *container)
{
	if (!container->inspect)
		return 0;

	return 1 + (container->pid > 0) + 2 * container->is_exact_match;
}

bool engine_find_container(const char *ref, struct engine_container *ret)
{
	static const struct {
		const char *program;
		json_t *(*inspect)(const char *ref);
	} engines[] = { { "podman", inspect_in_podman },
			{ "docker", inspect_in_docker },
			{ "nerdctl", inspect_in_nerdctl } };
	struct engine_container best = { 0 };

	if (!*ref || ref[strspn(ref, NAME_CHARACTERS)])
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(engines) && !(best.is_exact_match && best.pid > 0); i++) {
		struct engine_container next =
			parse_container(engines[i].program, ref, engines[i].inspect(ref));

		if (rank_container(&next) > rank_container(&best)) {
			engine_container_clear(&best);
			best = next;
		} else {
			engine_container_clear(&next);
		}
	}
	if (!best.inspect)
		return false;
	*ret = best;

	return true;
}

void engine_container_clear(struct engine_container *container)
{
	json_decref(container->inspect);
	*container = (struct engine_container){ 0 };
}
