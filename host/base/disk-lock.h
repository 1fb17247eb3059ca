/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * disk-lock - lock files on a disk that may be read-only
 *
 * There the file can only be opened for reading.  That is enough for flock(), but a range can only get
 * a read lock.  This still excludes a process with a write lock, which opened the file before the
 * remount or through another mount.  Readers exclude each other because they take only a range that has
 * no lock at all, and hold a write lock in /run while they test and take it.
 */
#ifndef HOST_DISK_LOCK_H
#define HOST_DISK_LOCK_H

#include <fcntl.h>

/*
 * Opens the lock file @path on a read-only disk.  If it does not exist, a file in /run stands in.
 * Return: a descriptor, or a negative errno.
 */
int disk_lock_open_read_only(const char *path);

/*
 * Locks @range of @fd exclusively, until that is closed.  @fd may be from disk_lock_open_read_only().
 * Return: 0; -ETIMEDOUT if another process has the lock, unless the call @waits; another errno.
 */
int disk_lock_range(int fd, struct flock range, bool waits);

#endif
