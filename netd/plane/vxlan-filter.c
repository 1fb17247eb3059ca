/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vxlan-filter - the nftables filter that accepts VXLAN packets only from members
 *
 * VXLAN has no authentication: any host that can send a UDP packet to the port can inject a frame
 * into a network. netd's own table therefore checks packets with the port and VNI of one of our
 * networks, and no others (another tool may use the same port):
 *
 *	input	     dropped unless (source . VNI) is a member's and the interface is admitted
 *		     for that member, so that a container cannot spoof a member
 *	forward	     the same for packets to a member: after this host's masquerading, a
 *		     container would look like a member to the next host
 *	postrouting  packets to a member are dropped unless the interface is admitted for it
 *
 * The admitted interfaces are those on which the member has answered (admitted-paths.c).  Until its
 * first answer the routing table decides: packets leave by any interface, and must pass a strict
 * reverse path check to enter.  Empty sets therefore cut no traffic, as after an upgrade.
 *
 * With br_netfilter, frames between the ports of our bridges also pass the forward hook. They get a
 * mark that makes third-party chains with a drop policy accept them (lib/firewall/coexist/firewall-coexist.h),
 * because no plugin has added a rule for remote containers. Other tables isolate containers.
 *
 * The table is `inet heddle_overlay`; docs/internals/kernel.md explains it.
 */
#include <assert.h>
#include <errno.h>
#include <net/if.h> /* before the kernel's */

#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/missing-features.h"
#include "netd/model/tunnel-address.h"
#include "netd/node/underlay.h"
#include "netd/plane/private.h"

#define LOG_AREA "plane"
#include "netd/loop/log.h"

static const struct nft_table filter_table = { .family = NFPROTO_INET, .name = FILTER_TABLE };

#define FILTER_SET(name_, comment_, ...)                                                           \
	static const struct nft_set name_ = {                                                      \
		.table = &filter_table, .name = #name_, .comment = (comment_), __VA_ARGS__         \
	}
/* A VNI is at th+96, 24 bits: after the UDP header and 32 bits of flags. */
#define VNI_AT .raw_th_bit_offset = 96, .raw_bits = 24

FILTER_SET(networks, "networks of this node: UDP port . VNI",
	   .key = { NFT_TYPE_PORT, NFT_TYPE_RAW_VNI }, VNI_AT);
FILTER_SET(encrypted, "encrypted networks of this node: UDP port . VNI",
	   .key = { NFT_TYPE_PORT, NFT_TYPE_RAW_VNI }, VNI_AT);
FILTER_SET(members4, "members: VTEP . VNI", .key = { NFT_TYPE_IPV4, NFT_TYPE_RAW_VNI }, VNI_AT);
FILTER_SET(members6, "members: VTEP . VNI", .key = { NFT_TYPE_IPV6, NFT_TYPE_RAW_VNI }, VNI_AT);
FILTER_SET(bridges, "bridges of networks: bridge . the same bridge",
	   .key = { NFT_TYPE_IFNAME, NFT_TYPE_IFNAME });

/* The sets that have elements for each network come first. */
/* clang-format off */
static const struct nft_set *const sets[] = {
	&networks, &encrypted, &members4, &members6, &bridges,
	&admitted_path_sets[0], &admitted_path_sets[1], &admitted_path_sets[2], &admitted_path_sets[3],
	NULL,
};
/* clang-format on */
#define FILLED_SETS 5

/* ---- rules --------------------------------------------------------------------------- */

#define PRIORITY_LAST 300 /* after all NAT */
#define OF_NETWORK    "udp dport . @th,96,24 @networks "
#define FROM_MEMBER4  "ip saddr . @th,96,24 @members4 "
#define FROM_MEMBER6  "ip6 saddr . @th,96,24 @members6 "
#define ADMITTED4     "ip saddr . iifname @paths4 "
#define ADMITTED6     "ip6 saddr . iifname @paths6 "
#define FROM_TUNNEL   "iifname " TUNNEL_DEVICE_PREFIX "* "

/* clang-format off */
#define BY_ADMITTED_PATH(verdict) \
	{ "VXLAN from a member, by an admitted interface", ADMITTED4 FROM_MEMBER4 verdict }, \
	{ "VXLAN from a member, by an admitted interface", ADMITTED6 FROM_MEMBER6 verdict }

/* In a VRF, iifname is the VRF's device, and sdifname the interface on which the packet arrived. */
#define BY_ADMITTED_VRF_PORT \
	{ "VXLAN from a member, by an admitted port of a VRF", "ip saddr . meta sdifname @paths4 " FROM_MEMBER4 "return" }, \
	{ "VXLAN from a member, by an admitted port of a VRF", "ip6 saddr . meta sdifname @paths6 " FROM_MEMBER6 "return" }

