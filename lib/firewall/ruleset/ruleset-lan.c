/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ruleset-lan - the optional chains for networks on a LAN bridge, see ruleset.h
 *
 * Table inet heddle sees the bridge, and not the port.  So it knows a sender by its MAC, to which table
 * bridge heddle holds the ports of internal and isolated containers, and a receiver by its assigned
 * addresses.  A packet to a floating address looks like one to another machine, and passes.  The reply
 * is dropped, because it has a container's MAC.
 *
 * That does not stop a reply through a router on the bridge, or one to another floating address.  So a
 * packet that "internal" or "isolated" may forbid is also tagged with its origin, and dropped if the bridge
 * chooses a forbidden port.  No other packet is tagged, since the tag replaces a traffic shaper's class.
 *
 * These base chains are stateless, and independent of the cache in `forward`: between the same two
 * interfaces, one connection leads to a container and the next one to the internet.
 */
#include <linux/netfilter_bridge.h>
#include <linux/netfilter_ipv4.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"

/* The tag is the top byte of the packet's priority, which selects no route. */
#define OF_OTHER_INTERFACE "0x79"
#define OF_OTHER_NETWORK   "0x7a"
#define OF_NEIGHBOUR	   "0x7c"
/* The mask includes the tag's bits, because nft lists it that way once it has loaded a saved ruleset. */
#define TAG(origin) "meta priority set meta priority & " origin "ffffff | " origin "000000"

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

#define TO_SUBNET_BEHIND(ip, v, next_hops)                                                         \
	"ct state ! established,related,untracked iifname . oifname != @routed_blocked " ip        \
	" daddr . oifname != @admitted" v " rt " ip " nexthop . oifname @" next_hops               \
	" oifname . oifname vmap @lan_routed"

static const struct nft_rule lan_policy[] = {
	{ "the operator's rules", "jump admin" },
	{ "from an isolated container", WITHIN_LAN SENT_BY("lan_isolated") "goto lan_neighbours" },
	{ "within the bridge", WITHIN_LAN "return" },
	{ "out of an internal network, or into it", SENT_BY("lan_internal") "drop" },
	{ "out of an internal network, or into it",
	  TO_LAN "rt ip nexthop . oifname @lan_internal4 drop" },
	{ "out of an internal network, or into it",
	  TO_LAN "rt ip6 nexthop . oifname @lan_internal6 drop" },
	{ "maybe to an internal network's floating address",
	  TO_LAN "oifname @lan_with_internal " TAG(OF_OTHER_INTERFACE) },
	{ "to a subnet behind a container", TO_SUBNET_BEHIND("ip", "4", "admitted4") },
	{ "to a subnet behind a container", TO_SUBNET_BEHIND("ip6", "6", "admitted6") },
	{ "to a subnet behind a container", TO_SUBNET_BEHIND("ip6", "6", "lan_next_hops6") },
	{ "a published port", "ct status dnat return" },
	{ "from an isolated network", "iifname @shut " TO_LAN "goto lan_crossing" },
	{ "from an isolated network", SENT_BY("lan_members") "goto lan_crossing" },
	{ "from an isolated network", FROM_LAN "ip saddr . iifname @admitted4 goto lan_crossing" },
	{ "from an isolated network", FROM_LAN "ip6 saddr . iifname @admitted6 goto lan_crossing" },
	{ 0 },
};

/* Packets that leave an isolated network.  OF_OTHER_NETWORK may replace OF_OTHER_INTERFACE: it closes more ports. */
static const struct nft_rule lan_crossing[] = {
	{ "another network", "oifname @shut drop" },
	{ "to an unrestricted interface", "oifname . oifname != @lan_bridges return" },
	{ "another network", "ip daddr . oifname @admitted4 drop" },
	{ "another network", "ip6 daddr . oifname @admitted6 drop" },
	{ "another network", "rt ip nexthop . oifname @admitted4 drop" },
	{ "another network", "rt ip6 nexthop . oifname @admitted6 drop" },
	{ "maybe to another network's floating address",
	  SENT_BY("lan_isolated") TAG(OF_OTHER_NETWORK) },
	{ "maybe to another network's floating address",
	  "oifname @lan_with_isolated " TAG(OF_OTHER_NETWORK) },
	{ 0 },
};

