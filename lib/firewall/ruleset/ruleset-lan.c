/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ruleset-lan - the optional chains for networks on a LAN bridge, see ruleset.h
 *
 * Table inet heddle sees the bridge, and not the port.  So it knows a sender by its MAC, to which table
 * bridge heddle holds the ports of internal and isolated containers.  The receiver is known only when
 * the bridge has chosen a port: the packet is tagged with its origin, and dropped at a container's port.
 * That also covers floating addresses and the subnets behind containers.
 *
 * These base chains are stateless, and independent of the cache in `forward`: between the same two
 * interfaces, one connection leads to a container and the next one to the internet.
 */
#include <linux/netfilter_bridge.h>
#include <linux/netfilter_ipv4.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"

/* The tag is the top byte of the packet's priority, which selects no route.  Origins can be combined. */
#define OF_OTHER_INTERFACE "0x79000000"
#define OF_OTHER_NETWORK   "0x7a000000"
#define OF_NEIGHBOUR	   "0x7c000000"
#define TAG(origin)	   "meta priority set meta priority | " origin

#define FROM_LAN     "iifname . iifname @lan_bridges "
#define TO_LAN	     "oifname . oifname @lan_bridges "
#define WITHIN_LAN   "iifname . oifname @lan_bridges "
#define SENT_BY(set) "meta iiftype 1 ether saddr . iifname @" set " " /* 1 is ARPHRD_ETHER */

static const struct nft_rule lan_forward[] = {
	{ "from a LAN bridge", FROM_LAN "goto lan_policy" },
	{ "to a LAN bridge", TO_LAN "goto lan_policy" },
	{ "maybe to a subnet behind a container",
	  "oifname . oifname @routed_blocked goto lan_policy" },
	{ 0 },
};

#define TO_SUBNET_BEHIND(ip, v)                                                                    \
	"ct state ! established,related,untracked iifname . oifname != @routed_blocked " ip        \
	" daddr . oifname != @admitted" v " rt " ip " nexthop . oifname @admitted" v               \
	" oifname . oifname vmap @lan_routed"

static const struct nft_rule lan_policy[] = {
	{ "the operator's rules", "jump admin" },
	{ "from an isolated container",
	  "ct status ! dnat " WITHIN_LAN SENT_BY("lan_isolated") TAG(OF_NEIGHBOUR) },
	{ "from an isolated container, to a published port",
	  WITHIN_LAN "oifname != @isolated_hairpin " SENT_BY("lan_isolated") TAG(OF_NEIGHBOUR) },
	{ "within the bridge", WITHIN_LAN "return" },
	{ "out of an internal network, or into it", SENT_BY("lan_internal") "drop" },
	{ "from another interface", TO_LAN TAG(OF_OTHER_INTERFACE) },
	{ "to a subnet behind a container", TO_SUBNET_BEHIND("ip", "4") },
	{ "to a subnet behind a container", TO_SUBNET_BEHIND("ip6", "6") },
	{ "a published port", "ct status dnat return" },
	{ "from an isolated network", "iifname @shut " TO_LAN "goto lan_networks" },
	{ "from an isolated network", SENT_BY("lan_members") "goto lan_networks" },
	{ "from an isolated network", FROM_LAN "ip saddr . iifname @admitted4 goto lan_networks" },
	{ "from an isolated network", FROM_LAN "ip6 saddr . iifname @admitted6 goto lan_networks" },
	{ 0 },
};

/* A known container's packets are dropped here, before conntrack confirms an entry for them. */
static const struct nft_rule lan_networks[] = {
	{ "another network", "oifname @shut drop" },
	{ "another network", TO_LAN "ip daddr . oifname @admitted4 drop" },
	{ "another network", TO_LAN "ip6 daddr . oifname @admitted6 drop" },
	{ "from another network", TO_LAN TAG(OF_OTHER_NETWORK) },
	{ 0 },
};

/* heddle-ports knows a client's interface, which does not tell a container from the LAN. */
#define OUT_BY_RELAY(match)                                                                        \
	{                                                                                          \
		"out of an internal network, or into it", match " " SENT_BY("lan_internal") "drop" \
	}

/* As in relay_select, DNS queries do not match while a container publishes port 53. */
static const struct nft_rule lan_input[] = {
	OUT_BY_RELAY("meta pkttype broadcast meta l4proto . th dport @outside4"),
	OUT_BY_RELAY("ip6 daddr != " RULESET_HELPERS6 " meta l4proto . th dport @outside6"),
	OUT_BY_RELAY("ip6 daddr . meta l4proto . th dport @hostoutside6"),
	{ 0 },
};

static const struct ruleset_chain inet_chains[] = {
	/* Before `forward`, so that what it marks for other firewalls is really allowed. */
	{ { &ruleset_inet_table, "lan_forward", "filter", NF_INET_FORWARD, NF_IP_PRI_FILTER - 11 },
	  .lines = lan_forward },
	{ { &ruleset_inet_table, "lan_policy" }, .lines = lan_policy },
	{ { &ruleset_inet_table, "lan_networks" }, .lines = lan_networks },
	{ { &ruleset_inet_table, "lan_input", "filter", NF_INET_LOCAL_IN, NF_IP_PRI_FILTER - 11 },
	  .lines = lan_input },
};

const struct ruleset ruleset_lan_inet = {
	.table = &ruleset_inet_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_inet_sets,
	.chains = inet_chains,
	.n_chains = ARRAY_SIZE(inet_chains),
	.own = &ruleset_admin_chain,
};

#define OTHER_MAC "iifname . ether saddr != @lan_macs drop"

static const struct nft_rule bridge_input[] = {
	{ "forged source MAC", "iifname @lan_internal_ports " OTHER_MAC },
	{ "forged source MAC", "iifname @isolated_ports iifname @lan_ports " OTHER_MAC },
	{ 0 },
};

#define HAS_TAG(origin) "meta priority & " origin " " origin " "

static const struct nft_rule bridge_postrouting[] = {
	{ "not tagged", "meta priority & 0xf8000000 != 0x78000000 accept" },
	{ "out of an internal network, or into it",
	  HAS_TAG(OF_OTHER_INTERFACE) "oifname @lan_internal_ports drop" },
	{ "another network", HAS_TAG(OF_OTHER_NETWORK) "oifname @lan_ports drop" },
	{ "isolated from its neighbours", HAS_TAG(OF_NEIGHBOUR) "oifname @isolated_ports drop" },
	{ "remove the tag", "meta priority set meta priority & 0x00ffffff" },
	{ 0 },
};

static const struct ruleset_chain bridge_chains[] = {
	{ { &ruleset_bridge_table, "lan_input", "filter", NF_BR_LOCAL_IN,
	    NF_BR_PRI_FILTER_BRIDGED },
	  .lines = bridge_input },
	{ { &ruleset_bridge_table, "lan_postrouting", "filter", NF_BR_POST_ROUTING,
	    NF_BR_PRI_FILTER_BRIDGED },
	  .lines = bridge_postrouting },
};

const struct ruleset ruleset_lan_bridge = {
	.table = &ruleset_bridge_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_bridge_sets,
	.chains = bridge_chains,
	.n_chains = ARRAY_SIZE(bridge_chains),
};
