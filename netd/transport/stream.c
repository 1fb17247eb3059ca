/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stream - see stream.h. */
#include "netd/transport/stream.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/memory.h"

#define IDLE_S		    10	 /* idle timeout */
#define EVICTABLE_MS	    1000 /* idle time after which a stream may be evicted */
#define PREAUTH_MESSAGE_MAX 1024 /* message size limit before authentication */

struct stream_message {
	struct stream_message *next;
	size_t len;
	uint8_t plain[];
};

struct stream {
	struct streams *all;
	struct stream *next, **at;
	struct conn *conn;    /* NULL: about to be freed */
	struct peer to;	      /* ID unset: not known yet */
	bool unauthenticated; /* inbound and unauthenticated: not counted as open */
	bool authenticated;   /* an authentic frame has arrived */
	bool hello_sent;      /* a first hello was sent and has no reply yet */
	struct stream_message *waiting, **end;
	size_t waiting_bytes;
	int64_t used; /* time of the last message, in ms */
};

struct streams {
	struct ev_loop *loop;
	const struct streams_ops *ops;
	void *ctx;
	struct stream *list;
	struct ip_addr from;
	uint16_t port;
	struct streams_counters counters;
};

/* ---- creating and freeing a stream ----------------------------------------- */

static void free_stream(struct stream *s)
{
	*s->at = s->next;
	if (s->next)
		s->next->at = s->at;
	s->all->counters.open -= !s->unauthenticated;
	while (s->waiting) {
		struct stream_message *one = s->waiting;

		s->waiting = one->next;
		free(one);
		s->all->counters.dropped++;
	}
	s->end = &s->waiting;
	s->waiting_bytes = 0;
	free(s);
}

/*
 * Evict the longest-idle stream if the limit is reached: a node that many others join through talks
 * to each of them once, and those connections linger.  Return: whether there is room.
 */
static bool evict_idle_stream_if_full(struct streams *all)
{
	struct stream *idlest = NULL;

	if (all->counters.open < STREAMS_MAX)
		return true;
	for (struct stream *s = all->list; s; s = s->next)
		if (!s->unauthenticated && !s->waiting && (!idlest || s->used < idlest->used))
			idlest = s;
	if (!idlest || clock_ms() - idlest->used < EVICTABLE_MS)
		return false;
	conn_close(idlest->conn);
	free_stream(idlest);

	return true;
}

static struct stream *new_stream(struct streams *all, bool unauthenticated)
{
	struct stream *s = xcalloc(1, sizeof(*s));

	s->all = all;
	s->unauthenticated = unauthenticated;
	s->used = clock_ms();
	s->end = &s->waiting;
	s->next = all->list;
	if (s->next)
		s->next->at = &s->next;
	s->at = &all->list;
	all->list = s;
	all->counters.open += !unauthenticated;

	return s;
}

/* ---- sending --------------------------------------------------------------------------- */

/* The bytes that @s may queue.  A new node gets the digests of a large ledger in one burst. */
static size_t get_stream_queue_limit(const struct stream *s)
{
	size_t others = 0;

	for (const struct stream *at = s->all->list; at; at = at->next)
		if (at != s)
			others +=
				at->waiting_bytes + (at->conn ? conn_send_queue_len(at->conn) : 0);

	return STREAM_WAITING_BYTES +
	       (others < STREAMS_BULK_BYTES ? STREAMS_BULK_BYTES - others : 0);
}

/* Return: 0; -ENOTCONN: keep it queued; another errno: drop it. */
static int stream_send_one_message(struct stream *s, const uint8_t *plain, size_t len)
{
	struct streams *all = s->all;
	AUTO_FREE uint8_t *frame = xmalloc(frame_size(len));
	int r = all->ops->seal(all->ctx, &s->to, plain, len, frame);

	if (r < 0)
		return r;
	len = (size_t)r;
	r = conn_send_with_limit(s->conn, frame, len, get_stream_queue_limit(s));
	if (r < 0)
		return r;
	s->used = clock_ms();
	all->counters.bytes_out += len;

	return 0;
}

static void stream_send_first_hello(struct stream *s)
{
	uint8_t hello[FRAME_MIN];
	int r = s->hello_sent ? 0 : s->all->ops->build_first_hello(s->all->ctx, hello);

	if (r <= 0)
		return;
	s->hello_sent = true;
	conn_send(s->conn, hello, (size_t)r);
}

static void stream_flush_send_queue(struct stream *s)
{
	while (s->waiting && s->authenticated && conn_is_open(s->conn)) {
		struct stream_message *one = s->waiting;
		int r = stream_send_one_message(s, one->plain, one->len);

		if (r == -ENOTCONN) {
			stream_send_first_hello(s);
			return;
		}
		if (r < 0)
			s->all->counters.dropped++;
		s->hello_sent = false;
		s->waiting = one->next;
		if (!s->waiting)
			s->end = &s->waiting;
		s->waiting_bytes -= one->len;
		free(one);
	}
}