#define UNANSWERED(check) \
	{ "VXLAN from a member that has not answered", FROM_MEMBER4 "ip saddr != @answered4 " check "return" }, \
	{ "VXLAN from a member that has not answered", FROM_MEMBER6 "ip6 saddr != @answered6 " check "return" }

#define DROP_TO_MEMBERS \
	{ "VXLAN from a stranger to a member", "ip daddr . @th,96,24 @members4 counter drop" }, \
	{ "VXLAN from a stranger to a member", "ip6 daddr . @th,96,24 @members6 counter drop" }
/* clang-format on */

static const struct nft_rule received[] = {
	/* WireGuard has checked the source address. */
	{ "VXLAN from a member, by the tunnel", FROM_TUNNEL FROM_MEMBER6 "return" },
	BY_ADMITTED_VRF_PORT,
	UNANSWERED("fib saddr . iif oif != 0 "),
	{ "VXLAN from a stranger", "counter drop" },
	{ 0 },
};

static const struct nft_rule forwarded[] = {
	BY_ADMITTED_PATH("return"),
	BY_ADMITTED_VRF_PORT,
	UNANSWERED("fib saddr . iif oif != 0 "),
	DROP_TO_MEMBERS,
	{ 0 },
};

/* Nearly all packets are TCP or on an admitted path, and cost only one or two rules. */
static const struct nft_rule input[] = {
	{ "no VXLAN", "meta l4proto != udp accept" },
	BY_ADMITTED_PATH("accept"),
	{ "VXLAN of a network", OF_NETWORK "jump received" },
	{ 0 },
};

static const struct nft_rule postrouting[] = {
	{ "no VXLAN", "meta l4proto != udp accept" },
	{ "to a member, by an admitted interface", "ip daddr . oifname @paths4 accept" },
	{ "to a member, by an admitted interface", "ip6 daddr . oifname @paths6 accept" },
	{ "by a VRF: checked again at its port", "meta oifkind vrf accept" },
	{ "VXLAN to a member, by another interface",
	  "ip daddr @answered4 " OF_NETWORK "ip daddr . @th,96,24 @members4 counter drop" },
	{ "VXLAN to a member, by another interface",
	  "ip6 daddr @answered6 " OF_NETWORK "ip6 daddr . @th,96,24 @members6 counter drop" },
	{ "VXLAN to a member, past the tunnel",
	  "ip6 daddr " TUNNEL_DIRECT_PREFIX " oifname != " TUNNEL_DEVICE_PREFIX "* " OF_NETWORK
	  "counter drop" },
	{ 0 },
};

static const struct nft_rule forward[] = {
	{ "within a network", "iifname . oifname @bridges meta mark set meta mark | $mark" },
	{ "VXLAN of a network", "udp dport . @th,96,24 @networks jump forwarded" },
	{ 0 },
};

enum { INPUT, FORWARD, RECEIVED, FORWARDED, POSTROUTING, PREROUTING };

/* clang-format off */
#define POSTROUTING_CHAIN \
	{ { &filter_table, "postrouting", "filter", NF_INET_POST_ROUTING, PRIORITY_LAST }, postrouting }
/* clang-format on */

static const struct ruleset_chain filter_chains[] = {
	[INPUT] = { { &filter_table, "input", "filter", NF_INET_LOCAL_IN, NF_IP_PRI_RAW }, input },
	[FORWARD] = { { &filter_table, "forward", "filter", NF_INET_FORWARD, NF_IP_PRI_RAW },
		      forward,
		      .sets_accept_mark = true },
	[RECEIVED] = { { &filter_table, "received" }, received },
	[FORWARDED] = { { &filter_table, "forwarded" }, forwarded },
	[POSTROUTING] = POSTROUTING_CHAIN,
};

static const struct ruleset ruleset = { &filter_table, FILTER_TABLE_COMMENT, sets, filter_chains,
					ARRAY_SIZE(filter_chains) };

/* ---- the same filter for kernels before Linux 5.19 ------------------------------------------ */

/*
 * These kernels allow `fib … oif` at prerouting only.  So the reverse path check for members that
 * have not answered is made there, and the other chains check only their membership.
 */
#define DROP_ON_RPF_FAILURE "fib saddr . iif oif 0 counter drop"

static const struct nft_rule compat_prerouting[] = {
	{ "no VXLAN", "meta l4proto != udp accept" },
	BY_ADMITTED_PATH("accept"),
	{ "forged source", OF_NETWORK FROM_MEMBER4 DROP_ON_RPF_FAILURE },
	{ "forged source", OF_NETWORK FROM_MEMBER6 DROP_ON_RPF_FAILURE },
	/* Without reassembly, a first fragment that ends before the VNI would pass. */
	{ "turns on conntrack, which reassembles fragments before this chain",
	  "ct state new accept" },
	{ 0 },
};

