/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-engine - see host-engine.h */
#include "cli/services/host-engine.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/docker/dockerd-gate.h"

bool host_engine_is_installed(const char *program)
{
	/* The default is that of execvp(3). */
	AUTO_FREE char *path = xstrdup(getenv("PATH") ?: "/bin:/usr/bin");
	char *rest = path;
	const char *dir;

	while ((dir = strsep(&rest, ":"))) {
		AUTO_FREE char *file = xasprintf("%s/%s", *dir ? dir : ".", program);
		struct stat st;

		if (stat(file, &st) == 0 && S_ISREG(st.st_mode) && access(file, X_OK) == 0)
			return true;
	}

	return false;
}

/* Whether dockerd runs, or a connection may start it.  podman-docker's socket is a symbolic link. */
static bool has_docker_daemon(void)
{
	struct stat st;

	return dockerd_is_running() || (lstat(DOCKERD_SOCKET, &st) == 0 && S_ISSOCK(st.st_mode));
}

/*
 * Whether `docker` is another program under that name.  Docker's client prints "Docker version", and
 * Podman the name by which it was called, in lower case.  Neither contacts a daemon for that.
 */
static bool is_docker_emulated(void)
{
	static const char *const argv[] = { "docker", "--version", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };

	return subprocess_run_within(argv, "", ENGINE_COMMAND_TIMEOUT_S, &result, NULL) == 0 &&
	       result.status == 0 && !strstr(result.output, "Docker version");
}

bool host_engine_find_only(const char **ret)
{
	const bool has_podman = host_engine_is_installed("podman");
	const bool has_client = host_engine_is_installed("docker");
	const bool has_docker = has_client && has_docker_daemon() &&
				!(has_podman && is_docker_emulated());

	if (has_docker != has_podman)
		*ret = has_docker ? "docker" : "podman";
	else if (has_docker)
		*ret = "this host has both Docker and Podman";
	else if (has_client)
		*ret = "dockerd does not run on this host, and podman is not in PATH";
	else
		*ret = "neither docker nor podman is in PATH";

	return has_docker != has_podman;
}

const char *host_engine_get_suggested(void)
{
	if (host_engine_is_installed("docker") &&
	    (has_docker_daemon() || !host_engine_is_installed("podman")))
		return "docker";

	return "podman";
}
