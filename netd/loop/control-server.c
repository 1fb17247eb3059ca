/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * control-server - see control-server.h
 *
 * Clients are closed only from their event handler.  Code that detects an error earlier, possibly
 * deep inside a method, marks the client as broken and queues an event for it.  A method can
 * therefore reply at once or later, and its call is not freed while it is running.
 */
#include "netd/loop/control-server.h"

#include <errno.h>
#include <ev.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/memory.h"
#include "lib/cni/error.h"
#include "lib/base/err.h"
#include "lib/base/version.h"
#include "netd/loop/unix-listener.h"
#include "netd/loop/log.h"
#include "lib/base/metrics.h"

#define LOG_AREA "control"

#define READ_MIN       4096  /* minimum free buffer space for a read */
#define BUFFER_KEEP    16384 /* an empty buffer larger than this is freed */
#define ACCEPT_RETRY_S 1.0   /* seconds before accept() is retried after EMFILE */
#define ACCEPT_BATCH   64    /* connections accepted per loop iteration */

struct buffer {
	char *data;
	size_t start, len, capacity; /* the content is data[start..start + len) */
};

struct client {
	struct control *control;
	struct client *next, **pprev;
	ev_io io;
	int events; /* that @io is watching */
	struct control_peer peer;
	struct buffer in, out;
	struct control_call *calls;
	size_t n_calls;
	struct control_watch *close_watchers;
	bool broken; /* to be closed */
};

struct control_call {
	struct client *client;
	struct control_call *next, **pprev;
	const char *method;
	json_t *request;
	struct jnode root, params;
	void (*on_cancel)(void *ctx, struct control_call *call);
	void *ctx;
};

struct methods {
	struct methods *next;
	const struct control_method *table;
	void *ctx;
};

struct control_counters {
	uint64_t connections, calls, failed, bad_requests, dropped, refused;
	uint64_t clients; /* currently connected */
};

struct control {
	struct ev_loop *loop;
	char *path;
	ev_io io;
	ev_timer accept_retry;
	struct methods *methods;
	struct client *clients;
	json_t *no_params;
	struct control_counters counters;
	struct log_ratelimit slow_client_log, refusal_log, accept_error_log;
};

/* ---- buffers ------------------------------------------------------------------ */

static void buffer_clear(struct buffer *buf)
{
	free(buf->data);
	*buf = (struct buffer){ 0 };
}

static void buffer_consume(struct buffer *buf, size_t n)
{
	buf->len -= n;
	buf->start = buf->len > 0 ? buf->start + n : 0;
	if (buf->len == 0 && buf->capacity > BUFFER_KEEP)
		buffer_clear(buf);
}

/* Make room for @n more bytes. */
static void buffer_reserve(struct buffer *buf, size_t n)
{
	if (buf->start > 0) {
		memmove(buf->data, buf->data + buf->start, buf->len);
		buf->start = 0;
	}
	if (buf->capacity - buf->len >= n)
		return;
	buf->capacity = buf->capacity ? buf->capacity : READ_MIN;
	while (buf->capacity - buf->len < n)
		buf->capacity *= 2;
	buf->data = xreallocarray(buf->data, buf->capacity, 1);
}

static int buffer_append(const char *bytes, size_t n, void *data)
{
	struct buffer *buf = data;

	if (buf->capacity - buf->start - buf->len < n)
		buffer_reserve(buf, n);
	memcpy(buf->data + buf->start + buf->len, bytes, n);
	buf->len += n;

	return 0;
}

/* ---- output --------------------------------------------------------------------- */

static void schedule_client_close(struct client *cl)
{
	cl->broken = true;
	ev_feed_event(cl->control->loop, &cl->io, EV_READ);
}

static void flush_client_output(struct client *cl)
{
	ssize_t n = send(cl->io.fd, cl->out.data + cl->out.start, cl->out.len, MSG_NOSIGNAL);
	int events;

	if (n < 0 && errno != EAGAIN && errno != EINTR) {
		schedule_client_close(cl);
		return;
	}
	if (n > 0)
		buffer_consume(&cl->out, (size_t)n);
	events = cl->out.len > 0 ? EV_READ | EV_WRITE : EV_READ;
	if (cl->events == events)
		return;
	ev_io_stop(cl->control->loop, &cl->io);
	ev_io_set(&cl->io, cl->io.fd, events);
	ev_io_start(cl->control->loop, &cl->io);
	cl->events = events;
}

/* Takes ownership of @line. */
static void control_send_json_line(struct client *cl, json_t *line)
{
	if (!cl->broken && cl->out.len > CONTROL_UNREAD_MAX) {
		cl->control->counters.dropped++;
		log_ratelimited(&cl->control->slow_client_log, LOG_WARNING, LOG_AREA,
				"disconnecting pid %d: it has left %zu bytes of replies unread",
				cl->peer.pid, cl->out.len);
		schedule_client_close(cl);
	}
	if (!cl->broken) {
		(void)json_dump_callback(line, buffer_append, &cl->out, JSON_COMPACT);
		(void)buffer_append("\n", 1, &cl->out);
		flush_client_output(cl);
	}
	json_decref(line);
}

