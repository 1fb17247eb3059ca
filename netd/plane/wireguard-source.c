/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * wireguard-source - make WireGuard's packets take the same way as VXLAN and gossip; see private.h
 *
 * WireGuard's socket cannot be bound to an address.  It sends from the route's preferred source, to
 * which members may have no route, and wireguard-go replies by the interface of arrival, which may
 * have no route to the member.  These rules set the source to the node's address, without state, and
 * route the packet again.  They precede conntrack, and cover only members that have answered there.
 */
#include <net/if.h> /* before the kernel's */

#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/ruleset/source-mark.h"
#include "netd/plane/private.h"

#define LOG_AREA "plane"
#include "netd/loop/log.h"

#define RULE_TEXT 192
/* Type and reserved bytes.  Other programs get the spare port as a source port, and so does VXLAN. */
#define IS_WIREGUARD "@th,64,32 & 0xf8ffffff == 0"

static const struct nft_table table = { .family = NFPROTO_INET, .name = FILTER_TABLE };

int wireguard_source_ensure_chains(struct nl *nl, const struct ip_addr *from, uint16_t port,
				   bool force_rebuild, struct err *e)
{
	static const struct nft_set *const none[] = { NULL };
	const bool v4 = from->family == AF_INET;
	char match[RULE_TEXT / 2], add[RULE_TEXT], remove[RULE_TEXT], set[RULE_TEXT], ip[IP_STRLEN];
	/* A chain of the type route looks the route up again only if it changes the mark or an address. */
	const struct nft_rule mark[] = { { "to be routed again", add }, { 0 } };
	const struct nft_rule source[] = { { "route it again", remove },
					   { "from this node's address", set },
					   { 0 } };
	const struct ruleset_chain chains[] = {
		{ { &table, "wireguard_mark", "filter", NF_INET_LOCAL_OUT, NF_IP_PRI_RAW - 2 },
		  mark },
		{ { &table, "wireguard_source", "route", NF_INET_LOCAL_OUT, NF_IP_PRI_RAW - 1 },
		  source },
	};
	const struct ruleset rs = { &table, FILTER_TABLE_COMMENT, none, chains,
				    ARRAY_SIZE(chains) };

	if (!port)
		return ruleset_remove_chains(nl, &rs, e);
	snprintf(match, sizeof(match), "%s udp sport %d-%d " IS_WIREGUARD,
		 v4 ? "ip daddr @answered4" : "ip6 daddr @answered6", port, port + 1);
	snprintf(add, sizeof(add), "%s " SOURCE_MARK_ADD, match);
	snprintf(remove, sizeof(remove), "%s " SOURCE_MARK_REMOVE, match);
	snprintf(set, sizeof(set), "%s %s saddr set %s", match, v4 ? "ip" : "ip6",
		 ip_str(from, ip));

	if (force_rebuild)
		return ruleset_rebuild(nl, &rs, e);
	return ruleset_ensure(nl, &rs, e);
}

/* A kernel may refuse payload writes, so a failure must not hold up the data plane. */
void wireguard_source_reconcile(struct plane *p)
{
	struct wireguard_source *s = &p->wireguard_source;
	struct err e;
	int r;

	if (!ip_is_set(&s->address) || (s->are_chains_written && !s->port))
		return;
	r = wireguard_source_ensure_chains(p->nft, &s->address, s->port, !s->are_chains_written,
					   &e);
	if (r < 0 && !s->has_failed)
		log_warning("cannot make WireGuard send from this node's address: %s; make that "
			    "address the preferred source of the routes to the members",
			    e.msg);
	s->are_chains_written = r >= 0;
	s->has_failed = r < 0;
}

void plane_set_wireguard_source(struct plane *p, uint16_t port)
{
	if (port == p->wireguard_source.port &&
	    ip_equal(&p->local_vtep, &p->wireguard_source.address))
		return;
	p->wireguard_source = (struct wireguard_source){ .address = p->local_vtep, .port = port };
	wireguard_source_reconcile(p);
}
