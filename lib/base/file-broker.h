/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * file-broker - a child process that opens a fixed set of files for a confined process (confine.h)
 *
 * The broker resolves the path at each request, so files and directories may be replaced or appear later,
 * which neither bind mounts nor Landlock rules allow.  It reads no packets, and exits after its last
 * client.  A request carries its own socket for the response, so forked clients can share a broker.
 *
 * Without file_broker_start(), the functions below act directly.  If the broker has died they
 * _exit(1), so that the client is restarted with a new one.
 */
#ifndef FILE_BROKER_H
#define FILE_BROKER_H

#include <dirent.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define FILE_BROKER_FDS_MAX 16

struct err;

/* Any path of a rule may be opened for reading. */
enum file_access {
	FILE_ACCESS_ENTRIES =
		1 << 0, /* also the directory's own entries, unless they are symlinks */
	FILE_ACCESS_WRITE = 1 << 1,
	FILE_ACCESS_UNLINK = 1 << 2, /* of entries */
};

struct file_rule {
	const char *path; /* absolute; clients must spell it the same way */
	unsigned int access;
	const char *suffix; /* only entries whose name ends in it; NULL: all */
};

struct file_broker {
	const char *name;	       /* of the process; a literal of up to 15 characters */
	const struct file_rule *rules; /* ends with a NULL path */
	uint32_t kept_capabilities;    /* to keep: 1U << CAP_… */
	/* For file_broker_spawn(), or NULL.  Runs in a child; execs, or returns a negative errno. */
	int (*exec)(const int fds[FILE_BROKER_FDS_MAX]);
};

/*
 * Fork the broker, and wait until it has closed all descriptors above 2.
 * Return: its PID, or a negative errno.
 */
pid_t file_broker_start(const struct file_broker *b, struct err *e);

/*
 * As open(2) with O_CLOEXEC, opendir(3) and unlink(2).  errno is EACCES if no rule allows the
 * request, which the broker logs.  @flags: an access mode, O_DIRECTORY, O_NOFOLLOW and O_NONBLOCK
 */
int file_broker_open(const char *path, int flags);
DIR *file_broker_opendir(const char *path);
int file_broker_unlink(const char *path);

/*
 * Let the broker start its program, which is not confined.  @fds: @n descriptors or -1, for @exec.
 * Return: 0 once the program runs, or a negative errno.
 */
int file_broker_spawn(const int *fds, size_t n);

#endif
