/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conn - see conn.h.
 *
 * A connection that is closed inside one of its own callbacks is marked, and
 * freed when the callback has returned.
 */
#include "netd/transport/conn.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/loop/timer.h"
#include "overlay/base/bytes.h"

#define CLIENT_PREAMBLE_LEN 8  /* the client's preamble */
#define SERVER_PREAMBLE_LEN 24 /* the server's preamble */
#define LENGTH_LEN	    4
#define OPEN_TIMEOUT_S	    5.0	  /* timeout for connecting and the preamble */
#define TIMEOUT_MS	    10000 /* TCP_USER_TIMEOUT */
#define READ_MIN	    4096
#define READ_MAX	    65536

static const uint8_t magic[4] = { 'h', 'd', 'l', '1' };

struct bytes {
	uint8_t *data;
	size_t len, capacity;
};

struct conn {
	struct ev_loop *loop;
	struct ev_io io;
	struct ev_timer timer;
	const struct conn_role *role;
	void *ctx;
	struct node_addr peer;
	struct node_addr reflexive_addr; /* the client's address, as the server sees it */
	struct ip_addr local_ip;
	struct bytes in, out;
	uint32_t max_message_len;
	uint16_t port; /* the port that this node listens on */
	uint8_t kind;  /* requested by the client */
	bool is_server_side, connected, preamble_received;
	bool has_cluster_tunnel; /* the server's cluster has a tunnel */
	bool finishing;		 /* close once the send queue is empty */
	bool in_callback, close_pending;
	/* from conn_mark_unauthenticated(); NULL: no authentication is pending */
	struct conn **preauth_slot;
	double auth_deadline, received_at;
};

/* ---- closing --------------------------------------------------------------- */

static void conn_destroy(struct conn *c)
{
	ev_io_stop(c->loop, &c->io);
	ev_timer_stop(c->loop, &c->timer);
	if (c->preauth_slot)
		*c->preauth_slot = NULL;
	close(c->io.fd);
	free(c->in.data);
	free(c->out.data);
	free(c);
}

void conn_close(struct conn *c)
{
	if (c->in_callback)
		c->close_pending = true;
	else
		conn_destroy(c);
}

void conn_abort(struct conn *c, int error)
{
	if (!c->finishing)
		c->role->ops->closed(c->ctx, c, error);
	c->in_callback = false;
	conn_destroy(c);
}

/* ---- buffers --------------------------------------------------------------- */

static void buffer_reserve(struct bytes *b, size_t more)
{
	size_t capacity = b->capacity ? b->capacity : READ_MIN;

	while (capacity < b->len + more)
		capacity *= 2;
	if (capacity == b->capacity)
		return;
	b->data = xreallocarray(b->data, capacity, 1);
	b->capacity = capacity;
}

/* Remove the first @n bytes, and free the buffer if that empties it. */
static void buffer_consume(struct bytes *b, size_t n)
{
	b->len -= n;
	if (b->len > 0) {
		memmove(b->data, b->data + n, b->len);
		return;
	}
	free(b->data);
	*b = (struct bytes){ 0 };
}

static void conn_update_io_watcher(struct conn *c)
{
	int want = EV_READ | (c->out.len > 0 || !c->connected ? EV_WRITE : 0);

	if (c->finishing)
		want &= ~EV_READ;
	if ((c->io.events & (EV_READ | EV_WRITE)) == want && ev_is_active(&c->io))
		return;
	ev_io_stop(c->loop, &c->io);
	ev_io_set(&c->io, c->io.fd, want);
	ev_io_start(c->loop, &c->io);
}

static void conn_reset_timeout(struct conn *c, double seconds)
{
	const double left = c->auth_deadline - ev_now(c->loop);

	if (c->preauth_slot && left < seconds)
		seconds = left > 0 ? left : 0;
	timer_restart(c->loop, &c->timer, seconds);
}

/* Return: 0, or an errno. */
static int conn_flush_output(struct conn *c)
{
	ssize_t n;

	if (!c->connected || c->out.len == 0)
		return 0;
	n = send(c->io.fd, c->out.data, c->out.len, MSG_NOSIGNAL);
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : errno;
	buffer_consume(&c->out, (size_t)n);
	if (c->preamble_received && n > 0)
		conn_reset_timeout(c, c->role->idle_s);

	return 0;
}

static void conn_append_output(struct conn *c, const void *data, size_t len)
{
	buffer_reserve(&c->out, len);
	memcpy(c->out.data + c->out.len, data, len);
	c->out.len += len;
}

/*
 * Write errors are left for the watcher to find again, so that this call never frees the
 * connection.
 */
int conn_send_with_limit(struct conn *c, const uint8_t *msg, size_t len, size_t limit)
{
	uint8_t head[LENGTH_LEN];
	bool idle = c->out.len == 0;

	if (!c->preamble_received || c->close_pending || c->finishing)
		return -ENOTCONN;
	if (c->out.len + LENGTH_LEN + len > limit)
		return -ENOBUFS;
	put_le32(head, (uint32_t)len);
	conn_append_output(c, head, LENGTH_LEN);
	conn_append_output(c, msg, len);
	if (idle)
		conn_flush_output(c);
	conn_update_io_watcher(c);

	return 0;
}

