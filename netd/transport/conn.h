/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conn - a TCP connection between two nodes, carrying length-prefixed messages
 *
 * The connection starts with a plaintext preamble.  The client sends the connection's kind and its
 * own listening port (offset, length, content):
 *
 *	 0 4	"hdl1"
 *	 4 1	enum conn_kind
 *	 5 1	0
 *	 6 2	port, little-endian
 *
 * The server replies with the client's address as it sees it:
 *
 *	 0 4	"hdl1"
 *	 4 1	4 or 6
 *	 5 1	1: the cluster has a tunnel (netd/tunnel), else 0
 *	 6 2	port, little-endian
 *	 8 16	address; IPv4 is padded with zeros
 *
 * Neither is authenticated.  After that both sides send messages: a 4-byte little-endian length,
 * then that many bytes.
 *
 * An oversized message, a socket error or a timeout closes the connection.
 */
#ifndef NETD_CONN_H
#define NETD_CONN_H

#include "netd/transport/sockets.h"

struct conn;

/* The purpose of a connection. */
enum conn_kind {
	CONN_GOSSIP = 1,       /* encrypted gossip frames */
	CONN_HANDSHAKE = 2,    /* handshake.h */
	CONN_TCP_FALLBACK = 3, /* netd/tunnel/tcp-fallback.h */
};

#define CONN_UNSENT_MAX	    (1024 * 1024) /* send queue limit, in bytes */
#define CONN_AUTH_TIMEOUT_S 10 /* time to authenticate after conn_mark_unauthenticated() */

struct conn_ops {
	/* The preamble is complete: the connection is usable, and its kind is known. */
	void (*opened)(void *ctx, struct conn *c);
	/* @msg is borrowed for the call, which may close @c. */
	void (*message)(void *ctx, struct conn *c, const uint8_t *msg, size_t len);
	/*
	 * The connection has ended.  @error is an errno, or 0 if the peer closed it.  @c is freed
	 * on return.
	 */
	void (*closed)(void *ctx, struct conn *c, int error);
};

/* A connection's limits and callbacks.  It is borrowed for the connection's lifetime. */
struct conn_role {
	enum conn_kind kind;	  /* sent by the client */
	uint32_t max_message_len; /* maximum length of a received message */
	unsigned int idle_s;	  /* idle timeout once open; partial messages do not reset it */
	bool has_cluster_tunnel;  /* server only: this node's cluster has a tunnel */
	const struct conn_ops *ops;
};

/**
 * conn_start_connect() - start connecting to @to
 * @from:	source address; unset: the kernel chooses
 * @port:	the port that this node listens on
 *
 * Return: NULL on error; otherwise opened() or closed() is called later.
 */
struct conn *conn_start_connect(struct ev_loop *loop, const struct node_addr *to,
				const struct ip_addr *from, uint16_t port,
				const struct conn_role *role, void *ctx);

/* Take ownership of an accepted socket.  @role applies until conn_set_role(). */
struct conn *conn_accept(struct ev_loop *loop, int fd, const struct packet_addrs *path,
			 const struct conn_role *role, void *ctx);

/* Change the role of an accepted connection.  Call from its opened() callback. */
void conn_set_role(struct conn *c, const struct conn_role *role, void *ctx);

/*
 * Mark the peer as unauthenticated: unless conn_mark_authenticated() is called, the connection is closed after
 * CONN_AUTH_TIMEOUT_S, whatever it sends. *@place points to @c until either happens, then to NULL.
 */
void conn_mark_unauthenticated(struct conn *c, struct conn **place);
void conn_mark_authenticated(struct conn *c);
/* Return the loop time of the last complete message, or of the connection's creation. */
double conn_last_message_time(const struct conn *c);

/* As conn_send(), with a send queue of @limit bytes in place of CONN_UNSENT_MAX. */
int conn_send_with_limit(struct conn *c, const uint8_t *msg, size_t len, size_t limit);

/* Change the maximum length of received messages. */
void conn_set_max_message_size(struct conn *c, uint32_t limit);

enum conn_kind conn_kind(const struct conn *c);
bool conn_is_open(const struct conn *c);

/* Return the peer's address and listening port.  A server learns the port from the preamble. */
const struct node_addr *conn_peer_address(const struct conn *c);
/* Return this node's address as the server sees it.  Only for an open client connection. */
const struct node_addr *conn_reflexive_address(const struct conn *c);
/* Whether the server's cluster has a tunnel.  Unauthenticated, like conn_reflexive_address(). */
bool conn_peer_cluster_has_tunnel(const struct conn *c);
/* The connection's local address. */
struct ip_addr conn_local_address(const struct conn *c);

/* Return the number of bytes in the send queue. */
size_t conn_send_queue_len(const struct conn *c);

/* Queue a message.  Return: 0; -ENOBUFS: the send queue is full; -ENOTCONN: not open. */
int conn_send(struct conn *c, const uint8_t *msg, size_t len);

/* Close without calling closed().  conn_flush_and_close() flushes the send queue first. */
void conn_close(struct conn *c);
void conn_flush_and_close(struct conn *c);
/* Close, and call closed() with the errno @error.  Must not be called from a callback of @c. */
void conn_abort(struct conn *c, int error);

#endif