static const struct nft_rule compat_received[] = {
	BY_ADMITTED_VRF_PORT,
	UNANSWERED(""),
	{ "VXLAN from a stranger", "counter drop" },
	{ 0 },
};

static const struct nft_rule compat_forwarded[] = {
	BY_ADMITTED_PATH("return"), BY_ADMITTED_VRF_PORT, UNANSWERED(""), DROP_TO_MEMBERS, { 0 },
};

static const struct ruleset_chain compat_chains[] = {
	[INPUT] = { { &filter_table, "input", "filter", NF_INET_LOCAL_IN, NF_IP_PRI_RAW }, input },
	[FORWARD] = { { &filter_table, "forward", "filter", NF_INET_FORWARD, NF_IP_PRI_RAW },
		      forward,
		      .sets_accept_mark = true },
	[RECEIVED] = { { &filter_table, "received" }, compat_received },
	[FORWARDED] = { { &filter_table, "forwarded" }, compat_forwarded },
	[POSTROUTING] = POSTROUTING_CHAIN,
	[PREROUTING] = { { &filter_table, "prerouting", "filter", NF_INET_PRE_ROUTING,
			   PRIORITY_LAST },
			 compat_prerouting },
};

static const struct ruleset compat_ruleset = { &filter_table, FILTER_TABLE_COMMENT, sets,
					       compat_chains, ARRAY_SIZE(compat_chains) };

/* The variant that this kernel accepts, as found by vxlan_filter_install(). */
static const struct ruleset *active_ruleset = &ruleset;

/* ---- WireGuard leak guard -------------------------------------------------- */

/*
 * VXLAN packets of encrypted networks must stay inside WireGuard: a packet with such a network's
 * port and VNI may leave only through one of netd's WireGuard interfaces, and enter only through
 * one, from a member. All others are dropped, and counted if unencrypted. The rules are in the kernel, so they
 * apply while netd is stopped, a peer is unknown or the interface is missing. Nothing is forwarded
 * into or out of the tunnel, because a container would get this node's address there. Nothing else
 * is accepted from it, so other nodes cannot bypass this host's firewall.
 *
 * With a cluster-wide tunnel (netd/tunnel), gossip also uses it, so netd's ports are open there. A
 * member may also relay WireGuard packets between two others, which it cannot decrypt. Packets
 * large enough to have been relayed already are dropped: two members that reach a peer through each
 * other would otherwise loop a packet forever.
 *
 * The chains are installed with the first encrypted network, or with the tunnel.
 */
enum { OUT, IN, THROUGH, INSIDE, CHAINS };

static const struct nft_chain leak_guard_chains[CHAINS] = {
	[OUT] = { &filter_table, "encrypted_output", "filter", NF_INET_POST_ROUTING,
		  PRIORITY_LAST },
	[IN] = { &filter_table, "encrypted_input", "filter", NF_INET_LOCAL_IN, NF_IP_PRI_RAW },
	[THROUGH] = { &filter_table, "encrypted_forward", "filter", NF_INET_FORWARD,
		      NF_IP_PRI_RAW },
	[INSIDE] = { &filter_table, "encrypted_received" },
};

#define ENCRYPTED "udp dport . @th,96,24 @encrypted "
#define TO_TUNNEL "oifname " TUNNEL_DEVICE_PREFIX "* "
/* The mark makes third-party chains accept these packets too (lib/firewall/coexist/firewall-coexist.h). */
#define ACCEPT "meta mark set meta mark | $mark accept"

/*
 * Connections of the routing mesh (services/ruleset.c) outlive their task, their port and the mesh's
 * own chains.  Their packets would then follow the default route unencrypted.  On the task's host,
 * they are those with a conntrack zone in only one direction.
 */
#define MESH_REQUEST "ct mark & 0x08000000 != 0 ct status dnat ct direction original "
#define MESH_REPLY   "ct original zone != 0 ct reply zone 0 ct direction reply "
#define PAST_BRIDGES "oifname != " PLANE_BRIDGE_PREFIX "* drop"
static_assert(RULESET_PORT_CT_MARK == 0x08000000, "MESH_REQUEST");

/*
 * This host's ICMP errors quote the request, and take the host's own route to the client.  "Packet too big"
 * is exempt: the ingress host sends ours, and another program's conntrack zones may match too.
 */
#define OWN_ICMP_ERROR "ct state related iif 0 @th,0,16 != 0x0304 @th,0,16 != 0x0200 "

/* The largest container packet is 1,440 bytes when encrypted once, 1,400 without IPv6 header. */
#define DOUBLE_ENCAP_LENGTH "1401-65535"

