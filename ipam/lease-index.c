/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lease-index - find an attachment's leases without reading every lease file
 *
 * Theory of operation
 *
 * A lease is a file named after its address, so finding a free address needs no reads.  But only
 * the file's content identifies the attachment, and upstream host-local reads all files each time.
 * Here an index file, ".heddle-index", lists (content hash, address) for each lease.
 *
 * Upstream host-local and administrators change the directory without updating the index.  So the
 * index is used only if the directory's timestamps prove it complete: creating, renaming or
 * removing a file sets them to the current time.  After each of our changes we seal the index: we
 * set the directory's mtime to a time in the past, and store it in the header with the resulting
 * ctime.  While both match, no other process has changed the directory: a later change cannot
 * reproduce an mtime that was already in the past when it was set, however coarse the file system's
 * clock, and no process can set a ctime.  If one of our processes is killed midway, it leaves a
 * current mtime too.  In those cases, and after a reboot (which may have lost unwritten data), all
 * leases are read once and the index is rebuilt.
 *
 * The index does not detect a lease file that is overwritten in place.  No known program does that;
 * still, the index is only a hint: a lease is read before it is removed, and creating one fails if
 * it exists.
 *
 * If the index is as old as the network's bridge, it also records the highest address ever leased:
 * no neighbour cache can hold an entry for an address above it.  A change by another program
 * invalidates this high-water mark.
 *
 * All access happens under the directory's lock.  On a network file system, where timestamps are
 * cached and other machines may change files, the index is neither read nor written.
 *
 * The file is a header followed by the records, in their in-memory layout: only this machine reads
 * it, and only during the current boot.
 */
#include "ipam/lease.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include <linux/magic.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

struct header {
	char magic[8];
	char boot[36];		/* boot ID */
	uint32_t highest4;	/* IPv4, in network order; 0 in the first release */
	uint64_t device, inode; /* of the directory, and its time stamps */
	struct timespec mtime, ctime;
	uint64_t
		n; /* lower half: records that follow; upper half: highest IPv6, 0 in earlier releases */
};

static const char magic[8] = "heddle1";

#define SPARE_RECORDS	   64  /* spare records, so that adding one does not copy them all */
#define FIRST_READ_RECORDS 124 /* records that are read with the header: 4 KiB together */

/* Whether the file system is local, with exact time stamps of this machine. */
static bool is_local_file_system(int dir)
{
	static const uint32_t local[] = {
		EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,	  F2FS_SUPER_MAGIC,
		TMPFS_MAGIC,	  RAMFS_MAGIC,	   OVERLAYFS_SUPER_MAGIC,
	};
	struct statfs fs;

	if (fstatfs(dir, &fs) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(local); i++)
		if ((uint32_t)fs.f_type == local[i])
			return true;

	return false;
}

static int build_lease_index_header(const struct lease_index *x, struct header *ret)
{
	struct stat st;

	if (fstat(x->dir, &st) < 0)
		return -errno;

	memset(ret, 0, sizeof(*ret));
	memcpy(ret->magic, magic, sizeof(magic));
	memcpy(ret->boot, x->boot, sizeof(ret->boot));
	ret->highest4 = htobe32(x->highest[0]);
	ret->device = st.st_dev;
	ret->inode = st.st_ino;
	ret->mtime = st.st_mtim;
	ret->ctime = st.st_ctim;
	ret->n = (uint64_t)x->highest[1] << 32 | (uint32_t)x->n;

	return 0;
}

/* ---- reading ------------------------------------------------------------- */

static void free_lease_index_records(struct lease_index *x)
{
	if (x->map)
		munmap(x->map, x->map_len);
	else
		free(x->records);
	x->map = NULL;
	x->records = NULL;
	x->n = x->capacity = 0;
}

/*
 * Map the index file's records, and on success mark the index complete.  Mapping a large index
 * costs a few page faults; reading it would cost one per page.
 */
static void mmap_lease_index_records(struct lease_index *x, const struct header *h)
{
	struct stat st;
	void *map;

	if (fstat(x->fd, &st) < 0 || st.st_size < (off_t)sizeof(*h))
		return;
	x->capacity = ((size_t)st.st_size - sizeof(*h)) / sizeof(*x->records);
	if ((uint32_t)h->n > x->capacity)
		return;
	map = mmap(NULL, (size_t)st.st_size, PROT_READ | PROT_WRITE, MAP_PRIVATE, x->fd, 0);
	if (map == MAP_FAILED)
		return;
	x->map = map;
	x->map_len = (size_t)st.st_size;
	x->records = (struct lease_record *)((char *)map + sizeof(*h));
	x->n = (uint32_t)h->n;
	x->complete = true;
}

