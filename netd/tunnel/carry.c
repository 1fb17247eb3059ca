/* SPDX-License-Identifier: GPL-2.0-or-later */
/* carry - see carry.h */
#include "netd/tunnel/carry.h"

#include <errno.h>
#include <ev.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/base/address.h"
#include "netd/tunnel/hello.h"

#define PROVE_S 10 /* for a node that was called to answer */
#define IDLE_S	90 /* of silence; hellos and WireGuard's keepalives are more frequent */
#define BATCH	64 /* packets that are read in one turn of the loop */

struct carry_link {
	struct carry *carry;
	struct conn *conn; /* NULL: a free place */
	struct ev_io udp;  /* fd -1: the connection is not open yet */
	struct ev_timer timer;
	struct node_id id;   /* that was called, or has answered */
	struct node_addr at; /* on this host */
	bool called, proved;
};

struct carry {
	struct ev_loop *loop;
	uint16_t wireguard, port;
	const struct carry_ops *ops;
	void *ctx;
	struct carry_link links[CARRY_LINKS];
};

/* ---- messages ------------------------------------------------------------------------------- */

/* Source: the WireGuard paper, section 5.4: types 1 to 4, and the length of the shortest. */
#define WIREGUARD_LEAST 32

enum carry_kind carry_kind(const uint8_t *msg, size_t len)
{
	if (len >= HELLO_LEN && len <= HELLO_LEN_MAX && msg[0] == FRAME_VERSION &&
	    (msg[1] == HELLO_QUESTION || msg[1] == HELLO_ANSWER))
		return CARRY_HELLO;
	if (len >= WIREGUARD_LEAST && len <= CARRY_PACKET && msg[0] >= 1 && msg[0] <= 4 &&
	    !msg[1] && !msg[2] && !msg[3])
		return CARRY_WIREGUARD;

	return CARRY_NOTHING;
}

/* ---- a connection's end ---------------------------------------------------------------------- */

static void carry_clear(struct carry_link *l)
{
	ev_io_stop(l->carry->loop, &l->udp);
	ev_timer_stop(l->carry->loop, &l->timer);
	if (l->udp.fd >= 0)
		close(l->udp.fd);
	l->conn = NULL;
}

static void carry_close(struct carry_link *l)
{
	conn_close(l->conn);
	carry_clear(l);
}

static void carry_on_closed(void *ctx, struct conn *, int)
{
	struct carry_link *l = ctx;
	const struct node_id id = l->id;
	const bool proved = l->proved;

	carry_clear(l);
	if (proved)
		l->carry->ops->closed(l->carry->ctx, &id);
}

static void carry_on_unproved(struct ev_loop *, struct ev_timer *timer, int)
{
	carry_close(timer->data);
}

/* ---- packets -------------------------------------------------------------------------------- */

