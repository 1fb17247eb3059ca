/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fork-background - fork a process that outlives a request of dockerd; see driver.h */
#include <sys/wait.h>
#include <unistd.h>

#include "drivers/docker/driver.h"

bool driver_fork_background(const struct driver *d)
{
	const pid_t child = fork();

	if (child > 0)
		waitpid(child, NULL, 0);
	if (child != 0)
		return false;
	if (fork() != 0) /* init reaps the grandchild */
		_exit(0);
	close(d->connection_fd);

	return true;
}
