/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * confined-file-read - read files that a container controls
 *
 * They are opened inside the container's root, only a regular file of limited size is read, and a child
 * process does it, because a FUSE mount there can block forever.
 *
 * Source: resolv.conf(5), openat2(2).
 */
#ifndef WHY_CONFINED_FILE_READ_H
#define WHY_CONFINED_FILE_READ_H

#include <stddef.h>
#include <sys/types.h>

#include "lib/base/ip.h"

#define CONFINED_SERVERS 3 /* libc reads no more from resolv.conf */

/*
 * Finds a process in @netns that belongs to the container: one with another root directory than ours, else
 * with another mount namespace, else any.  Rootless Podman's port proxy is in @netns too, but has the
 * host's files.  Return: 0 if there is none.
 */
pid_t confined_find_container_process(int netns);

/*
 * Opens the root directory of a process in @netns, if it has its own mount namespace.  @pid: the process;
 * 0: confined_find_container_process().  Return: a descriptor, or -1.
 */
int confined_open_container_root(int netns, pid_t pid);

/*
 * @root: a descriptor of the container's root.  Call it inside confined_run_in_child().
 * Return: the text, owned by the caller; NULL if it is no readable regular file of at most @max_bytes.
 */
char *confined_read_container_file(int root, const char *path, size_t max_bytes);

/* The name servers of a resolv.conf; @text is overwritten.  Return: how many. */
size_t confined_parse_nameservers(char *text, struct ip_addr ret[CONFINED_SERVERS]);

/* The first address of @name in a hosts file, or an unset one; @text is overwritten. */
struct ip_addr confined_parse_hosts_entry(char *text, const char *name);

/*
 * Runs @fill in a child process, and copies @size bytes (at most PIPE_BUF) of its @result back.
 * Return: 0; -ETIMEDOUT after @timeout_ms, or if the child dies; the errno of pipe() or fork().
 */
int confined_run_in_child(void (*fill)(const void *ctx, void *result), const void *ctx,
			  void *result, size_t size, int timeout_ms);

#endif