int filter_ensure_wg_leak_guard(struct nl *nl, const struct plane_ports *open_ports,
				bool force_rebuild, struct err *e)
{
	static const struct nft_set *const leak_guard_sets[] = { &encrypted, &members6, NULL };
	static const struct nft_rule inside[] = {
		{ "from a member, by the tunnel", FROM_TUNNEL FROM_MEMBER6 ACCEPT },
		/* Not counted: a new member's first packets can overtake its gossip. */
		{ "by the tunnel, from a node that is not known as a member", FROM_TUNNEL "drop" },
		{ "past the tunnel", "counter drop" },
		{ 0 },
	};
	const struct ip_net relayed = tunnel_relayed_prefix();
	char net[IP_NET_STRLEN], double_encap[128], relay_rule[256], ports[4][128];
	/* The leading rules of each chain are only for a cluster-wide tunnel or a relay. */
	const struct nft_rule out[] = {
		{ "sealed twice", double_encap },
		{ "past the tunnel", ENCRYPTED "oifname != " TUNNEL_DEVICE_PREFIX "* counter drop" },
		{ "to a service's task, past the mesh", MESH_REQUEST PAST_BRIDGES },
		{ "from a service's task, past the mesh",
		  MESH_REPLY "iifname " PLANE_BRIDGE_PREFIX "* " PAST_BRIDGES },
		{ "quotes a request, past the mesh", OWN_ICMP_ERROR MESH_REPLY PAST_BRIDGES },
		{ 0 },
	}, in[] = {
		/* First, as nearly all packets are containers'. */
		{ "VXLAN", ports[2] },
		/* Conntrack also reassembles fragments before the ports are matched. */
		{ "answers to this node", FROM_TUNNEL "ct state established,related accept" },
		{ "netd", ports[0] },
		{ "netd", ports[1] },
		{ "WireGuard by way of a member", ports[3] },
		{ "ping", FROM_TUNNEL "meta l4proto icmpv6 " ACCEPT },
		{ "VXLAN of an encrypted network", ENCRYPTED "jump encrypted_received" },
		{ "the tunnel is for nothing else", FROM_TUNNEL "drop" },
		{ 0 },
	}, through[] = {
		{ "WireGuard of two others", relay_rule },
		{ "forwarded into the tunnel", TO_TUNNEL "drop" },
		{ "forwarded out of the tunnel", FROM_TUNNEL "drop" },
		{ 0 },
	};
	const struct ruleset_chain all[] = {
		{ leak_guard_chains[OUT], out + (open_ports->netd_port ? 0 : 1) },
		{ leak_guard_chains[IN], in + (open_ports->netd_port ? 0 : 6),
		  .sets_accept_mark = true },
		{ leak_guard_chains[THROUGH], through + (open_ports->relays_for_members ? 0 : 1),
		  .sets_accept_mark = true },
		{ leak_guard_chains[INSIDE], inside, .sets_accept_mark = true },
	};
	const struct ruleset rs = { &filter_table, FILTER_TABLE_COMMENT, leak_guard_sets, all,
				    CHAINS };
	int r = 0;

	(void)ip_net_str(&relayed, net);
	snprintf(double_encap, sizeof(double_encap),
		 "ip6 daddr %s ip6 length " DOUBLE_ENCAP_LENGTH " drop", net);
	snprintf(relay_rule, sizeof(relay_rule),
		 FROM_TUNNEL TO_TUNNEL "ip6 daddr %s meta l4proto udp counter " ACCEPT, net);
	snprintf(ports[0], sizeof(ports[0]), FROM_TUNNEL "udp dport %d " ACCEPT,
		 open_ports->netd_port);
	snprintf(ports[1], sizeof(ports[1]), FROM_TUNNEL "tcp dport %d " ACCEPT,
		 open_ports->netd_port);
	snprintf(ports[2], sizeof(ports[2]), FROM_TUNNEL "udp dport %d " ACCEPT,
		 open_ports->vxlan_port);
	snprintf(ports[3], sizeof(ports[3]), FROM_TUNNEL "udp dport %d " ACCEPT,
		 open_ports->relayed_wg_port);
	if (!force_rebuild)
		r = ruleset_is_installed(nl, &rs, e);
	if (r == 0)
		r = ruleset_rebuild(nl, &rs, e);

	return r < 0 ? r : 0;
}

/* ---- ARP and NDP guard ----------------------------------------------------- */

/*
 * This host must not answer ARP requests from other nodes' containers. A container periodically
 * verifies a neighbour with a unicast ARP request to the cached MAC. If the neighbour is another
 * node, the request crosses the VXLAN, and that kernel replies with its bridge's MAC. That is the
 * anycast gateway MAC, so the container would then send that node's traffic to its own host. With
 * the request dropped, verification fails, and the container's own host answers the following
 * broadcast with the right MAC (neigh_suppress).
 *
 * A unicast neighbour solicitation is harmless, because the reply carries no MAC. A multicast one
 * is dropped as well.
 *
 * Nor may this host's own requests reach other nodes, to which a network with multicast floods them.
 * They carry this node's address with the gateway MAC, which remote containers would cache. The host
 * needs no answer from there: it has a neighbour entry for every remote address.
 *
 * Source: net/ipv4/arp.c; net/ipv6/ndisc.c; net/bridge/br_arp_nd_proxy.c.
 */
