/* SPDX-License-Identifier: GPL-2.0-or-later */
/* underlay - see underlay.h. */
#include "netd/node/underlay.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <libmnl/libmnl.h>
#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/tunnel-ifname.h"
#include "lib/kernel/udp-path.h"
#include "lib/kernel/link.h"
#include "netd/node/underlay-private.h"

#define DISCARD_PORT 9
#define DUMP_TRIES   16	  /* attempts at the first dump */
#define DEBOUNCE_S   0.05 /* seconds; a reconfiguration causes a burst of events */

static void underlay_cache_append(struct list *l, const void *item, size_t size)
{
	l->items = array_grow(l->items, l->count, &l->capacity, size);
	memcpy((char *)l->items + l->count++ * size, item, size);
}

static void underlay_cache_clear(struct tables *t)
{
	free(t->links.items);
	free(t->addrs.items);
	free(t->routes.items);
	*t = (struct tables){ 0 };
}

/* ---- links ----------------------------------------------------------------------------- */

static bool link_is_usable(const struct underlay_link *link)
{
	return link && link->flags & IFF_UP && !(link->flags & IFF_LOOPBACK);
}

/* ---- addresses ---------------------------------------------------------------------------- */

/* Whether the address is stable enough to advertise to other nodes. */
static bool addr_is_stable(const struct addr *addr)
{
	const unsigned int unstable = IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_TENTATIVE |
				      IFA_F_DADFAILED;

	return !(addr->flags & unstable) && !ip_is_loopback(&addr->net.addr);
}

/* The first stable address of an interface. */
static bool first_stable_address_of_link(const struct underlay *u, int index, uint8_t family,
					 struct ip_addr *ret)
{
	EACH(struct addr, addr, u->cache.addrs)
	{
		if (addr->ifindex != index || addr->net.addr.family != family ||
		    !addr_is_stable(addr))
			continue;
		*ret = addr->net.addr;
		return true;
	}

	return false;
}

int underlay_find_ifindex(const struct underlay *u, const struct ip_addr *ip)
{
	EACH(struct addr, addr, u->cache.addrs)
	if (ip_equal(&addr->net.addr, ip))
		return addr->ifindex;

	return 0;
}

bool underlay_is_expiring_address(const struct underlay *u, const struct ip_addr *ip)
{
	EACH(struct addr, addr, u->cache.addrs)
	if (ip->family == AF_INET6 && ip_equal(&addr->net.addr, ip))
		return addr->flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED);

	return false;
}

bool underlay_is_public_address(const struct ip_addr *ip)
{
	return allow_get_scope(ip) == ALLOW_SCOPE_PUBLIC;
}

static bool link_has_public_address(const struct underlay *u, int index, uint8_t family)
{
	EACH(struct addr, addr, u->cache.addrs)
	if (addr->ifindex == index && addr->net.addr.family == family &&
	    underlay_is_public_address(&addr->net.addr))
		return true;

	return false;
}

/* ---- routes -------------------------------------------------------------------------------- */

/* The default route of the lowest metric whose interface is up, or NULL. */
static const struct route *best_default_route(const struct underlay *u, uint8_t family)
{
	const struct route *best = NULL;

	EACH(struct route, route, u->cache.routes)
	{
		if (route->dst.addr.family != family || route->dst.len > 0 ||
		    route->table != RT_TABLE_MAIN ||
		    !link_is_usable(underlay_find_link(&u->cache, route->ifindex)))
			continue;
		if (!best || route->priority < best->priority)
			best = route;
	}

	return best;
}

static bool address_from_default_route(const struct underlay *u, uint8_t family,
				       struct ip_addr *ret)
{
	const struct route *route = best_default_route(u, family);

	if (!route)
		return false;
	if (ip_is_set(&route->src) && underlay_find_ifindex(u, &route->src)) {
		*ret = route->src;
		return true;
	}

	return first_stable_address_of_link(u, route->ifindex, family, ret);
}

/* Use the interface with the lowest ifindex, so that the choice is deterministic. */
static bool address_from_first_interface(const struct underlay *u, uint8_t family,
					 struct ip_addr *ret)
{
	int best = 0;
	struct ip_addr ip;

	EACH(struct underlay_link, link, u->cache.links)
	{
		if (link_is_usable(link) && !link->for_containers &&
		    (!best || link->index < best) &&
		    first_stable_address_of_link(u, link->index, family, &ip)) {
			*ret = ip;
			best = link->index;
		}
	}

