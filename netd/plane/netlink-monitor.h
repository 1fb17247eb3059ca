/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netlink-monitor - netlink monitor for changes to the kernel's network state
 *
 * Two receive-only sockets: rtnetlink for links, addresses, routes, rules, neighbours and FDB
 * entries, and nfnetlink for heddle's tables. They also report this process's own changes. If the
 * buffer overruns, the kernel drops messages and reports that once; the owner must then reconcile
 * everything.
 */
#ifndef NETD_NETLINK_MONITOR_H
#define NETD_NETLINK_MONITOR_H

#include <stdint.h>

struct err;
struct ev_loop;
struct ev_timer;
struct ip_net;
struct neigh_message;
struct link;
struct watch;

/* Callbacks. Events for a NULL @watched_nft_table or a NULL optional callback are not reported. */
struct monitor_events {
	/* Optional, but only together with on_address_or_route(). */
	void (*on_link)(void *ctx, const struct link *link, bool gone);
	/* An address or a route of this interface was removed or added. */
	void (*on_address_or_route)(void *ctx, int index);
	/* A policy rule was added or deleted. */
	void (*on_rule)(void *ctx);
	/* Another program added or deleted a route to @dst, in a table other than main.  Optional. */
	void (*on_policy_route)(void *ctx, const struct ip_net *dst);
	/* net.ipv4.conf.*.rp_filter was written, for one interface or for all. */
	void (*on_rp_filter)(void *ctx);
	/*
	 * on_deletion_in_table() reports deletions of objects in this nftables table; NULL: none.
	 */
	const char *watched_nft_table;
	void (*on_deletion_in_table)(void *ctx);
	void (*on_neigh)(void *ctx, const struct neigh_message *msg);
	/* The iptables FORWARD chain changed. */
	void (*on_iptables)(void *ctx);
	/* An element with this tag, or another object (NULL), left heddle's shared tables. */
	void (*on_shared_table_deletion)(void *ctx, const char *tag);
	void (*on_overrun)(void *ctx);
	/* Changes made through these sockets (nl_port_id()) are not reported; 0: none. */
	uint32_t own_netlink_port_ids[2];
	void *ctx;
};

/* @events: copied.  Return: 0; the errno of a socket. */
int netlink_monitor_new(struct ev_loop *loop, const struct monitor_events *events,
			struct watch **ret, struct err *e);
void netlink_monitor_free(struct watch *w); /* accepts NULL */

/*
 * Start a reconcile timer. A short delay batches notifications with a common cause; it is longer if
 * the last run (@last_run) was recent or the kernel has @kernel_refused_change a change.
 */
void monitor_schedule_reconcile(struct ev_loop *loop, struct ev_timer *timer, double last_run,
				bool kernel_refused_change);

/* Read pending notifications now. Bulk updates cause one per entry and would overrun. */
void monitor_drain_netlink_events(struct watch *w);

#endif
