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
 * The header also says whether an ADD must look for other networks' containers on the bridge
 * (bridge-neighbours.h).  That is so in a new or rebuilt index, until an ADD has found none.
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
	char magic[7];
	uint8_t may_share_bridge; /* 3.1.0 takes it for a part of the magic, and rebuilds the index */
	char boot_id[36];	  /* boot ID */
	uint32_t highest4;	  /* IPv4, in network order; 0 in the first release */
	uint64_t device, inode;	  /* of the directory, and its time stamps */
	struct timespec mtime, ctime;
	/* Lower half: records that follow; upper half: highest IPv6, 0 in earlier releases. */
	uint64_t highest6_and_count;
};

static const char magic[7] = { 'h', 'e', 'd', 'd', 'l', 'e', '1' };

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

static int build_lease_index_header(const struct lease_index *index, struct header *ret)
{
	struct stat st;

	if (fstat(index->dir_fd, &st) < 0)
		return -errno;

	memset(ret, 0, sizeof(*ret));
	memcpy(ret->magic, magic, sizeof(magic));
	ret->may_share_bridge = index->may_share_bridge;
	memcpy(ret->boot_id, index->boot_id, sizeof(ret->boot_id));
	ret->highest4 = htobe32(index->highest_leased[0]);
	ret->device = st.st_dev;
	ret->inode = st.st_ino;
	ret->mtime = st.st_mtim;
	ret->ctime = st.st_ctim;
	ret->highest6_and_count = (uint64_t)index->highest_leased[1] << 32 |
				  (uint32_t)index->n_records;

	return 0;
}

/* ---- reading ------------------------------------------------------------- */

static void free_lease_index_records(struct lease_index *index)
{
	if (index->map)
		munmap(index->map, index->map_len);
	else
		free(index->records);
	index->map = NULL;
	index->records = NULL;
	index->n_records = index->capacity = 0;
}

/*
 * Map the index file's records, and on success mark the index complete.  Mapping a large index
 * costs a few page faults; reading it would cost one per page.
 */
static void mmap_lease_index_records(struct lease_index *index, const struct header *h)
{
	struct stat st;
	void *map;

	if (fstat(index->fd, &st) < 0 || st.st_size < (off_t)sizeof(*h))
		return;
	index->capacity = ((size_t)st.st_size - sizeof(*h)) / sizeof(*index->records);
	if ((uint32_t)h->highest6_and_count > index->capacity)
		return;
	map = mmap(NULL, (size_t)st.st_size, PROT_READ | PROT_WRITE, MAP_PRIVATE, index->fd, 0);
	if (map == MAP_FAILED)
		return;
	index->map = map;
	index->map_len = (size_t)st.st_size;
	index->records = (struct lease_record *)((char *)map + sizeof(*h));
	index->n_records = (uint32_t)h->highest6_and_count;
	index->is_complete = true;
}

void lease_index_open(struct lease_index *index, int dir, const char *boot)
{
	AUTO_FREE struct lease_record *first_records = NULL;
	struct header h, want;
	struct iovec parts[2] = { { &h, sizeof(h) } };
	ssize_t n;

	*index = (struct lease_index){ .dir_fd = dir,
				       .fd = -1,
				       .may_share_bridge = true,
				       .is_local_fs = is_local_file_system(dir) };
	strncpy(index->boot_id, boot, sizeof(index->boot_id) - 1);
	if (!index->is_local_fs || !*boot)
		return;
	index->fd = openat(dir, LEASE_INDEX_NAME, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (index->fd < 0)
		return;
	first_records = xcalloc(FIRST_READ_RECORDS, sizeof(*first_records));
	parts[1] = (struct iovec){ first_records, FIRST_READ_RECORDS * sizeof(*first_records) };
	n = preadv(index->fd, parts, ARRAY_SIZE(parts), 0);
	if (n < (ssize_t)sizeof(h))
		return;
	n = (n - (ssize_t)sizeof(h)) / (ssize_t)sizeof(*first_records);

	index->scanned_this_boot = memcmp(h.magic, magic, sizeof(magic)) == 0 &&
				   memcmp(h.boot_id, index->boot_id, sizeof(h.boot_id)) == 0;
	if (build_lease_index_header(index, &want) < 0)
		return;
	want.highest6_and_count = h.highest6_and_count;
	want.highest4 = h.highest4;
	want.may_share_bridge = h.may_share_bridge;
	if (memcmp(&h, &want, sizeof(want)) != 0)
		return;
	index->was_complete_at_open = true;
	index->may_share_bridge = h.may_share_bridge != 0;
	index->sealed_mtime = h.mtime;
	index->highest_leased[0] = be32toh(h.highest4);
	index->highest_leased[1] = (uint32_t)(h.highest6_and_count >> 32);
	if (n >= FIRST_READ_RECORDS || (uint32_t)h.highest6_and_count > (size_t)n) {
		mmap_lease_index_records(index, &h);
		return;
	}
	index->records = MOVE_PTR(first_records);
	index->n_records = (uint32_t)h.highest6_and_count;
	index->capacity = (size_t)n;
	index->is_complete = true;
}

void lease_index_close(struct lease_index *index)
{
	struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, index->sealed_mtime };
	struct header h;

	if (index->is_dirty && index->is_complete && index->fd >= 0) {
		if (times[1].tv_sec == 0) {
			clock_gettime(CLOCK_REALTIME, &times[1]);
			times[1].tv_sec--;
		}
		if (futimens(index->dir_fd, times) == 0 && build_lease_index_header(index, &h) == 0)
			(void)!pwrite(index->fd, &h, sizeof(h), 0);
	}
	cleanup_fd(&index->fd);
	free_lease_index_records(index);
	*index = (struct lease_index){ .dir_fd = -1, .fd = -1 };
}

