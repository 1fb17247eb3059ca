/* SPDX-License-Identifier: GPL-2.0-or-later */
/* client-interfaces - see client-interfaces.h */
#include "host/why/client-interfaces.h"

#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/container-state.h"
#include "host/why/incomplete-attachment.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/docker/dockerd-client.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

bool is_engine_link_kind(const char *kind)
{
	static const char *const kinds[] = { "veth", "macvlan", "ipvlan", "vlan", "netkit", "" };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strcmp(kind, kinds[i]) == 0)
			return true;

	return false;
}

bool diagnose_client_links(struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO_FREE char *caution = NULL;
	const char *down_ifname = NULL;
	int n_links = 0;

	if (!w->client.is_container ||
	    netns_nl_open(w->client.netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	    link_list_all(nl, &links, NULL) < 0)
		return false;
	if (why_is_sandbox(w, w->client.name))
		return why_set_cause_unknown(
			w, "cannot tell: the client is a sandbox with a network stack "
			   "of its own, from which no probe can be sent");
	for (size_t i = 0; i < links.count; i++) {
		if (links.list[i].flags & IFF_LOOPBACK ||
		    strcmp(links.list[i].alias, DOCKER_SPARE_ALIAS) == 0 ||
		    /* Tunnel modules put an idle device, such as sit0, into each namespace. */
		    (!(links.list[i].flags & IFF_UP) && !is_engine_link_kind(links.list[i].kind)))
			continue;
		n_links++;
		if (!(links.list[i].flags & IFF_UP) && !down_ifname)
			down_ifname = links.list[i].name;
	}
	if (n_links == 0)
		return diagnose_no_network(w);

	if (down_ifname && !next_container_attachment(w, w->client.name, &(size_t){ 0 }))
		return why_blame(w, CAUSE_OWN_LINK_DOWN, down_ifname);

	if (!down_ifname)
		return false;
	caution = why_format_reopening_caution(w->host_conf, w->client.name);

	return why_blame(w, CAUSE_LINK_DOWN, down_ifname, caution);
}

/* Runs in the container.  Return: 1 if the interface @ifname has accept_ra off, or 0. */
static int is_accept_ra_off(void *ifname, struct err *)
{
	return sysctl_equals("0", "net/ipv6/conf/%s/accept_ra", (const char *)ifname);
}

/* The same for disable_ipv6, which Docker sets on an IPv4-only network. */
static int is_ipv6_off(void *ifname, struct err *)
{
	return sysctl_equals("1", "net/ipv6/conf/%s/disable_ipv6", (const char *)ifname);
}

bool diagnose_disabled_slaac(struct why *w)
{
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	while ((ep = next_container_attachment(w, w->client.name, &cursor))) {
		const char *ifname = ep->container_ifname ? ep->container_ifname : ep->ifname;

		if (*ep->host_ifname)
			continue;
		if (netns_run_inside(w->client.netns, is_ipv6_off, (void *)ifname, NULL) > 0)
			return why_blame(w, CAUSE_LAN_IPV6_DISABLED, ifname);
		if (netns_run_inside(w->client.netns, is_accept_ra_off, (void *)ifname, NULL) > 0)
			return why_blame(w, CAUSE_SLAAC_DISABLED, ifname);
	}

	return false;
}
