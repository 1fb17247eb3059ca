/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tied-child - see tied-child.h */
#include "lib/base/tied-child.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

static void block_signal(int number)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, number);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
}

/* Whether @parent is known to have exited.  One outside this PID namespace always appears as 0. */
static bool has_parent_exited(pid_t parent)
{
	const pid_t current_parent = getppid();

	return current_parent != 0 && current_parent != parent;
}

pid_t tied_child_fork(const struct tied_child *child)
{
	const pid_t parent = getpid(), pid = fork();

	if (pid < 0)
		return -errno;
	if (pid > 0)
		return pid;

	if (child->defers_death_signal)
		block_signal(child->death_signal);
	(void)prctl(PR_SET_PDEATHSIG, child->death_signal);
	/* The kernel sends no signal for an exit before that call. */
	if (has_parent_exited(parent)) {
		if (!child->defers_death_signal)
			_exit(EXIT_FAILURE);
		(void)raise(child->death_signal);
	}
	if (child->name)
		(void)prctl(PR_SET_NAME, child->name);

	return 0;
}