int conn_send(struct conn *c, const uint8_t *msg, size_t len)
{
	return conn_send_with_limit(c, msg, len, CONN_UNSENT_MAX);
}

size_t conn_send_queue_len(const struct conn *c)
{
	return c->out.len;
}

void conn_flush_and_close(struct conn *c)
{
	if (c->out.len == 0) {
		conn_close(c);
		return;
	}
	c->finishing = true;
	conn_update_io_watcher(c);
}

/* ---- preamble -------------------------------------------------------------- */

/* Parse the preamble.  Return: 0; -EAGAIN: incomplete; -EPROTO: another protocol. */
static int conn_handle_preamble(struct conn *c)
{
	const size_t len = c->is_server_side ? CLIENT_PREAMBLE_LEN : SERVER_PREAMBLE_LEN;
	const uint8_t *b = c->in.data;
	uint8_t reply[SERVER_PREAMBLE_LEN] = { 0 };

	if (c->in.len < len)
		return -EAGAIN;
	if (memcmp(b, magic, sizeof(magic)) != 0)
		return -EPROTO;
	if (c->is_server_side) {
		c->peer.port = get_le16(b + 6);
		if (c->peer.port == 0)
			return -EPROTO;
		c->kind = b[4];
		memcpy(reply, magic, sizeof(magic));
		reply[4] = c->reflexive_addr.ip.family == AF_INET ? 4 : 6;
		reply[5] = c->role->has_cluster_tunnel;
		put_le16(reply + 6, c->reflexive_addr.port);
		memcpy(reply + 8, c->reflexive_addr.ip.bytes, ip_size(c->reflexive_addr.ip.family));
		conn_append_output(c, reply, sizeof(reply));
	} else {
		c->reflexive_addr =
			(struct node_addr){ .port = get_le16(b + 6),
					    .ip.family = b[4] == 4 ? AF_INET : AF_INET6 };
		memcpy(c->reflexive_addr.ip.bytes, b + 8, ip_size(c->reflexive_addr.ip.family));
		c->has_cluster_tunnel = b[5] == 1;
	}
	buffer_consume(&c->in, len);
	c->preamble_received = true;
	conn_reset_timeout(c, c->role->idle_s);
	c->role->ops->opened(c->ctx, c);

	return 0;
}

/* ---- messages -------------------------------------------------------------------------- */

/* Deliver one message.  Return: 0; -EAGAIN: incomplete; -EMSGSIZE. */
static int conn_deliver_message(struct conn *c)
{
	uint32_t len;

	if (c->in.len < LENGTH_LEN)
		return -EAGAIN;
	len = get_le32(c->in.data);
	if (len > c->max_message_len)
		return -EMSGSIZE;
	if (c->in.len < LENGTH_LEN + len)
		return -EAGAIN;

	c->received_at = ev_now(c->loop);
	conn_reset_timeout(c, c->role->idle_s);
	c->role->ops->message(c->ctx, c, c->in.data + LENGTH_LEN, len);
	buffer_consume(&c->in, LENGTH_LEN + len);

	return 0;
}

/* Return: 0; ECANCELED: the peer closed the connection; another positive errno. */
static int conn_read_input(struct conn *c)
{
	/* Never buffer more than the largest allowed message. */
	size_t want = LENGTH_LEN + (size_t)c->max_message_len;
	ssize_t n;
	int r = 0;

	if (!c->preamble_received)
		want = c->is_server_side ? CLIENT_PREAMBLE_LEN : SERVER_PREAMBLE_LEN;
	want -= c->in.len;
	want = want < READ_MAX ? want : READ_MAX;
	buffer_reserve(&c->in, want);
	n = recv(c->io.fd, c->in.data + c->in.len, want, 0);
	if (n == 0)
		return ECANCELED;
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : errno;
	c->in.len += (size_t)n;
	while (r == 0 && !c->close_pending && !c->finishing) {
		if (c->preamble_received)
			r = conn_deliver_message(c);
		else
			r = conn_handle_preamble(c);
	}

	return r == -EAGAIN ? 0 : -r;
}

/* Return: 0, or the positive errno with which connect() failed. */
static int conn_finish_connect(struct conn *c)
{
	struct sockaddr_storage s = { 0 };
	socklen_t len = sizeof(s);
	struct node_addr local_addr;
	int error = 0;
	socklen_t error_len = sizeof(error);

	if (getsockopt(c->io.fd, SOL_SOCKET, SO_ERROR, &error, &error_len) < 0)
		return errno;
	if (error)
		return error;
	if (getsockname(c->io.fd, (struct sockaddr *)&s, &len) == 0 &&
	    node_addr_from_sockaddr(&s, &local_addr))
		c->local_ip = local_addr.ip;
	c->connected = true;

	return 0;
}

