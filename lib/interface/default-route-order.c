/* SPDX-License-Identifier: GPL-2.0-or-later */
/* default-route-order - see default-route-order.h */
#include "lib/interface/default-route-order.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/ports/udp-reply-source.h"
#include "lib/interface/iface.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define LOOPBACK_INDEX	    1
#define IPV6_DEFAULT_METRIC 1024 /* IP6_RT_PRIO_USER */

/* ---- source routing for replies -------------------------------------------- */

/* A new rule takes precedence over existing ones, so add the most specific one last. */
static int add_fib_policy_rule(struct nl *container_nl, struct rule rule, struct err *e)
{
	int r;

	rule.protocol = RULE_PROTOCOL;
	fib_rule_put_add(container_nl, &rule);
	r = nl_commit(container_nl, e);

	/* Without policy routing in the kernel, replies just follow the preferred default route. */
	return r == -EEXIST || r == -EOPNOTSUPP || r == -EAFNOSUPPORT ? 0 : r;
}

/*
 * Whether @rule selects a reply table.  sbr's rules look the same and may name any table, but lack
 * the second rule of the pair.  The rules for LAN replies have a destination instead.
 */
static bool is_reply_table_rule(const struct rule_list *rules, const struct rule *rule)
{
	if (rule->protocol != RULE_PROTOCOL || rule->table <= IFACE_FIRST_TABLE)
		return false;
	for (const struct rule *second = rules->list; second < rules->list + rules->count; second++)
		if (second->protocol == RULE_PROTOCOL && second->table == RT_TABLE_MAIN &&
		    second->priority == (rule->priority > 0 ? rule->priority - 1 : 0) &&
		    ip_net_same(&second->src, &rule->src))
			return true;

	return rule->dst.len > 0;
}

/* Deleting an interface removes its routes, but not the two policy rules of each address. */
static int delete_stale_fib_rules(struct nl *container_nl, struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list rules = { 0 };
	struct link link;
	int r = fib_rule_list_all(container_nl, &rules, e);

	for (size_t i = 0; r == 0 && i < rules.count; i++) {
		const struct rule *rule = &rules.list[i];

		if (!is_reply_table_rule(&rules, rule) ||
		    link_get_by_index(container_nl, (int)(rule->table - IFACE_FIRST_TABLE), &link,
				      NULL) == 0)
			continue;
		/*
		 * Another interface may have the same address, so match the priority too.  The
		 * kernel gave the second rule of the pair the next lower number.
		 */
		for (uint32_t k = 0; r == 0 && k < 2; k++) {
			const struct rule stale = { .src = rule->src,
						    .protocol = RULE_PROTOCOL,
						    .priority = rule->priority - k,
						    .table = k == 0 ? rule->table : RT_TABLE_MAIN };

			fib_rule_put_del(container_nl, &stale);
			r = nl_commit(container_nl, e);
		}
		r = r == -ENOENT ? 0 : r;
	}

	return r;
}

static bool has_reply_rule(const struct rule_list *rules, const struct ip_net *from, uint32_t table)
{
	for (const struct rule *rule = rules->list; rule < rules->list + rules->count; rule++)
		if (rule->protocol == RULE_PROTOCOL && rule->table == table && rule->dst.len == 0 &&
		    ip_net_same(&rule->src, from))
			return true;

	return false;
}

/*
 * Makes replies from the addresses of @route's interface leave by that route.
 * @rules: the container's rules so far
 */
