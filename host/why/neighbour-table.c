/* SPDX-License-Identifier: GPL-2.0-or-later */
/* neighbour-table - see neighbour-table.h */
#include "host/why/neighbour-table.h"

#include <netinet/in.h>
#include <linux/netfilter.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/icc-steps.h"
#include "host/why/probe.h"
#include "host/why/rule-command.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"
#include "lib/kernel/link.h"
#include "lib/kernel/neighbour.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* The client's neighbour entry for @ip. */
struct neighbour_lookup {
	const struct ip_addr *ip;
	bool attempted; /* resolution was tried; @mac is "" if it failed */
	char mac[MAC_STRLEN];
	struct link device; /* with @mac */
};

static void match_neighbour(const struct neighbour *n, void *data)
{
	struct neighbour_lookup *lookup = data;

	/* On an interface without ARP, the kernel makes up the entries. */
	if (!ip_equal(&n->ip, lookup->ip) ||
	    (n->state & NUD_NOARP && !(n->flags & NTF_EXT_LEARNED)))
		return;
	lookup->attempted |= n->mac || n->state & (NUD_FAILED | NUD_INCOMPLETE);
	if (n->mac && !*lookup->mac) {
		(void)mac_str(n->mac, lookup->mac);
		lookup->device.index = n->ifindex;
	}
}

/* A table that cannot be read has no entry. */
static struct neighbour_lookup find_neighbour(const struct why *w, const struct ip_addr *ip)
{
	struct neighbour_lookup lookup = { .ip = ip };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (netns_nl_open(w->client.netns, NETLINK_ROUTE, &nl, NULL) == 0 &&
	    neighbour_each(nl, 0, match_neighbour, &lookup, NULL) == 0 && *lookup.mac)
		(void)link_get_by_index(nl, lookup.device.index, &lookup.device, NULL);

	return lookup;
}

char *neighbour_get_mac(const struct why *w)
{
	return xstrdup(find_neighbour(w, &w->dnat_ip).mac);
}

bool diagnose_wrong_neighbour_mac(struct why *w)
{
	const struct inventory_endpoint *ep = find_attachment_by_ip(w, &w->target_ip);
	struct neighbour_lookup lookup;

	if (!ep || !w->client.is_container)
		return false;
	lookup = find_neighbour(w, &w->target_ip);
	if (!*lookup.mac || strcasecmp(lookup.mac, ep->mac) == 0)
		return false;
	for (size_t i = 0; i < w->inventory.n_endpoints; i++)
		if (strcasecmp(w->inventory.endpoints[i]->mac, lookup.mac) == 0)
			return why_blame(w, CAUSE_ADDRESS_TWICE,
					 w->inventory.endpoints[i]->display_name);

	/* A wrong MAC address can still work, if the bridge floods the frame. */
	return w->probe_packet.reply != PACKET_ACCEPTED &&
	       w->probe_packet.reply != PACKET_DELIVERED &&
	       why_blame(w, CAUSE_WRONG_MAC, lookup.mac, lookup.device.name);
}

static void match_input_chain(const struct nft_chain *c, const struct nft_chain_state *,
			      void *found)
{
	*(bool *)found |= c->table->family == NFPROTO_IPV6 && c->type &&
			  c->hook == NF_INET_LOCAL_IN;
}

static bool has_ip6_input_chain(int netns)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	bool found = false;

	return netns_nl_open(netns, NETLINK_NETFILTER, &nft, NULL) == 0 &&
	       nft_each_chain_of_ruleset(nft, match_input_chain, &found, NULL) == 0 && found;
}

/*
 * Above gc_thresh1, which counts the entries of all namespaces, the kernel may collect a FAILED
 * entry at any moment.  If there is no entry, another probe restarts the resolution.
 */
static bool is_target_unresolved(const struct why *w)
{
	struct neighbour_lookup lookup = find_neighbour(w, &w->target_ip);
	struct packet retry = w->probe_packet;

	retry.timeout_ms = TRACE_WAIT_MS;
	if (!lookup.attempted && why_send_probe(&retry, NULL) == 0)
		lookup = find_neighbour(w, &w->target_ip);

	return lookup.attempted && !*lookup.mac;
}

/* Neighbours and the gateway send it from an address of the subnet, or from a link-local one. */
static bool blame_dropped_discovery(struct why *w, const struct inventory_endpoint *server)
{
	const struct trace_drop input = rule_make_filter_chain(AF_INET6, "INPUT");
	struct fix_traits traits = { 0 };
	struct suggested_rule rule = { .traced_drop = &input,
				       .traits = &traits,
				       .exec_prefix = netns_exec_prefix(w, &w->server),
				       .family = AF_INET6,
				       .proto = IPPROTO_ICMP };
	AUTO_FREE char *sources = NULL, *fix = NULL;
	struct ip_net subnet = { w->target_ip, 64 };
	char text[IP_NET_STRLEN];

	for (size_t i = 0; i < server->n_ips; i++)
		if (ip_equal(&server->ips[i].addr, &w->target_ip))
			subnet.len = server->ips[i].len;
	subnet.addr = ip_net_first(&subnet);
	sources = xasprintf("%s,fe80::/10", ip_net_str(&subnet, text));
	rule.saddr = sources;
	fix = rule_format_command(&rule);

	return why_blame_as(w, traits, CAUSE_DISCOVERY_DROPPED, fix);
}

static bool blame_duplicate_mac(struct why *w, const struct inventory_endpoint *ep)
{
	AUTO_JSON json_t *duplicates = inventory_find_duplicate_macs(&w->inventory, ep->network);
	const json_t *names = json_object_get(duplicates, ep->mac);

	return names &&
	       why_blame(w, CAUSE_MAC_TWICE, json_string_value(json_array_get(names, 0)),
			 json_string_value(json_array_get(names, 1)), ep->mac, ep->network);
}

bool diagnose_neighbour_failure(struct why *w)
{
	const struct inventory_endpoint *ep = find_attachment_by_ip(w, &w->target_ip);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct driver_options o;
	const struct network *net;
	struct link link;

	if (ep && blame_duplicate_mac(w, ep))
		return true;
	if (!ep || !w->client.is_container || w->server.netns < 0)
		return false;
	if (netns_nl_open(w->server.netns, NETLINK_ROUTE, &nl, NULL) == 0 &&
	    link_get(nl, inventory_get_ifname(ep), &link, NULL) == 0 && link.flags & IFF_NOARP)
		return why_blame(w, CAUSE_NO_ARP, inventory_get_ifname(ep));
	if (!is_target_unresolved(w))
		return false;
	if (store_find_network(&w->store, ep->network, &net, NULL) == 0 &&
	    driver_options_parse(net, &o, NULL) == 0 && !o.icc && diagnose_icc_isolation(w, net))
		return true;

	if (w->target_ip.family == AF_INET6 && has_ip6_input_chain(w->server.netns))
		return blame_dropped_discovery(w, ep);
	return why_blame(w, CAUSE_ARP_DROPPED);
}
