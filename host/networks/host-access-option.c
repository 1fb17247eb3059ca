/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-access-option - see host-access-option.h */
#include "host/networks/host-access-option.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "host/base/progress-and-warnings.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define SUGGESTION_TRIES 256

struct host_access network_get_host_access(const struct network *net)
{
	const json_t *plugin = conflist_find_plugin(net->conflist, "macvlan");
	const struct jnode key = jn_root(json_object_get(plugin, HOST_ACCESS_KEY));
	struct host_access a = { .network = net->name,
				 .lease_dir = network_get_lease_dir(net),
				 .allows_forwarded_traffic =
					 json_flag(plugin, HOST_ACCESS_FORWARD_KEY) };

	if (key.json && host_access_parse_key(&key, &a, NULL) == 0)
		return a;
	return (struct host_access){ .network = net->name };
}

/* Networks that share a subnet each have a range, and a device may not exist yet. */
static int check_unused_by_networks(const struct store *s, const struct network *net,
				    const struct ip_addr *ip, struct err *e)
{
	char text[IP_STRLEN];
	int r;

	for (const struct network *other = s->networks; other < s->networks + s->n_networks;
	     other++) {
		const struct network_subnet *subnet = network_find_subnet(other, ip);
		const struct host_access other_access = network_get_host_access(other);
		const bool is_other = strcmp(other->name, net->name) != 0;
		const char *role = NULL;

		if (!subnet || other->config_only)
			continue;
		if (host_access_is_leased(network_get_lease_dir(other), other->name, ip))
			role = "leased to a container";
		else if (is_other && ip_equal(&other_access.addrs[ip->family == AF_INET6], ip))
			role = "the host access address";
		else if (is_other && ip_is_set(&subnet->ip_range_cidr.addr) &&
			 ip_net_contains(&subnet->ip_range_cidr, ip))
			role = "in the ip-range";
		if (role) {
			r = err_msg(e, EADDRINUSE, "%s is %s of network %s", ip_str(ip, text), role,
				    other->name);
			return err_advise(e, r, ": ", "choose an unused address");
		}
	}

	return 0;
}

/* @ret: stays as it is for a VLAN that the first ADD creates, and without a default route. */
static int find_parent(struct nl *nl, const char *name, const struct route_list *routes,
		       struct link *ret, struct err *e)
{
	if (name)
		return link_find(nl, name, ret, e);
	/* The plugin's choice.  The kernel dumps IPv4 first, and in the order of the metrics. */
	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (route->dst.len == 0 && route->table == RT_TABLE_MAIN && route->ifindex)
			return link_get_by_index(nl, route->ifindex, ret, e);

	return 0;
}

static bool routes_into_network(const struct route *route, const struct network *net)
{
	for (size_t i = 0; route->dst.len > 0 && i < net->n_subnets; i++)
		if (ip_net_overlaps(&route->dst, &net->subnets[i].subnet))
			return true;

	return false;
}

/* Its routes would compete with the device's, and the filter would then drop the containers' packets. */
static int refuse_users_shim(struct nl *nl, const struct network *net, const struct link *parent,
			     const struct route_list *routes, struct err *e)
{
	struct link link;
	int r;

	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (route->ifindex && routes_into_network(route, net) &&
		    link_get_by_index(nl, route->ifindex, &link, NULL) == 0 &&
		    strcmp(link.kind, "macvlan") == 0 && link.iflink == parent->index &&
		    link.peer_netns_id < 0 && !is_heddle_ifname(link.name)) {
			r = err_msg(e, EEXIST,
				    "this host already reaches the subnet through %s, a macvlan on "
				    "%s that heddle did not create",
				    link.name, parent->name);
			return err_advise(
				e, r, ": ",
				"keep using it, or remove it first with `ip link delete %s`",
				link.name);
		}

	return 0;
}

