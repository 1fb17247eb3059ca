/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tied-child - fork a child that dies with its parent
 *
 * As after fork(), the child has the parent's signal handlers, signal mask and descriptors, and so
 * its flock() and OFD locks.  The caller closes what the child must not keep.
 *
 * The kernel clears the parent-death signal when a process changes its effective or file system user
 * or group, so a tied child must keep them.  Its own children are not tied.  A confined process
 * (confine.h) cannot use this module, because its system call filter refuses prctl().
 *
 * Source: PR_SET_PDEATHSIG in prctl(2).
 */
#ifndef TIED_CHILD_H
#define TIED_CHILD_H

#include <sys/types.h>

struct tied_child {
	int death_signal; /* the child gets it when the parent exits */
	/* the child starts with that signal blocked, and unblocks it where it may be ended */
	bool defers_death_signal;
	const char *name; /* for ps(1), at most 15 bytes; NULL: the parent's */
};

/**
 * tied_child_fork() - fork, and set the child's parent-death signal
 *
 * If the parent exits before the signal is set, the child exits inside this call.  A child that
 * defers the signal returns instead, with the signal pending.
 *
 * Return: 0 in the child; in the parent, the child's PID or the negative errno of fork().
 */
pid_t tied_child_fork(const struct tied_child *child);

#endif