/* ---- changing ------------------------------------------------------------ */

/* Stop updating the file.  It stays unsealed, so readers ignore it. */
static void abandon_lease_index_file(struct lease_index *index)
{
	close(index->fd);
	index->fd = -1;
}

static void write_lease_index_records(struct lease_index *index, size_t from, size_t n)
{
	const size_t size = n * sizeof(*index->records);
	const off_t offset = (off_t)(sizeof(struct header) + from * sizeof(*index->records));

	if (index->fd < 0)
		return;
	index->is_dirty = true;
	if (n > 0 && pwrite(index->fd, index->records + from, size, offset) != (ssize_t)size)
		abandon_lease_index_file(index);
}

/* Grow the file to the in-memory capacity, so that the next process can map as much. */
static void grow_lease_index_file(struct lease_index *index)
{
	if (index->fd >= 0 &&
	    ftruncate(index->fd, (off_t)(sizeof(struct header) +
					 index->capacity * sizeof(*index->records))) < 0)
		abandon_lease_index_file(index);
}

void lease_index_reset(struct lease_index *index)
{
	free_lease_index_records(index);
	index->is_complete = false;
}

void lease_index_start_high_water(struct lease_index *index)
{
	for (size_t i = 0;
	     i < ARRAY_SIZE(index->highest_leased) && index->is_complete && index->n_records == 0;
	     i++)
		if (index->highest_leased[i] == 0)
			index->highest_leased[i] = 1;
}

static uint32_t ip_low_32_bits(const struct ip_addr *ip)
{
	uint32_t ret;

	memcpy(&ret, ip->bytes + (ip->family == AF_INET ? 0 : 12), sizeof(ret));

	return be32toh(ret);
}

bool lease_index_is_never_leased(const struct lease_index *index, const struct ip_addr *ip)
{
	const uint32_t highest = index->highest_leased[ip->family == AF_INET6];

	return highest != 0 && ip_low_32_bits(ip) > highest;
}

void lease_index_add(struct lease_index *index, uint64_t key, const struct ip_addr *ip)
{
	const size_t n = index->n_records, capacity = n + 1 + (n + 1) / 8 + SPARE_RECORDS;
	struct lease_record *bigger;

	/* Copy instead of realloc(): the records may be a mapping of the file. */
	if (n == index->capacity) {
		bigger = xcalloc(capacity, sizeof(*bigger));
		if (n > 0)
			memcpy(bigger, index->records, n * sizeof(*bigger));
		free_lease_index_records(index);
		index->records = bigger;
		index->n_records = n;
		index->capacity = capacity;
		if (index->is_complete)
			grow_lease_index_file(index);
	}

	/* Padding goes to disk too. */
	memset(&index->records[n], 0, sizeof(*index->records));
	index->records[n].owner_hash = key;
	index->records[n].ip = *ip;
	if (lease_index_is_never_leased(index, ip))
		index->highest_leased[ip->family == AF_INET6] = ip_low_32_bits(ip);
	index->n_records++;
	if (index->is_complete)
		write_lease_index_records(index, n, 1);
}

void lease_index_remove_at(struct lease_index *index, size_t i)
{
	index->records[i] = index->records[--index->n_records];
	if (index->is_complete)
		write_lease_index_records(index, i, i < index->n_records ? 1 : 0);
}

void lease_index_remove(struct lease_index *index, const struct ip_addr *ip)
{
	size_t i = 0;

	while (i < index->n_records && !ip_equal(&index->records[i].ip, ip))
		i++;
	if (i < index->n_records)
		lease_index_remove_at(index, i);
}

void lease_index_save(struct lease_index *index)
{
	static const struct header zero_header;

	index->is_complete = true;
	/* The seal is broken first: a killed process must not leave a sealed, half-written list. */
	if (index->fd >= 0 &&
	    pwrite(index->fd, &zero_header, sizeof(zero_header), 0) != sizeof(zero_header))
		abandon_lease_index_file(index);
	else if (index->fd < 0 && index->is_local_fs && *index->boot_id)
		index->fd = openat(index->dir_fd, LEASE_INDEX_NAME,
				   O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	write_lease_index_records(index, 0, index->n_records);
	grow_lease_index_file(index);
}