	return best > 0;
}

size_t underlay_list_uplinks(const struct underlay *u, size_t max, struct underlay_uplink *ret)
{
	const struct route *best = best_default_route(u, AF_INET);
	size_t n = 0;

	/* The first pass adds the best route, the second the others. */
	for (int others = 0; best && others < 2; others++)
		EACH(struct route, route, u->cache.routes)
		{
			struct underlay_uplink uplink = { .router = route->gw,
							  .ifindex = route->ifindex };
			bool known = false;

			for (size_t i = 0; i < n; i++)
				known = known || ret[i].ifindex == route->ifindex;
			if (n < max && !known && (others || route == best) && route->dst.len == 0 &&
			    route->table == RT_TABLE_MAIN && route->gw.family == AF_INET &&
			    link_is_usable(underlay_find_link(&u->cache, route->ifindex)) &&
			    first_stable_address_of_link(u, route->ifindex, AF_INET,
							 &uplink.local_ip))
				ret[n++] = uplink;
		}

	return n;
}

/* ---- queries --------------------------------------------------------------- */

bool underlay_default_source_address(const struct underlay *u, uint8_t family, struct ip_addr *ret)
{
	if (family)
		return address_from_default_route(u, family, ret) ||
		       address_from_first_interface(u, family, ret);

	return address_from_default_route(u, AF_INET, ret) ||
	       address_from_default_route(u, AF_INET6, ret) ||
	       address_from_first_interface(u, AF_INET, ret) ||
	       address_from_first_interface(u, AF_INET6, ret);
}

static size_t append_unique_address(struct ip_addr *list, size_t n, size_t max,
				    const struct ip_addr *ip)
{
	for (size_t i = 0; i < n; i++)
		if (ip_equal(&list[i], ip))
			return n;
	if (n < max)
		list[n++] = *ip;

	return n;
}

size_t underlay_list_addresses(const struct underlay *u, size_t max, struct ip_addr *ret)
{
	struct ip_addr ip;
	size_t n = 0;

	if (address_from_default_route(u, AF_INET, &ip))
		n = append_unique_address(ret, n, max, &ip);
	if (address_from_default_route(u, AF_INET6, &ip))
		n = append_unique_address(ret, n, max, &ip);
	EACH(struct addr, addr, u->cache.addrs)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, addr->ifindex);

		if (link_is_usable(link) && !link->for_containers && addr_is_stable(addr))
			n = append_unique_address(ret, n, max, &addr->net.addr);
	}

	return n;
}

bool underlay_is_overlay_address(const struct underlay *u, const struct ip_addr *ip)
{
	const struct underlay_link *link =
		underlay_find_link(&u->cache, underlay_find_ifindex(u, ip));

	return link && is_heddle_ifname(link->name);
}

static int append_next_hop(const struct route *route, void *data)
{
	underlay_cache_append(data, route, sizeof(*route));

	return 0;
}

/* Return the route from @from to @to, as one struct route for each next hop.  Free its items. */
static struct list list_next_hops(const struct underlay *u, const struct ip_addr *from,
				  const struct ip_addr *to)
{
	struct list hops = { 0 };

	/* A route of type prohibit or blackhole is an error, and has no next hop. */
	(void)route_each_match(u->nl, from, to, append_next_hop, &hops, NULL);

	return hops;
}

bool underlay_is_return_path(const struct underlay *u, const struct ip_addr *local,
			     const struct ip_addr *remote, int ifindex)
{
	const struct underlay_link *in_link = underlay_find_link(&u->cache, ifindex);
	const struct list hops = list_next_hops(u, local, remote);
	bool is_public = link_has_public_address(u, ifindex, local->family);
	bool is_hop = false, has_gateway = false;

	EACH(struct route, hop, hops)
	{
		is_hop |= hop->ifindex == ifindex;
		has_gateway |= hop->ifindex == ifindex && ip_is_set(&hop->gw);
		is_public |= link_has_public_address(u, hop->ifindex, local->family);
	}
	free(hops.items);

	return in_link && is_heddle_ifname(in_link->name) ? has_gateway : is_hop || !is_public;
}

/* Return the smaller MTU, where 0 stands for none. */
static uint32_t min_mtu(uint32_t a, uint32_t b)
{
	return a && (!b || a < b) ? a : b;
}

