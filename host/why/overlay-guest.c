/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-guest - see overlay-guest.h */
#include "host/why/overlay-guest.h"

#include <linux/netfilter.h>
#include <net/if.h>
#include <string.h>

#include "host/networks/overlay-exposure.h"
#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/external-client.h"
#include "host/why/rule-command.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/network/network.h"

/* The command that lets @iifname, or only @client, reach the probe's port in @subnet.  The caller frees it. */
static char *suggest_admin_rule(const struct packet *p, const char *iifname, const char *client,
				const struct ip_net *subnet, struct fix_traits *traits)
{
	/* The rule is appended, so that the administrator's other rules still decide first. */
	static const struct trace_drop end_of_admin = {
		.family = NFPROTO_INET, .table = "heddle", .chain = "admin", .by_chain_policy = true
	};
	char daddr[IP_NET_STRLEN];

	return rule_format_command(&(struct suggested_rule){ .traced_drop = &end_of_admin,
							     .inserts_before_drop = true,
							     .traits = traits,
							     .family = subnet->addr.family,
							     .iifname = iifname,
							     .saddr = client,
							     .daddr = ip_net_str(subnet, daddr),
							     .proto = p->proto,
							     .dport = p->dport });
}

/* Whether the probe stands for any outside machine, or has arrived on the uplink, which may be a bridge too. */
static bool is_probe_from_outside(const struct why *w)
{
	return w->is_client_outside && (w->outside_client.is_client_ip_guessed ||
					has_default_route((int)w->probe_packet.drop.in_ifindex));
}

bool diagnose_guest_of_overlay(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const struct network *net = find_network_by_ip(w, &p->dst);
	const struct network_subnet *subnet = net ? network_find_subnet(net, &p->dst) : NULL;
	const bool is_outside = is_probe_from_outside(w);
	AUTO_FREE char *rule = NULL;
	struct fix_traits traits = { 0 };
	char iifname[IFNAMSIZ];

	if (strcmp(p->drop.table, ruleset_inet_table.name) != 0 ||
	    strcmp(p->drop.chain, RULESET_GUESTS_CHAIN) != 0 || p->drop.is_reply || !subnet ||
	    !if_indextoname(p->drop.in_ifindex, iifname))
		return false;
	/* A masqueraded overlay's container cannot answer a machine that routes to it through this host. */
	if (is_outside && (w->outside_client.is_client_ip_guessed || !overlay_has_open_udp(net)))
		return why_blame(w, CAUSE_OVERLAY_FROM_OUTSIDE, net->name);
	rule = suggest_admin_rule(p, iifname, is_outside ? cause_arg_ip(&p->src) : NULL,
				  &subnet->subnet, &traits);
	traits.kind = FIX_ADVICE;

	return why_blame_as(w, traits, CAUSE_GUEST_OF_OVERLAY, net->name, iifname, rule);
}
