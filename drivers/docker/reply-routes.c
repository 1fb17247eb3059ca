/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * reply-routes - a container on a LAN or an overlay replies through the network of the request; see sandbox.h
 *
 * Clients from other subnets reach a LAN address directly, and an overlay's by a service's published port.
 * An interface that has a gateway but not the default route gets a table with that gateway:
 *
 *	32763:	from 10.48.0.2 to 192.0.2.0/24 lookup 104000002		(lan-reply-routing.h)
 *	32764:	from all fwmark 0x68 lookup main suppress_prefixlength 0
 *	32765:	from 192.0.2.200 fwmark 0x68 lookup 104000004
 *
 * Only replies have the mark (reply-mark.h).  With a rule for the address alone, a program could bind
 * the LAN address and pass the egress list of the network that has the default route, or a VPN.
 */
#include <errno.h>
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/reply-mark.h"
#include "lib/firewall/ports/udp-reply-source.h"
#include "lib/interface/iface.h"
#include "lib/interface/lan-reply-routing.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "drivers/docker/sandbox.h"

/* The last ones before the main table's rule, so that those of a VPN client come first. */
#define LAN_PRIORITY   32763
#define MAIN_PRIORITY  32764
#define TABLE_PRIORITY 32765

static bool needs_reply_table(const struct sandbox *s, const struct sandbox_interface *iface)
{
	for (size_t i = 0; i < s->n_interfaces; i++)
		if (s->interfaces[i].is_directly_on_lan)
			return true;

	return iface->endpoint && iface->endpoint->is_on_cluster_network;
}

static bool needs_reply_routes(const struct sandbox *s)
{
	for (size_t i = 0; s->n_interfaces > 1 && i < s->n_interfaces; i++)
		if (needs_reply_table(s, &s->interfaces[i]))
			return true;

	return false;
}

/* Return: the interface of the main table's default route with the lowest metric; 0 if none. */
static int find_default_interface(const struct route_list *routes, uint8_t family)
{
	const struct route *best = NULL;

	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (route->dst.addr.family == family && route->dst.len == 0 &&
		    route->table == RT_TABLE_MAIN && (!best || route->priority < best->priority))
			best = route;

	return best ? best->ifindex : 0;
}

static struct rule make_reply_rule(struct ip_net src, uint32_t table)
{
	return (struct rule){ .src = src,
			      .table = table,
			      .priority = table == RT_TABLE_MAIN ? MAIN_PRIORITY : TABLE_PRIORITY,
			      .protocol = RULE_PROTOCOL,
			      .mark = REPLY_MARK,
			      .mark_mask = UINT32_MAX,
			      .suppress_wider_routes = table == RT_TABLE_MAIN };
}

static bool has_rule(const struct rule_list *rules, const struct rule *wanted)
{
	for (const struct rule *rule = rules->list; rule < rules->list + rules->count; rule++)
		if (rule->table == wanted->table && rule->mark == wanted->mark &&
		    ip_net_same(&rule->src, &wanted->src) && rule->dst.len == wanted->dst.len &&
		    (rule->dst.len == 0 || ip_net_same(&rule->dst, &wanted->dst)))
			return true;

	return false;
}

/* Make @wanted the container's rules for marked replies. */
static int sync_reply_rules(struct nl *container_nl, const struct rule_list *wanted, struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list all = { 0 };
	int r = fib_rule_list_all(container_nl, &all, e);

	for (size_t i = 0; r == 0 && i < wanted->count; i++)
		if (!has_rule(&all, &wanted->list[i]))
			fib_rule_put_add(container_nl, &wanted->list[i]);
	for (const struct rule *rule = all.list; r == 0 && rule < all.list + all.count; rule++)
		if (rule->protocol == RULE_PROTOCOL && rule->mark == REPLY_MARK &&
		    !has_rule(wanted, rule))
			fib_rule_put_del(container_nl, rule);
	if (r == 0)
		r = nl_commit(container_nl, e);

	/* Without policy routing in the kernel, replies follow the default route. */
	return r == -EOPNOTSUPP || r == -EAFNOSUPPORT ? 0 : r;
}

