/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-logs - read a container's log from dockerd's API, which spares a client of 10 MB for each task */
#ifndef SERVICES_DOCKER_LOGS_H
#define SERVICES_DOCKER_LOGS_H

#include <jansson.h>

/* Return: the query string for the long @options of `docker logs`, for free(); NULL if one is invalid. */
char *docker_logs_format_query(const json_t *options);

/*
 * Copy the log of the container @name to the standard output and error.
 * Return: 0; -ENOENT, having printed nothing, if this host's dockerd does not give it; -EIO if it ends early.
 */
int docker_logs_print(const char *name, const char *query);

#endif
