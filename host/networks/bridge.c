/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge - see bridge.h */
#include "host/networks/bridge.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/fastpath/fastpath-table.h"
#include "lib/firewall/forward/flush-guard.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/icc-chain.h"
#include "lib/firewall/ports/route-localnet.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* ---- gateway interface ----------------------------------------------------- */

uint32_t network_get_vlan_id(const struct network *net)
{
	const char *vlan = network_pairs_get(&net->options, "vlan");

	return vlan ? (uint32_t)strtoul(vlan, NULL, 10) : 0;
}

const char *network_gateway_ifname(const struct network *net, char buf[IFNAMSIZ])
{
	uint32_t vlan = network_get_vlan_id(net);

	if (!vlan)
		return net->bridge_or_parent;
	return bridge_vlan_gateway_name(buf, net->bridge_or_parent, vlan);
}

bool network_owns_subnets(const struct network *net)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	char ifname[IFNAMSIZ];
	int own;

	if (!net->bridge_or_parent || !network_is_bridge(net) || net->has_preexisting_bridge ||
	    nl_open(NETLINK_ROUTE, &nl, NULL) < 0 || route_list_all(nl, 0, &routes, NULL) < 0)
		return false;
	own = (int)if_nametoindex(network_gateway_ifname(net, ifname));
	for (const struct route *route = routes.list; route < routes.list + routes.count; route++) {
		const struct network_subnet *subnet = network_find_subnet(net, &route->dst.addr);

		if (subnet && route->dst.len >= subnet->subnet.len && route->ifindex != own)
			return false;
	}

	return true;
}

/* ---- removal --------------------------------------------------------------- */

static int remove_main_table_ip_rules(struct nl *nl, const struct network *net, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < net->n_subnets; i++)
		r = main_table_rule_remove(nl, &net->subnets[i].subnet, e);

	return r;
}

/* For a bridge without ports that is kept for a stacked interface. */
static int remove_gateway_addresses(struct nl *nl, const struct network *net, int bridge_ifindex,
				    struct err *e)
{
	const struct driver_options o = driver_options_get(net);
	int r = 0;

	if (!o.bridge_holds_gateway_ip || o.vlan > 0)
		return 0;
	for (size_t i = 0; r == 0 && i < net->n_subnets; i++) {
		const struct ip_net gateway = { net->subnets[i].gateway,
						net->subnets[i].subnet.len };

		if (ip_is_set(&gateway.addr))
			r = bridge_unset_gateway(nl, bridge_ifindex, &gateway, e);
	}

	if (r < 0)
		return r;
	return remove_main_table_ip_rules(nl, net, e);
}

static int delete_bridge(struct nl *nl, const struct network *net, struct bridge_users *users,
			 struct err *e)
{
	char name[IFNAMSIZ];
	struct link link;
	int r;

	/* With a VLAN, the gateway address is on an interface of its own. */
	if (network_get_vlan_id(net)) {
		r = link_get(nl, network_gateway_ifname(net, name), &link, e);
		if (r < 0 && r != -ENODEV)
			return r;
		if (r == 0) {
			r = link_del_async(nl, link.index, e);
			if (r < 0)
				return r;
		}
	}

	r = link_get(nl, net->bridge_or_parent, &link, e);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	if (strcmp(link.kind, "bridge") != 0)
		return 0;
	r = bridge_find_users(nl, &link, false, users, e);
	/* Any port may use the gateway, also a container of another network. */
	if (r > 0) {
		if (users->n_ports != 0)
			return 0;
		return remove_gateway_addresses(nl, net, link.index, e);
	}
	if (r < 0)
		return r;
	r = remove_main_table_ip_rules(nl, net, e);
	if (r < 0)
		return r;

	return link_del_async(nl, link.index, e);
}

/* Return: 1 if a container of any network is a port of the bridge, 0, or a negative errno. */
static int bridge_has_container_ports(struct nl *nl, const char *name, struct err *e)
{
	struct link bridge;
	const int r = link_find(nl, name, &bridge, e);

	return r <= 0 ? r : bridge_has_heddle_ports(nl, bridge.index, "", e);
}

/* For a bridge that is kept. If another network shares it, its next ADD sets them again. */
static int restore_bridge_settings(struct nl *nl, const struct network *net, struct err *e)
{
	char name[IFNAMSIZ];
	int r = bridge_has_container_ports(nl, net->bridge_or_parent, e);

	if (r != 0)
		return r < 0 ? r : 0;
	r = remove_main_table_ip_rules(nl, net, e);
	if (r == 0 && network_get_vlan_id(net))
		r = host_settings_restore_link(network_gateway_ifname(net, name), e);
	if (r < 0)
		return r;
	return host_settings_restore_link(net->bridge_or_parent, e);
}

