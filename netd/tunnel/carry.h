/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * carry - WireGuard's packets over TCP, where UDP does not pass
 *
 *	WireGuard ─ UDP ─ 127.0.0.1:PORT ─ netd ─── TCP ─── netd ─ 127.0.0.1:PORT ─ UDP ─ WireGuard
 *
 * Each connection has a port of this host.  To WireGuard, and to ways.h, the other node is there.
 * Hellos take the same way, and prove which node it is.
 *
 * A message (netd/transport/conn.h) is one packet of WireGuard, or a hello; others are dropped.  A
 * packet is dropped, too, when the connection cannot take it: WireGuard's users send it again.
 *
 * Any host may connect.  Until its node has answered a hello, only hellos pass, and its connection
 * is a stranger's (netd/transport/door.h).
 */
#ifndef NETD_CARRY_H
#define NETD_CARRY_H

#include "netd/transport/door.h"

#define CARRY_LINKS  (64 + DOOR_PLACES) /* connections; strangers take no place of a node */
#define CARRY_PACKET 2048
#define CARRY_UNSENT (256 * 1024) /* bytes that wait in one connection */

struct carry;

struct carry_ops {
	/* Node @id, which was called, is perhaps at @at: say hello there. */
	void (*opened)(void *ctx, const struct node_id *id, const struct node_addr *at);
	/* The connection to a node that has answered is lost. */
	void (*closed)(void *ctx, const struct node_id *id);
};

/**
 * carry_new() - without a connection
 * @wireguard:	its UDP port
 * @port:	where this node listens
 * @ops:	borrowed; they may call this module
 */
struct carry *carry_new(struct ev_loop *loop, uint16_t wireguard, uint16_t port,
			const struct carry_ops *ops, void *ctx);
void carry_free(struct carry *c); /* NULL is none */

/* Connect to a node: the first of the addresses that answers is used.  Again: say hello again. */
void carry_call(struct carry *c, const struct node_id *id, const struct node_addr *addrs, size_t n);

/* An accepted connection of the kind CONN_CARRY, inside its opened(). */
void carry_accept(struct carry *c, struct conn *conn);

/* Whether a connection has the port, and its node has yet to answer. */
bool carry_is_strange(const struct carry *c, const struct node_addr *at);
/* Node @id has answered there.  Return: whether this node has accepted that connection. */
bool carry_prove(struct carry *c, const struct node_addr *at, const struct node_id *id);

/* What a message is, by its first bytes and its length. */
enum carry_kind { CARRY_NOTHING, CARRY_HELLO, CARRY_WIREGUARD };
enum carry_kind carry_kind(const uint8_t *msg, size_t len);

#endif
