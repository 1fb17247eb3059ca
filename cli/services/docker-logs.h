/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-logs - read a container's log from dockerd's API, which spares a client of 10 MB for each task */
#ifndef SERVICES_DOCKER_LOGS_H
#define SERVICES_DOCKER_LOGS_H

/* The options of `docker logs`, as the user has written them. */
struct log_options {
	bool follows, has_timestamps;
	const char *tail;  /* a number of lines; NULL: all */
	const char *since; /* a time or a duration; NULL: from the start */
};

/* Return: the query string for @options, for free(); NULL if heddle cannot parse their time. */
char *docker_logs_format_query(const struct log_options *options);

/*
 * Copy the log of the container @name to the standard output and error.
 * Return: 0; -ENOENT, having printed nothing, if this host's dockerd does not give it; -EIO if it ends early.
 */
int docker_logs_print(const char *name, const char *query);

#endif
