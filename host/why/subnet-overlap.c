/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnet-overlap - see subnet-overlap.h */
#include "host/why/subnet-overlap.h"

#include <linux/netlink.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/route.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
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

const struct route *overlap_find_engine_route(const struct network *net,
					      const struct ip_net *subnet,
					      const struct route_list *routes,
					      char ret_bridge[IF_NAMESIZE])
{
	for (size_t i = 0; i < routes->count; i++) {
		const struct route *route = &routes->list[i];

		if (route->dst.len < subnet->len && ip_net_overlaps(&route->dst, subnet) &&
		    !ip_is_set(&route->gw) &&
		    if_indextoname((unsigned int)route->ifindex, ret_bridge) &&
		    engine_bridge_has_name(BRIDGE_OF_DOCKER | BRIDGE_OF_PODMAN, ret_bridge) &&
		    strcmp(ret_bridge, net->bridge_or_parent) != 0)
			return route;
	}

	return NULL;
}

/* Reports a network that takes the packets for the address @ip of @point, which is not on it. */
static bool blame_network_hiding(struct why *w, const struct why_end_point *point,
				 const struct ip_addr *ip)
{
	const struct network *net = find_network_by_ip(w, ip);
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	char bridge[IF_NAMESIZE], inner[IP_NET_STRLEN], outer[IP_NET_STRLEN];
	const struct inventory_endpoint *ep;
	const struct ip_net *subnet;
	const struct route *route;

	if (!point->is_container || !net || !net->bridge_or_parent)
		return false;
	for (size_t cursor = 0; (ep = next_container_attachment(w, point->name, &cursor));)
		if (strcmp(ep->network, net->name) == 0)
			return false;
	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    route_list_all(nl, ip->family, &routes, NULL) < 0)
		return false;
	subnet = &network_find_subnet(net, ip)->subnet;
	route = overlap_find_engine_route(net, subnet, &routes, bridge);
	if (!route || find_matching_route(nl, NULL, ip).ifindex == route->ifindex)
		return false;
	/* Neighbours on the engine's bridge do not use this host's routes. */
	if (w->client.is_container && w->server.is_container &&
	    ip_net_contains(&route->dst, &w->probe_packet.src) &&
	    ip_net_contains(&route->dst, &w->target_ip))
		return false;

	return why_blame(w, CAUSE_SUBNET_HIDES_BRIDGE, net->name, ip_net_str(subnet, inner), bridge,
			 ip_net_str(&route->dst, outer));
}

bool diagnose_engine_overlap(struct why *w)
{
	return blame_network_hiding(w, &w->server, &w->dnat_ip) ||
	       blame_network_hiding(w, &w->client, &w->probe_packet.src);
}
