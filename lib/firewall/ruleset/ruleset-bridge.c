/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ruleset-bridge - table bridge heddle, see ruleset.h. */
#include <assert.h>
#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"

/*
 * With br_netfilter, a packet that NAT turns back into its bridge is bridged, not routed.  Only such
 * a frame has arrived for the host and now has a container's MAC.  Table inet heddle sees it next.
 */
static const struct nft_rule isolation[] = {
	{ "translated by the host",
	  "meta pkttype host oifname . ether daddr @hairpin_ports accept" },
	{ "isolated from its neighbours", "iifname @isolated_ports oifname @isolated_ports drop" },
	{ 0 },
};

static const struct nft_rule guard[] = {
	/* The kernel has moved the VLAN tag out of the frame, and would forward it with the tag. */
	{ "into another VLAN", "ether type 0x8100 iifname @pinned drop" },
	{ "into another VLAN", "ether type 0x88a8 iifname @pinned drop" },
	/*
	 * Nearly every packet is accepted here after one lookup; the longer chains would give the
	 * same verdict.  No local container is behind a VXLAN port.
	 */
	{ "from another node", "meta iifkind vxlan accept" },
	{ "IPv4 of its own", "iifname . ether saddr . ip saddr @pinned_own4 accept" },
	{ "IPv6 of its own",
	  "meta l4proto != icmpv6 iifname . ether saddr . ip6 saddr @pinned_own6 accept" },
	{ "forged source MAC", "iifname @guarded iifname . ether saddr != @allowed_mac drop" },
	{ "may send as itself only", "iifname @pinned jump pinned" },
	{ 0 },
};

/*
 * A chain of its own: in a rule that matches ICMPv6, nft 1.1.3 lists these bytes as `icmpv6 taddr`,
 * which is an IPv6 address and cannot be loaded with a set of raw bytes.
 */
static const struct nft_rule target[] = {
	{ "ND: another's address", "iifname . @th,64,128 != @pinned_nd drop" },
	{ 0 },
};

/*
 * An NDP message is @len bytes long, or 8 more with the link-layer address option.  A sender with
 * the unspecified address omits that option.
 */
#define LINK_ADDRESS(type, len, len_with_option, mac)                                              \
	{ "ND: another's MAC", "icmpv6 type " type " ip6 saddr != :: ip6 length != " len           \
			       " iifname . " mac " != @pinned_nd_mac drop" },                      \
		{ "ND: more options", "icmpv6 type " type " ip6 length != " len                    \
				      " ip6 length != " len_with_option " drop" }

/* Types of ICMPv6.  Source: RFC 4861, section 4. */
#define ROUTER_SOLICIT	  "133"
#define ROUTER_ADVERT	  "134"
#define NEIGHBOUR_SOLICIT "135"
#define NEIGHBOUR_ADVERT  "136"
#define REDIRECT	  "137"

/* ARP for Ethernet and IPv4. */
#define ARP "arp header 0x000108000604 "

static const struct nft_rule pinned[] = {
	{ "forged source MAC", "iifname . ether saddr != @pinned_mac drop" },
	{ "IPv4 of its own", "iifname . ip saddr @pinned4 return" },
	{ "asks for an address (DHCP)", "ip saddr 0.0.0.0 meta l4proto udp th dport 67 return" },
	/*
	 * With its own MAC and address.  A probe (RFC 5227) has source 0.0.0.0 and its address as
	 * target.
	 */
	{ "ARP of its own",
	  ARP "iifname . arp saddr ether @pinned_mac iifname . arp saddr ip @pinned4 return" },
	{ "ARP probe", ARP "iifname . arp saddr ether @pinned_mac arp saddr ip 0.0.0.0 "
			   "iifname . arp daddr ip @pinned4 return" },
	{ "ND: a router's word", "icmpv6 type " ROUTER_ADVERT " drop" },
	{ "ND: a router's word", "icmpv6 type " REDIRECT " drop" },
	{ "ND: its own address", "icmpv6 type " NEIGHBOUR_ADVERT " jump target" },
	{ "ND: probe of its own address",
	  "icmpv6 type " NEIGHBOUR_SOLICIT " ip6 saddr :: jump target" },
	LINK_ADDRESS(NEIGHBOUR_ADVERT, "24", "32", "@th,208,48"),
	LINK_ADDRESS(NEIGHBOUR_SOLICIT, "24", "32", "@th,208,48"),
	LINK_ADDRESS(ROUTER_SOLICIT, "8", "16", "@th,80,48"),
	{ "IPv6 of its own", "iifname . ip6 saddr @pinned6 return" },
	{ "has no address yet", "ip6 saddr :: meta l4proto icmpv6 return" },
	{ "not as itself", "drop" },
	{ 0 },
};

/* The first three are those of ruleset_antispoof. */
enum { PREROUTING, PINNED, TARGET, FORWARD };

static const struct ruleset_chain bridge_chains[] = {
	[PREROUTING] = { { &ruleset_bridge_table, "prerouting", "filter", NF_BR_PRE_ROUTING,
			   NF_BR_PRI_NAT_DST_BRIDGED },
			 .rules = guard },
	[PINNED] = { { &ruleset_bridge_table, "pinned" }, .rules = pinned },
	[TARGET] = { { &ruleset_bridge_table, "target" }, .rules = target },
	[FORWARD] = { { &ruleset_bridge_table, "forward", "filter", NF_BR_FORWARD,
			NF_BR_PRI_FILTER_BRIDGED },
		      .rules = isolation },
};

#define COMMENT "containers of heddle, see docs/nftables.md"

const struct ruleset ruleset_bridge = {
	.table = &ruleset_bridge_table,
	.comment = COMMENT,
	.sets = ruleset_bridge_sets,
	.chains = bridge_chains,
	.n_chains = ARRAY_SIZE(bridge_chains),
};

const struct ruleset ruleset_antispoof = {
	.table = &ruleset_bridge_table,
	.comment = COMMENT,
	.sets = ruleset_bridge_sets,
	.chains = bridge_chains,
	.n_chains = TARGET + 1,
};

static_assert(ARRAY_SIZE(bridge_chains) <= RULESET_CHAINS, "bridge_chains");
