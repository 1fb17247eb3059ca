/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel-dns - see tunnel-dns.h */
#include "host/networks/tunnel-dns.h"

#include <linux/netlink.h>
#include <net/if.h>
#include <string.h>

#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

const char *tunnel_find_fault(struct nl *route, const char *name)
{
	struct link link;
	const int r = link_find(route, name, &link, NULL);

	if (r == 0)
		return "does not exist";

	return r > 0 && !(link.flags & IFF_RUNNING) ? "is down" : NULL;
}

bool tunnel_is_listed(const struct allow_list *list, const char *name)
{
	for (size_t i = 0; i < list->n; i++)
		if (list->entries[i].kind == ALLOW_DEV && strcmp(list->entries[i].name, name) == 0)
			return true;

	return false;
}

enum tunnel_dns tunnel_locate_dns_servers(struct nl *route, const struct network *net,
					  struct allow_flow *ret)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	const json_t *servers = allow_conf_get_dns_servers(net->conf);

	*ret = (struct allow_flow){ .place = ALLOW_PLACE_NONE };
	if (json_array_size(servers) == 0)
		return TUNNEL_DNS_ROUTED;
	allow_conf_get_list(net->conf, ALLOW_EGRESS, &list);
	for (size_t i = json_array_size(servers); i-- > 0;) {
		if (ip_parse(json_string_value(json_array_get(servers, i)) ?: "", &ret->peer) < 0)
			return TUNNEL_DNS_ROUTED;
		allow_flow_locate(route, ret, false);
		if (tunnel_is_listed(&list, ret->device) && !tunnel_find_fault(route, ret->device))
			return TUNNEL_DNS_ROUTED;
	}
	if (!*ret->device)
		strcpy(ret->device, ret->place == ALLOW_PLACE_HOST ? "lo" : "no interface");
	for (const struct allow_entry *x = list.entries; x < list.entries + list.n; x++)
		if (x->kind == ALLOW_DEV && tunnel_find_fault(route, x->name))
			return TUNNEL_DNS_DOWN;

	return TUNNEL_DNS_OUTSIDE;
}

void tunnel_warn_about_dns_servers(const struct network *net, bool is_bound)
{
	AUTO(network_clear) struct network copy = { 0 };
	AUTO(nl_closep) struct nl *route = NULL;
	struct allow_flow server;
	char text[IP_STRLEN];

	if (!is_bound || net->internal)
		return;
	network_copy(net, &copy);
	copy.dns_bound = true;
	if (network_build_conflist(&copy, NULL, NULL) == 0 && allow_conf_binds_dns(copy.conf) &&
	    nl_open(NETLINK_ROUTE, &route, NULL) == 0 &&
	    tunnel_locate_dns_servers(route, &copy, &server) == TUNNEL_DNS_OUTSIDE)
		notice_warn("the DNS queries of network %s leave only by its tunnel, but this host "
			    "routes its DNS server %s by %s, so names may not resolve: choose a "
			    "server behind the tunnel with `heddle network update --dns-servers`",
			    net->name, ip_str(&server.peer, text), server.device);
}