/* Return the MTU for packets from @ip whose destination is unknown; 0: no interface has @ip. */
static uint32_t find_default_mtu(const struct underlay *u, const struct ip_addr *ip)
{
	const struct underlay_link *link =
		underlay_find_link(&u->cache, underlay_find_ifindex(u, ip));
	const struct route *default_route;
	uint32_t mtu;

	/* Packets from an address on the loopback interface leave by the default route. */
	if (link && link->flags & IFF_LOOPBACK) {
		default_route = best_default_route(u, ip->family);
		link = default_route ? underlay_find_link(&u->cache, default_route->ifindex) : NULL;
	}
	if (!link)
		return 0;
	mtu = link->mtu;
	/* All routes into the cluster's tunnel lead to members. */
	EACH(struct route, route, u->cache.routes)
	if (route->ifindex == link->index &&
	    ((route->dst.len == 0 && route->dst.addr.family == ip->family) ||
	     is_heddle_tunnel_ifname(link->name)))
		mtu = min_mtu(mtu, route->mtu);

	return mtu;
}

uint32_t underlay_mtu(const struct underlay *u, const struct ip_addr *ip)
{
	return ip_equal(ip, &u->own_ip) ? u->own_mtu : find_default_mtu(u, ip);
}

bool underlay_address_is_on_vpn(const struct underlay *u, const struct ip_addr *ip)
{
	EACH(struct addr, addr, u->cache.addrs)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, addr->ifindex);

		if (ip_equal(&addr->net.addr, ip))
			return link && link->is_vpn;
	}

	return false;
}

/* ---- netlink dumps --------------------------------------------------------- */

static struct underlay_link underlay_link_from_netlink(const struct link *kernel_link)
{
	static const char *const tunnels[] = { "wireguard", "tun",    "ipip", "sit",  "gre",
					       "ip6gre",    "ip6tnl", "vti",  "vti6", "xfrm" };
	struct underlay_link link = {
		.index = kernel_link->index,
		.flags = kernel_link->flags & (IFF_UP | IFF_LOOPBACK),
		.mtu = kernel_link->mtu,
		.for_containers = strcmp(kernel_link->kind, "bridge") == 0 ||
				  strcmp(kernel_link->kind, "vxlan") == 0 ||
				  is_heddle_tunnel_ifname(kernel_link->name),
		.is_data_plane_device = strncmp(kernel_link->alias, PLANE_ALIAS_PREFIX,
						strlen(PLANE_ALIAS_PREFIX)) == 0,
	};

	memcpy(link.name, kernel_link->name, sizeof(link.name));
	for (size_t i = 0; i < ARRAY_SIZE(tunnels); i++)
		link.is_vpn = link.is_vpn || strcmp(kernel_link->kind, tunnels[i]) == 0;

	return link;
}

/* Add the link @index to @t.  A link that has since been deleted is skipped. */
static int cache_link(struct nl *nl, struct tables *t, int index, struct err *e)
{
	struct underlay_link link;
	struct link kernel_link;
	int r;

	if (index == 0 || underlay_find_link(t, index))
		return 0;
	r = link_get_by_index(nl, index, &kernel_link, e);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	link = underlay_link_from_netlink(&kernel_link);
	underlay_cache_append(&t->links, &link, sizeof(link));

	return 0;
}

static int cache_address(const struct addr *addr, void *data)
{
	struct tables *t = data;

	if (!ip_is_link_local(&addr->net.addr))
		underlay_cache_append(&t->addrs, addr, sizeof(*addr));

	return 0;
}

static int cache_route(const struct route *route, void *data)
{
	struct tables *t = data;

	if (route->dst.len == 0 || route->mtu)
		underlay_cache_append(&t->routes, route, sizeof(*route));

	return 0;
}

/* After an error the previous tables stay. */
static int refresh_underlay_cache(struct underlay *u, struct err *e)
{
	struct tables t = { 0 };
	int r = addr_each(u->nl, 0, cache_address, &t, e);

	if (r == 0)
		r = route_each(u->nl, 0, cache_route, &t, e);
	/* Fetch only links with addresses or routes: there may be thousands of container veths. */
	EACH(struct addr, addr, t.addrs)
	if (r == 0)
		r = cache_link(u->nl, &t, addr->ifindex, e);
	EACH(struct route, route, t.routes)
	if (r == 0)
		r = cache_link(u->nl, &t, route->ifindex, e);
	if (r < 0) {
		underlay_cache_clear(&t);
		return r;
	}
	underlay_cache_clear(&u->cache);
	u->cache = t;

	return 0;
}

