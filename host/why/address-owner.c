/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-owner - see address-owner.h */
#include "host/why/address-owner.h"

#include <stdio.h>
#include <net/if.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/firewall/ruleset/mesh-addresses.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/tunnel-ifname.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* ---- attachments ------------------------------------------------------------------------------ */

const struct inventory_endpoint *find_attachment_by_ip(const struct why *w,
						       const struct ip_addr *ip)
{
	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = w->inventory.endpoints[i];

		for (size_t k = 0; k < ep->n_ips && ep->state == INVENTORY_ALIVE; k++)
			if (ip_equal(&ep->ips[k].addr, ip))
				return ep;
	}

	return NULL;
}

/* ---- finding the target's container ---------------------------------------- */

const struct network *find_network_by_ip(const struct why *w, const struct ip_addr *ip)
{
	for (size_t i = 0; i < w->store.n_networks; i++)
		if (network_find_subnet(&w->store.networks[i], ip))
			return &w->store.networks[i];

	return NULL;
}

bool is_dynamic_container_address(const struct why *w, const struct ip_addr *ip)
{
	const struct inventory_endpoint *ep = find_attachment_by_ip(w, ip);
	const struct network *net = find_network_by_ip(w, ip);
	const struct inventory_container *c;

	if (!ep && net && net->scope == NETWORK_SWARM)
		inventory_add_remote_containers(w);
	c = inventory_get_container_by_ip(w, ip);
	if (!c || inventory_has_static_ip(c, ip))
		return false;

	/* An engine's driver also requests the addresses that the engine has chosen. */
	return c->inspected || !ep || !ep->cache_entry ||
	       !json_object_get(ep->cache_entry->capability_args, "ips");
}

/* Whether @ip is an address of heddle's DNS server, port relay, routing mesh or tunnels. */
static bool is_heddle_address(const struct ip_addr *ip)
{
	static const char *const prefixes[] = { "169.254.53.0/24", MESH_PREFIX4,
						"fd53:6865:6464::/48" };
	struct ip_net net;

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (ip_net_parse(prefixes[i], &net) == 0 && ip_net_contains(&net, ip))
			return true;

	return false;
}

bool is_address_for_visitors(const struct store *store, const struct ip_addr *ip,
			     const char *ifname)
{
	if (ip_is_loopback(ip) || is_heddle_address(ip))
		return false;
	if (ip->family == AF_INET)
		return true;
	/* Every interface has a link-local IPv6 address, and no visitor uses that of a container bridge. */
	for (size_t i = 0; i < store->n_networks; i++)
		if (network_find_subnet(&store->networks[i], ip))
			return false;

	return !ip_is_link_local(ip) && !is_heddle_tunnel_ifname(ifname) &&
	       !engine_bridge_has_prefix(BRIDGE_OF_ANY & ~BRIDGE_OF_NERDCTL, ifname);
}

bool is_on_container_bridge(const struct store *store, const struct ip_addr *ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	char ifname[IFNAMSIZ];

	for (const struct network *net = store->networks; net < store->networks + store->n_networks;
	     net++)
		if (net->origin == NETWORK_OURS && network_is_bridge(net) &&
		    network_find_subnet(net, ip))
			return !net->has_preexisting_bridge;

	return nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	       if_indextoname((unsigned int)route_find_connected_link(nl, ip, NULL), ifname) &&
	       (is_heddle_ifname(ifname) || engine_bridge_has_name(BRIDGE_OF_ANY, ifname));
}

bool host_has_link_for_ip(const char *kind, const struct ip_addr *ip, bool must_own_address)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct link link;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &all, NULL);

	for (size_t i = 0; i < all.count; i++)
		if ((must_own_address ? ip_equal(&all.list[i].net.addr, ip)
				      : ip_net_contains(&all.list[i].net, ip)) &&
		    link_get_by_index(nl, all.list[i].ifindex, &link, NULL) == 0 &&
		    strcmp(link.kind, kind) == 0)
			return true;

	return false;
}

/* Search for the namespace that has an address on an interface other than lo. */
struct netns_search {
	const struct ip_addr *ip;
	struct why_end_point *ret;
};

