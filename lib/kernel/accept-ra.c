/* SPDX-License-Identifier: GPL-2.0-or-later */
/* accept-ra - keep uplinks accepting router advertisements under IPv6 forwarding; see sysctl.h */
#include "lib/kernel/sysctl.h"

#include <linux/ipv6_route.h>
#include <linux/netlink.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

bool uplink_has_ra_default_route(const char *ifname)
{
	FILE *routes = fopen("/proc/thread-self/net/ipv6_route", "re");
	const unsigned int wanted = RTF_ADDRCONF | RTF_DEFAULT;
	bool found = false;
	unsigned int flags;
	char name[IFNAMSIZ];

	/* Destination, source, gateway, and three counts come before the flags. */
	while (routes && !found &&
	       fscanf(routes, "%*s %*s %*s %*s %*s %*s %*s %*s %x %15s", &flags, name) == 2)
		found = (flags & wanted) == wanted && strcmp(name, ifname) == 0;
	if (routes)
		fclose(routes);

	return found;
}

bool link_may_be_uplink(const struct link *link)
{
	static const char *const uplink_kinds[] = { "", "bond", "team", "vlan", "vxlan" };

	if (link->type != ARPHRD_ETHER)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(uplink_kinds); i++)
		if (strcmp(link->kind, uplink_kinds[i]) == 0)
			return true;

	return false;
}

int uplink_keep_accept_ra(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r == 0)
		r = link_list_all(nl, &links, e);
	for (size_t i = 0; r == 0 && i < links.count; i++) {
		const struct link *link = &links.list[i];
		const bool is_unenslaved_nic = link_may_be_uplink(link) && !*link->kind &&
					       !link->master;

		/* Skip host-side veths early; there may be thousands. */
		if (is_heddle_ifname(link->name) ||
		    (link->master && strcmp(link->kind, "veth") == 0))
			continue;
		if (sysctl_equals("1", "net/ipv6/conf/%s/accept_ra", link->name) &&
		    (is_unenslaved_nic || uplink_has_ra_default_route(link->name)))
			r = host_setting_set(SETTING_UPLINK_ACCEPT_RA, link->name, "2", e);
	}

	return r;
}
