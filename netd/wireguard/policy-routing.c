/* SPDX-License-Identifier: GPL-2.0-or-later */
/* policy-routing - see policy-routing.h */
#include "netd/wireguard/policy-routing.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/rtnetlink.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/ruleset/source-mark.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "netd/model/tunnel-address.h"

#define REKEY_TABLE   1045106 /* routing table */
#define MAIN_PRIORITY 32766   /* of the kernel's rule for the main table */

/* ---- routing rules -------------------------------------------------------------------------- */

/*
 * Return the priority of the first rule of another program between those of the tables local and
 * main, or 0.  Hosts with VRFs move the rule for local behind others, and ours must not precede it.
 */
static uint32_t find_first_foreign_priority(const struct rule_list *l)
{
	uint32_t first = 0;

	for (const struct rule *rule = l->list; rule < l->list + l->count; rule++) {
		const bool is_for_all = rule->matches_only_src && rule->src.len == 0;
		/* The protocol alone proves nothing: users set it to protect a rule from networkd. */
		const bool is_for_vrfs = rule->protocol == RTPROT_KERNEL &&
					 rule->table == RT_TABLE_UNSPEC;

		if (rule->src.addr.family != AF_INET6 || rule->protocol == RULE_PROTOCOL ||
		    rule->protocol == RULE_PROTOCOL_SERVICES)
			continue;
		if (is_for_all && rule->table == RT_TABLE_MAIN)
			break;
		if (is_for_all && rule->table == RT_TABLE_LOCAL)
			first = 0;
		else if (!first && !is_for_vrfs)
			first = rule->priority;
	}

	return first;
}

static void list_desired_rules(const struct wg_routing *routing, const struct rule_list *current,
			       struct rule_list *ret)
{
	const uint32_t first_foreign_priority = find_first_foreign_priority(current);
	struct rule rule = { .src.addr.family = AF_INET6,
			     .dst = tunnel_relayed_prefix(),
			     .table = RT_TABLE_MAIN,
			     .suppress_wider_routes = true,
			     .priority = (first_foreign_priority ?: MAIN_PRIORITY) - 1,
			     .protocol = RULE_PROTOCOL };

	if (first_foreign_priority && routing->routes_relayed_prefix)
		fib_rule_list_add(ret, &rule);
	rule.dst = tunnel_direct_prefix();
	if (first_foreign_priority)
		fib_rule_list_add(ret, &rule);
	if (routing->marked_ifindex)
		fib_rule_list_add(ret,
				  &(struct rule){ .src = rule.src,
						  .dst = rule.dst,
						  .iifname = "lo",
						  .mark = SOURCE_MARK,
						  .mark_mask = SOURCE_MARK,
						  .table = REKEY_TABLE,
						  .priority = rule.priority - (rule.priority > 0),
						  .protocol = RULE_PROTOCOL });
}

/* Add the missing rules, and then delete our others.  @routing: NULL if none is wanted */
static int reconcile_rules(const struct wg_routing *routing, struct nl *nl, struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list current = { 0 }, wanted = { 0 };
	int ret = fib_rule_list_all(nl, &current, e);

	if (ret == 0 && routing)
		list_desired_rules(routing, &current, &wanted);
	if (ret < 0)
		return ret;
	ret = fib_rule_add_missing(nl, &current, &wanted, e);
	if (ret < 0)
		return ret;
	for (const struct rule *rule = current.list; rule < current.list + current.count; rule++)
		if (rule->protocol == RULE_PROTOCOL && tunnel_contains_address(&rule->dst.addr) &&
		    !fib_rule_list_has(&wanted, rule))
			fib_rule_put_del(nl, rule);

	return nl_commit(nl, e);
}

/* The next wg_routing_ensure() retries after an error, and reports it. */
static void on_rule_event(struct ev_loop *, ev_io *io, int)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	if (nl_drain_events(io->fd, NULL, NULL) != 0 && nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)reconcile_rules(io->data, nl, NULL);
}