static bool stream_enqueue_message(struct stream *s, const uint8_t *plain, size_t len)
{
	struct stream_message *one;

	if (s->waiting_bytes + len > get_stream_queue_limit(s))
		return false;
	one = xmalloc(sizeof(*one) + len);
	one->next = NULL;
	one->len = len;
	memcpy(one->plain, plain, len);
	*s->end = one;
	s->end = &one->next;
	s->waiting_bytes += len;

	return true;
}

/* ---- connections ----------------------------------------------------------------------- */

/* Always start with a hello, because even a known node may have restarted. */
static void stream_on_opened(void *ctx, struct conn *)
{
	struct stream *s = ctx;

	s->all->counters.connected++;
	stream_send_first_hello(s);
}

static void stream_on_message(void *ctx, struct conn *c, const uint8_t *msg, size_t len)
{
	struct stream *s = ctx;
	struct streams *all = s->all;

	s->used = clock_ms();
	all->counters.bytes_in += len;
	all->ops->frame(all->ctx, s, conn_peer_address(c), msg, len);
}

static void stream_on_closed(void *ctx, struct conn *c, int why)
{
	struct stream *s = ctx;

	if (!conn_is_open(c))
		s->all->counters.connect_failed++;
	else if (why != 0 && why != ETIMEDOUT && why != EBUSY)
		s->all->counters.broken++;
	free_stream(s);
}

static const struct conn_ops stream_ops = {
	.opened = stream_on_opened,
	.message = stream_on_message,
	.closed = stream_on_closed,
};

static const struct conn_role role_connected = {
	.kind = CONN_ENGINE,
	.limit = FRAME_MAX,
	.idle_s = IDLE_S,
	.ops = &stream_ops,
};

static const struct conn_role role_accepted = {
	.kind = CONN_ENGINE,
	.limit = PREAUTH_MESSAGE_MAX,
	.idle_s = IDLE_S,
	.ops = &stream_ops,
};

void streams_send_to_peer(struct streams *all, const struct peer *to, const uint8_t *plain,
			  size_t len)
{
	const bool known = node_id_is_set(&to->id);
	struct stream *s = all->list;

	while (s && !(known ? node_id_equal(&s->to.id, &to->id)
			    : node_addr_equal(&s->to.addr, &to->addr)))
		s = s->next;
	if (!s) {
		if (!evict_idle_stream_if_full(all)) {
			all->counters.refused++;
			all->counters.dropped++;
			return;
		}
		s = new_stream(all, false);
		s->to = *to;
		s->conn = conn_start_connect(all->loop, &to->addr, &all->from, all->port,
					     &role_connected, s);
		if (!s->conn) {
			all->counters.connect_failed++;
			all->counters.dropped++;
			free_stream(s);
			return;
		}
	}
	if (stream_enqueue_message(s, plain, len))
		stream_flush_send_queue(s);
	else
		all->counters.dropped++;
}

void streams_flush_peer(struct streams *all, const struct node_id *id, const struct node_addr *addr)
{
	for (struct stream *s = all->list; s; s = s->next)
		if (node_id_is_set(&s->to.id) ? node_id_equal(&s->to.id, id)
					      : node_addr_equal(&s->to.addr, addr))
			stream_flush_send_queue(s);
}

void streams_accept_conn(struct streams *all, struct conn *c)
{
	struct stream *s = new_stream(all, true);

	s->to.addr = *conn_peer_address(c);
	s->conn = c;
	all->counters.accepted++;
	conn_set_role(c, &role_accepted, s);
}

void stream_mark_authenticated(struct stream *s, const struct node_id *id)
{
	if (node_id_is_set(id)) {
		s->to.id = *id;
		conn_set_max_message_size(s->conn, FRAME_MAX);
		/* At the limit it keeps the deadline of an unauthenticated connection. */
		if (s->unauthenticated && evict_idle_stream_if_full(s->all)) {
			s->unauthenticated = false;
			s->all->counters.open++;
			conn_mark_authenticated(s->conn);
		}
	}
	s->authenticated = true;
	stream_flush_send_queue(s);
}

void stream_send_reply(struct stream *s, const uint8_t *frame, size_t len)
{
	conn_send(s->conn, frame, len);
}

/* ---- the set of streams ---------------------------------------------------- */

struct streams *stream_pool_new(struct ev_loop *loop, uint16_t port, const struct streams_ops *ops,
				void *ctx)
{
	struct streams *all = xcalloc(1, sizeof(*all));

	all->loop = loop;
	all->ops = ops;
	all->ctx = ctx;
	all->port = port;

	return all;
}

void streams_close_all(struct streams *all)
{
	while (all->list) {
		conn_close(all->list->conn);
		free_stream(all->list);
	}
}

void stream_pool_free(struct streams *all)
{
	if (!all)
		return;
	streams_close_all(all);
	free(all);
}

void streams_set_source_address(struct streams *all, const struct ip_addr *from)
{
	all->from = *from;
}

const struct streams_counters *streams_counters(const struct streams *all)
{
	return &all->counters;
}
