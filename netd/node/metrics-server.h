/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * metrics-server - serve GET /metrics over HTTP
 *
 * It listens on a Unix socket or a TCP port and is sized for one scrape every few seconds:
 * one response per connection, and few concurrent connections.
 */
#ifndef NETD_METRICS_SERVER_H
#define NETD_METRICS_SERVER_H

#include <sys/types.h>

struct config_metrics;
struct err;
struct ev_loop;
struct metrics;
struct metrics_server;

/**
 * metrics_server_open() - serve the registered metrics
 * @m:		borrowed
 * @where:	the path of a unix socket, or an address; neither: no server
 * @socket_gid:	may connect to the unix socket, like root and netd's user; (gid_t)-1: no group
 * @ret:	for metrics_server_close(); NULL: no server
 *
 * Return: 0; -EADDRINUSE and other errnos of sockets.
 */
int metrics_server_open(struct metrics *m, struct ev_loop *loop, const struct config_metrics *where,
			gid_t socket_gid, struct metrics_server **ret, struct err *e);

/* Also removes the socket's file, unless it belongs to the service manager. */
void metrics_server_close(struct metrics_server *s);

#endif