/* ---- interfaces and next hops ---------------------------------------------------------------- */

const char *underlay_get_ifname(struct underlay *u, int ifindex)
{
	const struct underlay_link *link;

	(void)cache_link(u->nl, &u->cache, ifindex, NULL);
	link = underlay_find_link(&u->cache, ifindex);

	return link ? link->name : NULL;
}

struct ip_addr underlay_find_link_address(const struct underlay *u, int ifindex,
					  const struct ip_addr *preferred)
{
	struct ip_addr ip = { 0 };

	if (underlay_find_ifindex(u, preferred) == ifindex)
		return *preferred;
	(void)first_stable_address_of_link(u, ifindex, preferred->family, &ip);

	return ip;
}

bool underlay_has_left_subnet(const struct underlay *u, const char *ifname,
			      const struct ip_addr *old_ip)
{
	bool has_other = false;

	EACH(struct addr, addr, u->cache.addrs)
	{
		const struct underlay_link *link = underlay_find_link(&u->cache, addr->ifindex);

		if (!link || addr->net.addr.family != old_ip->family ||
		    strcmp(link->name, ifname) != 0)
			continue;
		if (ip_net_contains(&addr->net, old_ip))
			return false;
		has_other = true;
	}

	return has_other;
}

size_t underlay_list_next_hops(struct underlay *u, const struct ip_addr *from,
			       const struct ip_addr *to, size_t max, struct underlay_hop *ret)
{
	const struct list hops = list_next_hops(u, from, to);
	size_t n = 0;

	EACH(struct route, hop, hops)
	{
		const char *ifname = underlay_get_ifname(u, hop->ifindex);
		bool known = false;

		for (size_t i = 0; i < n; i++)
			known = known || ret[i].ifindex == hop->ifindex;
		if (!ifname || known || n == max)
			continue;
		ret[n] = (struct underlay_hop){ hop->dst, hop->gw, hop->ifindex, "" };
		memcpy(ret[n++].ifname, ifname, IFNAMSIZ);
	}
	free(hops.items);

	return n;
}

/* ---- the routes to members ------------------------------------------------------------------- */

/* Look up the route from the own address to @to. */
static struct member_route find_member_route(struct underlay *u, const struct ip_addr *to)
{
	const struct list hops = list_next_hops(u, &u->own_ip, to);
	struct member_route route = { .member_ip = *to };
	struct udp_path path;

	EACH(struct route, hop, hops)
	{
		const struct underlay_link *link;

		(void)cache_link(u->nl, &u->cache, hop->ifindex, NULL);
		link = underlay_find_link(&u->cache, hop->ifindex);
		/* An overlay's MTU derives from this result, and would lower it again and again. */
		if (link && !link->is_data_plane_device)
			route.mtu = min_mtu(route.mtu, min_mtu(link->mtu, hop->mtu));
		route.ifindex = route.ifindex ?: hop->ifindex;
		route.prefix_len = hop->dst.len;
		route.bypasses_own_address |= hop->ifindex != underlay_find_ifindex(u, &u->own_ip);
	}
	free(hops.items);
	route.bypasses_own_address |= udp_path_find(NULL, to, DISCARD_PORT, &path) == 0 &&
				      !ip_equal(&path.source, &u->own_ip);

	return route;
}

/* Adopt the present route to the member if it counts.  @is_up: the member is known to be there */
static void update_member_route(struct underlay *u, struct member_route *m, bool is_up)
{
	const struct member_route current = find_member_route(u, &m->member_ip);

	m->has_unconfirmed_change = current.mtu > 0;
	if (current.mtu > 0 &&
	    (is_up || (current.ifindex == m->ifindex && current.prefix_len >= m->prefix_len)))
		*m = current;
}