static const struct nft_table arp_guard_table = { .family = NFPROTO_BRIDGE, .name = FILTER_TABLE };

#define FROM_ANOTHER_NODE "iifname " PLANE_VXLAN_PREFIX "* meta iifkind vxlan drop"

static const struct nft_rule arp_guard_rules[] = {
	{ "ARP request from another node", "arp operation 1 " FROM_ANOTHER_NODE },
	/* Source: RFC 4861, section 4.3. */
	{ "neighbour solicitation from another node",
	  "ip6 daddr ff00::/8 icmpv6 type 135 " FROM_ANOTHER_NODE },
	{ 0 },
};

#define TO_ANOTHER_NODE "oifname " PLANE_VXLAN_PREFIX "* meta oifkind vxlan drop"

static const struct nft_rule arp_guard_output_rules[] = {
	{ "ARP request of this host", "arp operation 1 " TO_ANOTHER_NODE },
	{ "neighbour solicitation of this host", "icmpv6 type 135 " TO_ANOTHER_NODE },
	{ 0 },
};

static const struct ruleset_chain arp_guard_chains[] = {
	{ { &arp_guard_table, "input", "filter", NF_BR_LOCAL_IN, NF_BR_PRI_FILTER_BRIDGED },
	  arp_guard_rules },
	{ { &arp_guard_table, "output", "filter", NF_BR_LOCAL_OUT, NF_BR_PRI_FILTER_BRIDGED },
	  arp_guard_output_rules },
};

int filter_ensure_arp_guard(struct nl *nl, struct err *e)
{
	static const struct nft_set *const none[] = { NULL };
	static const struct ruleset rs = { &arp_guard_table, FILTER_TABLE_COMMENT, none,
					   arp_guard_chains, ARRAY_SIZE(arp_guard_chains) };

	return ruleset_ensure(nl, &rs, e);
}

int plane_remove_unused_guards(struct plane *p, struct err *e)
{
	struct ruleset_chain chains[CHAINS] = { 0 };
	const struct ruleset leak_guard = { &filter_table, FILTER_TABLE_COMMENT,
					    (const struct nft_set *const[]){ nullptr }, chains,
					    CHAINS };
	struct nft_batch b;
	int r;

	if (p->counters.n_served_networks > 0 || plane_has_orphaned_network(p) ||
	    p->tunnel_ports.netd_port)
		return 0;
	for (size_t i = 0; i < CHAINS; i++)
		chains[i].chain = leak_guard_chains[i];
	r = ruleset_remove_chains(p->nft, &leak_guard, e);
	if (r < 0)
		return r;
	p->leak_guard_installed = false;
	nft_begin_batch(&b, p->nft, 0);
	nft_del_table(&b, &arp_guard_table);
	r = nft_commit(&b, e);

	/* A kernel may have no tables for bridges. */
	return r == -ENOENT || r == -EOPNOTSUPP ? 0 : r;
}

/* ---- elements ------------------------------------------------------------------------------ */

static struct nft_value make_port_vni_nft_key(const struct plane_net *net)
{
	return nft_build_key(&networks, net->conf.vxlan_port, net->conf.vni);
}

static struct nft_value make_bridge_pair_nft_key(const struct plane_net *net)
{
	return nft_build_key(&bridges, net->bridge, net->bridge);
}

static const struct nft_set *select_port_vni_nft_set(const struct plane_net *net)
{
	return net->conf.encrypted ? &encrypted : &networks;
}

void vxlan_filter_put_peer_vtep(struct nft_batch *b, const struct plane_net *net,
				const struct ip_addr *vtep, bool add)
{
	const bool v4 = vtep->family == AF_INET;
	const struct nft_value v = nft_build_key(v4 ? &members4 : &members6, vtep, net->conf.vni);

	if (add)
		nft_add_elem(b, v4 ? &members4 : &members6, &v, NULL, NULL);
	else
		nft_del_elem(b, v4 ? &members4 : &members6, &v);
}

/* ---- adding and removing networks ------------------------------------------ */

