/* SPDX-License-Identifier: GPL-2.0-or-later */
/* refresh-in-child - see refresh-in-child.h */
#include "drivers/docker/refresh-in-child.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/hash-table.h"
#include "lib/base/tied-child.h"
#include "lib/docker/dockerd-client.h"

void refresh_in_child(const struct driver *d, const char *container,
		      enum driver_refresh_container what)
{
	/* Each container has one byte of it as its lock, which needs no file system. */
	static int locks = -1;
	struct flock lock = { .l_type = F_WRLCK,
			      .l_start = hash_table_fnv1a(container, strlen(container)) >> 1,
			      .l_len = 1 };
	pid_t child;

	if (locks < 0)
		locks = memfd_create("refresh-locks", MFD_CLOEXEC);
	/* The child need not outlive the watcher: the next one refreshes all containers. */
	if (locks < 0)
		child = -1;
	else
		child = tied_child_fork(&(struct tied_child){ .death_signal = SIGTERM });
	if (child < 0)
		driver_refresh_container(d, container, what);
	if (child != 0)
		return;
	/* A retry need not queue: there will be another. */
	if (fcntl(locks, what == REFRESH_PENDING ? F_SETLK : F_SETLKW, &lock) == 0 ||
	    what != REFRESH_PENDING) {
		dockerd_set_timeout(0);
		driver_refresh_container(d, container, what);
	}
	_exit(0);
}