static void carry_on_message(void *ctx, struct conn *, const uint8_t *msg, size_t len)
{
	const struct carry_link *l = ctx;
	const enum carry_kind kind = carry_kind(msg, len);

	/* What the kernel does not take is lost, as on a network. */
	if (kind == CARRY_HELLO || (kind == CARRY_WIREGUARD && l->proved))
		(void)send(l->udp.fd, msg, len, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void carry_on_packets(struct ev_loop *, struct ev_io *io, int)
{
	const struct carry_link *l = io->data;
	uint8_t data[CARRY_PACKET];

	for (int i = 0; i < BATCH; i++) {
		const ssize_t len = recv(io->fd, data, sizeof(data), MSG_DONTWAIT | MSG_TRUNC);

		if (len < 0 && errno == EAGAIN)
			return;
		if (len > 0 && (size_t)len <= sizeof(data) &&
		    conn_unsent(l->conn) + (size_t)len <= CARRY_UNSENT)
			(void)conn_send(l->conn, data, (size_t)len);
	}
}

/* ---- beginning ------------------------------------------------------------------------------- */

/* The kernel takes packets from WireGuard's port alone.  Return: the socket, or -1. */
static int carry_make_port(const struct carry *c, struct node_addr *ret)
{
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct node_addr at = { .ip = { .family = AF_INET, .b = { 127, 0, 0, 1 } } };
	struct sockaddr_storage s;
	socklen_t len = address_to_socket(&at, &s);

	if (fd < 0 || bind(fd, (struct sockaddr *)&s, len) < 0 ||
	    getsockname(fd, (struct sockaddr *)&s, &len) < 0 || !address_of_socket(&s, ret))
		return -1;
	at.port = c->wireguard;
	len = address_to_socket(&at, &s);
	if (connect(fd, (struct sockaddr *)&s, len) < 0)
		return -1;

	return MOVE_FD(fd);
}

static bool carry_open_port(struct carry_link *l)
{
	const int fd = carry_make_port(l->carry, &l->at);

	if (fd < 0)
		return false;
	ev_io_set(&l->udp, fd, EV_READ);
	ev_io_start(l->carry->loop, &l->udp);

	return true;
}

static void carry_on_opened(void *ctx, struct conn *)
{
	struct carry_link *l = ctx;
	struct carry *c = l->carry;

	for (size_t i = 0; i < CARRY_LINKS; i++) {
		struct carry_link *other = &c->links[i];

		if (other != l && other->conn && other->called && node_id_equal(&other->id, &l->id))
			carry_close(other);
	}
	if (carry_open_port(l))
		c->ops->opened(c->ctx, &l->id, &l->at);
	else
		carry_close(l);
}

static const struct conn_ops carry_conn_ops = {
	.opened = carry_on_opened,
	.message = carry_on_message,
	.closed = carry_on_closed,
};

static const struct conn_role carry_role = {
	.kind = CONN_CARRY,
	.limit = CARRY_PACKET,
	.idle_s = IDLE_S,
	.ops = &carry_conn_ops,
};

/* Return: NULL: all places are taken. */
static struct carry_link *carry_find_place(struct carry *c)
{
	for (size_t i = 0; i < CARRY_LINKS; i++) {
		struct carry_link *l = &c->links[i];

		if (l->conn)
			continue;
		*l = (struct carry_link){ .carry = c };
		ev_io_init(&l->udp, carry_on_packets, -1, EV_READ);
		ev_timer_init(&l->timer, carry_on_unproved, PROVE_S, 0);
		l->udp.data = l->timer.data = l;
		return l;
	}

	return NULL;
}

void carry_call(struct carry *c, const struct node_id *id, const struct node_addr *addrs, size_t n)
{
	static const struct ip_addr any;
	struct carry_link *l;
	bool calling = false;

	for (size_t i = 0; i < CARRY_LINKS; i++) {
		l = &c->links[i];
		if (!l->conn || !node_id_equal(&l->id, id))
			continue;
		calling = true;
		if (l->udp.fd >= 0)
			c->ops->opened(c->ctx, id, &l->at);
	}
	for (size_t i = 0; i < n && !calling; i++) {
		l = carry_find_place(c);
		if (!l)
			return;
		l->id = *id;
		l->called = true;
		l->conn = conn_open(c->loop, &addrs[i], &any, c->port, &carry_role, l);
		if (l->conn)
			ev_timer_start(c->loop, &l->timer);
	}
}

void carry_accept(struct carry *c, struct conn *conn)
{
	struct carry_link *l = carry_find_place(c);

	if (!l || !carry_open_port(l)) {
		conn_close(conn);
		return;
	}
	l->conn = conn;
	conn_assign(conn, &carry_role, l);
}

/* ---- which node it is ------------------------------------------------------------------------ */

static const struct carry_link *carry_at(const struct carry *c, const struct node_addr *at)
{
	for (size_t i = 0; i < CARRY_LINKS; i++)
		if (c->links[i].conn && c->links[i].udp.fd >= 0 &&
		    node_addr_equal(&c->links[i].at, at))
			return &c->links[i];

	return NULL;
}

bool carry_is_strange(const struct carry *c, const struct node_addr *at)
{
	const struct carry_link *l = carry_at(c, at);

	return l && !l->proved;
}

bool carry_prove(struct carry *c, const struct node_addr *at, const struct node_id *id)
{
	const struct carry_link *found = carry_at(c, at);
	struct carry_link *l = found ? &c->links[found - c->links] : NULL;

	if (!l || ((l->called || l->proved) && !node_id_equal(&l->id, id)))
		return false;
	if (!l->proved) {
		l->id = *id;
		l->proved = true;
		ev_timer_stop(c->loop, &l->timer);
		conn_prove(l->conn);
	}

	return !l->called;
}

/* ---- the object ----------------------------------------------------------------------------- */

struct carry *carry_new(struct ev_loop *loop, uint16_t wireguard, uint16_t port,
			const struct carry_ops *ops, void *ctx)
{
	struct carry *c = xcalloc(1, sizeof(*c));

	c->loop = loop;
	c->wireguard = wireguard;
	c->port = port;
	c->ops = ops;
	c->ctx = ctx;

	return c;
}

void carry_free(struct carry *c)
{
	if (!c)
		return;
	for (size_t i = 0; i < CARRY_LINKS; i++)
		if (c->links[i].conn)
			carry_close(&c->links[i]);
	free(c);
}
