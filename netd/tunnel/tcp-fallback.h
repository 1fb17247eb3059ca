/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tcp-fallback - WireGuard over TCP, the fallback where UDP is blocked
 *
 *	WireGuard ─ UDP ─ 127.0.0.1:PORT ─ netd ─── TCP ─── netd ─ 127.0.0.1:PORT ─ UDP ─ WireGuard
 *
 * Each connection has a loopback UDP port, which WireGuard and path-select.h use as the peer's endpoint.
 * Path probes take the same route, and authenticate the peer.
 *
 * Each message (netd/transport/conn.h) is one WireGuard packet or one probe; anything else is
 * dropped.  Packets are also dropped when the connection is congested; the protocols inside the
 * tunnel retransmit.
 *
 * Any host may connect.  Until the peer has replied to a probe, only probes are forwarded, and the
 * connection counts as unauthenticated (netd/transport/preauth.h).
 */
#ifndef NETD_TCP_FALLBACK_H
#define NETD_TCP_FALLBACK_H

#include "netd/transport/preauth.h"

#define TCP_FALLBACK_CONNS (64 + PREAUTH_SLOTS) /* unauthenticated ones cannot crowd out nodes */
#define TCP_FALLBACK_PACKET_MAX 2048
#define TCP_FALLBACK_QUEUE_MAX	(256 * 1024) /* send queue limit per connection, in bytes */

struct tcp_fallback;

struct tcp_fallback_ops {
	/* A connection that may lead to node @id has the local endpoint @endpoint: probe it. */
	void (*opened)(void *ctx, const struct node_id *id, const struct node_addr *endpoint);
	/* The connection to an authenticated node was lost. */
	void (*closed)(void *ctx, const struct node_id *id);
};

/**
 * tcp_fallback_new() - create the TCP fallback, with no connections
 * @wireguard_port:	WireGuard's UDP port
 * @port:	the TCP port that this node listens on
 * @ops:	borrowed; the callbacks may call this module
 */
struct tcp_fallback *tcp_fallback_new(struct ev_loop *loop, uint16_t wireguard_port, uint16_t port,
				      const struct tcp_fallback_ops *ops, void *ctx);
void tcp_fallback_free(struct tcp_fallback *fallback); /* accepts NULL */

/* Connect to all @addrs of a node and keep the first that opens.  If connected, probe again. */
void tcp_fallback_connect(struct tcp_fallback *fallback, const struct node_id *id,
			  const struct node_addr *addrs, size_t n);

/* Take over an accepted CONN_TCP_FALLBACK connection.  Call from its opened() callback. */
void tcp_fallback_accept(struct tcp_fallback *fallback, struct conn *conn);

/*
 * Whether @endpoint is the local endpoint of a connection whose peer has not replied to a probe
 * yet.
 */
bool tcp_fallback_is_unauthenticated(const struct tcp_fallback *fallback,
				     const struct node_addr *endpoint);
/*
 * Authenticate the connection at @endpoint as node @id.  Return: whether it is an inbound
 * connection.
 */
bool tcp_fallback_authenticate(struct tcp_fallback *fallback, const struct node_addr *endpoint,
			       const struct node_id *id);

/* Classify a message by its first bytes and its length. */
enum tcp_fallback_message_kind { FALLBACK_INVALID, FALLBACK_PROBE, FALLBACK_WIREGUARD };
enum tcp_fallback_message_kind tcp_fallback_message_kind(const uint8_t *msg, size_t len);

#endif
