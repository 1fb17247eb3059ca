/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * users-daemon-client - client of heddle-users, which does privileged work for unprivileged commands
 *
 * Source: libexec/users/request.h.
 */
#ifndef USERS_USERS_DAEMON_CLIENT_H
#define USERS_USERS_DAEMON_CLIENT_H

#include <jansson.h>

struct host_conf;
struct err;

/* Not in /run, because rootless Podman runs drivers with a private /run. */
#define USERS_SOCKET "/var/lib/heddle/users.sock"

/* Whether this process lacks the privileges to change the host's attachments itself. */
bool users_daemon_is_needed(const struct host_conf *host_conf);

/* Whether the socket of heddle-users exists and is accessible. */
bool users_daemon_is_available(void);

/**
 * users_daemon_call() - send a request and wait for the response
 * @params: the reference is stolen
 * @netns: descriptor to pass with the request; -1: none
 * @ret: the result, owned by the caller; may be NULL
 *
 * Return: 0; -ENOENT or -ECONNREFUSED if heddle-users is not running, with advice for the user
 * and the administrator; or the errno of the server's error.
 */
int users_daemon_call(const char *method, json_t *params, int netns, json_t **ret, struct err *e);

#endif
