/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * confine - limit what a process that parses untrusted packets can do
 *
 * There are four layers: an empty root directory, the user nobody, no capabilities, and a seccomp
 * filter (syscall-filter.h).  A layer that the kernel or the user namespace does not offer is left
 * out.  The filter allows no way to open a file or to run a program; a process that needs files
 * gets them from a broker (file-broker.h).
 *
 * A confined process must end with _exit(): LeakSanitizer's check at exit() needs ptrace and /proc.
 */
#ifndef CONFINE_H
#define CONFINE_H

#include <stdint.h>

#include "lib/base/syscall-filter.h"

#define CONFINE_NOBODY 65534 /* the UID and GID */

struct err;

struct confinement {
	const char *name;	     /* for the log; a literal */
	uint32_t kept_capabilities;  /* to keep: 1U << CAP_… */
	unsigned int syscall_groups; /* enum syscall_group */
	/* Keep the UID and the root directory, for stat() and inotify on the host's paths. */
	bool keeps_uid_and_root_dir;
};

/*
 * Confine this single-threaded process and its future children.  This cannot be undone.
 * Return: 0, or a negative errno if the process may still be privileged, and must exit.
 */
int confine_process(const struct confinement *c, struct err *e);

/*
 * Drop all capabilities except those of @keep that the process has.  Programs that it runs inherit those
 * that are also in @ambient.  Return: 0 or a negative errno.
 */
int confine_set_capabilities(uint64_t keep, uint32_t ambient);

/* The same without ambient ones, and no program that the process runs can gain a privilege. */
int confine_drop_capabilities(uint64_t keep);

/* Close all descriptors above 2 except @fd.  Return: its new number, or a negative errno. */
int confine_close_other_fds(int fd);

#endif