static int match_netns_address(int fd, const char *path, void *data, struct err *)
{
	struct netns_search *s = data;
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(addr_list_clear) struct addr_list all = { 0 };

	if (s->ret->netns < 0 && netns_nl_open(fd, NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &all, NULL);
	for (size_t i = 0; i < all.count && s->ret->netns < 0; i++)
		if (all.list[i].ifindex != 1 && ip_equal(&all.list[i].net.addr, s->ip)) /* 1: lo */
			(void)why_open_netns(s->ret, path);

	return 0;
}

bool find_container_by_ip(const struct why *w, const struct ip_addr *ip, struct why_end_point *ret)
{
	const struct inventory_endpoint *ep = find_attachment_by_ip(w, ip);
	const struct network *net = find_network_by_ip(w, ip);
	const struct inventory_container *c = NULL;
	struct netns_search s = { ip, ret };
	const char *name;
	AUTO(nl_closep) struct nl *nl = NULL;

	*ret = (struct why_end_point){ .netns = -1 };
	if (ep)
		(void)why_open_netns(ret, ep->netns_path);
	else if (net)
		/* The address may have been added by hand. */
		for (size_t i = 0; i < w->inventory.n_endpoints && ret->netns < 0; i++) {
			AUTO_FD int fd = -1;

			ep = w->inventory.endpoints[i];
			if (ep->state == INVENTORY_ALIVE && strcmp(ep->network, net->name) == 0) {
				fd = netns_open(ep->netns_path, NULL);
				if (fd >= 0)
					(void)match_netns_address(fd, ep->netns_path, &s, NULL);
			}
		}
	if (ret->netns < 0)
		ep = NULL;
	if (!ep && nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	    route_find_connected_link(nl, ip, NULL) > 0) {
		c = inventory_get_container_by_ip(w, ip);
		if (c && !why_open_netns(ret, c->netns_path))
			c = NULL;
	}
	/* Other tools' containers. On a cluster network the address may be on another host. */
	if (ret->netns < 0 && (!net || net->scope == NETWORK_LOCAL) &&
	    host_has_link_for_ip("bridge", ip, false))
		(void)netns_each_incl_processes(match_netns_address, &s, NULL);
	ret->is_container = ret->netns >= 0;
	ret->pid = c ? c->pid : 0;
	if (ep)
		name = ep->display_name;
	else if (c)
		name = c->name;
	else
		name = cause_arg_ip(ip);
	snprintf(ret->name, sizeof(ret->name), "%.127s", name);

	return ret->is_container;
}

bool is_on_host_subnet(const struct ip_addr *ip, struct ip_net *ret)
{
	AUTO(addr_list_clear) struct addr_list host_addrs = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &host_addrs, NULL);
	for (size_t i = 0; i < host_addrs.count; i++)
		if (ip_net_contains(&host_addrs.list[i].net, ip)) {
			*ret = (struct ip_net){ ip_net_first(&host_addrs.list[i].net),
						host_addrs.list[i].net.len };
			return true;
		}

	return false;
}

static bool has_rootless_container(const struct why *w, const struct network *net)
{
	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = w->inventory.endpoints[i];

		if (ep->cache_entry && cache_entry_owner_uid(ep->cache_entry) &&
		    strcmp(ep->network, net->name) == 0)
			return true;
	}

	return false;
}

bool find_container_subnet(const struct why *w, const struct ip_addr *ip, struct ip_net *ret)
{
	const struct network *net = find_network_by_ip(w, ip);
	AUTO(nl_closep) struct nl *nl = NULL;
	char bridge[IFNAMSIZ];

	if (net && (net->has_preexisting_bridge || !driver_options_get(net).icc ||
		    has_rootless_container(w, net)))
		return false;
	if (net && net->scope == NETWORK_SWARM) {
		*ret = network_find_subnet(net, ip)->subnet;
		return true;
	}

	if (!is_on_host_subnet(ip, ret) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    !if_indextoname((unsigned int)route_find_connected_link(nl, ip, NULL), bridge))
		return false;
	if (net && net->origin == NETWORK_OURS)
		return strcmp(net->driver, "bridge") == 0;

	/* A bridge of another name may be the LAN's. */
	return engine_bridge_has_name(BRIDGE_OF_ANY, bridge) ||
	       (is_heddle_ifname(bridge) && host_has_link_for_ip("bridge", ip, false));
}
