/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan-gateway - see lan-gateway.h */
#include "plugins/common/lan-gateway.h"

#include <net/if.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/cni/result.h"
#include "lib/kernel/link.h"
#include "lib/kernel/route.h"

#define LAN_PREFIX_LEN_MIN 8 /* a shorter prefix is a default route, such as a VPN's 0.0.0.0/1 */

struct lan_search {
	const struct ip_addr *gateway;
	int link_index; /* for an IPv6 link-local gateway, the only link that counts; else 0 */
	int lan_index;	/* the result; 0: none */
};

static int match_lan_route(const struct route *route, void *data)
{
	struct lan_search *s = data;
	const bool is_router = ip_equal(&route->gw, s->gateway);
	const bool is_on_link = !ip_is_set(&route->gw) && route->dst.len >= LAN_PREFIX_LEN_MIN;

	if (s->link_index ? is_router && route->ifindex == s->link_index : is_router || is_on_link)
		s->lan_index = route->ifindex;

	return 0;
}

/* Returns the index of the interface on which @gateway is a neighbour's address, or 0. */
static int find_lan(struct nl *host_nl, const struct link *link, const struct ip_addr *gateway)
{
	/* An address that only a default route matches. */
	static const struct ip_addr ipv6_internet = { .family = AF_INET6, .bytes = { 0x20 } };
	struct lan_search s = { .gateway = gateway };
	const struct ip_addr *to = gateway;

	if (gateway->family == AF_INET6 && ip_is_link_local(gateway)) {
		s.link_index = link->index;
		to = &ipv6_internet;
	}
	(void)route_each_match(host_nl, NULL, to, match_lan_route, &s, NULL);

	return s.lan_index;
}

void lan_gateway_warn(struct nl *host_nl, const char *plugin, const struct link *link,
		      const struct cni_ip *ip)
{
	char gateway[IP_STRLEN], lan[IF_NAMESIZE];
	int lan_index;

	if (ip_net_contains(&ip->address, &ip->gateway))
		return;
	lan_index = find_lan(host_nl, link, &ip->gateway);
	if (lan_index <= 0 || !if_indextoname((unsigned int)lan_index, lan))
		return;

	fprintf(stderr,
		"%s: the gateway %s is an address of the LAN on %s: the host takes it for %s, and "
		"then cannot reach the machine that has it; choose a gateway in the containers' "
		"subnet, stop them, and then delete that address if it is still on %s\n",
		plugin, ip_str(&ip->gateway, gateway), lan, link->name, link->name);
}