/* Derive the own address's MTU from the members' routes.  Return: whether it has changed. */
static bool update_own_mtu(struct underlay *u)
{
	const struct underlay_link *link =
		underlay_find_link(&u->cache, underlay_find_ifindex(u, &u->own_ip));
	const uint32_t old_mtu = u->own_mtu;
	struct ip_addr other;
	uint32_t mtu = 0;

	u->has_route_bypassing_own_ip = false;
	EACH(struct member_route, member, u->member_routes)
	{
		mtu = min_mtu(mtu, member->mtu);
		u->has_route_bypassing_own_ip |= link && member->bypasses_own_address;
	}
	/* An outage must not raise the MTU: all containers of the cluster would follow twice. */
	if (!mtu && u->member_routes.count > 0)
		mtu = old_mtu;
	if (link)
		u->own_mtu = mtu ? min_mtu(mtu, link->mtu) : find_default_mtu(u, &u->own_ip);
	else if (!old_mtu && ip_is_set(&u->own_ip) &&
		 underlay_default_source_address(u, u->own_ip.family, &other))
		u->own_mtu = find_default_mtu(u, &other);

	return u->own_mtu != old_mtu;
}

/* Look up all routes to members again.  Return: as update_own_mtu(). */
static bool refresh_member_routes(struct underlay *u)
{
	struct member_route *members = u->member_routes.items;

	for (size_t i = 0; i < u->member_routes.count; i++)
		update_member_route(u, &members[i], false);

	return update_own_mtu(u);
}

void underlay_set_members(struct underlay *u, const struct ip_addr *own,
			  const struct underlay_member *members, size_t n)
{
	AUTO_FREE struct member_route *old_routes = u->member_routes.items;
	const size_t n_known = ip_equal(own, &u->own_ip) ? u->member_routes.count : 0;
	const uint32_t old_mtu = u->own_mtu;

	u->own_ip = *own;
	u->member_routes = (struct list){ 0 };
	for (size_t i = 0; i < n; i++) {
		struct member_route route = { .member_ip = members[i].ip };
		size_t k = 0;

		/* Most members keep their position. */
		while (k < n_known &&
		       !ip_equal(&old_routes[(i + k) % n_known].member_ip, &route.member_ip))
			k++;
		if (k < n_known)
			route = old_routes[(i + k) % n_known];
		else
			update_member_route(u, &route, !members[i].is_dead_or_unconfirmed);
		underlay_cache_append(&u->member_routes, &route, sizeof(route));
	}
	if (!ip_is_set(own))
		u->own_mtu = 0;
	else if (update_own_mtu(u) && old_mtu)
		underlay_force_change_callbacks(u);
}

void underlay_confirm_member_route(struct underlay *u, const struct ip_addr *from,
				   const struct ip_addr *to)
{
	struct member_route *members = u->member_routes.items;

	for (size_t i = 0; ip_equal(from, &u->own_ip) && i < u->member_routes.count; i++) {
		if (!members[i].has_unconfirmed_change || !ip_equal(&members[i].member_ip, to))
			continue;
		update_member_route(u, &members[i], true);
		if (update_own_mtu(u))
			underlay_force_change_callbacks(u);
	}
}

bool underlay_has_unconfirmed_routes(const struct underlay *u)
{
	EACH(struct member_route, member, u->member_routes)
	if (member->has_unconfirmed_change)
		return true;

	return false;
}

bool underlay_has_indirect_routes(const struct underlay *u)
{
	return u->member_routes.count > 0 && u->has_route_bypassing_own_ip;
}

uint32_t underlay_find_path_mtu(struct underlay *u, const struct ip_addr *to, uint16_t port)
{
	struct udp_path path;

	if (udp_path_find(&u->own_ip, to, port, &path) < 0 || path.mtu >= u->own_mtu)
		return 0;
	/* Compare with the present route, whose change may still be unread. */
	EACH(struct member_route, member, u->member_routes)
	if (ip_equal(&member->member_ip, to) && !member->has_unconfirmed_change &&
	    path.mtu < find_member_route(u, to).mtu)
		return path.mtu;

	return 0;
}

/* ---- changes --------------------------------------------------------------------------------- */

static void schedule_underlay_refresh(struct underlay *u)
{
	if (ev_is_active(&u->refresh_timer))
		return;
	ev_timer_set(&u->refresh_timer, DEBOUNCE_S, 0.);
	ev_timer_start(u->loop, &u->refresh_timer);
}

