/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lock-wait - wait for a lock on a file, and tell the program while that goes on */
#ifndef LOCK_WAIT_H
#define LOCK_WAIT_H

#include <fcntl.h>
#include <stdint.h>

#define LOCK_WAIT_FOREVER   (INT64_MAX / 2)
#define LOCK_WAIT_NOTIFY_MS 500

/*
 * @observer is called when a lock on @fd is found taken, and then at least every LOCK_WAIT_NOTIFY_MS
 * of the wait.  @range: of an OFD lock; NULL for flock()
 */
void lock_wait_set_observer(void (*observer)(int fd, const struct flock *range));
/* Calls the observer, if there is one; for code that polls a lock. */
void lock_wait_notify(int fd, const struct flock *range);

/**
 * lock_wait_acquire() - take a lock, and wait for it in the kernel's queue
 * @range: an OFD lock; NULL for an exclusive flock()
 * @wait_ms: timeout, 0 to fail at once
 *
 * A free lock costs one system call.  The wait uses SIGALRM and ITIMER_REAL, and restores both.
 *
 * Return: 0; -ETIMEDOUT; the errno of fcntl() or flock().
 */
int lock_wait_acquire(int fd, const struct flock *range, int64_t wait_ms);

#endif
