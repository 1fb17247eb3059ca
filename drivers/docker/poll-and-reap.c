/* SPDX-License-Identifier: GPL-2.0-or-later */
/* poll-and-reap - wait for input without leaving zombies; see driver.h */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>

#include "drivers/docker/driver.h"

/* With the default action, SIGCHLD would not interrupt ppoll(). */
static void interrupt_poll(int)
{
}

int driver_poll_and_reap(struct pollfd *fds, size_t n, int timeout_ms)
{
	const struct timespec timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000000L };
	struct sigaction action = { .sa_handler = interrupt_poll }, old_action;
	sigset_t mask, old_mask;
	int r;

	sigemptyset(&mask);
	sigaddset(&mask, SIGCHLD);
	sigprocmask(SIG_BLOCK, &mask, &old_mask);
	sigaction(SIGCHLD, &action, &old_action);
	sigemptyset(&mask);
	do {
		while (waitpid(-1, NULL, WNOHANG) > 0)
			;
		r = ppoll(fds, n, timeout_ms < 0 ? NULL : &timeout, &mask);
	} while (r < 0 && errno == EINTR);
	if (r < 0)
		r = -errno;
	sigaction(SIGCHLD, &old_action, NULL);
	sigprocmask(SIG_SETMASK, &old_mask, NULL);

	return r;
}
