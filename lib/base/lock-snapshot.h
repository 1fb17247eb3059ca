/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lock-snapshot - which of the named locks (lock.h) were held at some moment
 *
 * The lock file has only hashes, so a snapshot cannot list names, but it can be asked for one that
 * becomes known later.
 */
#ifndef LOCK_SNAPSHOT_H
#define LOCK_SNAPSHOT_H

#include <stddef.h>
#include <sys/types.h>

struct lock_snapshot {
	off_t *offsets; /* in the lock file */
	size_t count, capacity;
};

/*
 * Note the locks that are held now, without taking any.  @ret: empty if the lock file
 * cannot be opened; lock_snapshot_clear() frees it.
 */
void lock_snapshot_take(struct lock_snapshot *ret);
void lock_snapshot_clear(struct lock_snapshot *snapshot);

bool lock_snapshot_has(const struct lock_snapshot *snapshot, const char *name);

/* Remove the lock @name from @snapshot.  Return: whether it was in it. */
bool lock_snapshot_remove(struct lock_snapshot *snapshot, const char *name);

#endif
