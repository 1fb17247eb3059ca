/* SPDX-License-Identifier: GPL-2.0-or-later */
/* underlay-lans - the subnets that this host reaches without a router; see underlay.h */
#include <string.h>

#include "lib/kernel/addr.h"
#include "lib/kernel/route.h"
#include "netd/node/underlay-private.h"

#define LAN_SHORTEST 12 /* shortest IPv4 prefix that is treated as a LAN */

struct underlay_lans_found {
	struct underlay_lan *list;
	size_t count, max;
};

/* Add @net unless it is covered already.  @ip: the address of this host or of a gateway. */
static void underlay_add_lan(struct underlay_lans_found *f, const struct ip_net *net,
			     const struct ip_addr *ip, const struct underlay_link *link)
{
	struct underlay_lan lan = { .net = { ip_net_first(net), net->len },
				    .host_or_gateway_ip = *ip };

	for (size_t i = 0; i < f->count; i++)
		if (f->list[i].net.len <= lan.net.len &&
		    ip_net_contains(&f->list[i].net, &lan.net.addr))
			return;
	if (f->count == f->max)
		return;
	memcpy(lan.ifname, link->name, sizeof(lan.ifname));
	f->list[f->count++] = lan;
}

/* Interfaces that are down count too, since they may come up later. */
size_t underlay_list_lan_subnets(const struct underlay *u, size_t max, struct underlay_lan *ret)
{
	struct underlay_lans_found found = { .list = ret, .max = max };

	EACH(struct addr, addr, u->cache.addrs)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, addr->ifindex);
		const bool is_wide = addr->net.addr.family == AF_INET &&
				     addr->net.len < LAN_SHORTEST;
		const struct ip_net own = ip_host_net(&addr->net.addr);

		if (is_underlay_link(link) && addr->net.len < ip_bits(addr->net.addr.family))
			underlay_add_lan(&found, is_wide ? &own : &addr->net, &addr->net.addr,
					 link);
	}
	EACH(struct route, route, u->cache.routes)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, route->ifindex);
		const struct ip_net router = ip_host_net(&route->gw);

		if (route->dst.len == 0 && ip_is_set(&route->gw) && is_underlay_link(link) &&
		    !ip_is_link_local(&route->gw))
			underlay_add_lan(&found, &router, &route->gw, link);
	}

	return found.count;
}

size_t underlay_list_bridge_subnets(const struct underlay *u, size_t max, struct underlay_lan *ret)
{
	struct underlay_lans_found found = { .list = ret, .max = max };

	EACH(struct addr, addr, u->cache.addrs)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, addr->ifindex);

		if (link && !link->is_data_plane_device &&
		    addr->net.len < ip_bits(addr->net.addr.family) && is_heddle_ifname(link->name))
			underlay_add_lan(&found, &addr->net, &addr->net.addr, link);
	}

	return found.count;
}
