/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-health - the process that reports Podman's health checks to netd; see engine-health.h
 *
 * Podman has no daemon, so this runs `podman inspect`.  That waits for a container that is being
 * started, which is why the watcher does not do it itself.  The process also repeats the report of
 * the saved commands, which netd may have missed.
 */
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "host/health/engine-health.h"
#include "host/health/saved-commands.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file-watch.h"
#include "lib/base/memory.h"
#include "lib/base/tied-child.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/engine-container.h"

#define INSPECT_TIMEOUT_S 10	/* netd expects a report every 15 s */
#define COMMANDS_MS	  30000 /* between two reports of the saved commands */

/* A health_reporter.inspect. */
static struct engine_container_list *inspect_with_podman(const json_t *ids, const void *)
{
	struct engine_container_list *all = NULL;

	if (engine_inspect_containers(ENGINE_PODMAN, ids, INSPECT_TIMEOUT_S, &all) != ENGINE_ABSENT)
		return all;
	return engine_container_list_from_inspect(json_array());
}

/* A new container gets no connections until it is reported, so its cached result ends the wait. */
[[noreturn]] static void run_reporter(const struct host_conf *host_conf)
{
	struct health_reporter reporter = { .engine = "podman",
					    .netd_socket = host_conf->netd_socket,
					    .inspect = inspect_with_podman,
					    .gets_other_engines_ids = true };
	AUTO_FREE char *results = xasprintf("%s/" CNI_RESULTS_SUBDIR, host_conf->cache_dir);
	int64_t commands_due_ms = 0;
	struct file_watch files;

	(void)file_watch_open(&files, NULL);
	for (;;) {
		struct pollfd wait = { .fd = files.epoll_fd, .events = POLLIN };

		if (clock_ms() >= commands_due_ms && saved_commands_report(host_conf))
			commands_due_ms = clock_ms() + COMMANDS_MS;
		(void)file_watch_add(&files, results, IN_CLOSE_WRITE | IN_MOVED_TO);
		(void)poll(&wait, 1, health_reporter_run(&reporter, NULL));
		(void)file_watch_drain(&files);
	}
}

/* Return: the child's ID, or 0. */
static pid_t start_reporter(const struct host_conf *host_conf)
{
	const struct tied_child child = { .death_signal = SIGKILL, .name = "heddle-health" };
	const pid_t pid = tied_child_fork(&child);

	if (pid == 0)
		run_reporter(host_conf);
	if (pid < 0)
		notice_warn("cannot report Podman's health checks to netd: %s", strerror(-pid));

	return pid < 0 ? 0 : pid;
}

void health_reporter_run_for_podman(const struct host_conf *host_conf, bool is_wanted, pid_t *child)
{
	if (*child && !is_wanted)
		(void)kill(*child, SIGKILL);
	if (*child && waitpid(*child, NULL, is_wanted ? WNOHANG : 0) != 0)
		*child = 0;
	if (!*child && is_wanted)
		*child = start_reporter(host_conf);
}
