/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan-reply-routing - see lan-reply-routing.h */
#include "lib/interface/lan-reply-routing.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/ports/udp-reply-source.h"
#include "lib/interface/iface.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

struct container {
	struct nl *nl;
	uint32_t priority;
	struct link_list links;
	struct addr_list addrs;
};

static void container_links_clear(struct container *c)
{
	link_list_clear(&c->links);
	addr_list_clear(&c->addrs);
}

static const struct link *find_link_by_index(const struct container *c, int index)
{
	for (size_t i = 0; i < c->links.count; i++)
		if (c->links.list[i].index == index)
			return &c->links.list[i];

	return NULL;
}

bool is_lan_iface(const struct link *link)
{
	return link && (strcmp(link->kind, "macvlan") == 0 || strcmp(link->kind, "ipvlan") == 0 ||
			strcmp(link->kind, "vlan") == 0);
}

/* Without a priority, the newest rule is evaluated first, so an existing one is replaced. */
static int replace_fib_policy_rule(struct nl *nl, const struct rule *rule, struct err *e)
{
	int r;

	if (rule->priority == 0) {
		fib_rule_put_del(nl, rule);
		(void)nl_commit(nl, NULL);
	}
	fib_rule_put_add(nl, rule);
	r = nl_commit(nl, e);

	return r == -EEXIST || r == -EOPNOTSUPP || r == -EAFNOSUPPORT ? 0 : r;
}

/*
 * @reply_route: a veth's default route, in that veth's table.  Return: how many rules, or an errno.
 */
static int add_lan_reply_rules(const struct container *c, const struct route *reply_route,
			       struct err *e)
{
	const struct addr *const end = c->addrs.list + c->addrs.count;
	const uint8_t family = reply_route->dst.addr.family;
	int n = 0, r = 0;

	for (const struct addr *veth_addr = c->addrs.list; veth_addr < end; veth_addr++) {
		if (veth_addr->ifindex != reply_route->ifindex ||
		    veth_addr->net.addr.family != family || veth_addr->scope != RT_SCOPE_UNIVERSE)
			continue;
		for (const struct addr *lan = c->addrs.list; r == 0 && lan < end; lan++) {
			const struct rule rule = { .src = ip_host_net(&veth_addr->net.addr),
						   .dst = { ip_net_first(&lan->net), lan->net.len },
						   .table = reply_route->table,
						   .priority = c->priority,
						   .protocol = RULE_PROTOCOL };

			if (lan->net.addr.family != family || lan->scope != RT_SCOPE_UNIVERSE ||
			    !is_lan_iface(find_link_by_index(c, lan->ifindex)) ||
			    ip_net_overlaps(&lan->net, &veth_addr->net))
				continue;
			r = replace_fib_policy_rule(c->nl, &rule, e);
			n++;
		}
	}

	return r < 0 ? r : n;
}

int lan_route_replies(struct nl *container_nl, int netns_fd, uint32_t priority, struct err *e)
{
	AUTO(container_links_clear)
	struct container c = { .nl = container_nl, .priority = priority };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	bool has_lan = false;
	int r = link_list_all(container_nl, &c.links, e);

	for (size_t i = 0; i < c.links.count; i++)
		has_lan |= is_lan_iface(&c.links.list[i]);
	if (r < 0 || !has_lan)
		return r;
	r = addr_list_all(container_nl, 0, &c.addrs, e);
	if (r < 0)
		return r;
	r = route_list_all(container_nl, 0, &routes, e);
	if (r < 0)
		return r;
	for (size_t i = 0; r >= 0 && i < routes.count; i++) {
		struct route reply_route = routes.list[i];
		const struct link *veth = find_link_by_index(&c, reply_route.ifindex);
		const uint32_t table = IFACE_FIRST_TABLE + (uint32_t)reply_route.ifindex;

		if (reply_route.dst.len > 0 || !ip_is_set(&reply_route.gw) ||
		    (reply_route.table != RT_TABLE_MAIN && reply_route.table != table) || !veth ||
		    strcmp(veth->kind, "veth") != 0)
			continue;
		reply_route.table = table;
		r = add_lan_reply_rules(&c, &reply_route, e);
		if (r <= 0)
			continue;
		route_put_add(container_nl, &reply_route);
		r = nl_commit(container_nl, e);
		/* A UDP server on all addresses would reply from the LAN interface's address. */
		if (r == 0 || r == -EEXIST)
			r = udp_reply_source_ensure(netns_fd, veth->name, e);
	}

	return r < 0 ? r : 0;
}
