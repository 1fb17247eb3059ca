/* SPDX-License-Identifier: GPL-2.0-or-later */
/* metrics-server - see metrics-server.h */
#include "netd/node/metrics-server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/config.h"
#include "netd/loop/http-server.h"
#include "netd/loop/unix-listener.h"
#include "lib/base/metrics.h"

#define LOG_AREA "metrics"
#include "netd/loop/log.h"

#define CONNECTIONS_MAX 8

struct metrics_server {
	struct http_server server;
	struct metrics *metrics;
	char *path; /* Unix socket to remove on close; NULL for TCP */
};

static unsigned int handle_metrics_request(void *ctx, const char *method, const char *url,
					   char **ret)
{
	const struct metrics_server *s = ctx;
	size_t len;

	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 || strcmp(url, "/metrics") != 0) {
		*ret = xstrdup("only GET /metrics is supported\n");
		return MHD_HTTP_NOT_FOUND;
	}
	*ret = metrics_render(s->metrics, &len);

	return MHD_HTTP_OK;
}

int metrics_server_open(struct metrics *m, struct ev_loop *loop, const struct config_metrics *where,
			gid_t socket_gid, struct metrics_server **ret, struct err *e)
{
	struct metrics_server *s;
	char text[ADDRESS_STRLEN];
	int fd, r;

	if (!where->path && !ip_is_set(&where->tcp_addr.ip)) {
		*ret = NULL;
		return 0;
	}
	if (where->path) {
		r = unix_listener_open(where->path, socket_gid, &fd, e);
	} else {
		r = http_server_listen(&where->tcp_addr, &fd);
		if (r < 0)
			(void)err_sys(e, -r, "listen on %s for metrics",
				      format_ip_and_port(&where->tcp_addr, text));
	}
	/* This host cannot have the address: it lacks IPv6, or the address needs a scope. */
	if (!where->path && (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL || r == -EINVAL)) {
		log_warning("%s", e->msg);
		*ret = NULL;
		return 0;
	}
	if (r < 0)
		return r;
	s = xcalloc(1, sizeof(*s));
	s->metrics = m;
	s->path = where->path ? xstrdup(where->path) : NULL;
	r = http_server_start(&s->server, loop, fd, CONNECTIONS_MAX, handle_metrics_request, s, e);
	if (r < 0) {
		metrics_server_close(s);
		return r;
	}
	*ret = s;

	return 0;
}

void metrics_server_close(struct metrics_server *s)
{
	if (!s)
		return;
	http_server_stop(&s->server);
	if (s->path)
		unix_listener_unlink(s->path);
	free(s->path);
	free(s);
}
