/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stream - TCP transport for gossip messages that are too large for a datagram
 *
 * There is one connection per destination node, kept open while it is in use.  Replies reuse the
 * peer's connection once a frame has authenticated it.  The frames are the same as over UDP,
 * encrypted and preceded by hellos, so streams work even if no datagram gets through.
 *
 * An inbound connection may send only hellos until one is authenticated, and stays in the
 * pre-authentication pool (preauth.h) until then.  Outgoing messages are queued as plaintext until the
 * peer has replied to the first hello; on failure they are dropped silently.
 */
#ifndef NETD_STREAM_H
#define NETD_STREAM_H

#include "netd/transport/conn.h"
#include "overlay/secure/frame.h"

struct stream;
struct streams;

#define STREAMS_MAX	     128 /* concurrent streams, not counting unauthenticated ones */
#define STREAM_WAITING_BYTES (1024 * 1024)	/* that each stream may queue */
#define STREAMS_BULK_BYTES   (16 * 1024 * 1024) /* more, for all streams together */

struct streams_ops {
	/* As channel_encrypt_message() and channel_build_first_hello(). */
	int (*seal)(void *ctx, const struct peer *to, const uint8_t *plain, size_t len,
		    uint8_t *out);
	int (*build_first_hello)(void *ctx, uint8_t out[FRAME_MIN]);
	/* A frame arrived from @from.  The callback may call stream_send_reply() and stream_mark_authenticated(). */
	void (*frame)(void *ctx, struct stream *s, const struct node_addr *from,
		      const uint8_t *frame, size_t len);
};

/* @ops: borrowed. */
struct streams *stream_pool_new(struct ev_loop *loop, uint16_t port, const struct streams_ops *ops,
				void *ctx);
void stream_pool_free(struct streams *pool); /* may be NULL */

/* Close all streams, when this node's identity changes or ends.  Not to be called from frame(). */
void streams_close_all(struct streams *pool);

/* Set the local address for new connections. */
void streams_set_source_address(struct streams *pool, const struct ip_addr *from);

/* Queue a message for @to, connecting if necessary.  Implements stream() of env.h. */
void streams_send_to_peer(struct streams *pool, const struct peer *to, const uint8_t *plain,
			  size_t len);

/* Flush the messages queued for a node, now that frames to it can be encrypted. */
void streams_flush_peer(struct streams *pool, const struct node_id *id,
			const struct node_addr *addr);

/* Take over an accepted connection.  Call from its opened() callback. */
void streams_accept_conn(struct streams *pool, struct conn *c);

/*
 * Flush the queue after a frame was authenticated and replied to.  @id: the peer, whose messages
 * may use this stream from now on; unset: its identity is not proven yet.
 */
void stream_mark_authenticated(struct stream *s, const struct node_id *id);

/* Send a reply frame on the stream. */
void stream_send_reply(struct stream *s, const uint8_t *frame, size_t len);

struct streams_counters {
	uint32_t open; /* a gauge */
	uint64_t connected, connect_failed, accepted;
	uint64_t refused_at_limit; /* over STREAMS_MAX */
	uint64_t bytes_in, bytes_out;
	uint64_t dropped_messages; /* messages that could not be sent */
	uint64_t closed_on_error;  /* oversized message or socket error */
};

const struct streams_counters *streams_counters(const struct streams *pool);

#endif