int plane_set_tunnel_udp_ports(struct plane *p, const struct plane_ports *open_ports, struct err *e)
{
	const bool same = p->tunnel_ports.netd_port == open_ports->netd_port &&
			  p->tunnel_ports.vxlan_port == open_ports->vxlan_port &&
			  p->tunnel_ports.relayed_wg_port == open_ports->relayed_wg_port &&
			  p->tunnel_ports.relays_for_members == open_ports->relays_for_members;
	int r;

	if (same && (p->leak_guard_installed || !open_ports->netd_port))
		return 0;
	p->tunnel_ports = *open_ports;
	r = filter_ensure_wg_leak_guard(p->nft, open_ports, true, e);
	p->leak_guard_installed = r == 0;
	p->leak_guard_failed = r < 0;
	p->vxlan_filter_dirty |= r < 0;
	/* The tunnel needs the accept rules even before there is a network. */
	p->host_firewall_dirty = true;
	plane_schedule_reconcile(p);

	return r;
}

int vxlan_filter_add_network(struct plane *p, struct plane_net *net, struct err *e)
{
	const struct nft_value keys[] = { make_port_vni_nft_key(net),
					  make_bridge_pair_nft_key(net) };
	const struct nft_set *const key_sets[] = { select_port_vni_nft_set(net), &bridges };
	struct nft_elem elem;
	struct nft_batch b;
	int exists[2];
	int r;

	if (net->conf.encrypted) {
		r = filter_ensure_wg_leak_guard(p->nft, &p->tunnel_ports, !p->leak_guard_installed,
						e);
		if (r < 0)
			return r;
	}
	p->leak_guard_installed |= net->conf.encrypted;
	for (int i = 0; i < 2; i++) {
		exists[i] = nft_get_elem(p->nft, key_sets[i], &keys[i], &elem, e);
		if (exists[i] < 0)
			return exists[i];
	}
	nft_begin_batch(&b, p->nft, 0);
	for (int i = 0; i < 2; i++)
		if (!exists[i])
			nft_add_elem(&b, key_sets[i], &keys[i], NULL, NULL);
	r = nft_commit(&b, e);
	net->in_filter = r == 0;

	return r;
}

/* After an error, the next reconciliation removes the remaining elements. */
int vxlan_filter_remove_network(struct plane *p, struct plane_net *net, struct err *e)
{
	const struct nft_value port = make_port_vni_nft_key(net),
			       bridge = make_bridge_pair_nft_key(net);
	struct fdb_entry *peer = NULL;
	struct nft_batch b;
	int r;

	nft_begin_batch(&b, p->nft, 0);
	if (net->in_filter) {
		nft_del_elem(&b, select_port_vni_nft_set(net), &port);
		nft_del_elem(&b, &bridges, &bridge);
	}
	while ((peer = fdb_state_next_entry(&net->fdb, peer))) {
		if (peer->tuple.kind != ENTRY_PEER || !(peer->state & ENTRY_PRESENT))
			continue;
		vxlan_filter_put_peer_vtep(&b, net, &peer->tuple.ip, false);
		peer->state &= (uint16_t)~(ENTRY_PRESENT | ENTRY_IN_SYNC);
	}
	r = nft_commit(&b, e);
	net->in_filter = false;
	p->vxlan_filter_dirty = p->vxlan_filter_dirty || r == -ENOENT;

	return r == -ENOENT ? 0 : r;
}

/* ---- reconciliation -------------------------------------------------------- */

#define DUMP_TRIES 16 /* a concurrent transaction interrupts a dump */

struct filter_dump {
	struct plane *plane;
	const struct nft_set *set;
	struct filter_orphan {
		const struct nft_set *set;
		struct nft_value key;
	} *orphans;
	size_t n_orphans, capacity;
};

/* Mark the element as present if it belongs to @net. Return: whether it does. */
static bool match_filter_element_to_network(struct plane_net *net, const struct nft_set *set,
					    const struct nft_value *key)
{
	const struct nft_value port = make_port_vni_nft_key(net),
			       bridge = make_bridge_pair_nft_key(net);
	struct entry_tuple tuple = { .kind = ENTRY_PEER,
				     .ip.family = set == &members4 ? AF_INET : AF_INET6 };
	struct nft_value member;

	if (set == &bridges) {
		net->bridge_in_dump |= nft_value_equal(key, &bridge);
		return nft_value_equal(key, &bridge);
	}
	if (set == &networks || set == &encrypted) {
		net->vni_in_dump |= set == select_port_vni_nft_set(net) &&
				    nft_value_equal(key, &port);
		return set == select_port_vni_nft_set(net) && nft_value_equal(key, &port);
	}
	memcpy(tuple.ip.bytes, key->bytes, ip_size(tuple.ip.family));
	member = nft_build_key(set, &tuple.ip, net->conf.vni);
	if (!nft_value_equal(key, &member))
		return false;
	if (net->is_served_here)
		fdb_state_mark_seen_in_dump(&net->fdb, &tuple, ENTRY_IN_VXLAN, true);

	return true;
}

