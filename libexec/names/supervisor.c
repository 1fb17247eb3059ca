/* SPDX-License-Identifier: GPL-2.0-or-later */
/* supervisor - restart the DNS server where systemd does not; see server.h */
#include "libexec/names/server.h"

#include <errno.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/subprocess.h"

#define SHORT_MS       1000 /* a server that exits sooner is restarted with backoff */
#define BACKOFF_MS     50   /* doubled after each early exit */
#define BACKOFF_MAX_MS 5000

static_assert(SOCKETS_KINDS <= FILE_BROKER_FDS_MAX, "the broker passes all to a new supervisor");

static char binary_path[PATH_MAX];
static struct stat binary_at_start, binary_last_seen;

static bool is_same_file_version(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

void supervisor_record_binary(void)
{
	if (sibling_program_path("heddle-names", binary_path, NULL) < 0 ||
	    stat(binary_path, &binary_at_start) < 0)
		*binary_path = '\0';
	binary_last_seen = binary_at_start;
}

/* A file that is still changing is being written. */
bool supervisor_is_binary_replaced(void)
{
	struct stat current, before = binary_last_seen;

	if (!*binary_path || access(binary_path, X_OK) < 0 || stat(binary_path, &current) < 0)
		return false;
	binary_last_seen = current;

	return !is_same_file_version(&current, &binary_at_start) &&
	       is_same_file_version(&current, &before);
}

bool supervisor_is_binary_installed(void)
{
	struct stat current;

	return stat(binary_path, &current) == 0 && is_same_file_version(&current, &binary_at_start);
}

/* @server_or_neg_supervisor_pid: see SUPERVISOR_OPTION. Returns only on failure. */
static void reexec_server_binary(struct sockets *s, pid_t server_or_neg_supervisor_pid)
{
	char number[16];

	snprintf(number, sizeof(number), "%d", server_or_neg_supervisor_pid);
	if (*binary_path && sockets_export_for_exec(s) == 0)
		execl(binary_path, binary_path, SUPERVISOR_OPTION, number, NULL);
	syslog(LOG_WARNING, "run %s: %m", binary_path);
}

/*
 * The child re-executes the binary, not the supervisor: during exec the supervisor would have the
 * server's name, so killing by name would kill it, too, and drop the queued queries.
 *
 * Return: the server's PID; 0 in a server that continues without exec; or -1.
 */
static pid_t fork_dns_server(struct sockets *s, bool is_first)
{
	pid_t supervisor = getpid(), server = fork();

	if (server == 0 && !is_first)
		reexec_server_binary(s, -supervisor);
	if (server == 0)
		(void)prctl(PR_SET_NAME, "heddle-names");

	return server;
}

/* Return: whether the server requested a restart. Exits if the server exited with 0. */
static bool wait_for_server_exit(pid_t server)
{
	int status = 0;

	while (waitpid(server, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		_exit(0);
	if (WIFSIGNALED(status))
		syslog(LOG_WARNING, "the server was killed by signal %d; restarting it",
		       WTERMSIG(status));

	return WIFEXITED(status) && WEXITSTATUS(status) == EXIT_RESTART;
}

pid_t supervisor_run(struct sockets *s, pid_t server, int *ready_fd)
{
	bool is_first = server == 0, wants_restart = false;
	unsigned int backoff_ms = BACKOFF_MS;
	pid_t supervisor = getpid();
	struct stat current;

	(void)prctl(PR_SET_NAME, "names-keeper");
	for (;; server = 0) {
		int64_t started_ms = clock_ms();

		if (server == 0)
			server = fork_dns_server(s, is_first);
		if (server == 0)
			return supervisor;
		is_first = false;
		if (*ready_fd >= 0)
			close(MOVE_FD(*ready_fd));
		if (wants_restart && server > 0 && stat(binary_path, &current) == 0 &&
		    !is_same_file_version(&current, &binary_at_start))
			reexec_server_binary(s, server);
		wants_restart = server > 0 && wait_for_server_exit(server);
		if (server > 0 && clock_ms() - started_ms >= SHORT_MS) {
			backoff_ms = BACKOFF_MS;
			continue;
		}
		usleep(backoff_ms * 1000);
		backoff_ms = backoff_ms < BACKOFF_MAX_MS / 2 ? 2 * backoff_ms : BACKOFF_MAX_MS;
	}
}

int supervisor_exec_replacement(const int fds[FILE_BROKER_FDS_MAX])
{
	struct sockets s;

	memcpy(s.fd, fds, sizeof(s.fd));
	reexec_server_binary(&s, 0);

	return -ENOEXEC;
}
