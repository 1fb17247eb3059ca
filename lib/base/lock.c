/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lock - see lock.h. */
#include "lib/base/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/lock-wait.h"
#include "lib/base/well-known-paths.h"

#define POLL_INTERVAL_NS 2000000L

static int grant_group_lock_access(int fd, gid_t gid)
{
	return fchown(fd, (uid_t)-1, gid) < 0 || fchmod(fd, 0660) < 0 ? -errno : 0;
}

static int open_lock_file(void)
{
	int fd = file_broker_open(LOCK_FILE, O_RDWR | O_NOFOLLOW), r;
	struct stat st;

	if (fd >= 0 || errno != ENOENT)
		return fd < 0 ? -errno : fd;

	/*
	 * Recreate the file with netd's group: it may have been deleted while netd, which cannot
	 * create it, runs.
	 */
	r = file_make_dirs(CNI_RUN_DIR, 0755);
	if (r < 0)
		return r;
	fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return -errno;
	if (stat(HEDDLE_RUN_DIR, &st) == 0 && st.st_gid != 0)
		(void)grant_group_lock_access(fd, st.st_gid);

	return fd;
}

/* FNV-1a.  A hash collision only makes two unrelated locks exclude each other. */
static uint64_t fnv1a_update(uint64_t hash, const void *data, size_t len)
{
	const unsigned char *byte = data;

	for (size_t i = 0; i < len; i++)
		hash = (hash ^ byte[i]) * 0x100000001b3;

	return hash;
}

static int acquire_named_lock(int fd, const char *name, short type, int wait_ms)
{
	static const struct timespec pause = { .tv_nsec = POLL_INTERVAL_NS };
	struct flock lock = { .l_type = type, .l_whence = SEEK_SET, .l_len = 1 };
	uint64_t hash = 0xcbf29ce484222325;
	const ino_t netns = own_netns();
	int64_t deadline = 0; /* set at the first contention */

	if (netns != 0)
		hash = fnv1a_update(hash, &netns, sizeof(netns));
	lock.l_start = (off_t)(fnv1a_update(hash, name, strlen(name)) >> 2);
	while (fcntl(fd, F_OFD_SETLK, &lock) < 0) {
		if (errno != EAGAIN && errno != EACCES && errno != EINTR)
			return -errno;
		if (deadline == 0)
			deadline = clock_ms() + wait_ms;
		if (clock_ms() >= deadline)
			return -ETIMEDOUT;
		lock_wait_notify(fd, &lock);
		nanosleep(&pause, NULL);
	}

	return 0;
}

int lock_acquire(const char *name, int wait_ms)
{
	AUTO_FD int fd = open_lock_file();
	int r;

	if (fd < 0)
		return fd;
	r = acquire_named_lock(fd, name, F_WRLCK, wait_ms);
	return r < 0 ? r : MOVE_FD(fd);
}

int lock_acquire_shared(int *fd, const char *name, int wait_ms)
{
	if (*fd < 0)
		*fd = open_lock_file();

	if (*fd < 0)
		return *fd;
	return acquire_named_lock(*fd, name, F_RDLCK, wait_ms);
}

bool lock_file_was_unlinked(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_nlink == 0;
}

int lock_allow_group(gid_t gid)
{
	AUTO_FD int fd = open_lock_file();

	if (fd < 0)
		return fd;
	return grant_group_lock_access(fd, gid);
}

/* ---- the process's initial network namespace ------------------------------- */

ino_t own_netns(void)
{
	static ino_t inode;
	struct stat st;

	if (inode == 0 && stat("/proc/self/ns/net", &st) == 0)
		inode = st.st_ino;

	return inode;
}