static void want_rule(struct rule_list *wanted, struct rule rule)
{
	if (has_rule(wanted, &rule))
		return;
	wanted->list = array_grow(wanted->list, wanted->count, &wanted->capacity, sizeof(rule));
	wanted->list[wanted->count++] = rule;
}

/*
 * The main table's specific routes come first.  In IPv6, suppress_prefixlength takes a cached path MTU
 * of the default route for a /128 route, so there each route gets a rule.
 */
static void want_main_rules(struct rule_list *wanted, const struct route_list *routes,
			    struct ip_net any)
{
	struct rule rule = make_reply_rule(any, RT_TABLE_MAIN);

	if (any.addr.family == AF_INET) {
		want_rule(wanted, rule);
		return;
	}
	rule.suppress_wider_routes = false;
	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (route->dst.addr.family == AF_INET6 && route->dst.len > 0 &&
		    route->table == RT_TABLE_MAIN) {
			rule.dst = route->dst;
			want_rule(wanted, rule);
		}
}

/* A strict filter looks up a request's source without the mark.  Containers inherit it from the host. */
static int loosen_rp_filter(void *data, struct err *e)
{
	const char *ifname = data;

	if (!sysctl_equals("1", "net/ipv4/conf/all/rp_filter") &&
	    !sysctl_equals("1", "net/ipv4/conf/%s/rp_filter", ifname))
		return 0;
	return sysctl_set("2", e, "net/ipv4/conf/%s/rp_filter", ifname);
}

/* Fill the tables of @iface, and append the rules that select them to @wanted. */
static int add_reply_tables(const struct sandbox *s, const struct sandbox_interface *iface,
			    const struct route_list *routes, struct rule_list *wanted,
			    struct err *e)
{
	const size_t n_before = wanted->count;

	for (size_t i = 0; i < ARRAY_SIZE(iface->gateway); i++) {
		const uint8_t family = iface->gateway[i].family;
		const struct route reply_route = { .dst.addr.family = family,
						   .gw = iface->gateway[i],
						   .ifindex = iface->ifindex,
						   .table = IFACE_FIRST_TABLE +
							    (uint32_t)iface->ifindex,
						   .scope = -1 };

		/* The route fails if the container has set the interface down, or disabled IPv6. */
		if (!family || !ip_is_set(&iface->address[i]) ||
		    iface->ifindex == find_default_interface(routes, family) ||
		    route_ensure(s->container_nl, &reply_route, NULL) < 0)
			continue;
		want_main_rules(wanted, routes, reply_route.dst);
		want_rule(wanted,
			  make_reply_rule(ip_host_net(&iface->address[i]), reply_route.table));
	}

	if (wanted->count <= n_before)
		return 0;
	if (iface->endpoint && iface->endpoint->is_on_cluster_network && !iface->is_directly_on_lan)
		(void)netns_run_inside(s->netns, loosen_rp_filter, (void *)iface->ifname, NULL);

	return udp_reply_source_ensure(s->netns, iface->ifname, e);
}

void reply_routes_remove(struct sandbox *s)
{
	if (!s->state.has_reply_routes)
		return;
	(void)sync_reply_rules(s->container_nl, &(struct rule_list){ 0 }, NULL);
	reply_mark_remove(s->netns);
	s->state.has_reply_routes = false;
}

int reply_routes_reconcile(struct sandbox *s, struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list wanted = { 0 };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	int r;

	if (!needs_reply_routes(s)) {
		reply_routes_remove(s);
		return 0;
	}
	s->state.has_reply_routes = true;
	r = route_list_all(s->container_nl, 0, &routes, e);
	for (size_t i = 0; r == 0 && i < s->n_interfaces; i++)
		if (needs_reply_table(s, &s->interfaces[i]))
			r = add_reply_tables(s, &s->interfaces[i], &routes, &wanted, e);
	if (r == 0)
		r = sync_reply_rules(s->container_nl, &wanted, e);
	for (size_t i = 0; r == 0 && wanted.count > 0 && i < s->n_interfaces; i++)
		r = reply_mark_ensure(s->netns, s->interfaces[i].ifname, e);

	if (r < 0)
		return r;
	return lan_route_replies(s->container_nl, s->netns, LAN_PRIORITY, e);
}
