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
	struct streams *pool;
	struct stream *next, **pprev;
	struct conn *conn;	  /* NULL: about to be freed */
	struct peer peer;	  /* ID unset: not known yet */
	bool holds_preauth_slot;  /* inbound and unauthenticated: not counted as open */
	bool got_authentic_frame; /* an authentic frame has arrived */
	bool awaits_hello_reply;  /* a first hello was sent and has no reply yet */
	struct stream_message *queue, **queue_end;
	size_t queued_bytes;
	int64_t last_used_ms; /* time of the last message, in ms */
};

struct streams {
	struct ev_loop *loop;
	const struct streams_ops *ops;
	void *ctx;
	struct stream *list;
	struct ip_addr source_ip;
	uint16_t port;
	struct streams_counters counters;
};

/* ---- creating and freeing a stream ----------------------------------------- */

static void free_stream(struct stream *s)
{
	*s->pprev = s->next;
	if (s->next)
		s->next->pprev = s->pprev;
	s->pool->counters.open -= !s->holds_preauth_slot;
	while (s->queue) {
		struct stream_message *message = s->queue;

		s->queue = message->next;
		free(message);
		s->pool->counters.dropped_messages++;
	}
	s->queue_end = &s->queue;
	s->queued_bytes = 0;
	free(s);
}

/*
 * Evict the longest-idle stream if the limit is reached: a node that many others join through talks
 * to each of them once, and those connections linger.  Return: whether there is room.
 */
static bool evict_idle_stream_if_full(struct streams *pool)
{
	struct stream *idlest = NULL;

	if (pool->counters.open < STREAMS_MAX)
		return true;
	for (struct stream *s = pool->list; s; s = s->next)
		if (!s->holds_preauth_slot && !s->queue &&
		    (!idlest || s->last_used_ms < idlest->last_used_ms))
			idlest = s;
	if (!idlest || clock_ms() - idlest->last_used_ms < EVICTABLE_MS)
		return false;
	conn_close(idlest->conn);
	free_stream(idlest);

	return true;
}

static struct stream *new_stream(struct streams *pool, bool holds_preauth_slot)
{
	struct stream *s = xcalloc(1, sizeof(*s));

	s->pool = pool;
	s->holds_preauth_slot = holds_preauth_slot;
	s->last_used_ms = clock_ms();
	s->queue_end = &s->queue;
	s->next = pool->list;
	if (s->next)
		s->next->pprev = &s->next;
	s->pprev = &pool->list;
	pool->list = s;
	pool->counters.open += !holds_preauth_slot;

	return s;
}

/* ---- sending --------------------------------------------------------------------------- */

/* The bytes that @s may queue.  A new node gets the digests of a large ledger in one burst. */
static size_t get_stream_queue_limit(const struct stream *s)
{
	size_t others = 0;

	for (const struct stream *other = s->pool->list; other; other = other->next)
		if (other != s)
			others += other->queued_bytes +
				  (other->conn ? conn_send_queue_len(other->conn) : 0);

	return STREAM_WAITING_BYTES +
	       (others < STREAMS_BULK_BYTES ? STREAMS_BULK_BYTES - others : 0);
}

/* Return: 0; -ENOTCONN: keep it queued; another errno: drop it. */
static int stream_send_one_message(struct stream *s, const uint8_t *plain, size_t len)
{
	struct streams *pool = s->pool;
	AUTO_FREE uint8_t *frame = xmalloc(frame_size(len));
	int r = pool->ops->seal(pool->ctx, &s->peer, plain, len, frame);

	if (r < 0)
		return r;
	len = (size_t)r;
	r = conn_send_with_limit(s->conn, frame, len, get_stream_queue_limit(s));
	if (r < 0)
		return r;
	s->last_used_ms = clock_ms();
	pool->counters.bytes_out += len;

	return 0;
}

static void stream_send_first_hello(struct stream *s)
{
	uint8_t hello[FRAME_MIN];
	int r = 0;

	if (!s->awaits_hello_reply)
		r = s->pool->ops->build_first_hello(s->pool->ctx, hello);
	if (r <= 0)
		return;
	s->awaits_hello_reply = true;
	conn_send(s->conn, hello, (size_t)r);
}

static void stream_flush_send_queue(struct stream *s)
{
	while (s->queue && s->got_authentic_frame && conn_is_open(s->conn)) {
		struct stream_message *message = s->queue;
		int r = stream_send_one_message(s, message->plain, message->len);

		if (r == -ENOTCONN) {
			stream_send_first_hello(s);
			return;
		}
		if (r < 0)
			s->pool->counters.dropped_messages++;
		s->awaits_hello_reply = false;
		s->queue = message->next;
		if (!s->queue)
			s->queue_end = &s->queue;
		s->queued_bytes -= message->len;
		free(message);
	}
}

