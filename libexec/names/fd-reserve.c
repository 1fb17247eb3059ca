/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fd-reserve - keep file descriptors free for reading zone files; see server.h */
#include "libexec/names/server.h"

#include <errno.h>
#include <limits.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/base/open-file-limit.h"

#define RESERVE	     32 /* descriptors */
#define RESERVE_PART 4	/* at most 1/4 of a small limit */

static rlim_t first_reserved_fd = INT_MAX;

void fd_reserve_init(void)
{
	struct rlimit limit;

	open_file_limit_raise(RLIM_INFINITY);
	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	first_reserved_fd = limit.rlim_cur / RESERVE_PART < RESERVE
				    ? limit.rlim_cur - limit.rlim_cur / RESERVE_PART
				    : limit.rlim_cur - RESERVE;
}

size_t fd_reserve_count_unreserved(void)
{
	return (size_t)first_reserved_fd;
}

/* A new descriptor gets the lowest free number, so all below it are in use. */
int fd_reserve_reject_reserved_fd(int fd)
{
	if (fd < 0 || (rlim_t)fd < first_reserved_fd)
		return fd;
	close(fd);
	errno = EMFILE;

	return -1;
}
