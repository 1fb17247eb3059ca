/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * preauth - the pool of accepted connections that have not authenticated yet
 *
 * Any host may connect, so these connections are limited in number and in time (conn_mark_unauthenticated()).
 * When the pool is full, a new connection evicts the longest-idle one from the same address, or
 * else the longest-idle one overall.  A flood from a few addresses therefore locks nobody out, and
 * an active handshake is never idle for long.  An IPv6 /64 counts as one address.
 *
 * Modules that take connections over need no limits of their own for unauthenticated peers; they
 * only call conn_mark_authenticated().
 */
#ifndef NETD_PREAUTH_H
#define NETD_PREAUTH_H

#include "netd/transport/conn.h"

#define PREAUTH_SLOTS 256

struct preauth_pool;

struct preauth_ops {
	/*
	 * A connection has sent its @kind, which may be invalid: call conn_set_role() or
	 * conn_close().
	 */
	void (*kind_received)(void *ctx, struct conn *c, enum conn_kind kind);
};

/* @ops: borrowed. */
struct preauth_pool *preauth_pool_new(struct ev_loop *loop, const struct preauth_ops *ops,
				      void *ctx);
void preauth_pool_free(struct preauth_pool *pool); /* accepts NULL */
/* Close all unauthenticated connections.  Must not be called from a callback of one. */
void preauth_close_all_conns(struct preauth_pool *pool);

/* Set whether the preamble of new connections says that the cluster has a tunnel. */
void preauth_set_tunnel_flag(struct preauth_pool *pool, bool tunnel);

/* Add an accepted socket to the pool.  Arguments as for accepted() in sockets.h. */
void preauth_accept_conn(struct preauth_pool *pool, int fd, const struct packet_addrs *path);

struct preauth_counters {
	uint64_t silent_or_invalid; /* sent nothing, or invalid data */
	uint64_t evicted; /* evicted; below, the last time (clock_ms()) and for which client */
	int64_t last_eviction_ms;
	struct ip_addr last_evicting_client_ip;
};

const struct preauth_counters *preauth_counters(const struct preauth_pool *pool);

#endif
