/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lock-holder - see lock-holder.h
 *
 * F_OFD_GETLK and /proc/locks have no PID for an OFD lock, but /proc/PID/fdinfo lists the locks of each
 * descriptor.  Source: proc_pid_fdinfo(5).
 */
#include "host/base/lock-holder.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/escape.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/lock-wait.h"
#include "lib/base/memory.h"

#define REPORT_AFTER_MS 3000
#define NEW_WAIT_MS (4 * LOCK_WAIT_NOTIFY_MS) /* a longer gap means that the last wait has ended */

/* Whether the descriptor @fd of @pid has a lock on @ino that overlaps @range. */
static bool has_lock(pid_t pid, const char *fd, ino_t ino, const struct flock *range)
{
	AUTO_FREE char *name = xasprintf("fdinfo/%s", fd);
	char text[4096], kind[16], last[24];
	unsigned long long locked_ino;
	long long first;

	(void)file_read_proc(pid, name, text, sizeof(text));
	/* lock:	1: OFDLCK ADVISORY  WRITE -1 00:2f:1234 0 EOF */
	for (const char *at = text; (at = strstr(at, "\nlock:")); at++) {
		if (sscanf(at, " lock: %*s %15s %*s %*s %*s %*x:%*x:%llu %lld %23s", kind,
			   &locked_ino, &first, last) != 4 ||
		    locked_ino != ino || (strcmp(kind, "FLOCK") == 0) != !range)
			continue;
		if (!range || range->l_len == 0 || first == range->l_start ||
		    strcmp(last, "EOF") == 0)
			return true;
	}

	return false;
}

/* Return: a process that holds the lock on @path; 0 if none is visible. */
static pid_t find_holder(const char *path, ino_t ino, const struct flock *range)
{
	glob_t fds = { 0 };
	pid_t holder = 0;

	(void)glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &fds);
	for (size_t i = 0; i < fds.gl_pathc && !holder; i++) {
		const char *link = fds.gl_pathv[i];
		const pid_t pid = (pid_t)strtol(link + strlen("/proc/"), NULL, 10);
		char target[PATH_MAX] = "";

		/* Not stat(), which would hang on a file of a dead NFS server. */
		if (readlink(link, target, sizeof(target) - 1) > 0 &&
		    strcmp(basename(target), basename(path)) == 0 &&
		    has_lock(pid, strrchr(link, '/') + 1, ino, range))
			holder = pid;
	}
	globfree(&fds);

	return holder;
}

static void print_holder(int fd, ino_t ino, const struct flock *range)
{
	AUTO_FREE char *self = xasprintf("/proc/self/fd/%d", fd);
	char file[PATH_MAX] = "", status[128], *end = NULL;
	pid_t pid = 0;

	if (readlink(self, file, sizeof(file) - 1) > 0)
		pid = find_holder(file, ino, range);
	/* 123 (heddle) T … */
	if (file_read_proc(pid, "stat", status, sizeof(status)) > 0)
		end = strrchr(status, ')');
	if (end)
		escape_print_line(stderr,
				  "heddle: waiting for a lock on %s: process %.*s holds it%s", file,
				  (int)(end + 1 - status), status,
				  strncmp(end, ") T", 3) == 0 ? ", and is stopped" : "");
	else
		escape_print_line(stderr,
				  "heddle: waiting for a lock on %s: cannot see who holds it",
				  file);
}

void lock_holder_report_long_wait(int fd, const struct flock *range)
{
	/* By lock, as repair polls several in turn: [the wait's start, the previous call] in ms. */
	static json_t *waits;
	json_int_t now = clock_ms(), start = now, previous = now;
	AUTO_FREE char *key = NULL;
	struct stat st;

	if (fstat(fd, &st) < 0)
		return;
	waits = waits ?: json_object();
	key = xasprintf("%ju %jd", (uintmax_t)st.st_ino, range ? (intmax_t)range->l_start : -1);
	(void)json_unpack(json_object_get(waits, key), "[II]", &start, &previous);
	if (now - previous > NEW_WAIT_MS)
		start = now;
	if (previous - start < REPORT_AFTER_MS && now - start >= REPORT_AFTER_MS)
		print_holder(fd, st.st_ino, range);
	(void)json_object_set_new(waits, key, json_pack("[II]", start, (json_int_t)clock_ms()));
}