static int check_against_host(const struct store *s, const struct network *net,
			      const struct driver_options *o, struct err *e)
{
	const struct host_access a = { net->name,
				       { o->host_access_addrs[0], o->host_access_addrs[1] } };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link parent = { 0 };
	int r = 0;

	for (size_t f = 0; r == 0 && f < ARRAY_SIZE(a.addrs); f++)
		if (ip_is_set(&a.addrs[f]))
			r = check_unused_by_networks(s, net, &a.addrs[f], e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = route_list_all(nl, 0, &routes, e);
	if (r < 0)
		return r;
	r = find_parent(nl, o->parent, &routes, &parent, e);
	if (r < 0)
		return r;
	r = refuse_users_shim(nl, net, &parent, &routes, e);
	if (r < 0)
		return r;

	return host_access_validate(nl, &a, &parent, e);
}

int network_restore_host_access(const struct network *net, bool dry_run, struct err *e)
{
	const json_t *master =
		json_object_get(conflist_find_plugin(net->conflist, "macvlan"), "master");
	const struct host_access a = network_get_host_access(net);
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link parent = { 0 }, dev;
	int r;

	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = route_list_all(nl, 0, &routes, e);
	if (r < 0)
		return r;
	r = find_parent(nl, json_string_length(master) > 0 ? json_string_value(master) : NULL,
			&routes, &parent, e);
	if (r < 0)
		return r;
	/* Without a carrier, no probe could show that the address is free. */
	if (!(parent.flags & IFF_RUNNING))
		return 0;
	if (dry_run)
		r = host_access_validate(nl, &a, &parent, e);
	else
		r = host_access_ensure(nl, &a, &parent, &dev, e);

	if (r == -EADDRINUSE)
		return 0;
	return r < 0 ? r : 1;
}

bool network_can_docker_allocate(const struct network *net, const struct ip_addr *ip)
{
	const struct network_subnet *s = ip_is_set(ip) ? network_find_subnet(net, ip) : NULL;

	return net->allocates_from_top && s && !network_subnet_is_aux_address(s, ip) &&
	       (!ip_is_set(&s->ip_range_cidr.addr) || ip_net_contains(&s->ip_range_cidr, ip));
}

void network_warn_about_host_access(const struct network *old, const struct network *net)
{
	const struct host_access old_access = old ? network_get_host_access(old)
						  : (struct host_access){ 0 };
	const struct driver_options o = driver_options_get(net);
	char text[IP_STRLEN];

	/* Docker keeps the range and the auxiliary addresses with which it created the network. */
	for (size_t f = 0; f < ARRAY_SIZE(o.host_access_addrs); f++)
		if (network_can_docker_allocate(old ?: net, &o.host_access_addrs[f]) &&
		    !ip_equal(&o.host_access_addrs[f], &old_access.addrs[f]))
			notice_advise(
				xasprintf(
					"Docker's own IPAM may give the host-access address %s to "
					"a container of network %s, which withdraws host access",
					ip_str(&o.host_access_addrs[f], text), net->name),
				": ",
				"choose an address outside Docker's --ip-range, or one of its "
				"--aux-address");
}

int network_check_host_access(const struct store *s, const struct network *old,
			      const struct network *net, struct err *e)
{
	const struct host_access old_access = old ? network_get_host_access(old)
						  : (struct host_access){ 0 };
	struct driver_options o;
	int r = driver_options_parse(net, &o, e);

	if (r < 0 || (!ip_is_set(&o.host_access_addrs[0]) && !ip_is_set(&o.host_access_addrs[1])) ||
	    (ip_equal(&o.host_access_addrs[0], &old_access.addrs[0]) &&
	     ip_equal(&o.host_access_addrs[1], &old_access.addrs[1])))
		return r;
	r = check_against_host(s, net, &o, e);
	if (r < 0)
		return err_wrap(e, r, "cannot enable host-access for network %s", net->name);

	return 0;
}

struct ip_addr network_suggest_host_access(const struct store *s, const struct network *net,
					   const struct network_subnet *subnet)
{
	const struct ip_net *range = ip_is_set(&subnet->ip_range_cidr.addr) &&
						     !net->allocates_from_top
					     ? &subnet->ip_range_cidr
					     : &subnet->subnet;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr ip = ip_net_last(range);

	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return (struct ip_addr){ 0 };
	for (int i = 0; i < SUGGESTION_TRIES && ip_net_contains(range, &ip); i++) {
		if (ip_is_set(&subnet->ip_range_cidr.addr) && network_can_docker_allocate(net, &ip))
			ip = ip_net_first(&subnet->ip_range_cidr);
		else if (!network_subnet_is_reserved(subnet, &ip) &&
			 !network_can_docker_allocate(net, &ip) &&
			 check_unused_by_networks(s, net, &ip, NULL) == 0 &&
			 route_is_local_address(nl, &ip, NULL) == 0)
			return ip;
		(void)ip_prev(&ip);
	}

	return (struct ip_addr){ 0 };
}
