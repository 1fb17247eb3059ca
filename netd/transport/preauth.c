/* SPDX-License-Identifier: GPL-2.0-or-later */
/* preauth - see preauth.h. */
#define LOG_AREA "cluster"

#include "netd/transport/preauth.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "netd/loop/log.h"

#define HOST_PREFIX6_LEN 64 /* one host may control a whole /64 */

struct preauth_slot {
	struct preauth_pool *pool;
	struct conn *conn; /* NULL: free */
	struct ip_addr source_prefix;
};

struct preauth_pool {
	struct ev_loop *loop;
	const struct preauth_ops *ops;
	void *ctx;
	bool has_cluster_tunnel;
	struct preauth_slot slots[PREAUTH_SLOTS];
	struct preauth_counters counters;
};

static void preauth_on_conn_opened(void *ctx, struct conn *c)
{
	const struct preauth_slot *p = ctx;

	p->pool->ops->kind_received(p->pool->ctx, c, conn_kind(c));
}

static void preauth_on_conn_closed(void *ctx, struct conn *, int error)
{
	const struct preauth_slot *p = ctx;

	p->pool->counters.silent_or_invalid += error != EBUSY;
}

static const struct conn_ops preauth_conn_ops = {
	.opened = preauth_on_conn_opened,
	.closed = preauth_on_conn_closed,
};

/* Initial roles.  They need no message callback: the role changes before any message is read. */
static const struct conn_role preauth_role = { .idle_s = 1, .ops = &preauth_conn_ops };
static const struct conn_role preauth_tunnel_role = { .idle_s = 1,
						      .has_cluster_tunnel = true,
						      .ops = &preauth_conn_ops };

/* Return whichever of @p and @best has been idle longer.  @best may be NULL. */
static struct preauth_slot *pick_longer_idle_conn(struct preauth_slot *p, struct preauth_slot *best)
{
	if (best && conn_last_message_time(best->conn) <= conn_last_message_time(p->conn))
		return best;
	return p;
}

static void evict_unauthenticated_conn(struct preauth_pool *pool, struct preauth_slot *p,
				       const struct ip_addr *from)
{
	static struct log_ratelimit ratelimit;
	char text[IP_STRLEN];

	pool->counters.evicted++;
	pool->counters.last_eviction_ms = clock_ms();
	pool->counters.last_evicting_client_ip = *from;
	log_ratelimited(
		&ratelimit, LOG_WARNING, LOG_AREA,
		"all %d slots for unauthenticated connections are in use, so the longest-idle "
		"one was closed for a new one from %s: joins may take longer. Restrict netd's "
		"TCP port to this cluster's hosts with a firewall",
		PREAUTH_SLOTS, ip_str(from, text));
	conn_abort(p->conn, EBUSY);
}

void preauth_accept_conn(struct preauth_pool *pool, int fd, const struct packet_addrs *path)
{
	const struct ip_net source_net = {
		.addr = path->from.ip,
		.len = path->from.ip.family == AF_INET6 ? HOST_PREFIX6_LEN : 32,
	};
	const struct ip_addr from = ip_net_first(&source_net);
	struct preauth_slot *p = NULL, *idlest = NULL, *idlest_of_source = NULL;

	for (unsigned int i = 0; i < PREAUTH_SLOTS; i++) {
		struct preauth_slot *slot = &pool->slots[i];

		if (!slot->conn) {
			p = slot;
			break;
		}
		idlest = pick_longer_idle_conn(slot, idlest);
		if (ip_equal(&slot->source_prefix, &from))
			idlest_of_source = pick_longer_idle_conn(slot, idlest_of_source);
	}
	if (!p) {
		p = idlest_of_source ? idlest_of_source : idlest;
		evict_unauthenticated_conn(pool, p, &path->from.ip);
	}
	p->source_prefix = from;
	conn_mark_unauthenticated(conn_accept(pool->loop, fd, path,
					      pool->has_cluster_tunnel ? &preauth_tunnel_role
								       : &preauth_role,
					      p),
				  &p->conn);
}

void preauth_set_tunnel_flag(struct preauth_pool *pool, bool tunnel)
{
	pool->has_cluster_tunnel = tunnel;
}

struct preauth_pool *preauth_pool_new(struct ev_loop *loop, const struct preauth_ops *ops,
				      void *ctx)
{
	struct preauth_pool *pool = xcalloc(1, sizeof(*pool));

	pool->loop = loop;
	pool->ops = ops;
	pool->ctx = ctx;
	for (unsigned int i = 0; i < PREAUTH_SLOTS; i++)
		pool->slots[i].pool = pool;

	return pool;
}

void preauth_close_all_conns(struct preauth_pool *pool)
{
	for (unsigned int i = 0; i < PREAUTH_SLOTS; i++)
		if (pool->slots[i].conn)
			conn_abort(pool->slots[i].conn, EBUSY);
}

void preauth_pool_free(struct preauth_pool *pool)
{
	if (pool)
		preauth_close_all_conns(pool);
	free(pool);
}

const struct preauth_counters *preauth_counters(const struct preauth_pool *pool)
{
	return &pool->counters;
}
