/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ipv6-port-relay - published ports that heddle-ports keeps closed over IPv6, see doctor.h */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>

#include "cli/doctor/doctor.h"
#include "host/why/address-owner.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/coexist/forward-drop-search.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/kernel/addr.h"

/* An address with which the host reaches the Internet or its site, and is reached.  @ret: unset: none */
static int find_host_address(struct doctor *d, uint8_t family, struct ip_addr *ret, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	int r = addr_list_all(d->route_nl, 0, &all, e);

	*ret = (struct ip_addr){ 0 };
	for (size_t i = 0; i < all.count; i++) {
		const struct ip_addr *ip = &all.list[i].net.addr;
		char ifname[IF_NAMESIZE];

		if (ip->family == family && all.list[i].scope == RT_SCOPE_UNIVERSE &&
		    !addr_is_anycast(&all.list[i]) &&
		    if_indextoname((unsigned int)all.list[i].ifindex, ifname) &&
		    is_address_for_visitors(&d->store, ip, ifname) &&
		    (family == AF_INET6 || !is_on_container_bridge(&d->store, ip)))
			*ret = *ip;
	}

	return r;
}

/*
 * Return: the first port of @ep that a forward rule would close to IPv6 clients, or 0.  @is_unrelayed: instead, one
 * that is closed to them because the network does not ask for the relay.
 */
static uint16_t find_closed_ipv6_port(struct doctor *d, const struct inventory_endpoint *ep,
				      const struct ip_addr *host_ipv6, bool is_unrelayed)
{
	size_t n = 0;
	AUTO_FREE struct port_mapping *ports = inventory_published_ports(ep, &n);

	for (size_t i = 0; i < n; i++) {
		struct relay_client client = { .proto = ports[i].proto,
					       .dst = ip_is_unspecified(&ports[i].host_ip)
							      ? *host_ipv6
							      : ports[i].host_ip,
					       .published_port = ports[i].host_port,
					       .is_from_outside_host = true };
		struct relay_target target;
		int r;

		if (ports[i].host_ip.family != AF_INET6 || ip_is_loopback(&ports[i].host_ip))
			continue;
		/* The ports of one container are alike, and may be thousands. */
		r = relay_find_container_target(d->nft, d->route_nl, &client, true, &target);
		if (is_unrelayed && r != -EACCES)
			return 0;
		client.assumes_relay_auto = is_unrelayed;
		if (is_unrelayed)
			r = relay_find_container_target(d->nft, d->route_nl, &client, true,
							&target);

		return r == -EPERM && target.ip.family == AF_INET ? client.published_port : 0;
	}

	return 0;
}

int doctor_check_ipv6_port_relay(struct doctor *d, struct err *e)
{
	char chain[FORWARD_FILTER_STRLEN];
	struct ip_addr host_ipv4, host_ipv6;
	int r = find_host_address(d, AF_INET6, &host_ipv6, e);

	if (r >= 0)
		r = find_host_address(d, AF_INET, &host_ipv4, e);
	if (r < 0 || !ip_is_set(&host_ipv6) || !d->nft)
		return r;
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		uint16_t port;

		if (ep->state != INVENTORY_ALIVE)
			continue;
		if (!ip_is_set(&host_ipv4) && find_closed_ipv6_port(d, ep, &host_ipv6, true))
			doctor_report(d, CAUSE_HOST_WITHOUT_IPV4, ep->network);
		port = find_closed_ipv6_port(d, ep, &host_ipv6, false);
		if (port == 0)
			continue;
		/* The rules are searched only if some rule could close a port. */
		r = forward_filter_find_drop(d->nft, chain, e);
		if (r <= 0)
			return r;
		doctor_report(d, CAUSE_RELAY_CLOSED, chain, cause_arg_int(port), ep->display_name);
		break;
	}

	return 0;
}
