/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe-peers - see probe-peers.h */
#include "cli/doctor/probe-peers.h"

#include <ifaddrs.h>
#include <netinet/in.h>

#include "cli/doctor/doctor.h"
#include "host/why/probe.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "host/why/route.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/route.h"
#include "lib/kernel/tunnel-ifname.h"
#include "lib/network/allow-options.h"
#include "lib/network/network.h"

/* Whether @ip is a routable unicast address of @family that is on no container network. */
static bool is_outside_address(const struct doctor *d, const struct ip_addr *ip, uint8_t family)
{
	if (ip->family != family || allow_get_scope(ip) == ALLOW_SCOPE_SPECIAL)
		return false;
	for (size_t i = 0; i < d->store.n_networks; i++)
		if (network_is_bridge(&d->store.networks[i]) &&
		    network_find_subnet(&d->store.networks[i], ip))
			return false;

	return true;
}

struct ip_addr peers_find_host_address(const struct doctor *d, uint8_t family)
{
	const struct ip_addr outside = simulated_host_ip(family);
	struct ip_addr found = { 0 };
	struct ifaddrs *all = NULL;

	if (find_uplink_address(family, &found) ||
	    why_find_source_address(&outside, TRIAL_PORT, &found, NULL) == 0 ||
	    getifaddrs(&all) < 0)
		return found;
	for (const struct ifaddrs *a = all; a && !ip_is_set(&found); a = a->ifa_next) {
		const struct ip_addr ip = ip_from_sockaddr(a->ifa_addr, NULL);

		if (is_outside_address(d, &ip, family) && !is_heddle_tunnel_ifname(a->ifa_name))
			found = ip;
	}
	freeifaddrs(all);

	return found;
}

/* Return: the address of another machine in @cidr; unset if none is found. */
static struct ip_addr pick_in_cidr(const struct doctor *d, const struct ip_net *cidr,
				   uint8_t family)
{
	struct ip_addr ip = ip_net_last(cidr);

	if (cidr->len + 1 < ip_bits(ip.family))
		(void)ip_prev(&ip);
	if (!is_outside_address(d, &ip, family) ||
	    route_is_local_address(d->route_nl, &ip, NULL) > 0)
		return (struct ip_addr){ 0 };

	return ip;
}

/* Return: the address that @entry of an egress list most likely permits; or an unset one. */
static struct ip_addr pick_destination(const struct doctor *d, const struct allow_entry *entry,
				       uint8_t family)
{
	struct ip_addr host;

	if (entry->kind == ALLOW_CIDR && entry->cidr.len > 0)
		return pick_in_cidr(d, &entry->cidr, family);
	if (entry->kind != ALLOW_LAN)
		return simulated_host_ip(family);
	host = peers_find_host_address(d, family);

	return ip_is_set(&host) ? pick_lan_neighbour_ip(&host) : host;
}

bool peers_find_destination(const struct doctor *d, const struct network *net, uint8_t family,
			    struct allow_flow *ret)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &list);
	if (!list.restricts_traffic) {
		*ret = (struct allow_flow){ simulated_host_ip(family), IPPROTO_TCP, TRIAL_PORT };
		return true;
	}
	for (size_t i = 0; i < list.count; i++) {
		const struct allow_entry *entry = &list.entries[i];
		struct allow_flow flow = {
			.peer = pick_destination(d, entry, family),
			.protocol = entry->protocol == IPPROTO_UDP ? IPPROTO_UDP : IPPROTO_TCP,
			.port = entry->first_port ?: TRIAL_PORT,
		};

		if (!ip_is_set(&flow.peer))
			continue;
		allow_flow_locate(d->route_nl, &flow, false);
		if (*flow.peer_side_ifname && !flow.is_peer_on_container_net &&
		    allow_list_permits(&list, &flow)) {
			*ret = flow;
			return true;
		}
	}

	return false;
}

static bool is_client_permitted(const struct allow_list *list, const struct ip_addr *client,
				const struct port_mapping *port)
{
	const struct allow_flow flow = { *client, port->proto, port->host_port };

	return ip_is_set(client) && allow_list_permits(list, &flow);
}

size_t peers_list_clients(const struct doctor *d, const struct network *net,
			  const struct ip_addr *host, const struct port_mapping *port,
			  struct ip_addr ret[PEERS_MAX_CLIENTS])
{
	struct ip_addr defaults[] = { pick_lan_neighbour_ip(host),
				      simulated_host_ip(host->family) };
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	size_t n = 0;

	(void)ip_next(&defaults[1]); /* simulated_host_ip() itself would get a route of its own */
	if (net)
		allow_conf_get_list(net->conflist, ALLOW_INGRESS, &list);
	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		if (is_client_permitted(&list, &defaults[i], port))
			ret[n++] = defaults[i];
	for (size_t i = 0; i < list.count && n < PEERS_MAX_CLIENTS; i++) {
		if (list.entries[i].kind != ALLOW_CIDR)
			continue;
		ret[n] = pick_in_cidr(d, &list.entries[i].cidr, host->family);
		if (is_client_permitted(&list, &ret[n], port))
			n++;
	}

	return n;
}