static void refresh_underlay_and_notify(struct ev_loop *, ev_timer *timer, int)
{
	struct underlay *u = timer->data;

	/* The dump failed, usually because of a concurrent change: retry. */
	if (refresh_underlay_cache(u, NULL) < 0) {
		schedule_underlay_refresh(u);
		return;
	}
	(void)refresh_member_routes(u);
	for (size_t i = 0; i < u->n_change_callbacks; i++)
		u->change_callbacks[i].fn(u->change_callbacks[i].ctx);
	if (u->routes_callback.fn)
		u->routes_callback.fn(u->routes_callback.ctx);
}

static void on_member_routes_changed(struct ev_loop *, ev_timer *timer, int)
{
	struct underlay *u = timer->data;

	if (ev_is_active(&u->refresh_timer))
		return;
	if (refresh_member_routes(u))
		schedule_underlay_refresh(u);
	if (u->routes_callback.fn)
		u->routes_callback.fn(u->routes_callback.ctx);
}

void underlay_set_routes_callback(struct underlay *u, void (*fn)(void *ctx), void *ctx)
{
	u->routes_callback = (struct listener){ fn, ctx };
}

void underlay_add_change_callback(struct underlay *u, void (*fn)(void *ctx), void *ctx)
{
	assert(u->n_change_callbacks < LISTENERS);
	u->change_callbacks[u->n_change_callbacks++] = (struct listener){ fn, ctx };
}

void underlay_force_change_callbacks(struct underlay *u)
{
	schedule_underlay_refresh(u);
}

/* Default routes, and routes with an MTU. */
static bool route_event_is_relevant(const struct nlmsghdr *nlh)
{
	const struct rtmsg *rtm = mnl_nlmsg_get_payload(nlh);
	const struct nlattr *attr;

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*rtm) || rtm->rtm_type != RTN_UNICAST ||
	    rtm->rtm_flags & RTM_F_CLONED)
		return false;
	mnl_attr_for_each(attr, nlh, sizeof(*rtm))
		if (mnl_attr_get_type(attr) == RTA_METRICS)
			return true;

	return rtm->rtm_dst_len == 0;
}

/* Filter out the bulk of link events: container veths, and carrier changes of bridges. */
static bool link_event_is_relevant(const struct underlay *u, const struct nlmsghdr *nlh)
{
	const struct ifinfomsg *ifi = mnl_nlmsg_get_payload(nlh);
	const struct underlay_link *cached;
	struct underlay_link current;
	struct link kernel_link;

	/* Skip AF_BRIDGE events, which are about bridge ports. */
	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*ifi) || ifi->ifi_family != AF_UNSPEC)
		return false;
	cached = underlay_find_link(&u->cache, ifi->ifi_index);
	if (!cached || nlh->nlmsg_type == RTM_DELLINK || !link_parse_message(nlh, &kernel_link))
		return cached != NULL;
	current = underlay_link_from_netlink(&kernel_link);

	return cached->flags != current.flags || cached->mtu != current.mtu ||
	       cached->is_data_plane_device != current.is_data_plane_device ||
	       strcmp(cached->name, current.name) != 0;
}

static bool netlink_event_is_relevant(const struct underlay *u, const struct nlmsghdr *nlh)
{
	const struct ifaddrmsg *ifa = mnl_nlmsg_get_payload(nlh);

	switch (nlh->nlmsg_type) {
	case RTM_NEWLINK:
	case RTM_DELLINK:
		return link_event_is_relevant(u, nlh);
	case RTM_NEWADDR:
	case RTM_DELADDR:
		/* Ignore link-local addresses: every container veth has one. */
		return mnl_nlmsg_get_payload_len(nlh) >= sizeof(*ifa) &&
		       ifa->ifa_scope != RT_SCOPE_LINK;
	case RTM_NEWROUTE:
	case RTM_DELROUTE:
		return route_event_is_relevant(nlh);
	default:
		return false;
	}
}

/* Whether a link event is about an uplink.  Without a carrier, the kernel may skip its routes. */
static bool is_uplink_event(const struct underlay *u, const struct nlmsghdr *nlh)
{
	const struct ifinfomsg *ifi = mnl_nlmsg_get_payload(nlh);

	return mnl_nlmsg_get_payload_len(nlh) >= sizeof(*ifi) &&
	       is_underlay_link(underlay_find_link(&u->cache, ifi->ifi_index));
}

