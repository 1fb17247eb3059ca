/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * seed-resolver - resolve seed host names through DNS
 *
 * Host names in `seeds` are resolved again every minute, because a home connection's public IP
 * address changes.  getaddrinfo_a() runs the queries in a thread, so the event loop does not block.
 */
#ifndef NETD_SEED_RESOLVER_H
#define NETD_SEED_RESOLVER_H

#include <ev.h>
#include <netdb.h>

#include "netd/node/config.h"

/*
 * Resolve @name, blocking, and append its addresses to @ret.  Return: 0, or -ENOENT with the reason
 * in @e.
 */
int resolve_host_name(const struct config_name *name, struct config_addrs *ret, struct err *e);

struct seed_resolver {
	struct ev_timer timer;
	struct config *config; /* borrowed; resolved addresses are appended to its seeds */
	void (*on_seeds_changed)(void *ctx); /* called when the seeds have changed */
	void *ctx;
	size_t n_queries; /* queries in progress */
	struct config_name names[CONFIG_NAMES_MAX];
	struct gaicb queries[CONFIG_NAMES_MAX];		/* their getaddrinfo_a() requests */
	struct config_addrs resolved[CONFIG_NAMES_MAX]; /* their last known addresses */
	struct config_addrs literal_seeds;		/* the seeds given as IP addresses */
	bool queries_are_stale;				/* reloaded since the queries began */
};

void seed_resolver_start(struct seed_resolver *resolver, struct ev_loop *loop,
			 struct config *config, void (*changed)(void *ctx), void *ctx);
/* Resolve the names again after a configuration reload. */
void seed_resolver_reload(struct seed_resolver *resolver, struct ev_loop *loop);

#endif
