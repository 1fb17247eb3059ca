/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-address - see target-address.h */
#include "host/why/target-address.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "host/engines/engine.h"
#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/external-client.h"
#include "host/why/host-port.h"
#include "host/why/route.h"
#include "host/why/service-vip.h"
#include "host/why/subnet-overlap.h"
#include "host/why/target-listeners.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/docker/dockerd-client.h"
#include "lib/interface/dad.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

/* The target may be the address of a Docker container's spare interface (drivers/docker/sandbox.h). */
static bool diagnose_spare_address(struct why *w)
{
	struct link link;

	/* The container itself reaches it, as any of its addresses. */
	return !netns_same(w->client.netns, w->server.netns) &&
	       find_link_with_address(w->server.netns, &w->target_ip, &link) &&
	       strcmp(link.alias, DOCKER_SPARE_ALIAS) == 0 && why_blame(w, CAUSE_SPARE_ADDRESS);
}

/*
 * An external client of a published port has an address of the server's overlay.  On a bridge, such a
 * client may be a machine that shares the bridge.
 */
static bool diagnose_client_in_subnet(struct why *w)
{
	const struct ip_addr *client_ip = &w->outside_client.client_ip;
	const struct network *net = find_network_by_ip(w, &w->dnat_ip);
	const struct network_subnet *subnet = net ? network_find_subnet(net, client_ip) : NULL;
	char text[IP_NET_STRLEN];

	/* An internal network's tasks see their host's address instead. */
	if (!subnet || !w->is_client_outside || w->outside_client.is_client_ip_guessed ||
	    !w->is_published_port || why_is_relayed(w) || !network_is_overlay(net) || net->internal)
		return false;
	inventory_add_remote_containers(w);

	return !inventory_get_container_by_ip(w, client_ip) &&
	       (diagnose_failed_netd_request(w) ||
		why_blame(w, CAUSE_CLIENT_IN_SUBNET, net->name, ip_net_str(&subnet->subnet, text)));
}

/* No container has the target's address, but a bridge of an engine's own network takes its packets. */
static bool diagnose_engine_subnet(struct why *w, struct nl *nl)
{
	AUTO(engine_network_list_freep) struct engine_network_list *networks = NULL;
	struct link bridge;
	struct dad_probe arp = { .ifindex = route_find_connected_link(nl, &w->target_ip, NULL),
				 .mac = bridge.mac,
				 .addrs = &w->target_ip,
				 .n_addrs = 1 };
	const char *fix = "create the network again with another subnet";
	struct ip_net subnet;
	bool is_docker;

	/* A bridge with another name may be the LAN's, and on any bridge a machine may answer. */
	if (w->is_caller_unprivileged || arp.ifindex <= 0 ||
	    link_get_by_index(nl, arp.ifindex, &bridge, NULL) < 0 ||
	    !engine_bridge_has_name(BRIDGE_OF_DOCKER | BRIDGE_OF_PODMAN, bridge.name) ||
	    (bridge.flags & IFF_RUNNING && dad_probe_run(&arp, NULL) != 0))
		return false;
	is_docker = engine_bridge_has_name(BRIDGE_OF_DOCKER, bridge.name);
	if (strcmp(bridge.name, DOCKER_DEFAULT_BRIDGE) == 0)
		fix = "choose another subnet with bip in daemon.json, and restart dockerd";
	(void)engine_list_networks(is_docker ? ENGINE_DOCKER : ENGINE_PODMAN, &networks);
	engine_network_foreach(networks, net)
		for (size_t i = 0; i < net->n_subnets; i++)
			if (ip_net_parse(net->subnets[i].subnet, &subnet) == 0 &&
			    ip_net_contains(&subnet, &w->target_ip))
				return why_blame(w, CAUSE_SUBNET_OF_ENGINE, net->name,
						 net->subnets[i].subnet,
						 is_docker ? "Docker" : "Podman", fix);

	return false;
}

bool diagnose_target_address(struct why *w)
{
	AUTO(nl_closep) struct nl *container_nl = NULL, *nl = NULL;
	const struct inventory_endpoint *ep;
	const struct network *net;
	char text[IP_NET_STRLEN];
	const char *subnet;
	struct link lo;
	size_t cursor = 0;

	if (w->is_client_outside && open_simulated_client(w))
		return true;
	if (w->is_target_service && diagnose_service_task(w))
		return true;
	/* A port without a listener is the deeper cause, which shows only for a task of this host. */
	if (w->service.are_all_tasks_starting)
		return diagnose_target_listener(w) ||
		       why_blame(w, CAUSE_TASKS_STARTING, w->service.name);
	if (w->is_target_service)
		return diagnose_client_in_subnet(w);
	if (w->client.is_container && ip_is_loopback(&w->target_ip)) {
		w->server = w->client;
		w->server.netns = fcntl(w->client.netns, F_DUPFD_CLOEXEC, 3);
		return netns_nl_open(w->client.netns, NETLINK_ROUTE, &container_nl, NULL) == 0 &&
		       link_get(container_nl, "lo", &lo, NULL) == 0 && !(lo.flags & IFF_UP) &&
		       why_blame(w, CAUSE_LO_DOWN);
	}
	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	    (ip_is_loopback(&w->target_ip) ||
	     route_is_local_address(nl, &w->target_ip, NULL) > 0)) {
		if (!w->target_port)
			return why_blame(w, CAUSE_NO_PORT);
		return diagnose_lan_overlap(w, &w->target_ip) || diagnose_macvlan_to_host(w) ||
		       diagnose_host_port(w) || diagnose_macvlan_to_port(w) ||
		       diagnose_client_in_subnet(w);
	}
	if (find_container_by_ip(w, &w->target_ip, &w->server))
		return diagnose_spare_address(w) || diagnose_host_to_macvlan(w);
	snprintf(w->server.name, sizeof(w->server.name), "%.127s", w->target_host);
	if (!w->target_port)
		return why_blame(w, CAUSE_NO_PORT);

	if (diagnose_lan_overlap(w, &w->target_ip))
		return true;

	/* An address of one of our subnets that no container has. */
	net = find_network_by_ip(w, &w->target_ip);
	if (!net)
		return diagnose_engine_subnet(w, nl);
	if (net->scope != NETWORK_LOCAL || !network_is_bridge(net) ||
	    !inventory_find_live_endpoint(&w->inventory, net->name) ||
	    route_find_connected_link(nl, &w->target_ip, NULL) <= 0)
		return false;
	subnet = ip_net_str(&network_find_subnet(net, &w->target_ip)->subnet, text);
	while ((ep = next_container_attachment(w, w->client.name, &cursor)))
		if (strcmp(ep->network, net->name) == 0)
			return why_blame(w, CAUSE_ADDRESS_FREE, net->name, subnet);

	return why_blame(w, CAUSE_SUBNET_OF_LAN, net->name, subnet);
}