static bool stream_enqueue_message(struct stream *s, const uint8_t *plain, size_t len)
{
	struct stream_message *message;

	if (s->queued_bytes + len > get_stream_queue_limit(s))
		return false;
	message = xmalloc(sizeof(*message) + len);
	message->next = NULL;
	message->len = len;
	memcpy(message->plain, plain, len);
	*s->queue_end = message;
	s->queue_end = &message->next;
	s->queued_bytes += len;

	return true;
}

/* ---- connections ----------------------------------------------------------------------- */

/* Always start with a hello, because even a known node may have restarted. */
static void stream_on_opened(void *ctx, struct conn *)
{
	struct stream *s = ctx;

	s->pool->counters.connected++;
	stream_send_first_hello(s);
}

static void stream_on_message(void *ctx, struct conn *c, const uint8_t *msg, size_t len)
{
	struct stream *s = ctx;
	struct streams *pool = s->pool;

	s->last_used_ms = clock_ms();
	pool->counters.bytes_in += len;
	pool->ops->frame(pool->ctx, s, conn_peer_address(c), msg, len);
}

static void stream_on_closed(void *ctx, struct conn *c, int error)
{
	struct stream *s = ctx;

	if (!conn_is_open(c))
		s->pool->counters.connect_failed++;
	else if (error != 0 && error != ETIMEDOUT && error != EBUSY)
		s->pool->counters.closed_on_error++;
	free_stream(s);
}

static const struct conn_ops stream_ops = {
	.opened = stream_on_opened,
	.message = stream_on_message,
	.closed = stream_on_closed,
};

static const struct conn_role role_connected = {
	.kind = CONN_GOSSIP,
	.max_message_len = FRAME_MAX,
	.idle_s = IDLE_S,
	.ops = &stream_ops,
};

static const struct conn_role role_accepted = {
	.kind = CONN_GOSSIP,
	.max_message_len = PREAUTH_MESSAGE_MAX,
	.idle_s = IDLE_S,
	.ops = &stream_ops,
};

void streams_send_to_peer(struct streams *pool, const struct peer *to, const uint8_t *plain,
			  size_t len)
{
	const bool has_id = node_id_is_set(&to->id);
	struct stream *s = pool->list;

	while (s && !(has_id ? node_id_equal(&s->peer.id, &to->id)
			     : node_addr_equal(&s->peer.addr, &to->addr)))
		s = s->next;
	if (!s) {
		if (!evict_idle_stream_if_full(pool)) {
			pool->counters.refused_at_limit++;
			pool->counters.dropped_messages++;
			return;
		}
		s = new_stream(pool, false);
		s->peer = *to;
		s->conn = conn_start_connect(pool->loop, &to->addr, &pool->source_ip, pool->port,
					     &role_connected, s);
		if (!s->conn) {
			pool->counters.connect_failed++;
			pool->counters.dropped_messages++;
			free_stream(s);
			return;
		}
	}
	if (stream_enqueue_message(s, plain, len))
		stream_flush_send_queue(s);
	else
		pool->counters.dropped_messages++;
}

void streams_flush_peer(struct streams *pool, const struct node_id *id,
			const struct node_addr *addr)
{
	for (struct stream *s = pool->list; s; s = s->next)
		if (node_id_is_set(&s->peer.id) ? node_id_equal(&s->peer.id, id)
						: node_addr_equal(&s->peer.addr, addr))
			stream_flush_send_queue(s);
}

void streams_accept_conn(struct streams *pool, struct conn *c)
{
	struct stream *s = new_stream(pool, true);

	s->peer.addr = *conn_peer_address(c);
	s->conn = c;
	pool->counters.accepted++;
	conn_set_role(c, &role_accepted, s);
}

void stream_mark_authenticated(struct stream *s, const struct node_id *id)
{
	if (node_id_is_set(id)) {
		s->peer.id = *id;
		conn_set_max_message_size(s->conn, FRAME_MAX);
		/* At the limit it keeps the deadline of an unauthenticated connection. */
		if (s->holds_preauth_slot && evict_idle_stream_if_full(s->pool)) {
			s->holds_preauth_slot = false;
			s->pool->counters.open++;
			conn_mark_authenticated(s->conn);
		}
	}
	s->got_authentic_frame = true;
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
	struct streams *pool = xcalloc(1, sizeof(*pool));

	pool->loop = loop;
	pool->ops = ops;
	pool->ctx = ctx;
	pool->port = port;

	return pool;
}

void streams_close_all(struct streams *pool)
{
	while (pool->list) {
		conn_close(pool->list->conn);
		free_stream(pool->list);
	}
}

void stream_pool_free(struct streams *pool)
{
	if (!pool)
		return;
	streams_close_all(pool);
	free(pool);
}

void streams_set_source_address(struct streams *pool, const struct ip_addr *from)
{
	pool->source_ip = *from;
}

const struct streams_counters *streams_counters(const struct streams *pool)
{
	return &pool->counters;
}
