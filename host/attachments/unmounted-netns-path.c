/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unmounted-netns-path - see unmounted-netns-path.h */
#include "host/attachments/unmounted-netns-path.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/open-file-limit.h"
#include "lib/kernel/netns.h"

#define DESCRIPTORS 65536

/* ---- open namespaces ----------------------------------------------------- */

struct netns_path {
	ino_t inode;
	uint64_t cookie;
	int fd;
	char path[sizeof("/proc//fd/") + 2 * 3 * sizeof(int)];
};

/* Allocated individually, because callers keep pointers to the paths. */
static struct {
	struct netns_path **items;
	size_t count, capacity;
	bool has_scanned; /* all namespaces have been opened */
} netns_paths;

bool netns_path_add(int fd)
{
	struct netns_path *p = xcalloc(1, sizeof(*p));
	struct stat st;

	if (fstat(fd, &st) < 0 || netns_cookie(fd, &p->cookie, NULL) < 0) {
		free(p);
		return false;
	}
	p->inode = st.st_ino;
	p->fd = fd;
	snprintf(p->path, sizeof(p->path), "/proc/%d/fd/%d", getpid(), fd);
	netns_paths.items = array_grow(netns_paths.items, netns_paths.count, &netns_paths.capacity,
				       sizeof(struct netns_path *));
	netns_paths.items[netns_paths.count++] = p;

	return true;
}

static const char *lookup_open_netns(ino_t inode, uint64_t cookie)
{
	for (size_t i = 0; i < netns_paths.count; i++) {
		const struct netns_path *p = netns_paths.items[i];

		if (p->inode == inode && (cookie == 0 || p->cookie == 0 || p->cookie == cookie))
			return p->path;
	}

	return NULL;
}

static int keep_netns_open(int fd, const char *, void *, struct err *)
{
	AUTO_FD int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);

	if (copy >= 0 && netns_path_add(copy))
		(void)MOVE_FD(copy);

	return 0;
}

/*
 * Finds a namespace by inode and cookie, also through the processes in it.  All namespaces are
 * opened once and stay open, so that a path cannot come to mean another one.
 *
 * Return: its path, valid until netns_path_close_all(); NETNS_PATH_NONE if it is not found.
 */
const char *netns_path_find(ino_t inode, uint64_t cookie)
{
	const char *path = lookup_open_netns(inode, cookie);

	if (!path && !netns_paths.has_scanned) {
		/* Each rootless container needs a descriptor, and most shells allow only 1024. */
		open_file_limit_raise(DESCRIPTORS);
		netns_paths.has_scanned = true;
		(void)netns_each_incl_processes(keep_netns_open, NULL, NULL);
		path = lookup_open_netns(inode, cookie);
	}

	return path ? path : NETNS_PATH_NONE;
}

void netns_path_close_all(void)
{
	for (size_t i = 0; i < netns_paths.count; i++) {
		close(netns_paths.items[i]->fd);
		free(netns_paths.items[i]);
	}
	netns_paths.count = 0;
	netns_paths.has_scanned = false;
}
