/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-lists - doctor's check of the networks' allow-lists; a list that works is no finding */
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/gwbridge-port.h"
#include "host/networks/tunnel-dns.h"
#include "host/why/allow-list-steps.h"
#include "host/why/other-networks.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/link.h"
#include "lib/kernel/tc-mark-filter.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

static void check_tunnels(struct doctor *d, const struct network *net,
			  const struct allow_list *egress)
{
	AUTO_FREE char *devices = allow_list_format_devices(egress);
	struct allow_flow server;
	enum tunnel_dns dns_location;

	if (!devices || net->internal || conflist_get_firewall(net->conflist).is_audit)
		return;
	for (const struct allow_entry *entry = egress->entries;
	     entry < egress->entries + egress->count; entry++) {
		const char *fault = entry->kind == ALLOW_DEV
					    ? tunnel_find_fault(d->route_nl, entry->name)
					    : NULL;

		if (fault)
			doctor_report(d, CAUSE_TUNNEL_IS_DOWN, net->name, entry->name, fault);
	}
	/* Without heddle's DNS server, the containers send their queries themselves. */
	if (!net->has_dns || !allow_list_relies_on_devices(egress) ||
	    !allow_list_resolves_all(egress))
		return;
	dns_location = tunnel_locate_dns_servers(d->route_nl, net, &server);
	if (allow_conf_binds_dns(net->conflist)) {
		if (dns_location == TUNNEL_DNS_OUTSIDE)
			doctor_report(d, CAUSE_TUNNEL_DNS_OUTSIDE, net->name, devices,
				      cause_arg_ip(&server.peer), server.peer_side_ifname);
		return;
	}
	if (!allow_list_has_only_devices(egress))
		doctor_report(d, CAUSE_TUNNEL_DNS_MIXED, net->name, devices);
	else
		doctor_report(d, CAUSE_TUNNEL_DNS_OF_HOST, net->name, devices);
}

static void check_ingress_interfaces(struct doctor *d, const struct network *net,
				     const struct allow_list *ingress)
{
	AUTO_FREE char *devices = allow_list_format_devices(ingress);

	for (char *rest = devices; rest;) {
		const char *name = strsep(&rest, ",");
		const char *fault = tunnel_find_fault(d->route_nl, name);
		struct link link;

		if (!fault && link_find(d->route_nl, name, &link, NULL) > 0 && link.master)
			fault = "is a port of another one, so the entry matches nothing";
		if (fault)
			doctor_report(d, CAUSE_INGRESS_INTERFACE_UNUSABLE, net->name, name, fault);
	}
}

static void check_network(struct doctor *d, const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list egress = { 0 }, ingress = { 0 };
	char text[ALLOW_ENTRY_STRLEN];

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &egress);
	allow_conf_get_list(net->conflist, ALLOW_INGRESS, &ingress);
	/* Without containers nothing is cut off, and the next ADD restores the rules. */
	if (net->bridge_or_parent && inventory_find_live_endpoint(&d->inventory, net->name) &&
	    allow_bridge_is_cut_off(net->name, net->bridge_or_parent) > 0)
		doctor_report(d, CAUSE_ALLOW_LIST_FILTER, net->name, net->bridge_or_parent);
	if ((egress.restricts_traffic || ingress.restricts_traffic) &&
	    conflist_get_firewall(net->conflist).is_audit)
		doctor_report(d, CAUSE_ALLOW_LIST_AUDIT, net->name);
	check_tunnels(d, net, &egress);
	check_ingress_interfaces(d, net, &ingress);
	for (size_t i = 0; d->nft && i < egress.count; i++)
		if (is_name_entry_full(d->nft, net->name, &egress.entries[i]))
			doctor_report(d, CAUSE_ALLOW_NAME_FULL, net->name,
				      allow_entry_format(&egress.entries[i], text),
				      cause_arg_int(ALLOW_NAME_SET_SIZE));
}

/* Return: a network whose bridge uses TC_MARK_FILTER_BIT, or NULL. */
static const struct network *find_enforcing_network(const struct doctor *d)
{
	for (size_t i = 0; i < d->store.n_networks; i++)
		if (conflist_has_enforced_list(d->store.networks[i].conflist))
			return &d->store.networks[i];

	return NULL;
}

/* The container has started before its network had the list, or with release 2.6.0 or earlier. */
static int check_unknown_spares(struct doctor *d, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		const struct network *net = store_network_by_name(&d->store, ep->network);
		AUTO_FREE char *restart = NULL;
		int r = 0;

		if (!ep->engine_container_id || !ep->cache_entry || !net ||
		    !conflist_has_enforced_list(net->conflist))
			continue;
		if (links.count == 0)
			r = link_list_all(d->route_nl, &links, e);
		if (r < 0)
			return r;
		if (!attachment_has_unknown_spare(ep->cache_entry, &links))
			continue;
		restart = why_format_restart_command(ep);
		doctor_report(d, CAUSE_ALLOW_LIST_UNKNOWN_SPARE, restart, net->name,
			      ep->display_name);
	}

	return 0;
}

static void check_mark_bit(struct doctor *d, const struct network *net, const char *plugin,
			   const char *key)
{
	const json_t *bit = json_object_get(conflist_find_plugin(net->conflist, plugin), key);
	const struct network *enforcing_net = json_integer_value(bit) ==
							      __builtin_ctz(TC_MARK_FILTER_BIT)
						      ? find_enforcing_network(d)
						      : NULL;

	if (enforcing_net)
		doctor_report(d, CAUSE_ALLOW_LIST_MARK_BIT, net->name, key, enforcing_net->name,
			      net->conflist_path ?: "its config");
}

int doctor_check_allow_lists(struct doctor *d, struct err *e)
{
	for (size_t i = 0; i < d->store.n_networks; i++) {
		check_mark_bit(d, &d->store.networks[i], "firewall", "markBit");
		check_mark_bit(d, &d->store.networks[i], "portmap", "markMasqBit");
		check_network(d, &d->store.networks[i]);
	}

	return check_unknown_spares(d, e);
}