static json_t *get_rpc_request_id(const json_t *request)
{
	json_t *id = json_object_get(request, "id");

	return id ? json_incref(id) : json_null();
}

static void control_send_error(struct client *cl, const json_t *request, const struct err *e)
{
	json_t *error = json_object();

	cni_error_to_json(e, error);
	control_send_json_line(cl, json_pack("{s:o, s:o}", "id", get_rpc_request_id(request),
					     "error", error));
}

/* ---- calls ---------------------------------------------------------------------- */

static void free_control_call(struct control_call *call)
{
	*call->pprev = call->next;
	if (call->next)
		call->next->pprev = call->pprev;
	call->client->n_calls--;
	json_decref(call->request);
	free(call);
}

void control_reply(struct control_call *call, json_t *result)
{
	control_send_json_line(call->client,
			       json_pack("{s:o, s:o}", "id", get_rpc_request_id(call->request),
					 "result", result ? result : json_object()));
	free_control_call(call);
}

void control_reply_error(struct control_call *call, const struct err *e)
{
	call->client->control->counters.failed++;
	log_debug("pid %d: %s: %s", call->client->peer.pid, call->method, e->msg);
	control_send_error(call->client, call->request, e);
	free_control_call(call);
}

void control_reply_error_msg(struct control_call *call, int code, const char *fmt, ...)
{
	char text[sizeof(((struct err *)NULL)->msg)];
	struct err e;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)err_cni(&e, code, "%s", text);
	control_reply_error(call, &e);
}

void control_set_cancel_callback(struct control_call *call,
				 void (*fn)(void *ctx, struct control_call *call), void *ctx)
{
	call->on_cancel = fn;
	call->ctx = ctx;
}

void control_watch(struct control_call *call, struct control_watch *w)
{
	w->next = call->client->close_watchers;
	w->pprev = &call->client->close_watchers;
	if (w->next)
		w->next->pprev = &w->next;
	call->client->close_watchers = w;
}

void control_unwatch(struct control_watch *w)
{
	if (!w->pprev)
		return;
	*w->pprev = w->next;
	if (w->next)
		w->next->pprev = w->pprev;
	w->pprev = NULL;
}

struct control_peer control_peer(const struct control_call *call)
{
	return call->client->peer;
}

/* ---- requests ------------------------------------------------------------------- */

/* The maximum bracket depth outside strings.  The parser checks that the brackets match. */
static unsigned int json_nesting_depth(const char *line, size_t len)
{
	unsigned int depth = 0, deepest = 0;
	bool quoted = false;

	for (const char *c = line; c < line + len; c++) {
		if (*c == '\\' && quoted)
			c++;
		else if (*c == '"')
			quoted = !quoted;
		else if (!quoted && (*c == '{' || *c == '['))
			deepest = ++depth > deepest ? depth : deepest;
		else if (!quoted && (*c == '}' || *c == ']') && depth > 0)
			depth--;
	}

	return deepest;
}

static int control_parse_request(const char *line, size_t len, json_t **ret, struct err *e)
{
	unsigned int depth = json_nesting_depth(line, len);
	int r;

	if (depth > CONTROL_DEPTH_MAX)
		return err_cni(e, CNI_E_DECODE, "request: nested %u deep: %d is the limit", depth,
			       CONTROL_DEPTH_MAX);
	r = jn_parse(line, len, ret, e);
	if (r < 0)
		return err_wrap(e, r, "request");
	if (!json_is_object(*ret))
		return err_cni(
			e, CNI_E_DECODE,
			"request: not an object: {\"id\": …, \"method\": …, \"params\": {…}}");

	return 0;
}

static const struct control_method *control_find_method(const struct control *c, const char *name,
							void **ret_ctx)
{
	for (const struct methods *m = c->methods; m; m = m->next)
		for (const struct control_method *method = m->table; method->name; method++)
			if (strcmp(method->name, name) == 0) {
				*ret_ctx = m->ctx;
				return method;
			}

	return NULL;
}

static int control_check_request(struct client *cl, json_t *request,
				 const struct control_method **method, void **ret_ctx,
				 struct err *e)
{
	struct jnode root = jn_root(request), node;
	const char *name;

