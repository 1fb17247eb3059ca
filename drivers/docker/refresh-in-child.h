/* SPDX-License-Identifier: GPL-2.0-or-later */
/* refresh-in-child - refresh a container without making the watcher wait for it */
#ifndef DOCKER_REFRESH_IN_CHILD_H
#define DOCKER_REFRESH_IN_CHILD_H

#include "drivers/docker/driver.h"

/*
 * Run driver_refresh_container() in a child process, which waits for dockerd without a limit: `docker inspect` blocks
 * while a container starts.  The children of one container run one after another.  driver_poll_and_reap() reaps them.
 * If no process can be created, the caller does the work.
 */
void refresh_in_child(const struct driver *d, const char *container,
		      enum driver_refresh_container what);

#endif
