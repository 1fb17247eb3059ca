/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel-only - see tunnel-only.h */
#include "host/why/tunnel-only.h"

#include <linux/netlink.h>
#include <net/if.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/network/allow-options.h"
#include "lib/network/network.h"

const char *tunnel_find_fault(struct nl *route, const char *name)
{
	struct link link;
	const int r = link_find(route, name, &link, NULL);

	if (r == 0)
		return "does not exist";

	return r > 0 && !(link.flags & IFF_RUNNING) ? "is down" : NULL;
}

static bool has_device(const struct allow_list *list, const char *name)
{
	for (size_t i = 0; i < list->n; i++)
		if (list->entries[i].kind == ALLOW_DEV && strcmp(list->entries[i].name, name) == 0)
			return true;

	return false;
}

/* In a list with another way out, only a tunnel that would have allowed @f counts. */
static bool blame_tunnel_that_is_down(struct why *w, struct nl *route, const struct network *net,
				      const struct allow_list *list, const struct allow_flow *f)
{
	const bool counts_all = allow_list_relies_on_devices(list);

	for (const struct allow_entry *x = list->entries; x < list->entries + list->n; x++) {
		const char *fault;

		if (x->kind != ALLOW_DEV ||
		    !(counts_all || allow_entry_matches_port(x, f->protocol, f->port)))
			continue;
		fault = tunnel_find_fault(route, x->name);
		if (fault)
			return why_blame(w, CAUSE_TUNNEL_DOWN, net->name, x->name, fault);
	}

	return false;
}

bool diagnose_tunnel_flow(struct why *w, const struct network *net, const struct allow_list *list,
			  const struct allow_flow *f)
{
	AUTO_FREE char *devices = allow_list_format_devices(list);
	AUTO(nl_closep) struct nl *route = NULL;
	char text[ALLOW_ENTRY_STRLEN];

	if (!devices)
		return false;
	if (f->place == ALLOW_PLACE_HOST)
		return allow_conf_binds_dns(net->conf) &&
		       why_blame(w, CAUSE_TUNNEL_NOT_HOST, net->name, devices,
				 cause_arg_ip(&f->peer));
	/* It takes the tunnel, so only its port is missing. */
	if (has_device(list, f->device)) {
		struct allow_entry entry = allow_suggest_entry(f, NULL);

		entry.kind = ALLOW_DEV;
		memcpy(entry.name, f->device, sizeof(f->device));
		return why_blame(w, CAUSE_NOT_ON_ALLOW_LIST, OPTION_ALLOW_EGRESS, net->name,
				 allow_entry_format(&entry, text));
	}
	if (nl_open(NETLINK_ROUTE, &route, NULL) == 0 &&
	    blame_tunnel_that_is_down(w, route, net, list, f))
		return true;

	return allow_list_relies_on_devices(list) &&
	       why_blame(w, CAUSE_TUNNEL_NOT_ROUTED, net->name, devices, cause_arg_ip(&f->peer),
			 *f->device ? f->device : "no interface");
}

/* The queries fail if no server is behind a tunnel that is up. */
static bool blame_bound_servers(struct why *w, struct nl *route, const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	const json_t *servers = allow_conf_get_dns_servers(net->conf);
	struct allow_flow f = { .place = ALLOW_PLACE_NONE };
	AUTO_FREE char *devices = NULL;

	allow_conf_get_list(net->conf, ALLOW_EGRESS, &list);
	for (size_t i = json_array_size(servers); i-- > 0;) {
		if (ip_parse(json_string_value(json_array_get(servers, i)) ?: "", &f.peer) < 0)
			return false;
		allow_flow_locate(route, &f, false);
		if (has_device(&list, f.device) && !tunnel_find_fault(route, f.device))
			return false;
	}
	if (blame_tunnel_that_is_down(w, route, net, &list, &f))
		return true;
	devices = allow_list_format_devices(&list);
	if (!*f.device)
		strcpy(f.device, f.place == ALLOW_PLACE_HOST ? "lo" : "no interface");

	return why_blame(w, CAUSE_TUNNEL_DNS_NOT_ROUTED, net->name, devices, cause_arg_ip(&f.peer),
			 f.device);
}

bool diagnose_tunnel_dns(struct why *w)
{
	AUTO(nl_closep) struct nl *route = NULL;
	const struct inventory_endpoint *ep;
	size_t at = 0;

	while (w->client.is_container && (ep = next_container_attachment(w, w->client.name, &at))) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (net && !net->internal && allow_conf_binds_dns(net->conf) &&
		    (route || nl_open(NETLINK_ROUTE, &route, NULL) == 0) &&
		    blame_bound_servers(w, route, net))
			return true;
	}

	return false;
}
