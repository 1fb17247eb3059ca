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
#include "lib/docker/engine-container.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* Each function inspect_…() returns the container, owned by the caller, or NULL. */

static struct engine_container *inspect_by_command(const char *program, const char *ref)
{
	const char *const argv[] = { program, "container", "inspect", "--", ref, NULL };
	AUTO_FREE char *output = NULL;
	AUTO_JSON json_t *list = NULL;

	if (engine_run_command(argv, &output) != ENGINE_ANSWERED)
		return NULL;
	list = json_load_lenient(output, strlen(output), NULL);

	return engine_container_from_inspect(json_incref(json_array_get(list, 0)));
}

static struct engine_container *inspect_in_podman(const char *ref)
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
static struct engine_container *inspect_in_docker(const char *ref)
{
	const char *host = getenv("DOCKER_HOST") ?: "";
	const bool is_elsewhere = (*host && strcmp(host, "unix://" DOCKERD_SOCKET) != 0 &&
				   strcmp(host, "unix:///var" DOCKERD_SOCKET) != 0) ||
				  has_other_docker_context();
	struct engine_container *container = NULL;

	if (is_elsewhere || access(DOCKERD_SOCKET, W_OK) < 0)
		return inspect_by_command("docker", ref);
	/* The command would start a stopped dockerd through its socket. */
	if (host_is_rootless() && dockerd_is_running())
		return inspect_by_command("docker", ref);
	(void)engine_inspect_docker_container(ref, &container);

	return container;
}

static struct engine_container *inspect_in_nerdctl(const char *ref)
{
	return inspect_by_command("nerdctl", ref);
}

/* @container: consumed; may be NULL */
static struct engine_match make_match(const char *program, const char *ref,
				      struct engine_container *container)
{
	struct engine_match match = { .engine_command = program, .container = container };

	if (container && *container->id && *container->name)
		match.is_exact_match = strcmp(container->id, ref) == 0 ||
				       strcmp(container->name, ref) == 0;
	else
		engine_match_clear(&match);

	return match;
}

static int rank_match(const struct engine_match *match)
{
	if (!match->container)
		return 0;

	return 1 + (match->container->pid > 0) + 2 * match->is_exact_match;
}

bool engine_find_container(const char *ref, struct engine_match *ret)
{
	static const struct {
		const char *program;
		struct engine_container *(*inspect)(const char *ref);
	} engines[] = { { "podman", inspect_in_podman },
			{ "docker", inspect_in_docker },
			{ "nerdctl", inspect_in_nerdctl } };
	struct engine_match best = { 0 };

	if (!*ref || ref[strspn(ref, NAME_CHARACTERS)])
		return false;
	for (size_t i = 0;
	     i < ARRAY_SIZE(engines) && !(best.is_exact_match && best.container->pid > 0); i++) {
		struct engine_match next =
			make_match(engines[i].program, ref, engines[i].inspect(ref));

		if (rank_match(&next) > rank_match(&best)) {
			engine_match_clear(&best);
			best = next;
		} else {
			engine_match_clear(&next);
		}
	}
	if (!best.container)
		return false;
	*ret = best;

	return true;
}

void engine_match_clear(struct engine_match *match)
{
	engine_container_freep(&match->container);
	*match = (struct engine_match){ 0 };
}