void lease_index_open(struct lease_index *x, int dir, const char *boot)
{
	AUTO_FREE struct lease_record *front = NULL;
	struct header h, want;
	struct iovec parts[2] = { { &h, sizeof(h) } };
	ssize_t n;

	*x = (struct lease_index){ .dir = dir, .fd = -1, .local = is_local_file_system(dir) };
	strncpy(x->boot, boot, sizeof(x->boot) - 1);
	if (!x->local || !*boot)
		return;
	x->fd = openat(dir, LEASE_INDEX_NAME, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (x->fd < 0)
		return;
	front = xcalloc(FIRST_READ_RECORDS, sizeof(*front));
	parts[1] = (struct iovec){ front, FIRST_READ_RECORDS * sizeof(*front) };
	n = preadv(x->fd, parts, ARRAY_SIZE(parts), 0);
	if (n < (ssize_t)sizeof(h))
		return;
	n = (n - (ssize_t)sizeof(h)) / (ssize_t)sizeof(*front);

	x->same_boot = memcmp(h.magic, magic, sizeof(magic)) == 0 &&
		       memcmp(h.boot, x->boot, sizeof(h.boot)) == 0;
	if (build_lease_index_header(x, &want) < 0)
		return;
	want.n = h.n;
	want.highest4 = h.highest4;
	if (memcmp(&h, &want, sizeof(want)) != 0)
		return;
	x->proven = true;
	x->sealed_mtime = h.mtime;
	x->highest[0] = be32toh(h.highest4);
	x->highest[1] = (uint32_t)(h.n >> 32);
	if (n >= FIRST_READ_RECORDS || (uint32_t)h.n > (size_t)n) {
		mmap_lease_index_records(x, &h);
		return;
	}
	x->records = MOVE_PTR(front);
	x->n = (uint32_t)h.n;
	x->capacity = (size_t)n;
	x->complete = true;
}

void lease_index_close(struct lease_index *x)
{
	struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, x->sealed_mtime };
	struct header h;

	if (x->changed && x->complete && x->fd >= 0) {
		if (times[1].tv_sec == 0) {
			clock_gettime(CLOCK_REALTIME, &times[1]);
			times[1].tv_sec--;
		}
		if (futimens(x->dir, times) == 0 && build_lease_index_header(x, &h) == 0)
			(void)!pwrite(x->fd, &h, sizeof(h), 0);
	}
	cleanup_fd(&x->fd);
	free_lease_index_records(x);
	*x = (struct lease_index){ .dir = -1, .fd = -1 };
}

/* ---- changing ------------------------------------------------------------ */

/* Stop updating the file.  It stays unsealed, so readers ignore it. */
static void abandon_lease_index_file(struct lease_index *x)
{
	close(x->fd);
	x->fd = -1;
}

static void write_lease_index_records(struct lease_index *x, size_t from, size_t n)
{
	const size_t size = n * sizeof(*x->records);
	const off_t at = (off_t)(sizeof(struct header) + from * sizeof(*x->records));

	if (x->fd < 0)
		return;
	x->changed = true;
	if (n > 0 && pwrite(x->fd, x->records + from, size, at) != (ssize_t)size)
		abandon_lease_index_file(x);
}

/* Grow the file to the in-memory capacity, so that the next process can map as much. */
static void grow_lease_index_file(struct lease_index *x)
{
	if (x->fd >= 0 && ftruncate(x->fd, (off_t)(sizeof(struct header) +
						   x->capacity * sizeof(*x->records))) < 0)
		abandon_lease_index_file(x);
}

void lease_index_reset(struct lease_index *x)
{
	free_lease_index_records(x);
	x->complete = false;
}

void lease_index_start_high_water(struct lease_index *x)
{
	for (size_t i = 0; i < ARRAY_SIZE(x->highest) && x->complete && x->n == 0; i++)
		if (x->highest[i] == 0)
			x->highest[i] = 1;
}

static uint32_t ip_low_32_bits(const struct ip_addr *ip)
{
	uint32_t ret;

	memcpy(&ret, ip->b + (ip->family == AF_INET ? 0 : 12), sizeof(ret));

	return be32toh(ret);
}

bool lease_index_is_never_leased(const struct lease_index *x, const struct ip_addr *ip)
{
	const uint32_t highest = x->highest[ip->family == AF_INET6];

	return highest != 0 && ip_low_32_bits(ip) > highest;
}

void lease_index_add(struct lease_index *x, uint64_t key, const struct ip_addr *ip)
{
	const size_t n = x->n, capacity = n + 1 + (n + 1) / 8 + SPARE_RECORDS;
	struct lease_record *bigger;

	/* Copy instead of realloc(): the records may be a mapping of the file. */
	if (n == x->capacity) {
		bigger = xcalloc(capacity, sizeof(*bigger));
		if (n > 0)
			memcpy(bigger, x->records, n * sizeof(*bigger));
		free_lease_index_records(x);
		x->records = bigger;
		x->n = n;
		x->capacity = capacity;
		if (x->complete)
			grow_lease_index_file(x);
	}

	/* Padding goes to disk too. */
	memset(&x->records[n], 0, sizeof(*x->records));
	x->records[n].key = key;
	x->records[n].ip = *ip;
	if (lease_index_is_never_leased(x, ip))
		x->highest[ip->family == AF_INET6] = ip_low_32_bits(ip);
	x->n++;
	if (x->complete)
		write_lease_index_records(x, n, 1);
}

void lease_index_remove_at(struct lease_index *x, size_t i)
{
	x->records[i] = x->records[--x->n];
	if (x->complete)
		write_lease_index_records(x, i, i < x->n ? 1 : 0);
}

void lease_index_remove(struct lease_index *x, const struct ip_addr *ip)
{
	size_t i = 0;

	while (i < x->n && !ip_equal(&x->records[i].ip, ip))
		i++;
	if (i < x->n)
		lease_index_remove_at(x, i);
}

void lease_index_save(struct lease_index *x)
{
	static const struct header none;

	x->complete = true;
	/* The seal is broken first: a killed process must not leave a sealed, half-written list. */
	if (x->fd >= 0 && pwrite(x->fd, &none, sizeof(none), 0) != sizeof(none))
		abandon_lease_index_file(x);
	else if (x->fd < 0 && x->local && *x->boot)
		x->fd = openat(x->dir, LEASE_INDEX_NAME, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW,
			       0600);
	write_lease_index_records(x, 0, x->n);
	grow_lease_index_file(x);
}
