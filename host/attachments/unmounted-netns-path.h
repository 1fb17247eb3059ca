/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * unmounted-netns-path - paths for network namespaces that are not mounted on this host
 *
 * A rootless container's namespace is mounted only in its user's mount namespace.  This process
 * opens it, and uses /proc/PID/fd/NUMBER as the path.
 */
#ifndef ATTACHMENTS_UNMOUNTED_NETNS_PATH_H
#define ATTACHMENTS_UNMOUNTED_NETNS_PATH_H

#include <stdint.h>
#include <sys/types.h>

#define NETNS_PATH_NONE "/proc/0/ns/net" /* a path that never exists */

/* Registers the namespace @fd for lookups.  Return: whether netns_path_close_all() now owns @fd. */
bool netns_path_add(int fd);

/* Closes all namespaces.  A daemon must call it: an open namespace outlives its container. */
void netns_path_close_all(void);

/* Return: the path of a namespace, valid until netns_path_close_all(); NETNS_PATH_NONE if not found. */
const char *netns_path_find(ino_t inode, uint64_t cookie);

#endif