static int mark_filter_element_if_stale(const struct nft_elem *elem, void *data)
{
	struct filter_dump *dump = data;

	for (struct plane_net *n = dump->plane->nets; n; n = n->next)
		if (n->is_served_here && match_filter_element_to_network(n, dump->set, &elem->key))
			return 0;
	/* Second, because a served network may have the same VNI. */
	for (struct plane_net *n = dump->plane->nets; n; n = n->next)
		if (n->is_unserved_with_containers &&
		    match_filter_element_to_network(n, dump->set, &elem->key))
			return 0;
	dump->orphans =
		array_grow(dump->orphans, dump->n_orphans, &dump->capacity, sizeof(*dump->orphans));
	dump->orphans[dump->n_orphans++] = (struct filter_orphan){ dump->set, elem->key };

	return 0;
}

static int dump_vxlan_filter_sets(struct filter_dump *dump, struct err *e)
{
	int r = -EINTR;

	for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++) {
		dump->n_orphans = 0;
		for (struct plane_net *n = dump->plane->nets; n; n = n->next) {
			fdb_state_begin_dump(&n->fdb, ENTRY_BIT(ENTRY_PEER));
			n->vni_in_dump = n->bridge_in_dump = false;
		}
		r = 0;
		for (size_t k = 0; r == 0 && k < FILLED_SETS; k++) {
			dump->set = sets[k];
			r = nft_dump_elems(dump->plane->nft, sets[k], mark_filter_element_if_stale,
					   dump, e);
		}
	}

	if (r == -EINTR)
		return nft_report_busy(e);
	return r;
}

static bool peer_is_missing_from_filter(const struct fdb_entry *entry)
{
	return entry->tuple.kind == ENTRY_PEER &&
	       (entry->state & (ENTRY_WANTED | ENTRY_PRESENT)) == ENTRY_WANTED;
}

/*
 * Once a network's port and VNI are in the filter, only members' packets pass. The members are
 * therefore added in the same transaction, so no traffic is lost even if netd exits now. Elements
 * of unknown networks stay until plane_gc_stale_networks().
 */
static int repair_vxlan_filter_elements(const struct filter_dump *dump, uint32_t *drifted,
					struct err *e)
{
	struct plane *p = dump->plane;
	struct fdb_entry *peer = NULL;
	struct nft_batch b;
	int r;

	nft_begin_batch(&b, p->nft, 0);
	for (struct plane_net *n = p->nets; n; n = n->next) {
		const struct nft_value port = make_port_vni_nft_key(n),
				       bridge = make_bridge_pair_nft_key(n);

		if (!(n->is_served_here || n->is_unserved_with_containers) ||
		    (n->vni_in_dump && n->bridge_in_dump))
			continue;
		while (n->is_served_here && !n->vni_in_dump &&
		       (peer = fdb_state_next_entry(&n->fdb, peer)))
			if (peer_is_missing_from_filter(peer))
				vxlan_filter_put_peer_vtep(&b, n, &peer->tuple.ip, true);
		if (!n->vni_in_dump)
			nft_add_elem(&b, select_port_vni_nft_set(n), &port, NULL, NULL);
		if (!n->bridge_in_dump)
			nft_add_elem(&b, &bridges, &bridge, NULL, NULL);
		*drifted += n->in_filter;
		n->in_filter = n->is_served_here;
	}
	for (size_t i = 0; p->stale_networks_collected && i < dump->n_orphans; i++)
		nft_del_elem(&b, dump->orphans[i].set, &dump->orphans[i].key);
	r = nft_commit(&b, e);
	for (struct plane_net *n = p->nets; r == 0 && n; n = n->next)
		while (n->is_served_here && !n->vni_in_dump &&
		       (peer = fdb_state_next_entry(&n->fdb, peer)))
			if (peer_is_missing_from_filter(peer))
				fdb_state_mark_installed(peer);

	return r;
}

static int install_fallback_vxlan_filter(struct nl *nl, struct err *e)
{
	struct nft_chain_state state;
	int r = ruleset_rebuild(nl, &compat_ruleset, e);

	if (r < 0)
		return r;
	active_ruleset = &compat_ruleset;
	/* On a kernel that discards chain comments, the chains would be repaired forever. */
	if (nft_get_chain(nl, &compat_chains[INPUT].chain, &state, NULL) > 0 && !*state.comment)
		return feature_report_kernel_lacks(FEATURE_CHAIN_COMMENTS, e);

	return 0;
}

int vxlan_filter_install(struct nl *nl, struct err *e)
{
	int r = ruleset_rebuild(nl, active_ruleset, e);

	if (r == -EOPNOTSUPP && active_ruleset == &ruleset)
		r = install_fallback_vxlan_filter(nl, e);
	if (r == -EOPNOTSUPP || r == -ENOENT)
		return err_wrap(e, r, "the VXLAN filter needs nftables of Linux 5.10 or later");

	return r;
}

