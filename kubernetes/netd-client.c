/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-client - asynchronous client of netd's control socket; see netd_call_async() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <ev.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"

#define RESPONSE_MAX (4 * 1024 * 1024)

struct netd_request {
	struct ev_loop *loop;
	ev_io io;
	ev_timer timer;
	const char *method; /* for errors */
	netd_response_fn fn;
	void *ctx;
	int connect_errno; /* errno of connecting; 0: connected */
	size_t len, size;
	char *text; /* the response so far */
};

static void complete_netd_request(struct netd_request *req, int r, json_t *result,
				  const struct err *e)
{
	netd_response_fn fn = req->fn;
	void *ctx = req->ctx;

	ev_io_stop(req->loop, &req->io);
	ev_timer_stop(req->loop, &req->timer);
	if (req->io.fd >= 0)
		close(req->io.fd);
	free(req->text);
	free(req);
	fn(ctx, r, result, e);
}

static void fail_netd_request(struct netd_request *req, int sys)
{
	struct err e = { 0 };

	err_sys(&e, sys, "netd does not answer %s", req->method);
	complete_netd_request(req, -EAGAIN, NULL, &e);
}

static void parse_netd_response(struct netd_request *req)
{
	AUTO_JSON json_t *doc = json_loadb(req->text, req->len, 0, NULL);
	json_t *error = json_object_get(doc, "error");
	const char *msg = json_text_or(error, "msg", NULL);
	struct err e = { 0 };

	if (!doc) {
		fail_netd_request(req, EPROTO);
	} else if (error) {
		err_msg(&e, EIO, "%s: %s", req->method, msg ? msg : "unspecified error");
		e.cni_code = (int)json_int(error, "code");
		complete_netd_request(req, -EIO, NULL, &e);
	} else {
		complete_netd_request(req, 0, json_object_get(doc, "result"), &e);
	}
}

static void on_netd_readable(struct ev_loop *, ev_io *w, int)
{
	struct netd_request *req = w->data;
	ssize_t n;

	if (req->size - req->len < 4096) {
		if (req->size >= RESPONSE_MAX) {
			fail_netd_request(req, EFBIG);
			return;
		}
		req->size += 65536;
		req->text = xreallocarray(req->text, req->size, 1);
	}
	n = read(w->fd, req->text + req->len, req->size - req->len);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		fail_netd_request(req, n < 0 ? errno : ECONNRESET);
		return;
	}
	req->len += (size_t)n;
	if (req->text[req->len - 1] == '\n')
		parse_netd_response(req);
}

static void on_netd_timeout(struct ev_loop *, ev_timer *t, int)
{
	struct netd_request *req = t->data;

	fail_netd_request(req, req->connect_errno ? req->connect_errno : ETIMEDOUT);
}

/* A UNIX socket connects immediately or fails, and accepts a request of this size in one send(). */
static int connect_and_send_request(const char *run_dir, const char *method, const json_t *params,
				    int *ret)
{
	AUTO_JSON json_t *request =
		json_pack("{s:i, s:s, s:O*}", "id", 1, "method", method, "params", params);
	AUTO_FREE char *text = json_dumps(request, JSON_COMPACT);
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	size_t len = strlen(text);

	if (fd < 0)
		return -errno;
	if (snprintf(to.sun_path, sizeof(to.sun_path), "%s/" NETD_SOCKET_NAME, run_dir) >=
	    (int)sizeof(to.sun_path))
		return -ENAMETOOLONG;
	text[len] = '\n'; /* replaces the NUL */
	if (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0 ||
	    send(fd, text, len + 1, MSG_NOSIGNAL) != (ssize_t)len + 1)
		return errno ? -errno : -EIO;
	*ret = MOVE_FD(fd);

	return 0;
}

void netd_call_async(const struct node *node, const char *method, json_t *params, int timeout_s,
		     netd_response_fn fn, void *ctx)
{
	AUTO_JSON json_t *owned = params;
	struct netd_request *req = xcalloc(1, sizeof(*req));
	int fd = -1;

	*req = (struct netd_request){ .loop = node->loop, .method = method, .fn = fn, .ctx = ctx };
	req->connect_errno = -connect_and_send_request(node->settings->run_dir, method, owned, &fd);
	ev_io_init(&req->io, on_netd_readable, fd, EV_READ);
	/*
	 * A connection error is delivered through the timer, so that the callback is never
	 * synchronous.
	 */
	ev_timer_init(&req->timer, on_netd_timeout, req->connect_errno ? 0. : timeout_s, 0.);
	req->io.data = req->timer.data = req;
	if (req->connect_errno == 0)
		ev_io_start(node->loop, &req->io);
	ev_timer_start(node->loop, &req->timer);
}
