/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan-bridge - see lan-bridge.h. */
#include "lib/kernel/lan-bridge.h"

#include <linux/netlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/bridge-origin.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

bool lan_bridge_is_foreign(const struct link *link)
{
	return strcmp(link->kind, "bridge") == 0 &&
	       !bridge_origin_is_heddle(&(struct bridge_evidence){ .link = link });
}

bool lan_bridge_is_engine_port_name(const char *name)
{
	const char *suffix = name + strlen("veth");

	if (strncmp(name, "veth", strlen("veth")) != 0 || !*suffix)
		return false;

	return strspn(suffix, "0123456789abcdef") >= 7 || !suffix[strspn(suffix, "0123456789")];
}

static bool may_lead_to_machine(const struct link *port)
{
	return !is_heddle_ifname(port->name) && strcmp(port->kind, "dummy") != 0 &&
	       (strcmp(port->kind, "veth") != 0 || !lan_bridge_is_engine_port_name(port->name));
}

int lan_bridge_detect(struct nl *route_nl, const struct link *link, struct err *e)
{
	AUTO(link_list_clear) struct link_list ports = { 0 };
	int r = 0;

	if (lan_bridge_is_foreign(link))
		r = bridge_list_ports(route_nl, link->index, &ports, e);
	for (size_t i = 0; r >= 0 && i < ports.count; i++)
		if (may_lead_to_machine(&ports.list[i]))
			return 1;

	return r < 0 ? r : 0;
}

int lan_bridge_find(struct nl *route_nl, const char *name, struct link *ret, struct err *e)
{
	const int r = link_find(route_nl, name, ret, e);

	if (r <= 0)
		return r;
	return lan_bridge_detect(route_nl, ret, e);
}

/* Copy the next hops of the default routes through @bridge, or of its other routes.  Return: how many. */
static int copy_next_hops(const struct route_list *routes, const struct link *bridge,
			  bool of_default_routes, struct ip_addr *ret)
{
	int n = 0;

	for (size_t i = 0; i < routes->count; i++) {
		const struct route *route = &routes->list[i];
		const bool is_default = route->dst.len <= 1; /* VPNs split it into two halves */

		if (route->ifindex == bridge->index && ip_is_set(&route->gw) &&
		    is_default == of_default_routes)
			ret[n++] = route->gw;
	}

	return n;
}

int lan_bridge_list_used_addresses(const char *name, struct ip_addr **ret, size_t *ret_n_forbidden,
				   struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(addr_list_clear) struct addr_list host_addrs = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link bridge;
	int r = nl_open(NETLINK_ROUTE, &nl, e), n = 0;

	if (r < 0)
		return r;
	r = lan_bridge_find(nl, name, &bridge, e);
	if (r <= 0)
		return r;
	r = addr_list_all(nl, 0, &host_addrs, e);
	if (r < 0)
		return r;
	r = route_list_all(nl, 0, &routes, e);
	if (r < 0)
		return r;
	*ret = xcalloc(host_addrs.count + routes.count + 1, sizeof(**ret));
	for (size_t i = 0; i < host_addrs.count; i++)
		(*ret)[n++] = host_addrs.list[i].net.addr;
	n += copy_next_hops(&routes, &bridge, true, *ret + n);
	*ret_n_forbidden = (size_t)n;

	return n + copy_next_hops(&routes, &bridge, false, *ret + n);
}
