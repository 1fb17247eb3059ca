/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * helper-daemon - start a per-host daemon, such as heddle-names, on demand
 *
 * The daemon is installed in the plugins' directory.  The first plugin that needs it starts it, and
 * it exits when no container needs it.  It holds a named lock (lock.h) while it runs.
 *
 * A service takes many times as long to start as an ADD.  So a daemon that runs as a service of the
 * system's systemd lingers: it stays idle for ten minutes, in case another container follows.
 */
#ifndef HELPER_DAEMON_H
#define HELPER_DAEMON_H

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/version.h"

struct err;

/* Start in the background, and return once the daemon is ready. */
#define HELPER_DAEMON_OPTION "--daemon"

/* Asks a daemon to exit now if no container needs it.  Releases that do not linger ignore it. */
#define HELPER_EXIT_IF_IDLE_SIGNAL SIGURG

struct helper {
	const char *name; /* of the executable and the unit: "heddle-names" */
	const char *description;
	const char *lock_name;
	const char *state_dir; /* state directory of its containers */
};

bool helper_is_running(const char *lock);

/* Check that the executable is installed.  Return: 0, or -ENOENT. */
int helper_check_installed(const struct helper *h, struct err *e);

/*
 * Start the daemon: as a systemd service if systemd shares our namespaces and files, and under
 * rootless Podman in a scope of the user's manager.  Otherwise, or if that fails, it stays in the
 * caller's cgroup.  Return: 0 once it is ready, or a negative errno.
 */
int helper_start(const struct helper *h, struct err *e);

/*
 * Have systemd stop the unit @name, if there is one, and do not wait.  Unlike a restart, that also
 * closes the descriptors that systemd has stored for it.
 */
void helper_begin_stopping_unit(const char *name);

/*
 * End the service @name unless a container needs it, which the daemon itself decides.  Waits a few
 * seconds at most for its exit.
 */
void helper_end_unit_if_idle(const char *name);

/* ---- called by the daemon itself ------------------------------------------- */

/* Return: the clock_ms() at which a daemon that becomes idle now exits; now if it does not linger. */
int64_t helper_get_linger_deadline(void);

/*
 * Print the version to stderr, as a plugin does.  A helper does only this when it has no arguments:
 * Nomad runs every program in the plugin directory to learn its version.  Return: an exit status.
 */
static inline int helper_print_version(const char *program)
{
	fprintf(stderr, "%s v%s\n", program, heddle_version);

	return EXIT_SUCCESS;
}

/* Whether a helper without arguments is meant to start nevertheless: it is the command of a systemd unit. */
bool helper_is_started_implicitly(void);

/* Daemonize: start a new session, and drop the parent's stdio and unneeded mounts. */
void helper_daemonize(void);

/**
 * helper_fork_daemon() - fork a daemonized child, and wait until it calls helper_report_start()
 * @start_report_fd: in the child, the descriptor for that call; no other process may keep it
 *
 * Return: 1 in the child.  In the parent 0 if the child is ready, or a negative errno with its reason.
 */
int helper_fork_daemon(int *start_report_fd, struct err *e);

/*
 * Tell the waiting parent that the daemon serves, or the reason for its @failure, which is also logged.
 * @start_report_fd: is closed and set to -1; -1 if no parent waits
 */
void helper_report_start(int *start_report_fd, const char *failure);

/* Return: a socket for sd_notify(3) messages, which still works after confinement; -1 without systemd. */
int helper_sd_connect(void);

/* Send an sd_notify(3) message if systemd started this process.  @fd: passed along; -1 for none. */
void helper_sd_notify(const char *text, int fd);

#endif