static int add_reply_source_routing(struct nl *container_nl, int netns_fd,
				    const struct rule_list *rules, const struct route *route,
				    struct err *e)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	struct route reply_route = *route;
	struct link link;
	int r = addr_list_all(container_nl, route->ifindex, &addrs, e);
	bool is_new = false;

	reply_route.table = IFACE_FIRST_TABLE + (uint32_t)route->ifindex;
	reply_route.priority = 0; /* so that a demoted route is not added a second time */
	for (const struct addr *addr = addrs.list; r == 0 && addr < addrs.list + addrs.count;
	     addr++) {
		const struct ip_net from = ip_host_net(&addr->net.addr);
		const struct rule by_own_table = { .src = from, .table = reply_route.table };
		const struct rule by_main = { .src = from,
					      .table = RT_TABLE_MAIN,
					      .suppress_wider_routes = true };

		if (from.addr.family != route->dst.addr.family || addr->scope != RT_SCOPE_UNIVERSE)
			continue;
		r = route_ensure(container_nl, &reply_route, e);
		if (r < 0 || has_reply_rule(rules, &from, reply_route.table))
			continue;
		r = delete_stale_fib_rules(container_nl, e);
		if (r == 0)
			r = add_fib_policy_rule(container_nl, by_own_table, e);
		if (r == 0)
			r = add_fib_policy_rule(container_nl, by_main, e);
		is_new = true;
	}
	if (r < 0 || !is_new)
		return r;
	r = link_get_by_index(container_nl, route->ifindex, &link, e);
	if (r < 0)
		return r;

	return udp_reply_source_ensure(netns_fd, link.name, e);
}

/* ---- the order --------------------------------------------------------------- */

static bool is_main_default_route(const struct route *route)
{
	return route->dst.len == 0 && ip_is_set(&route->gw) && route->table == RT_TABLE_MAIN;
}

static bool is_older_default_route(const struct route *route, const struct route *added)
{
	return is_main_default_route(route) && route->ifindex != added->ifindex;
}

/*
 * Raises the metric of the routes that tie with @added, and of those that these would then tie with.
 * @routes: by ascending metric, as the kernel lists routes to one destination; gets the new metrics
 */
static int demote_older_default_routes(struct nl *container_nl, struct route_list *routes,
				       const struct route *added, struct err *e)
{
	const uint32_t default_metric = added->dst.addr.family == AF_INET6 ? IPV6_DEFAULT_METRIC
									   : 0;
	const uint32_t metric = added->priority ?: default_metric;
	uint32_t free_metric = metric;
	int r = 0;

	for (size_t i = 0; i < routes->count; i++)
		if (is_older_default_route(&routes->list[i], added) &&
		    routes->list[i].priority == free_metric && free_metric < UINT32_MAX)
			free_metric++;
	for (size_t i = routes->count; r == 0 && i-- > 0;) {
		struct route *route = &routes->list[i];
		const struct route old = *route;

		if (!is_older_default_route(route, added) || route->priority < metric ||
		    route->priority >= free_metric)
			continue;
		route->priority++;
		route_put_add(container_nl, route);
		route_put_del(container_nl, &old);
		r = nl_commit(container_nl, e);
		r = r == -EEXIST || r == -ESRCH ? 0 : r;
	}

	return r;
}

/* Return: the interface of the default route with the lowest metric; 0 if there is none. */
static int find_preferred_interface(const struct route_list *routes)
{
	const struct route *best = NULL;

	/* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): without a list, the count is 0 */
	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (is_main_default_route(route) && (!best || route->priority < best->priority))
			best = route;

	return best ? best->ifindex : 0;
}

int default_route_order_insert(struct nl *container_nl, int netns_fd, const struct route *added,
			       struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list rules = { 0 };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	int r = route_list_all(container_nl, added->dst.addr.family, &routes, e), preferred;
	bool has_other_interface = false, has_older = false;

	for (const struct route *route = routes.list; route < routes.list + routes.count; route++) {
		has_other_interface |= route->ifindex > LOOPBACK_INDEX &&
				       route->ifindex != added->ifindex;
		has_older |= is_older_default_route(route, added);
	}
	if (r < 0 || !has_older || (added->table && added->table != RT_TABLE_MAIN))
		return r < 0 ? r : has_other_interface;
	r = demote_older_default_routes(container_nl, &routes, added, e);
	if (r < 0)
		return r;
	(void)fib_rule_list_all(container_nl, &rules, NULL); /* none without policy routing */
	preferred = find_preferred_interface(&routes);
	for (const struct route *route = routes.list; r == 0 && route < routes.list + routes.count;
	     route++)
		if (is_main_default_route(route) && route->ifindex != preferred)
			r = add_reply_source_routing(container_nl, netns_fd, &rules, route, e);

	return r < 0 ? r : 1;
}
