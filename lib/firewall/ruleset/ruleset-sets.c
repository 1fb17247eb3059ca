/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ruleset-sets - the sets and maps of both tables, see ruleset.h
 *
 * Apart from the rules: many programs look for an attachment's elements, and few write rules.
 */
#include <linux/netfilter.h>

#include "lib/firewall/ruleset/ruleset.h"

const struct nft_table ruleset_inet_table = { .family = NFPROTO_INET, .name = "heddle" };
const struct nft_table ruleset_bridge_table = { .family = NFPROTO_BRIDGE, .name = "heddle" };

/* ---- table inet heddle -------------------------------------------------------------------------- */

#define SET(name, comment, ...)                                                                    \
	const struct nft_set ruleset_##name = {                                                    \
		&ruleset_inet_table, #name, comment, { __VA_ARGS__ }                               \
	}
#define MAP(name, to, comment, ...)                                                                \
	const struct nft_set ruleset_##name = {                                                    \
		&ruleset_inet_table, #name, comment, { __VA_ARGS__ }, { to }                       \
	}
/* One for IPv4 and one for IPv6, whose keys begin with an address. */
#define SETS(name, comment, ...)                                                                   \
	SET(name##4, comment, NFT_TYPE_IPV4, __VA_ARGS__);                                         \
	SET(name##6, comment, NFT_TYPE_IPV6, __VA_ARGS__)

#define IFNAME NFT_TYPE_IFNAME
#define PROTO  NFT_TYPE_PROTO
#define PORT   NFT_TYPE_PORT
#define TO4    NFT_TYPE_IPV4, NFT_TYPE_PORT
#define TO6    NFT_TYPE_IPV6, NFT_TYPE_PORT

SETS(masq, "masqueraded: container address . interface that leads to it", IFNAME);
SETS(routed, "not masqueraded: container address . group of its network's interfaces",
     NFT_TYPE_GROUP);
#define SNAT "container address . interface that leads to it : source address"
MAP(snat4, NFT_TYPE_IPV4, SNAT, NFT_TYPE_IPV4, IFNAME);
MAP(snat6, NFT_TYPE_IPV6, SNAT, NFT_TYPE_IPV6, IFNAME);
#define FLOATING(name, comment, address, to)                                                       \
	const struct nft_set ruleset_##name = {                                                    \
		&ruleset_inet_table, #name, comment, { address, NFT_TYPE_MAC, IFNAME }, { to },    \
		.is_interval = true                                                                \
	}
#define ADDED "addresses that a container adds itself: subnet . its MAC . interface"
FLOATING(floating4, ADDED, NFT_TYPE_IPV4, NFT_TYPE_NONE);
FLOATING(floating6, ADDED, NFT_TYPE_IPV6, NFT_TYPE_NONE);
FLOATING(floating_snat4, ADDED " : source address", NFT_TYPE_IPV4, NFT_TYPE_IPV4);
FLOATING(floating_snat6, ADDED " : source address", NFT_TYPE_IPV6, NFT_TYPE_IPV6);
#define LAN(name, address)                                                                         \
	const struct nft_set ruleset_##name = {                                                    \
		&ruleset_inet_table,                                                               \
		#name,                                                                             \
		"reached across its bridge: subnet . container address . bridge",                  \
		{ address, address, IFNAME },                                                      \
		.is_interval = true                                                                \
	}
LAN(lan4, NFT_TYPE_IPV4);
LAN(lan6, NFT_TYPE_IPV6);
MAP(floating_egress, NFT_TYPE_VERDICT,
    "container's MAC . interface : list of allowed outgoing connections", NFT_TYPE_MAC, IFNAME);