	if (!jn_get(&root, "method", &node))
		return err_cni(e, CNI_E_DECODE, "request: method is missing");
	if (!json_is_string(node.json))
		return err_cni(e, CNI_E_DECODE, "request: method must be a string");
	name = json_string_value(node.json);
	if (jn_get(&root, "params", &node) && !json_is_object(node.json))
		return err_cni(e, CNI_E_DECODE, "%s: params is not an object", name);
	*method = control_find_method(cl->control, name, ret_ctx);
	if (!*method)
		return err_cni(e, CNI_E_ENV, "there is no method \"%s\" in netd %s", name,
			       heddle_version);
	if ((*method)->root_only && cl->peer.uid != 0 && cl->peer.uid != geteuid())
		return err_cni(e, CNI_E_CONFIG, "%s: only root may call it, not user %u", name,
			       cl->peer.uid);
	if (cl->n_calls >= CONTROL_CALLS_MAX)
		return err_cni(e, CNI_E_AGAIN,
			       "%s: %d calls are already outstanding on this connection", name,
			       CONTROL_CALLS_MAX);

	return 0;
}

static void dispatch_control_request(struct client *cl, const char *line, size_t len)
{
	const struct control_method *method = NULL;
	json_t *request = NULL;
	struct control_call *call;
	void *ctx = NULL;
	struct err e;

	if (control_parse_request(line, len, &request, &e) < 0 ||
	    control_check_request(cl, request, &method, &ctx, &e) < 0) {
		cl->control->counters.bad_requests++;
		control_send_error(cl, request, &e);
		json_decref(request);
		return;
	}

	call = xcalloc(1, sizeof(*call));
	call->client = cl;
	call->method = method->name;
	call->request = request;
	call->root = jn_root(request);
	if (!jn_get(&call->root, "params", &call->params))
		call->params = jn_root(cl->control->no_params);
	call->params.parent = NULL; /* error paths are relative to "params" */
	call->params.key = NULL;
	call->next = cl->calls;
	call->pprev = &cl->calls;
	if (call->next)
		call->next->pprev = &call->next;
	cl->calls = call;
	cl->n_calls++;
	cl->control->counters.calls++;
	log_debug("pid %d, uid %u: %s", cl->peer.pid, cl->peer.uid, method->name);
	method->fn(ctx, call, &call->params);
}

static void read_control_requests(struct client *cl)
{
	struct buffer *in = &cl->in;
	ssize_t n;

	buffer_reserve(in, READ_MIN);
	n = recv(cl->io.fd, in->data + in->start + in->len, in->capacity - in->start - in->len, 0);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		schedule_client_close(cl);
		return;
	}
	in->len += (size_t)n;
	/* Handle every complete line. */
	while (!cl->broken && cl->in.len > 0) {
		char *line = cl->in.data + cl->in.start;
		char *end = memchr(line, '\n', cl->in.len);
		size_t len;

		if (!end)
			break;
		len = (size_t)(end - line);
		*end = '\0';
		if (strspn(line, " \t\r") < len)
			dispatch_control_request(cl, line, len);
		buffer_consume(&cl->in, len + 1);
	}
	if (in->len > CONTROL_LINE_MAX) {
		struct err e;

		cl->control->counters.bad_requests++;
		(void)err_cni(&e, CNI_E_DECODE, "request: longer than %d bytes", CONTROL_LINE_MAX);
		control_send_error(cl, NULL, &e);
		schedule_client_close(cl);
	}
}

/* ---- clients -------------------------------------------------------------------- */

static void control_close_client(struct client *cl)
{
	cl->broken = true;
	ev_io_stop(cl->control->loop,
		   &cl->io); /* also drops the event of schedule_client_close() */
	while (cl->calls) {
		struct control_call *call = cl->calls;
		void (*cancelled)(void *, struct control_call *) = call->on_cancel;

		call->on_cancel = NULL;
		if (cancelled)
			cancelled(call->ctx, call);
		free_control_call(call);
	}
	while (cl->close_watchers) {
		struct control_watch *w = cl->close_watchers;

		control_unwatch(w);
		w->on_client_closed(w);
	}
	close(cl->io.fd);
	*cl->pprev = cl->next;
	if (cl->next)
		cl->next->pprev = cl->pprev;
	cl->control->counters.clients--;
	buffer_clear(&cl->in);
	buffer_clear(&cl->out);
	free(cl);
}

static void on_control_client_io(struct ev_loop *, ev_io *io, int events)
{
	struct client *cl = io->data;

	if (!cl->broken && events & EV_WRITE)
		flush_client_output(cl);
	if (!cl->broken && events & EV_READ)
		read_control_requests(cl);
	if (cl->broken)
		control_close_client(cl);
}