int bridge_remove(const struct network *net, struct bridge_users *users, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(async_close_netlinkp) struct nl *nft = NULL;
	int r;

	*users = (struct bridge_users){ 0 };
	if (!net->bridge_or_parent || !network_is_bridge(net))
		return 0;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = allow_bridge_remove(net->name, net->bridge_or_parent, e);
	if (r >= 0)
		r = flush_guard_remove(net->name, net->bridge_or_parent, e);
	if (r < 0)
		return r;
	if (!net->has_preexisting_bridge) {
		r = delete_bridge(nl, net, users, e);
		if (r < 0)
			return r;
	}
	r = restore_bridge_settings(nl, net, e);
	if (r < 0)
		return r;
	if (conflist_get_firewall(net->conflist).icc_except && users->n_ports == 0)
		r = icc_chain_remove(net->bridge_or_parent, e);
	if (r < 0)
		return r;
	/* A leftover route_localnet guard or set element is harmless, so errors are ignored. */
	if (nl_open(NETLINK_NETFILTER, &nft, NULL) < 0)
		return 0;
	(void)localnet_release_guard(nft, NULL);
	if (fastpath_table_get_mode(nft, net->bridge_or_parent, NULL) > 0) {
		/* A bridge that is kept leaves the fast path too, unless another network uses it. */
		const char *bridge = net->bridge_or_parent;
		struct fastpath_request off = {
			.bridges = &bridge,
			.n_bridges = bridge_has_container_ports(nl, bridge, NULL) == 0,
			.mode = FASTPATH_DISABLED,
		};

		(void)fastpath_reconcile(nft, &off, NULL);
	}

	return 0;
}

/* ---- creation -------------------------------------------------------------- */

/* netd manages the bridges of cluster networks, and an adopted bridge belongs to its creator. */
static bool needs_own_bridge(const struct network *net, struct driver_options *o)
{
	return net->origin == NETWORK_OURS && net->scope == NETWORK_LOCAL && !net->config_only &&
	       !net->has_preexisting_bridge && net->bridge_or_parent && network_is_bridge(net) &&
	       driver_options_parse(net, o, NULL) == 0 && o->bridge_holds_gateway_ip;
}

/* Adds the gateway address of each subnet to @gateway_link. */
static int assign_gateway_addresses(struct nl *nl, const struct network *net,
				    const struct link *gateway_link, struct err *e)
{
	AUTO_FREE struct ip_net *gateways = xcalloc(net->n_subnets + 1, sizeof(*gateways));
	size_t n = 0;
	int r = 0;

	for (size_t i = 0; i < net->n_subnets; i++)
		if (ip_is_set(&net->subnets[i].gateway))
			gateways[n++] = (struct ip_net){ net->subnets[i].gateway,
							 net->subnets[i].subnet.len };
	for (size_t i = 0; i < n && r >= 0; i++)
		r = bridge_set_gateway(nl, gateway_link, &gateways[i], gateways, n, false, e);

	return r < 0 ? r : 0;
}

static int check_gateways_unassigned(struct nl *nl, const struct network *net, struct err *e)
{
	char text[IP_STRLEN];
	int r = 0;

	for (size_t i = 0; i < net->n_subnets && r == 0; i++) {
		const struct ip_addr *ip = &net->subnets[i].gateway;

		if (ip_is_set(ip))
			r = route_is_local_address(nl, ip, e);
		if (r > 0)
			r = err_msg(e, EEXIST,
				    "network %s: its gateway %s is already an address of this host",
				    net->name, ip_str(ip, text));
	}

	return r;
}

/* @bridge: set if it exists.  Return: an enum bridge_state, or a negative errno. */
static int read_bridge_state(struct nl *nl, const struct network *net, struct link *bridge,
			     struct err *e)
{
	int r = bridge_find(nl, net->bridge_or_parent, bridge, e);
	struct link gateway_link;
	char name[IFNAMSIZ];

	if (r <= 0)
		return r < 0 ? r : BRIDGE_MISSING;
	if (!(bridge->flags & IFF_UP))
		return BRIDGE_DOWN;
	if (link_get(nl, network_gateway_ifname(net, name), &gateway_link, NULL) < 0)
		return BRIDGE_LACKS_GATEWAY;
	for (size_t i = 0; i < net->n_subnets && r > 0; i++) {
		const struct ip_net gateway = { net->subnets[i].gateway,
						net->subnets[i].subnet.len };

		if (ip_is_set(&gateway.addr))
			r = addr_exists_on_link(nl, gateway_link.index, &gateway, e);
	}

	if (r < 0)
		return r;
	return r > 0 ? BRIDGE_INTACT : BRIDGE_LACKS_GATEWAY;
}

int network_ensure_bridge(const struct network *net, bool dry_run, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link bridge = { 0 }, gateway_link;
	struct driver_options o;
	int state, r;

	if (!needs_own_bridge(net, &o))
		return BRIDGE_INTACT;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	state = read_bridge_state(nl, net, &bridge, e);
	if (state < 0)
		return state;
	if (dry_run)
		return state;
	if (state == BRIDGE_MISSING) {
		r = check_gateways_unassigned(nl, net, e);
		if (r < 0)
			return r;
	}
	r = bridge_ensure(nl,
			  &(struct bridge_conf){ .name = net->bridge_or_parent,
						 .mtu = o.mtu,
						 .vlan_filtering = o.vlan > 0 },
			  &bridge, e);
	if (r < 0)
		return r;
	gateway_link = bridge;
	if (o.vlan > 0) {
		r = bridge_vlan_ensure_gateway(nl, &bridge, o.vlan, &gateway_link, e);
		if (r < 0)
			return r;
	}
	r = assign_gateway_addresses(nl, net, &gateway_link, e);

	return r < 0 ? r : state;
}
