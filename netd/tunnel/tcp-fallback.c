/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tcp-fallback - see tcp-fallback.h */
#include "netd/tunnel/tcp-fallback.h"

#include <errno.h>
#include <ev.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/tunnel/path-probe.h"

#define AUTH_TIMEOUT_S 10 /* timeout for an outbound connection to authenticate */
#define IDLE_S	       90 /* idle timeout; probes and WireGuard keepalives are more frequent */
#define BATCH	       64 /* packets read per loop iteration */

struct fallback_conn {
	struct tcp_fallback *fallback;
	struct conn *conn; /* NULL: free slot */
	struct ev_io udp;  /* fd -1: the connection is not open yet */
	struct ev_timer auth_timer;
	struct node_id peer_id;		    /* the node that was dialled, or that has replied */
	struct node_addr loopback_endpoint; /* the loopback endpoint */
	bool outbound, authenticated;
};

struct tcp_fallback {
	struct ev_loop *loop;
	uint16_t wireguard_port, own_tcp_listen_port;
	const struct tcp_fallback_ops *ops;
	void *ctx;
	struct fallback_conn conns[TCP_FALLBACK_CONNS];
};

/* ---- messages ------------------------------------------------------------------------------- */

/* Source: the WireGuard paper, section 5.4: message types 1 to 4, and the minimum length. */
#define WIREGUARD_MIN_LEN 32

enum tcp_fallback_message_kind tcp_fallback_message_kind(const uint8_t *msg, size_t len)
{
	if (len >= PATH_PROBE_LEN && len <= PATH_PROBE_LEN_MAX && msg[0] == FRAME_VERSION &&
	    (msg[1] == PATH_PROBE_REQUEST || msg[1] == PATH_PROBE_REPLY))
		return FALLBACK_PROBE;
	if (len >= WIREGUARD_MIN_LEN && len <= TCP_FALLBACK_PACKET_MAX && msg[0] >= 1 &&
	    msg[0] <= 4 && !msg[1] && !msg[2] && !msg[3])
		return FALLBACK_WIREGUARD;

	return FALLBACK_INVALID;
}

/* ---- closing connections --------------------------------------------------- */

static void fallback_conn_release(struct fallback_conn *fc)
{
	ev_io_stop(fc->fallback->loop, &fc->udp);
	ev_timer_stop(fc->fallback->loop, &fc->auth_timer);
	if (fc->udp.fd >= 0)
		close(fc->udp.fd);
	fc->conn = NULL;
}

static void fallback_conn_close(struct fallback_conn *fc)
{
	conn_close(fc->conn);
	fallback_conn_release(fc);
}

static void on_fallback_conn_closed(void *ctx, struct conn *, int)
{
	struct fallback_conn *fc = ctx;
	const struct node_id id = fc->peer_id;
	const bool authenticated = fc->authenticated;

	fallback_conn_release(fc);
	if (authenticated)
		fc->fallback->ops->closed(fc->fallback->ctx, &id);
}

static void on_fallback_auth_timeout(struct ev_loop *, struct ev_timer *timer, int)
{
	fallback_conn_close(timer->data);
}

/* ---- forwarding packets ---------------------------------------------------- */

