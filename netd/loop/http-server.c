/* SPDX-License-Identifier: GPL-2.0-or-later */
/* http-server - see http-server.h */
#include "netd/loop/http-server.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/loop/sockaddr.h"

#define IDLE_S	    10	       /* timeout of an idle connection */
#define HEADERS_MAX (8 * 1024) /* bytes of a request's line and headers */
#define BACKLOG	    16

static void http_on_io(struct ev_loop *, ev_io *w, int)
{
	struct http_server *h = w->data;

	MHD_run(h->daemon);
}

static void http_on_timer(struct ev_loop *, ev_timer *w, int)
{
	struct http_server *h = w->data;

	MHD_run(h->daemon);
}

static void http_arm_timer_before_poll(struct ev_loop *loop, ev_prepare *w, int)
{
	struct http_server *h = w->data;
	MHD_UNSIGNED_LONG_LONG ms;

	ev_timer_stop(loop, &h->timer);
	if (MHD_get_timeout(h->daemon, &ms) != MHD_YES)
		return;
	ev_timer_set(&h->timer, (double)ms / 1000., 0.);
	ev_timer_start(loop, &h->timer);
}

/* libmicrohttpd calls this first for the headers, then for each part of the body. */
static enum MHD_Result http_on_request(void *ctx, struct MHD_Connection *connection,
				       const char *url, const char *method, const char *,
				       const char *, size_t *len, void **state)
{
	struct http_server *h = ctx;
	struct MHD_Response *response;
	enum MHD_Result sent;
	unsigned int status;
	char *page = NULL;

	if (!*state || *len > 0) {
		*state = h;
		*len = 0;
		return MHD_YES;
	}
	status = h->handler(h->ctx, method, url, &page);
	response = MHD_create_response_from_buffer(strlen(page), page, MHD_RESPMEM_MUST_FREE);
	if (!response)
		return MHD_NO;
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
				"text/plain; version=0.0.4; charset=utf-8");
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	sent = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);

	return sent;
}

int http_server_listen(const struct node_addr *addr, int *ret)
{
	struct sockaddr_storage to;
	const socklen_t len = node_addr_to_sockaddr(addr, &to);
	AUTO_FD int fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)) < 0 ||
	    bind(fd, (struct sockaddr *)&to, len) < 0 || listen(fd, BACKLOG) < 0)
		return -errno;
	*ret = MOVE_FD(fd);

	return 0;
}

int http_server_start(struct http_server *h, struct ev_loop *loop, int fd,
		      unsigned int max_connections, http_handler *handler, void *ctx, struct err *e)
{
	const union MHD_DaemonInfo *info;

	h->loop = loop;
	h->handler = handler;
	h->ctx = ctx;
	h->daemon = MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, http_on_request, h,
				     MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_TIMEOUT,
				     IDLE_S, MHD_OPTION_CONNECTION_LIMIT, max_connections,
				     MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HEADERS_MAX,
				     MHD_OPTION_END);
	if (!h->daemon) {
		close(fd);
		return err_msg(e, EIO, "cannot start the HTTP server (libmicrohttpd)");
	}
	info = MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD);
	ev_io_init(&h->io, http_on_io, info->epoll_fd, EV_READ);
	ev_timer_init(&h->timer, http_on_timer, 0., 0.);
	ev_prepare_init(&h->prepare, http_arm_timer_before_poll);
	h->io.data = h->timer.data = h->prepare.data = h;
	ev_io_start(loop, &h->io);
	ev_prepare_start(loop, &h->prepare);

	return 0;
}

void http_server_stop(struct http_server *h)
{
	if (!h->daemon)
		return;
	ev_io_stop(h->loop, &h->io);
	ev_timer_stop(h->loop, &h->timer);
	ev_prepare_stop(h->loop, &h->prepare);
	MHD_stop_daemon(h->daemon);
	h->daemon = NULL;
}