static int repair_leak_guard(struct plane *p, struct err *e)
{
	int r;

	if (!p->leak_guard_installed && !p->leak_guard_failed && !plane_has_encrypted_orphan(p))
		return 0;
	r = filter_ensure_wg_leak_guard(p->nft, &p->tunnel_ports, p->leak_guard_failed, e);
	p->leak_guard_installed |= r == 0;
	p->leak_guard_failed &= r < 0;

	return r;
}

/* Create missing chains and sets before the comparison. */
static int ensure_vxlan_filter_chains(struct plane *p, uint32_t *drifted, struct err *e)
{
	int r = ruleset_is_installed(p->nft, active_ruleset, e);

	if (r != 0)
		return r < 0 ? r : 0;
	p->last_chain_counters.input = p->last_chain_counters.forward =
		p->last_chain_counters.rpf_drops = 0;
	++*drifted;

	return vxlan_filter_install(p->nft, e);
}

static int repair_vxlan_filter(struct plane *p, struct err *e)
{
	static struct log_ratelimit ratelimit;
	struct filter_dump dump = { .plane = p };
	uint32_t drifted = 0;
	struct err why;
	int r = ensure_vxlan_filter_chains(p, &drifted, e);

	/* A kernel may have no tables for bridges: containers find other nodes after a while. */
	if (p->counters.n_served_networks > 0 && filter_ensure_arp_guard(p->nft, &why) < 0)
		log_ratelimited(
			&ratelimit, LOG_WARNING, LOG_AREA,
			"cannot install the ARP guard, so containers on other nodes may briefly "
			"fail to reach this host: %s",
			why.msg);
	/* The paths come first, so that the filter never has a network without them. */
	if (r == 0)
		r = admitted_paths_reconcile(p, e);
	if (r >= 0) {
		drifted += (uint32_t)r;
		r = dump_vxlan_filter_sets(&dump, e);
	}
	for (struct plane_net *n = p->nets; r == 0 && n; n = n->next)
		if (n->is_served_here)
			drifted += fdb_state_end_dump(&n->fdb, ENTRY_BIT(ENTRY_PEER));
	if (r == 0)
		r = repair_vxlan_filter_elements(&dump, &drifted, e);
	free(dump.orphans);
	if (r < 0)
		return r;
	p->counters.repaired_filter += p->filter_was_synced ? drifted : 0;
	p->filter_was_synced = true;
	if (drifted)
		log_warning("repaired the VXLAN filter, which was missing or changed");

	return 0;
}

/* Without the VXLAN filter any host can inject frames, so it does not wait for the leak guard. */
int vxlan_filter_reconcile(struct plane *p, struct err *e)
{
	struct err step_error;
	int r = repair_leak_guard(p, e);

	r = err_keep_first(r, e, repair_vxlan_filter(p, &step_error), &step_error);
	wireguard_source_reconcile(p);
	p->vxlan_filter_dirty = r < 0;

	return r;
}

/* ---- counters --------------------------------------------------------------------------------- */

/* A recreated chain counts from 0 again. */
static void accumulate_counter_delta(uint64_t *total, uint64_t *before, uint64_t current)
{
	*total += current >= *before ? current - *before : current;
	*before = current;
}

void plane_read_drop_counters(struct plane *p)
{
	const struct {
		const struct nft_chain *chain;
		uint64_t *total, *before;
		bool bytes;
	} all[] = {
		{ &leak_guard_chains[OUT], &p->counters.cleartext_tx_drops,
		  &p->last_chain_counters.cleartext_tx_drops },
		{ &leak_guard_chains[INSIDE], &p->counters.cleartext_rx_drops,
		  &p->last_chain_counters.cleartext_rx_drops },
		{ &leak_guard_chains[THROUGH], &p->counters.relayed_bytes,
		  &p->last_chain_counters.relayed, true },
		{ &filter_chains[RECEIVED].chain, &p->counters.vxlan_input_drops,
		  &p->last_chain_counters.input },
		{ &filter_chains[FORWARDED].chain, &p->counters.vxlan_forward_drops,
		  &p->last_chain_counters.forward },
		{ &compat_chains[PREROUTING].chain, &p->counters.vxlan_input_drops,
		  &p->last_chain_counters.rpf_drops },
	};
	const size_t n = ARRAY_SIZE(all) - (active_ruleset == &compat_ruleset ? 0 : 1);
	struct nft_count count;

	for (size_t i = p->leak_guard_installed ? 0 : 3; i < n; i++)
		if (nft_count(p->nft, all[i].chain, &count, NULL) == 0)
			accumulate_counter_delta(all[i].total, all[i].before,
						 all[i].bytes ? count.bytes : count.packets);
}
