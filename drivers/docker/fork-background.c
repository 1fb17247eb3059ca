/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fork-background - fork a process that outlives a request of dockerd; see driver.h */
#include <unistd.h>

#include "drivers/docker/driver.h"

bool driver_fork_background(const struct driver *d)
{
	if (fork() != 0)
		return false;
	close(d->connection_fd);

	return true;
}
