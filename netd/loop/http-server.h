/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * http-server - an HTTP server (libmicrohttpd) driven by the event loop
 *
 * It runs without a thread: the loop watches the library's epoll descriptor and its next timeout.
 *
 * Source: libmicrohttpd(3), "external select loop".
 */
#ifndef NETD_HTTP_SERVER_H
#define NETD_HTTP_SERVER_H

#include <ev.h>
#include <microhttpd.h>

struct err;
struct node_addr;

/*
 * Handle a request.  @ret: an allocated text body, which the server frees.  Return: the HTTP
 * status.
 */
typedef unsigned int http_handler(void *ctx, const char *method, const char *url, char **ret);

/* The caller provides zeroed storage.  The members are private. */
struct http_server {
	struct ev_loop *loop;
	struct MHD_Daemon *daemon; /* NULL: not started */
	ev_io io;
	ev_timer timer;
	ev_prepare prepare; /* arms @timer with the library's next timeout */
	http_handler *handler;
	void *ctx;
};

/*
 * The host need not have the address yet, as when a VPN starts later.
 * Return: 0 with a listening socket for http_server_start(); a negative errno.
 */
int http_server_listen(const struct node_addr *addr, int *ret);

/**
 * http_server_start() - answer requests
 * @loop:	borrowed
 * @fd:		a listening socket; ownership passes even on failure
 * @max_connections:	maximum concurrent connections; others wait in the backlog
 * @handler:	called with @ctx for each request, whose body is dropped
 *
 * Return: 0; -EIO: it cannot be set up.
 */
int http_server_start(struct http_server *h, struct ev_loop *loop, int fd,
		      unsigned int max_connections, http_handler *handler, void *ctx,
		      struct err *e);

/* Close all connections.  Safe to call before http_server_start(). */
void http_server_stop(struct http_server *h);

#endif
