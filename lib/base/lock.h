/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lock - named locks between the processes of one host
 *
 * They serialise read-modify-write sequences that have no transactions.  Names are scoped to a
 * network namespace.  Each lock is an OFD lock on one byte of a file in /run that only root and
 * netd can open, so other users cannot block root's processes.  There is nothing to clean up.
 */
#ifndef LIB_LOCK_H
#define LIB_LOCK_H

#include <sys/types.h>

#include "lib/base/well-known-paths.h"

#define LOCK_FILE CNI_RUN_DIR "/heddle.lock"

/**
 * lock_acquire() - acquire an exclusive lock
 * @name: its name
 * @wait_ms: timeout
 *
 * Return: a descriptor that holds the lock until its last copy is closed; -ETIMEDOUT; or the errno
 * of opening the lock file, as when /run is read-only.
 */
int lock_acquire(const char *name, int wait_ms);

/*
 * As lock_acquire(), for a shared lock.  *@fd: a descriptor from lock_acquire(), which then holds both
 * locks; or negative, to open a new one.  The caller closes it, even after a failure.  Return: 0,
 * or an errno as above.
 */
int lock_acquire_shared(int *fd, const char *name, int wait_ms);

/* Whether any descriptor holds the lock, exclusive or shared.  This takes no lock, which another probe would see. */
bool lock_is_held(const char *name);

/*
 * Whether the file of a held lock has been unlinked.  Other processes can then acquire the same
 * lock in a new file, so the holder must reacquire it.
 */
bool lock_file_was_unlinked(int fd);

/* Give group @gid access to the lock file.  Return: 0, or the errno of opening or changing it. */
int lock_allow_group(gid_t gid);

/* ---- the process's initial network namespace ------------------------------- */

/*
 * Return: the namespace's inode number, 0 if unknown.  The result is cached, so the first call must
 * come before the process enters another namespace.
 */
ino_t own_netns(void);

#endif