MAP(port4, TO4, "published on every address: container . its port", PROTO, PORT);
MAP(port6, TO6, "published on every address: container . its port", PROTO, PORT);
MAP(hostport4, TO4, "published on one address: container . its port", NFT_TYPE_IPV4, PROTO, PORT);
MAP(hostport6, TO6, "published on one address: container . its port", NFT_TYPE_IPV6, PROTO, PORT);
#define ON_CONDITIONS "published on conditions: where these are"
MAP(gate4, NFT_TYPE_GOTO, ON_CONDITIONS, PROTO, PORT);
MAP(gate6, NFT_TYPE_GOTO, ON_CONDITIONS, PROTO, PORT);
MAP(hostgate4, NFT_TYPE_GOTO, ON_CONDITIONS, NFT_TYPE_IPV4, PROTO, PORT);
MAP(hostgate6, NFT_TYPE_GOTO, ON_CONDITIONS, NFT_TYPE_IPV6, PROTO, PORT);
#define OF_A_POD "published by a Kubernetes pod: looked up after Services"
SET(pod4, OF_A_POD, PROTO, PORT);
SET(pod6, OF_A_POD, PROTO, PORT);
SETS(hostpod, OF_A_POD, PROTO, PORT);
#define BY_ANOTHER "published by another network of the container: its port here"
MAP(spare4, PORT, BY_ANOTHER, NFT_TYPE_IPV4, PROTO, PORT, NFT_TYPE_IPV4);
MAP(spare6, PORT, BY_ANOTHER, NFT_TYPE_IPV6, PROTO, PORT, NFT_TYPE_IPV6);
SETS(published, "has published ports: container address . interface that leads to it", IFNAME);
SETS(keepsource, "published with snat off: not masqueraded for itself, neighbours and 127.0.0.1",
     IFNAME);
SETS(masqall, "its clients come with the host's address", IFNAME);
SETS(direct, "published at the container's own address: that address . its port", PROTO, PORT);
SETS(forwarded, "its engine forwards to the container's own address: that address . its port",
     PROTO, PORT);
SET(relay4, "relayed for the host at 127.0.0.1, if need be", PROTO, PORT);
SET(relay6, "relayed for the host over IPv6, to a container without IPv6", PROTO, PORT);
SET(near6, "relayed for the host at ::1 and link-local addresses", PROTO, PORT);
SET(outside4, "relayed for broadcasts from outside the host", PROTO, PORT);
SET(outside6, "relayed for IPv6 clients outside the host that DNAT cannot handle", PROTO, PORT);
SET(forced4, "relayed in spite of the administrator's forward rules", PROTO, PORT);
SET(forced6, "relayed in spite of the administrator's forward rules", PROTO, PORT);
SET(lenient6, "relayed in spite of ufw's own chains and of rules for IPv4", PROTO, PORT);
#define ONE6 NFT_TYPE_IPV6, PROTO, PORT
SET(hostrelay6, "relayed for the host at one address, to a container without IPv6", ONE6);
SET(hostoutside6, "relayed for clients outside the host at one address", ONE6);
SET(hostforced6, "relayed in spite of the administrator's forward rules", ONE6);
SET(hostlenient6, "relayed in spite of ufw's own chains and of rules for IPv4", ONE6);
MAP(port64, TO4, "relayed from one IPv6 address, or from all: container . its port", ONE6);
MAP(spare64, PORT, BY_ANOTHER, ONE6, NFT_TYPE_IPV4);
SET(relayable4, "containers that outside clients may be relayed to", NFT_TYPE_IPV4);
SET(relayable6, "containers that outside clients may be relayed to", NFT_TYPE_IPV6);
SET(filtered, "not relayed from outside, as a forward rule of the administrator can drop", PROTO);
SET(filtered6, "not relayed even if lenient, as such a rule can drop IPv6", PROTO);
#define RESERVED "an engine's proxy listens here, but cannot reach the container: TCP port"
SET(reserved4, RESERVED, PORT);
SET(reserved6, RESERVED, PORT);
SETS(hostreserved, RESERVED " of one address", PORT);
SET(detour, "127.0.0.0/8 by heddle-ports, as route_localnet is off", PROTO);
SETS(admitted, "forwarded: container address . interface that leads to it", IFNAME);
SETS(listed, "let in if on its list: container address . interface that leads to it", IFNAME);

SET(shut, "bridges that do not see each other", IFNAME);
SET(shut_own, "the same bridges, but each sees itself", IFNAME, IFNAME);
SET(isolated, "bridges that do not even see themselves", IFNAME, IFNAME);
SET(isolated_hairpin, "isolated bridges whose containers reach each other's published ports",
    IFNAME);
SET(routers, "may route a subnet behind it: container's MAC . interface", NFT_TYPE_MAC, IFNAME);
SET(routed_blocked, "subnets behind containers are closed: bridge . itself", IFNAME, IFNAME);
MAP(routed_exempt, NFT_TYPE_VERDICT, "bridge . itself : list of the subnets that are not closed",
    IFNAME, IFNAME);
SET(lan_bridges, "have other machines, so only containers are restricted: bridge . itself", IFNAME,
    IFNAME);
SET(lan_with_internal, "bridges with other machines and internal containers", IFNAME);
SET(lan_with_isolated, "bridges with other machines and isolated containers", IFNAME);
MAP(lan_routed, NFT_TYPE_VERDICT,
    "bridge with other machines . itself : list of the subnets that are not closed", IFNAME,
    IFNAME);
