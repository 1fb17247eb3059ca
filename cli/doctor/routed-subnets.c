/* SPDX-License-Identifier: GPL-2.0-or-later */
/* routed-subnets - subnets behind containers that other machines can connect to, see doctor.h */
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/networks/bridge.h"
#include "host/update/local-network.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/route.h"
#include "lib/network/driver-options.h"

#define PROBES_MAX 4 /* per network, whose containers may announce thousands of routes */

struct route_search {
	const struct doctor *doctor;
	const struct network *net;
	struct route found[PROBES_MAX];
	size_t n_found;
};

/* A bridge that the administrator has named may also have the LAN's router. */
static bool is_container_address(const struct route_search *s, const struct ip_addr *ip)
{
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(&s->doctor->inventory, s->net->name, &n);

	for (size_t i = 0; i < n; i++)
		if (inventory_has_ip(endpoints[i], ip))
			return true;

	return n > 0 && is_heddle_ifname(s->net->bridge_or_parent) && ip_is_set(ip);
}

static int collect_route_via_container(const struct route *route, void *data)
{
	struct route_search *s = data;
	const struct network_subnet *subnet = network_find_subnet(s->net, &route->dst.addr);

	if (s->n_found < PROBES_MAX && route->dst.len > 0 &&
	    (!subnet || route->dst.len < subnet->subnet.len) && is_container_address(s, &route->gw))
		s->found[s->n_found++] = *route;

	return 0;
}

static int check_routed_subnets(struct doctor *d, const struct network *net, struct err *e)
{
	struct route_search s = { .doctor = d, .net = net };
	char buf[IFNAMSIZ], text[IP_NET_STRLEN];
	struct link bridge;
	int r = link_find(d->route_nl, network_gateway_ifname(net, buf), &bridge, e);

	if (r > 0)
		r = route_each_on_link(d->route_nl, bridge.index, collect_route_via_container, &s,
				       e);
	for (size_t i = 0; r == 0 && i < s.n_found; i++) {
		const struct ip_net *subnet = &s.found[i].dst;
		const struct ip_addr to = ip_net_last(subnet);

		r = why_probe_forwards_from_lan(d->host_conf, &d->store, &to, e);
		if (r > 0)
			doctor_report(d, CAUSE_ROUTED_SUBNET_OPEN, net->name,
				      ip_net_str(subnet, text), cause_arg_ip(&s.found[i].gw));
	}

	return r < 0 ? r : 0;
}

int doctor_check_routed_subnets(struct doctor *d, struct err *e)
{
	int r = 0;

	for (const struct network *net = d->store.networks;
	     r == 0 && net < d->store.networks + d->store.n_networks; net++)
		if (net->bridge_or_parent && network_is_bridge(net) &&
		    update_check_owner(net, NULL) == 0 &&
		    !network_pairs_get(&net->options, DRIVER_OPTION_BLOCK_ROUTED))
			r = check_routed_subnets(d, net, e);

	return r;
}