static void forward_tcp_to_wireguard(void *ctx, struct conn *, const uint8_t *msg, size_t len)
{
	const struct fallback_conn *fc = ctx;
	const enum tcp_fallback_message_kind kind = tcp_fallback_message_kind(msg, len);

	/* Send errors count as packet loss. */
	if (kind == FALLBACK_PROBE || (kind == FALLBACK_WIREGUARD && fc->authenticated))
		(void)send(fc->udp.fd, msg, len, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void forward_wireguard_to_tcp(struct ev_loop *, struct ev_io *io, int)
{
	const struct fallback_conn *fc = io->data;
	uint8_t data[TCP_FALLBACK_PACKET_MAX];

	for (int i = 0; i < BATCH; i++) {
		const ssize_t len = recv(io->fd, data, sizeof(data), MSG_DONTWAIT | MSG_TRUNC);

		if (len < 0 && errno == EAGAIN)
			return;
		if (len > 0 && (size_t)len <= sizeof(data) &&
		    conn_send_queue_len(fc->conn) + (size_t)len <= TCP_FALLBACK_QUEUE_MAX)
			(void)conn_send(fc->conn, data, (size_t)len);
	}
}

/* ---- opening connections --------------------------------------------------- */

/* Open a loopback socket connected to WireGuard's port, its only sender.  Return: the fd or -1. */
static int open_loopback_socket_to_wg(const struct tcp_fallback *fallback, struct node_addr *ret)
{
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct node_addr endpoint = { .ip = { .family = AF_INET, .bytes = { 127, 0, 0, 1 } } };
	struct sockaddr_storage s;
	socklen_t len = node_addr_to_sockaddr(&endpoint, &s);

	if (fd < 0 || bind(fd, (struct sockaddr *)&s, len) < 0 ||
	    getsockname(fd, (struct sockaddr *)&s, &len) < 0 || !node_addr_from_sockaddr(&s, ret))
		return -1;
	endpoint.port = fallback->wireguard_port;
	len = node_addr_to_sockaddr(&endpoint, &s);
	if (connect(fd, (struct sockaddr *)&s, len) < 0)
		return -1;

	return MOVE_FD(fd);
}

static bool start_loopback_udp_forwarding(struct fallback_conn *fc)
{
	const int fd = open_loopback_socket_to_wg(fc->fallback, &fc->loopback_endpoint);

	if (fd < 0)
		return false;
	ev_io_set(&fc->udp, fd, EV_READ);
	ev_io_start(fc->fallback->loop, &fc->udp);

	return true;
}

static void on_fallback_conn_connected(void *ctx, struct conn *)
{
	struct fallback_conn *fc = ctx;
	struct tcp_fallback *fallback = fc->fallback;

	for (size_t i = 0; i < TCP_FALLBACK_CONNS; i++) {
		struct fallback_conn *other = &fallback->conns[i];

		if (other != fc && other->conn && other->outbound &&
		    node_id_equal(&other->peer_id, &fc->peer_id))
			fallback_conn_close(other);
	}
	if (start_loopback_udp_forwarding(fc))
		fallback->ops->opened(fallback->ctx, &fc->peer_id, &fc->loopback_endpoint);
	else
		fallback_conn_close(fc);
}

static const struct conn_ops fallback_conn_ops = {
	.opened = on_fallback_conn_connected,
	.message = forward_tcp_to_wireguard,
	.closed = on_fallback_conn_closed,
};

static const struct conn_role fallback_role = {
	.kind = CONN_TCP_FALLBACK,
	.max_message_len = TCP_FALLBACK_PACKET_MAX,
	.idle_s = IDLE_S,
	.ops = &fallback_conn_ops,
};

/* Return: a reinitialized slot, or NULL if all are in use. */
static struct fallback_conn *alloc_fallback_conn_slot(struct tcp_fallback *fallback)
{
	for (size_t i = 0; i < TCP_FALLBACK_CONNS; i++) {
		struct fallback_conn *fc = &fallback->conns[i];

		if (fc->conn)
			continue;
		*fc = (struct fallback_conn){ .fallback = fallback };
		ev_io_init(&fc->udp, forward_wireguard_to_tcp, -1, EV_READ);
		ev_timer_init(&fc->auth_timer, on_fallback_auth_timeout, AUTH_TIMEOUT_S, 0);
		fc->udp.data = fc->auth_timer.data = fc;
		return fc;
	}

	return NULL;
}

void tcp_fallback_connect(struct tcp_fallback *fallback, const struct node_id *id,
			  const struct node_addr *addrs, size_t n)
{
	static const struct ip_addr any;
	struct fallback_conn *fc;
	bool exists = false;

	for (size_t i = 0; i < TCP_FALLBACK_CONNS; i++) {
		fc = &fallback->conns[i];
		if (!fc->conn || !node_id_equal(&fc->peer_id, id))
			continue;
		exists = true;
		if (fc->udp.fd >= 0)
			fallback->ops->opened(fallback->ctx, id, &fc->loopback_endpoint);
	}
	for (size_t i = 0; i < n && !exists; i++) {
		fc = alloc_fallback_conn_slot(fallback);
		if (!fc)
			return;
		fc->peer_id = *id;
		fc->outbound = true;
		fc->conn = conn_start_connect(fallback->loop, &addrs[i], &any,
					      fallback->own_tcp_listen_port, &fallback_role, fc);
		if (fc->conn)
			ev_timer_start(fallback->loop, &fc->auth_timer);
	}
}

void tcp_fallback_accept(struct tcp_fallback *fallback, struct conn *conn)
{
	struct fallback_conn *fc = alloc_fallback_conn_slot(fallback);

	if (!fc || !start_loopback_udp_forwarding(fc)) {
		conn_close(conn);
		return;
	}
	fc->conn = conn;
	conn_set_role(conn, &fallback_role, fc);
}

/* ---- peer authentication --------------------------------------------------- */

static const struct fallback_conn *
find_fallback_conn_by_udp_addr(const struct tcp_fallback *fallback,
			       const struct node_addr *endpoint)
{
	for (size_t i = 0; i < TCP_FALLBACK_CONNS; i++)
		if (fallback->conns[i].conn && fallback->conns[i].udp.fd >= 0 &&
		    node_addr_equal(&fallback->conns[i].loopback_endpoint, endpoint))
			return &fallback->conns[i];

	return NULL;
}

bool tcp_fallback_is_unauthenticated(const struct tcp_fallback *fallback,
				     const struct node_addr *endpoint)
{
	const struct fallback_conn *fc = find_fallback_conn_by_udp_addr(fallback, endpoint);

	return fc && !fc->authenticated;
}

bool tcp_fallback_authenticate(struct tcp_fallback *fallback, const struct node_addr *endpoint,
			       const struct node_id *id)
{
	const struct fallback_conn *found = find_fallback_conn_by_udp_addr(fallback, endpoint);
	struct fallback_conn *fc = found ? &fallback->conns[found - fallback->conns] : NULL;

	if (!fc || ((fc->outbound || fc->authenticated) && !node_id_equal(&fc->peer_id, id)))
		return false;
	if (!fc->authenticated) {
		fc->peer_id = *id;
		fc->authenticated = true;
		ev_timer_stop(fallback->loop, &fc->auth_timer);
		conn_mark_authenticated(fc->conn);
	}

	return !fc->outbound;
}

/* ---- lifecycle ------------------------------------------------------------- */

struct tcp_fallback *tcp_fallback_new(struct ev_loop *loop, uint16_t wireguard_port, uint16_t port,
				      const struct tcp_fallback_ops *ops, void *ctx)
{
	struct tcp_fallback *fallback = xcalloc(1, sizeof(*fallback));

	fallback->loop = loop;
	fallback->wireguard_port = wireguard_port;
	fallback->own_tcp_listen_port = port;
	fallback->ops = ops;
	fallback->ctx = ctx;

	return fallback;
}

void tcp_fallback_free(struct tcp_fallback *fallback)
{
	if (!fallback)
		return;
	for (size_t i = 0; i < TCP_FALLBACK_CONNS; i++)
		if (fallback->conns[i].conn)
			fallback_conn_close(&fallback->conns[i]);
	free(fallback);
}