static void conn_on_io(struct ev_loop *, struct ev_io *io, int revents)
{
	struct conn *c = io->data;
	int error = 0;

	c->in_callback = true;
	if (!c->connected)
		error = conn_finish_connect(c);
	else if (revents & EV_READ)
		error = conn_read_input(c);
	if (!error && !c->close_pending)
		error = conn_flush_output(c);
	c->in_callback = false;

	if (c->close_pending || (c->finishing && c->out.len == 0))
		conn_destroy(c);
	else if (error)
		conn_abort(c, error == ECANCELED ? 0 : error);
	else
		conn_update_io_watcher(c);
}

static void conn_on_timeout(struct ev_loop *, struct ev_timer *t, int)
{
	conn_abort(t->data, ETIMEDOUT);
}

/* ---- creating connections -------------------------------------------------- */

static struct conn *new_conn(struct ev_loop *loop, int fd, const struct conn_role *role, void *ctx)
{
	struct conn *c = xcalloc(1, sizeof(*c));
	unsigned int timeout = TIMEOUT_MS;
	int one = 1;

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof(timeout));
	c->loop = loop;
	c->role = role;
	c->ctx = ctx;
	c->kind = (uint8_t)role->kind;
	c->max_message_len = role->max_message_len;
	c->received_at = ev_now(loop);
	ev_io_init(&c->io, conn_on_io, fd, EV_READ);
	ev_timer_init(&c->timer, conn_on_timeout, OPEN_TIMEOUT_S, 0);
	c->io.data = c->timer.data = c;
	ev_timer_start(loop, &c->timer);

	return c;
}

struct conn *conn_start_connect(struct ev_loop *loop, const struct node_addr *to,
				const struct ip_addr *from, uint16_t port,
				const struct conn_role *role, void *ctx)
{
	AUTO_FD int fd = socket(to->ip.family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const struct node_addr local_addr = { .ip = *from };
	struct sockaddr_storage s;
	uint8_t preamble[CLIENT_PREAMBLE_LEN] = { 0 };
	struct conn *c;
	int one = 1;

	if (fd < 0)
		return NULL;
	if (from->family == to->ip.family) {
		setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(one));
		if (bind(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(&local_addr, &s)) < 0)
			return NULL;
	}
	if (connect(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(to, &s)) < 0 &&
	    errno != EINPROGRESS)
		return NULL;
	c = new_conn(loop, MOVE_FD(fd), role, ctx);
	c->peer = *to;
	c->port = port;
	memcpy(preamble, magic, sizeof(magic));
	preamble[4] = (uint8_t)role->kind;
	put_le16(preamble + 6, port);
	conn_append_output(c, preamble, sizeof(preamble));
	conn_update_io_watcher(c);

	return c;
}

struct conn *conn_accept(struct ev_loop *loop, int fd, const struct packet_addrs *path,
			 const struct conn_role *role, void *ctx)
{
	struct conn *c = new_conn(loop, fd, role, ctx);

	c->peer.ip = path->from.ip;
	c->reflexive_addr = path->from;
	c->local_ip = path->local;
	c->is_server_side = c->connected = true;
	conn_update_io_watcher(c);

	return c;
}

void conn_set_role(struct conn *c, const struct conn_role *role, void *ctx)
{
	assert(c->is_server_side);
	c->role = role;
	c->ctx = ctx;
	c->max_message_len = role->max_message_len;
	conn_reset_timeout(c, role->idle_s);
}

void conn_mark_unauthenticated(struct conn *c, struct conn **preauth_slot)
{
	*preauth_slot = c;
	c->preauth_slot = preauth_slot;
	c->auth_deadline = c->received_at + CONN_AUTH_TIMEOUT_S;
}

void conn_mark_authenticated(struct conn *c)
{
	if (!c->preauth_slot)
		return;
	*c->preauth_slot = NULL;
	c->preauth_slot = NULL;
	conn_reset_timeout(c, c->role->idle_s);
}

double conn_last_message_time(const struct conn *c)
{
	return c->received_at;
}

void conn_set_max_message_size(struct conn *c, uint32_t limit)
{
	c->max_message_len = limit;
}

enum conn_kind conn_kind(const struct conn *c)
{
	return (enum conn_kind)c->kind;
}

bool conn_is_open(const struct conn *c)
{
	return c->preamble_received && !c->close_pending && !c->finishing;
}

const struct node_addr *conn_peer_address(const struct conn *c)
{
	return &c->peer;
}

const struct node_addr *conn_reflexive_address(const struct conn *c)
{
	return &c->reflexive_addr;
}

bool conn_peer_cluster_has_tunnel(const struct conn *c)
{
	return c->has_cluster_tunnel;
}

struct ip_addr conn_local_address(const struct conn *c)
{
	return c->local_ip;
}