/* Whether the event is about a policy rule, an uplink, or a route that covers a member. */
static bool event_affects_member_routes(const struct underlay *u, const struct nlmsghdr *nlh)
{
	const struct rtmsg *rtm = mnl_nlmsg_get_payload(nlh);
	const struct nlattr *attr;
	struct ip_net dst;

	if (nlh->nlmsg_type == RTM_NEWRULE || nlh->nlmsg_type == RTM_DELRULE)
		return u->member_routes.count > 0;
	if (nlh->nlmsg_type == RTM_NEWLINK)
		return u->member_routes.count > 0 && is_uplink_event(u, nlh);
	if ((nlh->nlmsg_type != RTM_NEWROUTE && nlh->nlmsg_type != RTM_DELROUTE) ||
	    mnl_nlmsg_get_payload_len(nlh) < sizeof(*rtm) || rtm->rtm_family != u->own_ip.family)
		return false;
	dst = (struct ip_net){ .addr.family = rtm->rtm_family, .len = rtm->rtm_dst_len };
	mnl_attr_for_each(attr, nlh, sizeof(*rtm))
		if (mnl_attr_get_type(attr) == RTA_DST &&
		    mnl_attr_get_payload_len(attr) == ip_size(dst.addr.family))
			memcpy(dst.addr.bytes, mnl_attr_get_payload(attr),
			       ip_size(dst.addr.family));
	EACH(struct member_route, member, u->member_routes)
	if (ip_net_contains(&dst, &member->member_ip))
		return true;

	return false;
}

static void handle_netlink_event(const struct nlmsghdr *nlh, void *data)
{
	struct underlay *u = data;

	if (ev_is_active(&u->refresh_timer))
		return;
	if (netlink_event_is_relevant(u, nlh)) {
		schedule_underlay_refresh(u);
	} else if (!ev_is_active(&u->routes_timer) && event_affects_member_routes(u, nlh)) {
		ev_timer_set(&u->routes_timer, DEBOUNCE_S, 0.);
		ev_timer_start(u->loop, &u->routes_timer);
	}
}

static void on_netlink_readable(struct ev_loop *, ev_io *io, int)
{
	if (nl_drain_events(io->fd, handle_netlink_event, io->data) < 0)
		schedule_underlay_refresh(io->data);
}

/* ---- start and end ------------------------------------------------------- */

static int subscribe_to_rtnetlink(struct underlay *u, struct err *e)
{
	const unsigned int groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR |
				    RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_RULE |
				    1U << (RTNLGRP_IPV6_RULE - 1);
	const int fd = nl_subscribe(NETLINK_ROUTE, groups);

	if (fd < 0)
		return err_sys(e, -fd, "subscribe to netlink events");
	ev_io_init(&u->io, on_netlink_readable, fd, EV_READ);
	u->io.data = u;
	ev_io_start(u->loop, &u->io);

	return 0;
}

void underlay_monitor_free(struct underlay *u)
{
	if (!u)
		return;
	if (ev_is_active(&u->io)) {
		ev_io_stop(u->loop, &u->io);
		close(u->io.fd);
	}
	ev_timer_stop(u->loop, &u->refresh_timer);
	ev_timer_stop(u->loop, &u->routes_timer);
	free(u->member_routes.items);
	nl_close(u->nl);
	underlay_cache_clear(&u->cache);
	free(u);
}

static void underlay_monitor_freep(struct underlay **u)
{
	underlay_monitor_free(*u);
}

int underlay_monitor_new(struct ev_loop *loop, struct underlay **ret, struct err *e)
{
	AUTO(underlay_monitor_freep) struct underlay *u = xcalloc(1, sizeof(*u));
	int r;

	u->loop = loop;
	ev_timer_init(&u->refresh_timer, refresh_underlay_and_notify, DEBOUNCE_S, 0.);
	ev_timer_init(&u->routes_timer, on_member_routes_changed, DEBOUNCE_S, 0.);
	u->refresh_timer.data = u->routes_timer.data = u;
	/* Subscribe before the dump, so that no change is missed. */
	r = subscribe_to_rtnetlink(u, e);
	if (r == 0)
		r = nl_open(NETLINK_ROUTE, &u->nl, e);
	if (r == 0) {
		/* Retry if a concurrent change interrupts the dump. */
		r = -EINTR;
		for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++)
			r = refresh_underlay_cache(u, e);
	}
	if (r < 0)
		return r;
	*ret = MOVE_PTR(u);

	return 0;
}