SET(lan_next_hops6, "subnets behind it are closed: container's link-local address . interface",
    NFT_TYPE_IPV6, IFNAME);
SET(lan_members, "sees no other network: container's MAC . interface", NFT_TYPE_MAC, IFNAME);
SET(lan_internal, "is not routed: container's MAC . interface", NFT_TYPE_MAC, IFNAME);
SET(lan_isolated, "does not see its neighbours: container's MAC . interface", NFT_TYPE_MAC, IFNAME);
SETS(lan_internal, "nothing is routed to it: container address . interface", IFNAME);
SETS(lan_isolated, "its neighbours do not see it: container address . interface", IFNAME);
SET(internal, "bridges that nothing enters or leaves", IFNAME);
SET(strict, "shut bridges that do not see open ones either", IFNAME);
SET(reached, "shut bridges whose unpublished ports are open", IFNAME);
SET(closed, "other bridges whose containers are reached at published ports only", IFNAME);
SET(spanning, "networks over several hosts, reached at published ports only: bridge . itself",
    IFNAME, IFNAME);
SET(spanning_tcp, "networks over several hosts, unpublished TCP ports closed: bridge . itself",
    IFNAME, IFNAME);
#define OF_DOCKER "bridges of Docker's, whose rules decide: packets to them get no mark"
SET(foreign4, OF_DOCKER, IFNAME);
SET(foreign6, OF_DOCKER, IFNAME);

#define LIST_IN                                                                                    \
	"container address . interface that leads to it : list of allowed incoming connections"
#define LIST_OUT                                                                                   \
	"container address . interface that leads to it : list of allowed outgoing connections"
MAP(ingress4, NFT_TYPE_VERDICT, LIST_IN, NFT_TYPE_IPV4, IFNAME);
MAP(ingress6, NFT_TYPE_VERDICT, LIST_IN, NFT_TYPE_IPV6, IFNAME);
MAP(egress4, NFT_TYPE_VERDICT, LIST_OUT, NFT_TYPE_IPV4, IFNAME);
MAP(egress6, NFT_TYPE_VERDICT, LIST_OUT, NFT_TYPE_IPV6, IFNAME);
SET(zoned4, "made a source of a zone of firewalld: container address", NFT_TYPE_IPV4);
SET(zoned6, "made a source of a zone of firewalld: container address", NFT_TYPE_IPV6);

const struct nft_set ruleset_established_cache = {
	.table = &ruleset_inet_table,
	.name = "ways_by_index",
	.comment = "incoming . outgoing interface, each 2^30 + index: known connections pass",
	.key = { NFT_TYPE_IFINDEX, NFT_TYPE_IFINDEX },
	.timeout_s = 10,
};

/* Programs of layouts up to 21 flush it, and fail without it. */
static const struct nft_set ways_by_name = {
	.table = &ruleset_inet_table,
	.name = "ways",
	.comment = "unused: older versions of heddle need it",
	.key = { IFNAME, IFNAME },
	.timeout_s = 10,
};

#define TWINS RULESET_BOTH_FAMILIES

const struct nft_set *const ruleset_inet_sets[] = {
	TWINS(masq),
	TWINS(routed),
	TWINS(snat),
	TWINS(floating),
	TWINS(floating_snat),
	&ruleset_floating_egress,

	TWINS(port),
	TWINS(hostport),
	TWINS(gate),
	TWINS(hostgate),
	TWINS(pod),
	TWINS(hostpod),
	TWINS(spare),
	TWINS(published),
	TWINS(keepsource),
	TWINS(masqall),
	TWINS(direct),
	TWINS(forwarded),
	TWINS(admitted),
	TWINS(lan),
	TWINS(relay),
	&ruleset_near6,
	TWINS(outside),
	TWINS(forced),
	&ruleset_lenient6,
	&ruleset_hostrelay6,
	&ruleset_hostoutside6,
	&ruleset_hostforced6,
	&ruleset_hostlenient6,
	&ruleset_port64,
	&ruleset_spare64,
	TWINS(relayable),
	&ruleset_filtered,
	&ruleset_filtered6,
	TWINS(reserved),
	TWINS(hostreserved),
	&ruleset_detour,
	&ruleset_shut,
	&ruleset_shut_own,
	&ruleset_isolated,
	&ruleset_internal,
	TWINS(ingress),
	TWINS(egress),
	TWINS(listed),
	TWINS(zoned),
	/* Variants of `shut`, and exceptions to it. */
	&ruleset_strict,
	&ruleset_reached,
	&ruleset_closed,
	&ruleset_spanning,
	&ruleset_spanning_tcp,
	&ruleset_isolated_hairpin,
	&ruleset_routers,
	&ruleset_routed_blocked,
	&ruleset_routed_exempt,
	&ruleset_lan_bridges,
	&ruleset_lan_with_internal,
	&ruleset_lan_with_isolated,
	&ruleset_lan_routed,
	&ruleset_lan_next_hops6,
	&ruleset_lan_members,
	&ruleset_lan_internal,
	&ruleset_lan_isolated,
	TWINS(lan_internal),
	TWINS(lan_isolated),
	TWINS(foreign),
	&ways_by_name,
	&ruleset_established_cache,
	NULL,
};

