/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * floating-next-hops - routes that block-routed-except misses on a LAN bridge; see doctor.h
 *
 * The rules tell a container from the LAN's routers by a route's next hop.  They know its assigned and
 * link-local addresses, but none that it has added itself.  The neighbour table shows those that are in use.
 */
#include <strings.h>

#include "cli/doctor/doctor.h"
#include "host/networks/bridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/mac.h"
#include "lib/kernel/lan-bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/neighbour.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"

struct next_hop_search {
	struct doctor *doctor;
	const struct network *net;
	const json_t *exemptions; /* the list blockRoutedExcept */
	int gateway_ifindex;
	const struct route_list *routes;
};

static bool is_exempt(const json_t *exemptions, const struct ip_net *subnet)
{
	struct ip_net exempt;

	JSON_EACH(entry, exemptions)
		if (ip_net_parse(json_text(entry, "cidr"), &exempt) == 0 &&
		    exempt.len <= subnet->len && ip_net_contains(&exempt, &subnet->addr))
			return true;

	return false;
}

/* Return: the container that has @mac, if the rules do not know @ip as its address; or NULL. */
static const struct inventory_endpoint *find_floating_owner(const struct next_hop_search *s,
							    const struct ip_addr *ip,
							    const uint8_t mac[MAC_LEN])
{
	const struct ip_addr link_local = ip_link_local_from_mac(mac);
	char text[MAC_STRLEN];
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(&s->doctor->inventory, s->net->name, &n);

	if (ip_equal(ip, &link_local))
		return NULL;
	(void)mac_str(mac, text);
	for (size_t i = 0; i < n; i++)
		if (strcasecmp(endpoints[i]->mac, text) == 0 && !inventory_has_ip(endpoints[i], ip))
			return endpoints[i];

	return NULL;
}

/* Reports the first route through a neighbour entry that should be closed, and is not. */
static void check_next_hop(const struct neighbour *n, void *data)
{
	const struct next_hop_search *s = data;
	const struct inventory_endpoint *ep;
	char text[IP_NET_STRLEN];

	if (n->ifindex != s->gateway_ifindex || !n->mac)
		return;
	ep = find_floating_owner(s, &n->ip, n->mac);
	for (size_t i = 0; ep && i < s->routes->count; i++) {
		const struct route *route = &s->routes->list[i];

		if (route->ifindex != s->gateway_ifindex || !ip_equal(&route->gw, &n->ip) ||
		    is_exempt(s->exemptions, &route->dst))
			continue;
		doctor_report(s->doctor, CAUSE_FLOATING_NEXT_HOP, s->net->name,
			      ip_net_str(&route->dst, text), cause_arg_ip(&n->ip),
			      ep->display_name);
		break;
	}
}

static int check_next_hops_of(struct doctor *d, const struct network *net, struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	struct next_hop_search search = { .doctor = d, .net = net, .routes = &routes };
	char gateway[IFNAMSIZ];
	struct link bridge;
	int r;

	search.exemptions = conflist_get_firewall(net->conflist).block_routed_except;
	if (!search.exemptions || !net->bridge_or_parent)
		return 0;
	r = lan_bridge_find(d->route_nl, net->bridge_or_parent, &bridge, e);
	if (r <= 0)
		return r;
	r = route_list_all(d->route_nl, 0, &routes, e);
	if (r < 0)
		return r;
	search.gateway_ifindex = (int)if_nametoindex(network_gateway_ifname(net, gateway));

	return neighbour_each(d->route_nl, search.gateway_ifindex, check_next_hop, &search, e);
}

int doctor_check_floating_next_hops(struct doctor *d, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < d->store.n_networks; i++)
		r = check_next_hops_of(d, &d->store.networks[i], e);

	return r;
}
