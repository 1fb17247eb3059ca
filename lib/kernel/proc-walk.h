/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * proc-walk - iterate over the processes in /proc, and list those of a network namespace
 *
 *	AUTO_DIR DIR *proc = opendir("/proc");
 *
 *	for (pid_t pid; (pid = proc_next_pid(proc));)
 *
 * Any process may have exited by the time the caller looks at it.
 *
 * Source: proc(5).
 */
#ifndef PROC_WALK_H
#define PROC_WALK_H

#include <dirent.h>
#include <stddef.h>
#include <sys/types.h>

struct statx;

/* The names of heddle's processes that stay in a container's network namespace. */
#define PROC_NAME_RESOLVER    "heddle-resolver"
#define PROC_NAME_DHCP_CLIENT "dhcp-client"
#define PROC_NAME_DHCP_LEASE  "dhcp" /* the client's parent, named after the plugin's file */

/* Return: the next PID in the open directory /proc, in ascending order; 0 at its end, or if @proc is NULL. */
pid_t proc_next_pid(DIR *proc);

/*
 * Whether /proc/@pid/@link, such as "root" or "ns/net", leads to @file.  False if the process is
 * gone or may not be inspected.  Does not wait for the file system, which may be a container's FUSE
 * mount.
 */
bool proc_is_link_to(pid_t pid, const char *link, const struct statx *file);

/*
 * Return: the argument after @option in @args, or "".  @args has the @len bytes that
 * file_read_proc() has read from a process's "cmdline".
 */
const char *proc_find_cmdline_option(const char *args, size_t len, const char *option);

/**
 * proc_list_netns_pids() - the processes of a network namespace, without heddle's own helpers
 * @netns: descriptor of the namespace
 * @ret: in ascending order, owned by the caller; NULL if there is none
 *
 * The resolver and the DHCP client run in a container's namespace, but are not part of the
 * container.  A plugin that has entered it for a moment is listed.  Processes that the caller may not
 * inspect are left out.
 *
 * Return: how many; 0 also if /proc or @netns cannot be read.
 */
size_t proc_list_netns_pids(int netns, pid_t **ret);

#endif
