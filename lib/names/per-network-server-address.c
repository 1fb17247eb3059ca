/* SPDX-License-Identifier: GPL-2.0-or-later */
/* per-network-server-address - see per-network-server-address.h. */
#include "lib/names/per-network-server-address.h"

#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/names/zone-file.h"

/* The last byte of an address in NAMES_BLOCK and NAMES_BLOCK6; 255 is not used. */
#define BLOCK_FIRST 128
#define BLOCK_SIZE  127

/* An attachment, as seen inside its container. */
struct container_view {
	struct nl *nl;
	struct route_list routes;
	int ifindex;		      /* of the attachment's interface */
	struct ip_addr shared_dns_ip; /* the server's address */
};

bool is_per_network_dns_address(const struct ip_addr *ip)
{
	struct ip_net block;

	(void)ip_net_parse(ip->family == AF_INET ? NAMES_BLOCK : NAMES_BLOCK6, &block);

	return ip_net_contains(&block, ip);
}

static void container_routes_clear(struct container_view *view)
{
	route_list_clear(&view->routes);
	nl_closep(&view->nl);
}

/* @view: cleared by the caller, also after an error */
static int read_container_routes(const struct block_request *rq, struct container_view *view,
				 struct err *e)
{
	struct link link;
	int r;

	r = netns_nl_open(rq->netns, NETLINK_ROUTE, &view->nl, e);
	if (r < 0)
		return r;
	r = link_get(view->nl, rq->ifname, &link, e);
	if (r < 0)
		return r;
	view->ifindex = link.index;
	(void)ip_parse(rq->family == AF_INET ? NAMES_ADDRESS : NAMES_ADDRESS6,
		       &view->shared_dns_ip);

	return route_list_all(view->nl, (uint8_t)rq->family, &view->routes, e);
}

/* Find a route to @dst on the attachment's interface or, with !@on_own_link, on another one. */
static const struct route *find_host_route(const struct container_view *view,
					   const struct ip_addr *dst, bool on_own_link)
{
	for (size_t i = 0; i < view->routes.count; i++) {
		const struct route *route = &view->routes.list[i];

		if (ip_equal(&route->dst.addr, dst) &&
		    (route->ifindex == view->ifindex) == on_own_link)
			return route;
	}

	return NULL;
}

static bool has_per_network_dns_route(const struct container_view *view, int index)
{
	for (size_t i = 0; i < view->routes.count; i++)
		if (view->routes.list[i].ifindex == index &&
		    is_per_network_dns_address(&view->routes.list[i].dst.addr))
			return true;

	return false;
}

static bool other_link_needs_common_dns(const struct container_view *view)
{
	for (size_t i = 0; i < view->routes.count; i++) {
		const struct route *route = &view->routes.list[i];

		if (route->ifindex != view->ifindex &&
		    ip_equal(&route->dst.addr, &view->shared_dns_ip) &&
		    !has_per_network_dns_route(view, route->ifindex))
			return true;
	}

	return false;
}

static struct ip_addr choose_dns_address(const struct container_view *view, const char *network)
{
	struct ip_addr ip = view->shared_dns_ip;
	struct owner owner;

	owner_init_network(&owner, network);
	for (uint32_t i = 0; i < BLOCK_SIZE; i++) {
		ip.bytes[ip_size(ip.family) - 1] =
			(uint8_t)(BLOCK_FIRST + (owner.link_group + i) % BLOCK_SIZE);
		if (!find_host_route(view, &ip, false))
			break;
	}

	return ip;
}

/* Without a route to the common address, both addresses are reached by the default route. */
static int ensure_dns_route(const struct container_view *view, const struct ip_addr *server,
			    struct err *e)
{
	const struct route *to_common = find_host_route(view, &view->shared_dns_ip, true);
	struct route route = { .dst = ip_host_net(server), .ifindex = view->ifindex, .scope = -1 };

	if (!to_common)
		return 0;
	route.gw = to_common->gw;

	return route_ensure(view->nl, &route, e);
}

int per_network_dns_assign(const struct block_request *rq, struct block_servers *ret, struct err *e)
{
	AUTO(container_routes_clear) struct container_view view = { 0 };
	struct ip_addr server;
	int r = read_container_routes(rq, &view, e);

	if (r < 0)
		return r;
	server = choose_dns_address(&view, rq->network);
	r = ensure_dns_route(&view, &server, e);
	if (r < 0)
		return r;
	ret->count = 0;
	if (!other_link_needs_common_dns(&view))
		ret->list[ret->count++] = view.shared_dns_ip;
	for (int i = 0; i < BLOCK_LIBC_SERVERS; i++)
		ret->list[ret->count++] = server;

	return 0;
}

int per_network_dns_repair(const struct block_request *rq, const struct ip_addr *server,
			   struct err *e)
{
	AUTO(container_routes_clear) struct container_view view = { 0 };
	int r = read_container_routes(rq, &view, e);

	if (r < 0)
		return r;
	return ensure_dns_route(&view, server, e);
}