static void add_control_client(struct control *c, int fd)
{
	struct client *cl = xcalloc(1, sizeof(*cl));
	struct ucred cred = { .uid = (uid_t)-1 };
	socklen_t len = sizeof(cred);

	(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len);
	cl->control = c;
	cl->peer = (struct control_peer){ .pid = cred.pid, .uid = cred.uid };
	cl->events = EV_READ;
	ev_io_init(&cl->io, on_control_client_io, fd, EV_READ);
	cl->io.data = cl;
	cl->next = c->clients;
	cl->pprev = &c->clients;
	if (cl->next)
		cl->next->pprev = &cl->next;
	c->clients = cl;
	c->counters.clients++;
	c->counters.connections++;
	ev_io_start(c->loop, &cl->io);
	/* The first request has usually arrived already. */
	on_control_client_io(c->loop, &cl->io, EV_READ);
}

static void resume_accepting_clients(struct ev_loop *loop, ev_timer *timer, int)
{
	struct control *c = timer->data;

	ev_io_start(loop, &c->io);
}

/* Return: whether more connections may be pending. */
static bool accept_control_client(struct control *c)
{
	int fd = accept4(c->io.fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS)) {
		/*
		 * Out of descriptors or memory.  Back off, or the pending connection would make the
		 * loop spin.
		 */
		log_ratelimited(&c->accept_error_log, LOG_ERROR, LOG_AREA,
				"cannot accept a control connection: %s", strerror(errno));
		ev_io_stop(c->loop, &c->io);
		ev_timer_set(&c->accept_retry, ACCEPT_RETRY_S, 0);
		ev_timer_start(c->loop, &c->accept_retry);
	}
	if (fd < 0)
		return false;
	if (c->counters.clients < CONTROL_CLIENTS_MAX) {
		add_control_client(c, fd);
	} else {
		static const char busy[] = "{\"id\":null,\"error\":{\"code\":11,\"msg\":"
					   "\"netd has too many clients\"}}\n";

		c->counters.refused++;
		log_ratelimited(&c->refusal_log, LOG_WARNING, LOG_AREA,
				"the control socket has reached its limit of %d clients: new ones "
				"are refused",
				CONTROL_CLIENTS_MAX);
		(void)send(fd, busy, sizeof(busy) - 1, MSG_NOSIGNAL | MSG_DONTWAIT);
		close(fd);
	}

	return true;
}

/*
 * When many containers start at once, contention for kernel locks can stretch a loop iteration to a
 * second, so accept pending connections in a batch.
 */
static void accept_pending_clients(struct ev_loop *, ev_io *io, int)
{
	for (int i = 0; i < ACCEPT_BATCH && accept_control_client(io->data); i++)
		;
}

/* ---- the server ----------------------------------------------------------------- */

int control_server_new(struct ev_loop *loop, const char *path, gid_t group, struct control **ret,
		       struct err *e)
{
	struct control *c;
	int fd = -1, r = unix_listener_open(path, group, &fd, e);

	if (r < 0)
		return r;
	c = xcalloc(1, sizeof(*c));
	c->path = xstrdup(path);
	c->no_params = json_object();
	c->loop = loop;
	ev_io_init(&c->io, accept_pending_clients, fd, EV_READ);
	c->io.data = c;
	ev_init(&c->accept_retry, resume_accepting_clients);
	c->accept_retry.data = c;
	ev_io_start(loop, &c->io);
	*ret = c;

	return 0;
}

void control_server_free(struct control *c)
{
	if (!c)
		return;
	ev_io_stop(c->loop, &c->io);
	ev_timer_stop(c->loop, &c->accept_retry);
	unix_listener_unlink(c->path); /* first, so that no client connects to a closing server */
	close(c->io.fd);
	while (c->clients)
		control_close_client(c->clients);
	while (c->methods) {
		struct methods *m = c->methods;

		c->methods = m->next;
		free(m);
	}
	json_decref(c->no_params);
	free(c->path);
	free(c);
}

void control_register_methods(struct control *c, const struct control_method *methods, void *ctx)
{
	struct methods *m = xmalloc(sizeof(*m));

	*m = (struct methods){ .next = c->methods, .table = methods, .ctx = ctx };
	c->methods = m;
}

/* clang-format off */
#define CONTROL_COUNTER(name, help, member) \
	COUNTER_ROW("heddle_netd_control_" name "_total", help, struct control_counters, member)

static const struct metric metric_table[] = {
	GAUGE_ROW("heddle_netd_control_clients", "Connections to the control socket.",
		  struct control_counters, clients),
	CONTROL_COUNTER("connections", "Connections accepted.", connections),
	CONTROL_COUNTER("refused", "Connections refused at the client limit.", refused),
	CONTROL_COUNTER("calls", "Calls of a method.", calls),
	CONTROL_COUNTER("failed", "Calls that were answered with an error.", failed),
	CONTROL_COUNTER("bad_requests", "Invalid requests.", bad_requests),
	CONTROL_COUNTER("dropped", "Clients disconnected for not reading their replies.", dropped),
	{ 0 },
};
/* clang-format on */

void control_register_metrics(struct control *c, struct metrics *m)
{
	metrics_register(m, metric_table, &c->counters);
}
