/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lock - see lock.h and lock-snapshot.h. */
#include "lib/base/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/hash-table.h"
#include "lib/base/lock-snapshot.h"
#include "lib/base/lock-wait.h"
#include "lib/base/memory.h"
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

/* A hash collision only makes two unrelated locks exclude each other. */
static off_t get_lock_offset(const char *name)
{
	const ino_t netns = own_netns();
	const uint64_t hash = hash_bytes(&netns, netns != 0 ? sizeof(netns) : 0);

	return (off_t)(hash_more_bytes(hash, name, strlen(name)) >> 2);
}

static int acquire_named_lock(int fd, const char *name, short type, int wait_ms)
{
	static const struct timespec pause = { .tv_nsec = POLL_INTERVAL_NS };
	struct flock lock = { .l_type = type, .l_whence = SEEK_SET, .l_len = 1 };
	int64_t deadline = 0; /* set at the first contention */

	lock.l_start = get_lock_offset(name);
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

bool lock_is_held(const char *name)
{
	struct flock lock = { .l_type = F_WRLCK, .l_start = get_lock_offset(name), .l_len = 1 };
	AUTO_FD int fd = open_lock_file();

	return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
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

/* ---- snapshots ------------------------------------------------------------- */

/* Return: the offset of the first lock at or after @start, or -1. */
static off_t find_next_lock(int fd, off_t start)
{
	off_t first = -1;

	/* The kernel reports any one lock of a range, so the part before it is searched again. */
	while (first != start) {
		struct flock range = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = start };

		range.l_len = first < 0 ? 0 : first - start;
		if (fcntl(fd, F_OFD_GETLK, &range) < 0 || range.l_type == F_UNLCK ||
		    range.l_start < start)
			break;
		first = range.l_start;
	}

	return first;
}

void lock_snapshot_take(struct lock_snapshot *ret)
{
	AUTO_FD int fd = open(LOCK_FILE, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

	*ret = (struct lock_snapshot){ 0 };
	if (fd < 0)
		return;
	for (off_t at = find_next_lock(fd, 0); at >= 0; at = find_next_lock(fd, at + 1)) {
		ret->offsets =
			array_grow(ret->offsets, ret->count, &ret->capacity, sizeof(*ret->offsets));
		ret->offsets[ret->count++] = at;
	}
}

void lock_snapshot_clear(struct lock_snapshot *snapshot)
{
	free(snapshot->offsets);
	*snapshot = (struct lock_snapshot){ 0 };
}

static off_t *find_in_snapshot(const struct lock_snapshot *snapshot, const char *name)
{
	const off_t offset = get_lock_offset(name);

	for (size_t i = 0; i < snapshot->count; i++)
		if (snapshot->offsets[i] == offset)
			return &snapshot->offsets[i];

	return NULL;
}

bool lock_snapshot_has(const struct lock_snapshot *snapshot, const char *name)
{
	return find_in_snapshot(snapshot, name) != NULL;
}

bool lock_snapshot_remove(struct lock_snapshot *snapshot, const char *name)
{
	off_t *found = find_in_snapshot(snapshot, name);

	if (found)
		*found = snapshot->offsets[--snapshot->count];

	return found != NULL;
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
