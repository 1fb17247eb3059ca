/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-health - the process that reports Podman's health checks to netd; see engine-health.h
 *
 * Podman has no daemon, so this runs `podman inspect`.  That waits for a container that is being
 * started, which is why the watcher does not do it itself.
 */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/health/engine-health.h"
#include "lib/base/cleanup.h"
#include "lib/base/json-lenient.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"

#define TIMED_OUT 124 /* timeout(1)'s exit status */

/* Running Podman would create its storage on a host where nobody has used it. */
static bool has_podman_run(void)
{
	return access(PODMAN_RUN_DIR, F_OK) == 0 || access("/run/containers/storage", F_OK) == 0;
}

/* Podman prints the containers that it knows, and fails for the others. */
static json_t *inspect_with_podman(const json_t *ids, const void *)
{
	static const char *const command[] = { "timeout", "-k",	       "1",	  "10",
					       "podman",  "container", "inspect", "--" };
	AUTO_FREE const char **argv =
		xcalloc(ARRAY_SIZE(command) + json_array_size(ids) + 1, sizeof(*argv));
	AUTO(subprocess_result_clear) struct subprocess_result end = { 0 };

	if (!has_podman_run())
		return json_array();
	memcpy(argv, command, sizeof(command));
	for (size_t i = 0; i < json_array_size(ids); i++)
		argv[ARRAY_SIZE(command) + i] = json_string_value(json_array_get(ids, i));
	if (subprocess_run(argv, "", &end, NULL) < 0 || end.status == TIMED_OUT)
		return NULL;

	return json_load_lenient(end.output, strlen(end.output), NULL);
}

/* A new container gets no connections until it is reported, so its cached result ends the wait. */
static void run_reporter(const struct host_paths *env, pid_t parent)
{
	struct health_reporter reporter = { .engine = "podman",
					    .netd_socket = env->netd_socket,
					    .inspect = inspect_with_podman,
					    .gets_foreign_ids = true };
	AUTO_FREE char *results = xasprintf("%s/" CNI_RESULTS_SUBDIR, env->cache_dir);
	AUTO_FD int files = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	char events[sizeof(struct inotify_event) + NAME_MAX + 1];

	while (getppid() == parent) {
		struct pollfd wait = { .fd = files, .events = POLLIN };

		(void)inotify_add_watch(files, results, IN_CLOSE_WRITE | IN_MOVED_TO);
		(void)poll(&wait, 1, health_reporter_run(&reporter, NULL));
		while (read(files, events, sizeof(events)) > 0)
			;
	}
	json_decref(reporter.containers);
}

/* Return: the child's ID, or 0. */
static pid_t start_reporter(const struct host_paths *env)
{
	const pid_t parent = getpid(), pid = fork();

	if (pid < 0)
		notice_warn("cannot report Podman's health checks to netd: %s", strerror(errno));
	if (pid != 0)
		return pid < 0 ? 0 : pid;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)prctl(PR_SET_NAME, "heddle-health");
	run_reporter(env, parent);
	_exit(0);
}

void health_reporter_run_for_podman(const struct host_paths *env, bool is_wanted, pid_t *child)
{
	if (*child && !is_wanted)
		(void)kill(*child, SIGKILL);
	if (*child && waitpid(*child, NULL, is_wanted ? WNOHANG : 0) != 0)
		*child = 0;
	if (!*child && is_wanted)
		*child = start_reporter(env);
}