bool ruleset_set_invalidates_cache(const struct nft_set *set)
{
	return set == &ruleset_shut || set == &ruleset_isolated || set == &ruleset_internal ||
	       set == &ruleset_strict || set == &ruleset_lan_bridges || set == &ruleset_shut_own ||
	       set == &ruleset_closed || set == &ruleset_reached || set == &ruleset_spanning_tcp;
}

/* ---- table bridge heddle ---------------------------------------------------------------------- */

#undef SET
#define SET(name, comment, ...)                                                                    \
	const struct nft_set ruleset_##name = {                                                    \
		&ruleset_bridge_table, #name, comment, { __VA_ARGS__ }                             \
	}

SET(guarded, "bridge ports that may send from allowed_mac only", NFT_TYPE_IFNAME);
SET(allowed_mac, "bridge port . source MAC that may pass it", NFT_TYPE_IFNAME, NFT_TYPE_MAC);
SET(pinned, "bridge ports that may send as themselves only", NFT_TYPE_IFNAME);
SET(pinned_mac, "pinned bridge port . MAC that it is", NFT_TYPE_IFNAME, NFT_TYPE_MAC);
SET(pinned4, "pinned bridge port . address that it is", NFT_TYPE_IFNAME, NFT_TYPE_IPV4);
SET(pinned6, "pinned bridge port . address that it is", NFT_TYPE_IFNAME, NFT_TYPE_IPV6);
SET(pinned_own4, "pinned bridge port . MAC . address that it is", NFT_TYPE_IFNAME, NFT_TYPE_MAC,
    NFT_TYPE_IPV4);
SET(pinned_own6, "pinned bridge port . MAC . address that it is", NFT_TYPE_IFNAME, NFT_TYPE_MAC,
    NFT_TYPE_IPV6);

/* nft has no names for these fields of ICMPv6, so the sets contain bytes. */
const struct nft_set ruleset_pinned_nd_mac = { &ruleset_bridge_table,
					       "pinned_nd_mac",
					       "pinned bridge port . MAC that it may tell of",
					       { NFT_TYPE_IFNAME, NFT_TYPE_RAW_MAC },
					       .raw_th_bit_offset = 208,
					       .raw_bits = 48 };
const struct nft_set ruleset_pinned_nd = { &ruleset_bridge_table,
					   "pinned_nd",
					   "pinned bridge port . address that it may tell of",
					   { NFT_TYPE_IFNAME, NFT_TYPE_RAW_IPV6 },
					   .raw_th_bit_offset = 64,
					   .raw_bits = 128 };
SET(isolated_ports, "bridge ports that do not see each other", NFT_TYPE_IFNAME);
SET(hairpin_ports, "isolated port . MAC that neighbours reach at published ports", NFT_TYPE_IFNAME,
    NFT_TYPE_MAC);
SET(lan_ports, "ports of a bridge with other machines that see no other network", NFT_TYPE_IFNAME);
SET(lan_internal_ports, "such ports that nothing is routed to", NFT_TYPE_IFNAME);
SET(lan_macs, "such a port . its container's MAC", NFT_TYPE_IFNAME, NFT_TYPE_MAC);

const struct nft_set *const ruleset_bridge_sets[] = {
	&ruleset_guarded,	 &ruleset_allowed_mac,
	&ruleset_isolated_ports, &ruleset_pinned,
	&ruleset_pinned_mac,	 &ruleset_pinned4,
	&ruleset_pinned6,	 &ruleset_pinned_own4,
	&ruleset_pinned_own6,	 &ruleset_pinned_nd_mac,
	&ruleset_pinned_nd,	 &ruleset_hairpin_ports,
	&ruleset_lan_ports,	 &ruleset_lan_internal_ports,
	&ruleset_lan_macs,	 NULL,
};
