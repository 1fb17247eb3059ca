/* SPDX-License-Identifier: GPL-2.0-or-later */
/* disk-lock - see disk-lock.h */
#include "host/base/disk-lock.h"

#include <errno.h>
#include <poll.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/lock-wait.h"
#include "lib/base/lock.h"

#define STAND_IN_FILE CNI_RUN_DIR "/heddle.read-only.lock"
#define GUARD_WAIT_MS 1000
#define POLL_MS	      10

int disk_lock_open_read_only(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

	if (fd < 0 && errno == ENOENT && file_make_dirs(CNI_RUN_DIR, 0755) == 0)
		fd = open(STAND_IN_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

	return fd < 0 ? -errno : fd;
}

/* Return: as lock_wait_acquire(). */
static int read_lock_free_range(int fd, struct flock range)
{
	AUTO_FD int guard = lock_acquire("read-only disk", GUARD_WAIT_MS);
	struct flock other = range;

	if (guard < 0)
		return guard;
	if (fcntl(fd, F_OFD_GETLK, &other) < 0)
		return -errno;
	range.l_type = F_RDLCK;

	if (other.l_type != F_UNLCK)
		return -ETIMEDOUT;
	return lock_wait_acquire(fd, &range, 0);
}

int disk_lock_range(int fd, struct flock range, bool waits)
{
	int r;

	range.l_type = F_WRLCK;
	r = lock_wait_acquire(fd, &range, waits ? LOCK_WAIT_FOREVER : 0);
	if (r == -EBADF) {
		while ((r = read_lock_free_range(fd, range)) == -ETIMEDOUT && waits) {
			lock_wait_notify(fd, &range);
			(void)poll(NULL, 0, POLL_MS);
		}
	}
	/* The caller may poll. */
	if (r == -ETIMEDOUT)
		lock_wait_notify(fd, &range);

	return r;
}
