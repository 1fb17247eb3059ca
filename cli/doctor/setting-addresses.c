/* SPDX-License-Identifier: GPL-2.0-or-later */
/* setting-addresses - see setting-addresses.h */
#include "cli/doctor/setting-addresses.h"

#include <errno.h>
#include <linux/netlink.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/result-cache.h"
#include "host/base/progress-and-warnings.h"
#include "host/why/dns-query.h"
#include "host/why/dns.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/driver-options.h"

/* @d: NULL to print a warning */
static void report_address(struct doctor *d, enum cause cause, const struct network *net,
			   const struct ip_addr *ip)
{
	const char *const args[] = { "", net->name, cause_arg_ip(ip),
				     ip->family == AF_INET ? "4" : "6" };
	AUTO_FREE char *text = d ? NULL : cause_format_message(cause, false, NULL, args);

	if (d)
		doctor_report_cause(d, NULL, cause, args);
	else
		notice_warn("%s", text);
}

static void check_outbound_addresses(struct doctor *d, const struct network *net)
{
	AUTO(nl_closep) struct nl *route_nl = NULL;
	const struct driver_options o = driver_options_get(net);
	const struct ip_addr *const sources[] = { &o.snat_ip4, &o.snat_ip6 };

	if (net->config_only || net->internal || !o.masquerade)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++)
		if (ip_is_set(sources[i]) &&
		    (route_nl || nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0) &&
		    route_is_local_address(route_nl, sources[i], NULL) == 0)
			report_address(d, CAUSE_OUTBOUND_NOT_LOCAL, net, sources[i]);
}

/* Any response counts.  Servers answer the query for localhost by themselves (RFC 6761). */
static void check_dns_servers(struct doctor *d, const struct network *net)
{
	struct dns_servers servers = { .count = 0 };
	const struct driver_options o = driver_options_get(net);
	AUTO_FD int host_netns = -1;

	if (net->internal || !o.dns_servers)
		return;
	host_netns = netns_open_self(NULL);
	if (host_netns < 0)
		return;
	(void)dns_servers_add_text(&servers, o.dns_servers, NULL);
	for (size_t i = 0; i < servers.count; i++) {
		if (why_query_network_dns_server(host_netns, net, &servers.list[i], "localhost") !=
		    -ETIMEDOUT)
			break;
		report_address(d, CAUSE_NETWORK_SERVER_SILENT, net, &servers.list[i]);
	}
}

void setting_warn_about_outbound_addresses(const struct network *net)
{
	check_outbound_addresses(NULL, net);
}

void setting_warn_about_dns_servers(const struct network *net)
{
	check_dns_servers(NULL, net);
}

/* The server of a network without containers may be one of them. */
int doctor_check_setting_addresses(struct doctor *d, struct err *)
{
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++) {
		check_outbound_addresses(d, net);
		if (driver_option_find(net, "dns-servers") &&
		    cache_has_network_entries(d->host_conf, net->name, NULL) > 0)
			check_dns_servers(d, net);
	}

	return 0;
}
