/* SPDX-License-Identifier: GPL-2.0-or-later */
/* suspend-address - see suspend-address.h */
#include "plugins/dhcp/suspend-address.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

/* Return: the index of the interface, or an errno. */
static int open_rtnetlink_for_link(const char *ifname, struct nl **ret, struct err *e)
{
	const int index = (int)if_nametoindex(ifname);
	int r;

	if (index == 0)
		return err_sys(e, errno, "find the interface %s", ifname);
	r = nl_open(NETLINK_ROUTE, ret, e);

	return r < 0 ? r : index;
}

/* Return: 1 if the interface has @address, 0, or an errno. */
static int find_address_on_link(struct nl *nl, int index, const struct ip_addr *address,
				struct addr *ret, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	int r = addr_list_all(nl, index, &all, e);

	for (size_t i = 0; r == 0 && i < all.count; i++) {
		if (ip_equal(&all.list[i].net.addr, address)) {
			*ret = all.list[i];
			return 1;
		}
	}

	return r;
}

static int save_route_as_json(const struct route *route, void *routes)
{
	char dst[IP_NET_STRLEN], gw[IP_STRLEN], src[IP_STRLEN];
	const bool via = ip_is_set(&route->gw);
	json_t *item;

	if (route->dst.addr.family != AF_INET)
		return 0;
	item = json_pack("{s:s, s:s*, s:s*, s:I, s:I, s:I, s:I, s:i, s:i, s:b}", "dst",
			 ip_net_str(&route->dst, dst), "gw", via ? ip_str(&route->gw, gw) : NULL,
			 "src", ip_is_set(&route->src) ? ip_str(&route->src, src) : NULL, "table",
			 (json_int_t)route->table, "priority", (json_int_t)route->priority, "mtu",
			 (json_int_t)route->mtu, "advmss", (json_int_t)route->advmss, "scope",
			 route->scope, "protocol", route->protocol, "onlink", route->onlink);
	/* Routes without a gateway come first: they make the gateways reachable. */
	json_array_insert_new(routes, via ? json_array_size(routes) : 0, item);

	return 0;
}

int dhcp_address_snapshot(const char *ifname, const struct ip_addr *address, json_t **ret,
			  struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_JSON json_t *routes = json_array();
	const int index = open_rtnetlink_for_link(ifname, &nl, e);
	char text[IP_NET_STRLEN];
	struct addr found = { 0 };
	int r;

	if (index < 0)
		return index;
	r = find_address_on_link(nl, index, address, &found, e);
	if (r <= 0)
		return r;
	r = route_each_on_link(nl, index, save_route_as_json, routes, e);
	if (r < 0)
		return r;
	*ret = json_pack("{s:s, s:b, s:O}", "address", ip_net_str(&found.net, text),
			 "noPrefixRoute", (found.flags & IFA_F_NOPREFIXROUTE) != 0, "routes",
			 routes);

	return 0;
}

int dhcp_address_remove(const char *ifname, const struct ip_addr *address, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	const int index = open_rtnetlink_for_link(ifname, &nl, e);
	struct addr found = { 0 };
	int r;

	if (index < 0)
		return index;
	r = find_address_on_link(nl, index, address, &found, e);
	if (r <= 0)
		return r;
	addr_put_del(nl, index, &found.net);
	r = nl_commit(nl, e);

	return r == -EADDRNOTAVAIL ? 0 : r;
}

static int restore_route_from_json(struct nl *nl, int index, const json_t *item, struct err *e)
{
	struct route route = { .ifindex = index,
			       .table = (uint32_t)json_int(item, "table"),
			       .priority = (uint32_t)json_int(item, "priority"),
			       .mtu = (uint32_t)json_int(item, "mtu"),
			       .advmss = (uint32_t)json_int(item, "advmss"),
			       .scope = (int)(uint32_t)json_int(item, "scope"),
			       .protocol = (uint8_t)(uint32_t)json_int(item, "protocol"),
			       .onlink = json_flag(item, "onlink") };

	if (ip_net_parse(json_text(item, "dst"), &route.dst) < 0)
		return err_msg(e, EBADMSG, "cannot restore a saved route: it has no destination");
	(void)ip_parse(json_text(item, "gw"), &route.gw);
	(void)ip_parse(json_text(item, "src"), &route.src);

	return route_ensure(nl, &route, e);
}

int dhcp_address_restore(const char *ifname, json_t *snapshot, struct err *e)
{
	const bool no_prefix_route = json_flag(snapshot, "noPrefixRoute");
	AUTO(nl_closep) struct nl *nl = NULL;
	const int index = open_rtnetlink_for_link(ifname, &nl, e);
	struct err step_error = { 0 };
	struct ip_net net;
	int r;

	if (index < 0)
		return index;
	if (ip_net_parse(json_text(snapshot, "address"), &net) < 0)
		return err_msg(e, EBADMSG, "cannot restore the address of %s: none was saved",
			       ifname);
	addr_put_add(nl, index, &net, no_prefix_route ? IFA_F_NOPREFIXROUTE : 0);
	r = nl_commit(nl, e);
	if (r < 0 && r != -EEXIST)
		return r;
	r = 0;
	JSON_EACH(item, json_object_get(snapshot, "routes"))
		r = err_keep_first(r, e, restore_route_from_json(nl, index, item, &step_error),
				   &step_error);

	return r;
}
