/* SPDX-License-Identifier: GPL-2.0-or-later */
/* del-marker - see del-marker.h */
#include "lib/cni/del-marker.h"

#include <fcntl.h>
#include <net/if.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/lock.h"
#include "lib/base/well-known-paths.h"

#define MARKER_FILE CNI_RUN_DIR "/heddle.departed"
#define N_SLOTS	    4096

struct del_marker {
	char ifname[IFNAMSIZ];
	uint64_t netns;	    /* of the host: nested hosts may share this /run */
	int64_t written_ms; /* clock_ms(); 0: none */
};

static int open_del_markers(int flags)
{
	return open(MARKER_FILE, flags | O_CLOEXEC | O_NOFOLLOW, 0644);
}

/* A simple hash is enough, since the names are already hashes. */
static off_t del_marker_offset(const char *host_ifname)
{
	uint32_t hash = (uint32_t)own_netns();

	for (const char *c = host_ifname; *c; c++)
		hash = hash * 31 + (unsigned char)*c;

	return (off_t)(hash % N_SLOTS * sizeof(struct del_marker));
}

static bool read_del_marker(int fd, const char *host_ifname, struct del_marker *ret)
{
	return pread(fd, ret, sizeof(*ret), del_marker_offset(host_ifname)) == sizeof(*ret) &&
	       strncmp(ret->ifname, host_ifname, IFNAMSIZ) == 0 && ret->written_ms != 0 &&
	       ret->netns == own_netns();
}

static void write_del_marker(const char *host_ifname, int64_t written_ms)
{
	AUTO_FD int fd = open_del_markers(O_WRONLY | O_CREAT);
	struct del_marker entry = { .netns = own_netns(), .written_ms = written_ms };

	if (fd < 0 && file_make_dirs(CNI_RUN_DIR, 0755) == 0)
		fd = open_del_markers(O_WRONLY | O_CREAT);
	strncpy(entry.ifname, host_ifname, IFNAMSIZ - 1);
	/* Best effort: without the marker, a concurrent repair only leaves garbage for gc. */
	if (fd >= 0 && pwrite(fd, &entry, sizeof(entry), del_marker_offset(host_ifname)) < 0)
		return;
}

void del_marker_write(const char *host_ifname)
{
	write_del_marker(host_ifname, clock_ms());
}

void del_marker_write_lasting(const char *host_ifname)
{
	write_del_marker(host_ifname, INT64_MAX);
}

void del_marker_clear(const char *host_ifname)
{
	AUTO_FD int fd = open_del_markers(O_RDWR);
	struct del_marker entry;

	if (fd < 0 || !read_del_marker(fd, host_ifname, &entry))
		return;
	entry.written_ms = 0;
	if (pwrite(fd, &entry, sizeof(entry), del_marker_offset(host_ifname)) < 0)
		return;
}

bool del_marker_exists(const char *host_ifname)
{
	AUTO_FD int fd = open_del_markers(O_RDONLY);
	struct del_marker entry;

	return fd >= 0 && read_del_marker(fd, host_ifname, &entry) &&
	       clock_ms() - entry.written_ms < DEL_MARKER_TTL_S * 1000;
}

bool del_marker_is_lasting(const char *host_ifname)
{
	AUTO_FD int fd = open_del_markers(O_RDONLY);
	struct del_marker entry;

	return fd >= 0 && read_del_marker(fd, host_ifname, &entry) && entry.written_ms == INT64_MAX;
}

bool del_ran_recently(void)
{
	struct stat st;

	return stat(MARKER_FILE, &st) == 0 && time(NULL) - st.st_mtime <= 2;
}
