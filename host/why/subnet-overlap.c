/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnet-overlap - a container network with the subnet of a LAN, which hides that LAN from this host; see why.h */
#include "host/why/subnet-overlap.h"

#include <linux/netlink.h>
#include <string.h>

#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

static const char *get_network_name_by_bridge(const struct why *w, const char *bridge)
{
	for (size_t i = 0; i < w->store.n_networks; i++)
		if (w->store.networks[i].bridge_or_parent &&
		    strcmp(w->store.networks[i].bridge_or_parent, bridge) == 0)
			return w->store.networks[i].name;

	return bridge;
}

static bool is_next_hop_address(struct nl *nl, int index, const struct ip_addr *ip)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };

	(void)route_list_all(nl, ip->family, &routes, NULL);
	for (size_t i = 0; i < routes.count; i++)
		if (routes.list[i].ifindex == index && ip_equal(&routes.list[i].gw, ip))
			return true;

	return false;
}

bool diagnose_lan_overlap(struct why *w, const struct ip_addr *ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	char bridge_subnet[IP_NET_STRLEN], lan_subnet[IP_NET_STRLEN];
	struct link bridge, lan;

	if (!ip_is_set(ip) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    addr_list_all(nl, 0, &all, NULL) < 0)
		return false;
	for (size_t i = 0; i < all.count; i++) {
		const struct ip_net *gateway = &all.list[i].net;

		if (!ip_net_contains(gateway, ip) ||
		    link_get_by_index(nl, all.list[i].ifindex, &bridge, NULL) < 0 ||
		    strcmp(bridge.kind, "bridge") != 0)
			continue;
		for (size_t k = 0; k < all.count; k++)
			if (all.list[k].ifindex != bridge.index &&
			    ip_net_contains(&all.list[k].net, ip) &&
			    link_get_by_index(nl, all.list[k].ifindex, &lan, NULL) == 0 &&
			    lan.flags & IFF_UP &&
			    (ip_equal(&gateway->addr, ip)
				     ? is_next_hop_address(nl, lan.index, ip)
				     : route_find_connected_link(nl, ip, NULL) == bridge.index)) {
				const char *hidden = is_simulated_client(w, ip) ? "the clients"
										: cause_arg_ip(ip);

				return why_blame(w, CAUSE_SUBNET_HIDES_LAN,
						 get_network_name_by_bridge(w, bridge.name),
						 ip_net_str(gateway, bridge_subnet), lan.name,
						 ip_net_str(&all.list[k].net, lan_subnet), hidden);
			}
	}

	return false;
}

bool diagnose_gateway_overlap(struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(route_list_clear) struct route_list routes = { 0 };

	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    route_find_connected_link(nl, &w->target_ip, NULL) > 0)
		return false;
	(void)route_list_all(nl, w->target_ip.family, &routes, NULL);
	for (size_t i = 0; i < routes.count; i++)
		if (ip_is_set(&routes.list[i].gw) &&
		    ip_net_contains(&routes.list[i].dst, &w->target_ip) &&
		    route_is_local_address(nl, &routes.list[i].gw, NULL) > 0 &&
		    diagnose_lan_overlap(w, &routes.list[i].gw))
			return true;

	return false;
}