int wg_routing_ensure(struct wg_routing *routing, struct ev_loop *loop, struct nl *nl,
		      struct err *e)
{
	if (!routing->loop) {
		const int fd = nl_subscribe(NETLINK_ROUTE, 1u << (RTNLGRP_IPV6_RULE - 1));

		if (fd < 0)
			return err_sys(e, -fd, "watch the IPv6 routing rules");
		routing->loop = loop;
		ev_io_init(&routing->rule_events, on_rule_event, fd, EV_READ);
		routing->rule_events.data = routing;
		ev_io_start(loop, &routing->rule_events);
	}

	return reconcile_rules(routing, nl, e);
}

void wg_routing_stop(struct wg_routing *routing)
{
	if (!routing->loop)
		return;
	ev_io_stop(routing->loop, &routing->rule_events);
	close(routing->rule_events.fd);
	routing->loop = NULL;
}

void wg_routing_remove(struct wg_routing *routing, struct nl *nl)
{
	wg_routing_stop(routing);
	(void)reconcile_rules(NULL, nl, NULL);
}

/* ---- marks during a key rotation ------------------------------------------------------------- */

static const struct nft_table table = { .family = NFPROTO_INET, .name = FILTER_TABLE };

static const struct nft_rule unmark[] = {
	{ "past the reverse path filters",
	  "iifname " TUNNEL_DEVICE_PREFIX "* " SOURCE_MARK_REMOVE },
	{ "saved by another program", "iifname " TUNNEL_DEVICE_PREFIX "* " SOURCE_MARK_UNSAVE },
	{ 0 },
};

#define CHAIN(name, priority, rules)                                                               \
	{ { &table, name, "filter", NF_INET_PRE_ROUTING, priority }, rules }

/* Ensure the chains for the interface @name, or remove them if it is NULL. */
static int set_mark_chains(const char *name, bool must_rebuild, struct err *e)
{
	static const struct nft_set *const none[] = { NULL };
	AUTO_FREE char *expr = xasprintf("iifname %s " SOURCE_MARK_ADD, name ?: "");
	const struct nft_rule mark[] = { { "for reverse path filters", expr }, { 0 } };
	const struct ruleset_chain chains[] = {
		CHAIN("rekey_mark", SOURCE_MARK_BEFORE_MANGLE, mark),
		CHAIN("rekey_mark_again", SOURCE_MARK_AFTER_MANGLE, mark),
		CHAIN("rekey_unmark", SOURCE_MARK_AFTER_FILTERS, unmark),
	};
	const struct ruleset rs = { &table, FILTER_TABLE_COMMENT, none, chains,
				    ARRAY_SIZE(chains) };
	AUTO(nl_closep) struct nl *nft = NULL;
	const int r = nl_open(NETLINK_NETFILTER, &nft, e);

	if (r < 0)
		return r;
	if (!name)
		return ruleset_remove_chains(nft, &rs, e);

	if (must_rebuild)
		return ruleset_rebuild(nft, &rs, e);
	return ruleset_ensure(nft, &rs, e);
}

int wg_routing_mark_interface(struct wg_routing *routing, struct nl *nl, int index,
			      const char *name, struct err *e)
{
	const bool changed = !routing->marks_in_sync || index != routing->marked_ifindex;
	struct route route = { .dst = tunnel_direct_prefix(),
			       .table = REKEY_TABLE,
			       .scope = -1,
			       .protocol = RULE_PROTOCOL };
	int ret = 0;

	if (changed) {
		route_put_del(nl, &route);
		(void)nl_commit(nl, NULL);
	}
	route.ifindex = index;
	if (index)
		ret = route_ensure(nl, &route, e);
	if (ret == 0 && (index || changed))
		ret = set_mark_chains(index ? name : NULL, changed, e);
	routing->marked_ifindex = index;
	routing->marks_in_sync = ret == 0;

	return ret;
}
