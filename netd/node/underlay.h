/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * underlay - a cached view of the host's links, addresses and routes
 *
 * Results are hints: they come from netlink dumps that are repeated shortly after the kernel
 * reports a change.
 *
 * Address selection ignores heddle's and Docker's interfaces and bridges, loopback interfaces, and
 * interfaces that are down.
 */
#ifndef NETD_UNDERLAY_H
#define NETD_UNDERLAY_H

#include <net/if.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct ev_loop;
struct underlay;

/* Name prefix of overlay bridges, which are not part of the underlay. */
#define PLANE_BRIDGE_PREFIX "hb-"
/* Local networks use that prefix too; only the devices of overlays have an alias that starts so. */
#define PLANE_ALIAS_PREFIX "heddle overlay "

/* Return: 0; the errno of a netlink socket. */
int underlay_monitor_new(struct ev_loop *loop, struct underlay **ret, struct err *e);
void underlay_monitor_free(struct underlay *u); /* @u may be NULL */

/**
 * underlay_default_source_address() - this host's address for other hosts
 * @family:	AF_INET, AF_INET6, or 0: IPv4 if there is one
 * @ret:	of the best default route's interface: its preferred source, or its first address
 *		that is not link-local, deprecated or temporary.  Without a default route the same
 *		of the first interface that has an address
 *
 * Return: whether there is one.
 */
bool underlay_default_source_address(const struct underlay *u, uint8_t family, struct ip_addr *ret);

/* An uplink: an interface with an IPv4 default route. */
struct underlay_uplink {
	struct ip_addr local_ip, router; /* this host's address, and the gateway */
	int ifindex;
};

/* List up to @max uplinks, the best first.  Return: their number. */
size_t underlay_list_uplinks(const struct underlay *u, size_t max, struct underlay_uplink *ret);

/* Whether the local address @ip is on a tunnel interface, such as a VPN's. */
bool underlay_address_is_on_vpn(const struct underlay *u, const struct ip_addr *ip);

/*
 * underlay_list_addresses() - this host's addresses at which another one might reach it
 *
 * Those of the default routes' interfaces come first.  Return: their number, @max at most.
 */
size_t underlay_list_addresses(const struct underlay *u, size_t max, struct ip_addr *ret);

/* Whether @ip is on one of this host's overlay bridges, and so unreachable from outside. */
bool underlay_is_overlay_address(const struct underlay *u, const struct ip_addr *ip);

/* Return the index of the interface that has @ip, or 0. */
int underlay_find_ifindex(const struct underlay *u, const struct ip_addr *ip);

/* Whether @ip is a deprecated or temporary IPv6 address of this host. */
bool underlay_is_expiring_address(const struct underlay *u, const struct ip_addr *ip);

/* Whether @ip is routed on the internet, judged by its prefix. */
bool underlay_is_public_address(const struct ip_addr *ip);

/**
 * underlay_is_return_path() - whether an answer from @remote to @local may arrive on @ifindex
 *
 * It may on an interface of the route to @remote, and on another one if neither has a public
 * address of that family: otherwise one direction would cross the internet.  On a bridge of
 * heddle's it may only if the route's gateway is there: a container that is a VPN router.  This asks
 * the kernel for the route.
 */
bool underlay_is_return_path(const struct underlay *u, const struct ip_addr *local,
			     const struct ip_addr *remote, int ifindex);

/* Return the name of an interface, borrowed until the next call of this module; NULL: it is gone. */
const char *underlay_get_ifname(struct underlay *u, int ifindex);

/* Return @preferred if the interface has it, or else its first stable address of that family, or none. */
struct ip_addr underlay_find_link_address(const struct underlay *u, int ifindex,
					  const struct ip_addr *preferred);

/*
 * Whether the interface has addresses of the family of @old_ip, but none whose subnet contains
 * @old_ip.
 */
bool underlay_has_left_subnet(const struct underlay *u, const char *ifname,
			      const struct ip_addr *old_ip);

/* A next hop of a route. */
struct underlay_hop {
	struct ip_net dst;
	struct ip_addr gw; /* unset: on the link */
	int ifindex;
	char ifname[IFNAMSIZ];
};

/* List up to @max next hops from @from to @to, one for each interface.  Return: their number. */
size_t underlay_list_next_hops(struct underlay *u, const struct ip_addr *from,
			       const struct ip_addr *to, size_t max, struct underlay_hop *ret);

/**
 * underlay_mtu() - the largest packet that may leave from that address, in bytes
 *
 * That is the MTU of the interface that has it, or a smaller one of a route to a member
 * (underlay_set_members()).  Without members, the interface's default routes count instead.
 *
 * Return: the MTU; 0: no interface has the address.  The node's own address keeps its last MTU
 * while the host lacks it, or has no route to any member.
 */
uint32_t underlay_mtu(const struct underlay *u, const struct ip_addr *ip);

struct underlay_member {
	struct ip_addr ip;
	bool is_dead_or_unconfirmed; /* it is dead, or has not answered by its present route */
};

/**
 * underlay_set_members() - name the destinations whose routes limit the MTU
 * @own:	the node's advertised address; unset: it has none
 * @members:	@n of them; copied
 *
 * underlay_mtu() follows at once.  If its result changes, the change callbacks are scheduled.
 *
 * A routing daemon withdraws the route to a host that is off, and the default route takes its place.
 * So a wider route, one by another interface, and the first one of a member that may be off count
 * only after underlay_confirm_member_route().  Until then the member keeps its last MTU, if any.
 */
void underlay_set_members(struct underlay *u, const struct ip_addr *own,
			  const struct underlay_member *members, size_t n);
/* The member at @to has answered a probe from the local address @from. */
void underlay_confirm_member_route(struct underlay *u, const struct ip_addr *from,
				   const struct ip_addr *to);
bool underlay_has_unconfirmed_routes(const struct underlay *u);

/* Whether a route to a member prefers another source than the own address, or avoids its interface. */
bool underlay_has_indirect_routes(const struct underlay *u);

/*
 * Ask the kernel for the path MTU to UDP port @port of the member at @to, which IPsec or an ICMP error
 * may have lowered.  Return: bytes; 0 unless it is below underlay_mtu().
 */
uint32_t underlay_find_path_mtu(struct underlay *u, const struct ip_addr *to, uint16_t port);

/* A directly connected subnet, or a single address on it. */
struct underlay_lan {
	struct ip_net net;		   /* without host bits */
	struct ip_addr host_or_gateway_ip; /* this host's address on it, or a gateway's */
	char ifname[IFNAMSIZ];
};

/**
 * underlay_list_lan_subnets() - the subnets that this host reaches without a router, and its routers
 *
 * heddle's own bridges and tunnels are excluded.  For an IPv4 prefix shorter than /12, which is
 * too large to avoid, only the host's own address is listed.
 *
 * Return: their number, @max at most.
 */
size_t underlay_list_lan_subnets(const struct underlay *u, size_t max, struct underlay_lan *ret);

/* Likewise for the subnets on the bridges of heddle's local networks. */
size_t underlay_list_bridge_subnets(const struct underlay *u, size_t max, struct underlay_lan *ret);

/*
 * Call @fn from the loop when a result may have changed.  At most four callbacks; none is removed.
 */
void underlay_add_change_callback(struct underlay *u, void (*fn)(void *ctx), void *ctx);
/* Call @fn after those callbacks, and also when only a route to a member may have changed. */
void underlay_set_routes_callback(struct underlay *u, void (*fn)(void *ctx), void *ctx);
/* Schedule the change callbacks even though nothing has changed. */
void underlay_force_change_callbacks(struct underlay *u);

#endif