/* The drops by address hold even if another program overwrites the tag. */
static const struct nft_rule lan_neighbours[] = {
	{ "a published port", "ct status dnat oifname @isolated_hairpin return" },
	{ "isolated from its neighbours", "ip daddr . oifname @lan_isolated4 drop" },
	{ "isolated from its neighbours", "ip6 daddr . oifname @lan_isolated6 drop" },
	{ "maybe to a neighbour's floating address", TAG(OF_NEIGHBOUR) },
	{ 0 },
};

/* heddle-ports knows a client's interface, which does not tell a container from the LAN. */
#define OUT_BY_RELAY(match)                                                                        \
	{ "out of an internal network, or into it", match " " SENT_BY("lan_internal") "drop" }

/* As in relay_select, DNS queries do not match while a container publishes port 53. */
static const struct nft_rule lan_input[] = {
	OUT_BY_RELAY("meta pkttype broadcast meta l4proto . th dport @outside4"),
	OUT_BY_RELAY("meta nfproto ipv4 meta l4proto . th dport @forced4 ct status ! dnat"),
	OUT_BY_RELAY("ip daddr . meta l4proto . th dport @hostforced4 ct status ! dnat"),
	OUT_BY_RELAY("ip6 daddr != " RULESET_HELPERS6 " meta l4proto . th dport @outside6"),
	OUT_BY_RELAY("ip6 daddr . meta l4proto . th dport @hostoutside6"),
	{ 0 },
};

static const struct ruleset_chain inet_chains[] = {
	/* Before `forward`, so that what it marks for other firewalls is really allowed. */
	{ { &ruleset_inet_table, "lan_forward", "filter", NF_INET_FORWARD, NF_IP_PRI_FILTER - 11 },
	  .rules = lan_forward },
	{ { &ruleset_inet_table, "lan_policy" }, .rules = lan_policy },
	{ { &ruleset_inet_table, "lan_crossing" }, .rules = lan_crossing },
	{ { &ruleset_inet_table, "lan_neighbours" }, .rules = lan_neighbours },
	{ { &ruleset_inet_table, "lan_input", "filter", NF_INET_LOCAL_IN, NF_IP_PRI_FILTER - 11 },
	  .rules = lan_input },
};

const struct ruleset ruleset_lan_inet = {
	.table = &ruleset_inet_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_inet_sets,
	.chains = inet_chains,
	.n_chains = ARRAY_SIZE(inet_chains),
	.admin_chain = &ruleset_admin_chain,
};

#define OTHER_MAC "iifname . ether saddr != @lan_macs drop"

static const struct nft_rule bridge_input[] = {
	{ "forged source MAC", "iifname @lan_internal_ports " OTHER_MAC },
	{ "forged source MAC", "iifname @isolated_ports iifname @lan_ports " OTHER_MAC },
	{ 0 },
};

#define HAS_TAG(origin) "meta priority & " origin "000000 " origin "000000 "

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
	  .rules = bridge_input },
	{ { &ruleset_bridge_table, "lan_postrouting", "filter", NF_BR_POST_ROUTING,
	    NF_BR_PRI_FILTER_BRIDGED },
	  .rules = bridge_postrouting },
};

const struct ruleset ruleset_lan_bridge = {
	.table = &ruleset_bridge_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_bridge_sets,
	.chains = bridge_chains,
	.n_chains = 1,
};

const struct ruleset ruleset_lan_bridge_tags = {
	.table = &ruleset_bridge_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_bridge_sets,
	.chains = bridge_chains,
	.n_chains = ARRAY_SIZE(bridge_chains),
};
