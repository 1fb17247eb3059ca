/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-address - see target-address.h */
#include "host/why/target-address.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/host-port.h"
#include "host/why/probe.h"
#include "host/why/route.h"
#include "host/why/service-vip.h"
#include "host/why/subnet-overlap.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/docker/dockerd-client.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

/* Creates the simulated client, with the given address or one in the target's subnet. */
static bool open_simulated_client(struct why *w)
{
	struct err e = { 0 };

	if (ip_is_set(&w->outside.ip) && w->outside.ip.family != w->ip.family)
		return why_blame(w, CAUSE_NO_FAMILY, ip_family_name(w->ip.family));
	if (!ip_is_set(&w->outside.ip))
		w->outside.ip = pick_lan_neighbour_ip(&w->ip);
	if (!ip_is_loopback(&w->ip) && diagnose_lan_overlap(w, &w->outside.ip))
		return true;
	if (simulated_host_create(w, &w->outside.ip, &e) < 0)
		return why_set_cause_unknown(w, e.msg);
	w->client.netns = fcntl(w->outside.netns, F_DUPFD_CLOEXEC, 3);

	return false;
}

/* The target may be the address of a Docker container's spare interface (drivers/docker/sandbox.h). */
static bool diagnose_spare_address(struct why *w)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	AUTO(nl_closep) struct nl *inside = NULL;
	struct link link;

	/* The container itself reaches it, as any of its addresses. */
	if (!netns_same(w->client.netns, w->server.netns) &&
	    netns_nl_open(w->server.netns, NETLINK_ROUTE, &inside, NULL) == 0)
		(void)addr_list_all(inside, 0, &addrs, NULL);
	for (size_t i = 0; i < addrs.n; i++)
		if (ip_equal(&addrs.list[i].net.addr, &w->ip) &&
		    link_get_by_index(inside, addrs.list[i].index, &link, NULL) == 0 &&
		    strcmp(link.alias, DOCKER_SPARE_ALIAS) == 0)
			return why_blame(w, CAUSE_SPARE_ADDRESS);

	return false;
}

bool diagnose_target_address(struct why *w)
{
	AUTO(nl_closep) struct nl *inside = NULL, *nl = NULL;
	const struct inventory_endpoint *ep;
	const struct network *net;
	char text[IP_NET_STRLEN];
	const char *subnet;
	struct link lo;
	size_t at = 0;

	if (w->from_outside && open_simulated_client(w))
		return true;
	if (w->is_service) {
		why_select_service_task(w);
		return false;
	}
	if (w->client.is_container && ip_is_loopback(&w->ip)) {
		w->server = w->client;
		w->server.netns = fcntl(w->client.netns, F_DUPFD_CLOEXEC, 3);
		return netns_nl_open(w->client.netns, NETLINK_ROUTE, &inside, NULL) == 0 &&
		       link_get(inside, "lo", &lo, NULL) == 0 && !(lo.flags & IFF_UP) &&
		       why_blame(w, CAUSE_LO_DOWN);
	}
	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	    (ip_is_loopback(&w->ip) || route_is_local_address(nl, &w->ip, NULL) > 0))
		return !w->port ? why_blame(w, CAUSE_NO_PORT)
				: diagnose_lan_overlap(w, &w->ip) || diagnose_macvlan_to_host(w) ||
					  diagnose_host_port(w) || diagnose_macvlan_to_port(w);
	if (find_container_by_ip(w, &w->ip, &w->server))
		return diagnose_spare_address(w) || diagnose_host_to_macvlan(w);
	snprintf(w->server.name, sizeof(w->server.name), "%.127s", w->host);
	if (!w->port)
		return why_blame(w, CAUSE_NO_PORT);

	if (diagnose_lan_overlap(w, &w->ip))
		return true;

	/* An address of one of our subnets that no container has. */
	net = find_network_by_ip(w, &w->ip);
	if (!net || net->scope != NETWORK_LOCAL || !network_is_bridge(net) ||
	    !inventory_find_live_endpoint(&w->inventory, net->name) ||
	    route_find_connected_link(nl, &w->ip, NULL) <= 0)
		return false;
	subnet = ip_net_str(&network_find_subnet(net, &w->ip)->subnet, text);
	while ((ep = next_container_attachment(w, w->client.name, &at)))
		if (strcmp(ep->network, net->name) == 0)
			return why_blame(w, CAUSE_ADDRESS_FREE, net->name, subnet);

	return why_blame(w, CAUSE_SUBNET_OF_LAN, net->name, subnet);
}
