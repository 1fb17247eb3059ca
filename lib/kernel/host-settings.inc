/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-settings - everything that heddle changes on a host outside its own devices and tables
 *
 *	SETTING(name, path below /proc/sys, when it is restored, heddle's value, reason)
 *	RULE(rule, when it is removed, reason)
 *
 * A "*" in a path stands for an interface.  See host-settings.h.  tests/unit/lib/host_settings_test.c
 * renders this table in heddle-restore-host(8).
 */
SETTING(IP_FORWARD, "net/ipv4/ip_forward", WITH_FORWARDING, "2",
	"Containers send and receive IPv4 through the host.")
SETTING(IP6_FORWARD, "net/ipv6/conf/all/forwarding", WITH_FORWARDING, "2",
	"Containers send and receive IPv6 through the host.")
SETTING(ACCEPT_REDIRECTS, "net/ipv4/conf/all/accept_redirects", WITH_FORWARDING, "0",
	"The kernel changes this sysctl when IPv4 forwarding is enabled.")
SETTING(UPLINK_ACCEPT_RA, "net/ipv6/conf/*/accept_ra", WITH_FORWARDING, "2",
	"With the value 1, an uplink would ignore router advertisements once the host forwards IPv6.")
SETTING(KEPT_FORWARD, "net/ipv4/conf/*/forwarding", WITH_FORWARDING, "2",
	"The kernel copies the global value to every interface. If an interface had the value 1, heddle sets it to 1 again at once, and records the interface for the transit filter.")
SETTING(KEPT_FORWARD6, "net/ipv6/conf/*/forwarding", WITH_FORWARDING, "2",
	"The kernel copies the global IPv6 value to every interface. If an interface had the value 1, heddle sets it to 1 again. Interfaces that appear later keep the default.")
SETTING(LINK_FORWARD, "net/ipv4/conf/*/forwarding", WITH_NETWORK, "1",
	"The bridge forwards IPv4 even if new interfaces do not forward by default, and is exempt from the transit filter.")
SETTING(LINK_FORWARD6, "net/ipv6/conf/*/forwarding", WITH_NETWORK, "1",
	"The bridge forwards IPv6 even if new interfaces do not forward by default, and is exempt from the transit filter.")
SETTING(ROUTE_LOCALNET, "net/ipv4/conf/*/route_localnet", WITH_NETWORK, "1",
	"This sysctl makes published ports work at 127.0.0.1. While it is set, heddle's nftables chains guard and loopback drop packets to 127.0.0.0/8 from outside.")
SETTING(ARP_NOTIFY, "net/ipv4/conf/*/arp_notify", WITH_NETWORK, "1",
	"heddle uses this sysctl to mark a bridge to which it has given a fixed MAC address.")
SETTING(BRIDGE_ACCEPT_RA, "net/ipv6/conf/*/accept_ra", WITH_NETWORK, "0",
	"A container must not become the host's router. A bridge with an uplink among its ports is left alone.")
SETTING(DISABLE_IPV6, "net/ipv6/conf/*/disable_ipv6", WITH_NETWORK, "0",
	"The bridge gets the IPv6 gateway address of its network.")
SETTING(ACCEPT_LOCAL, "net/ipv4/conf/*/accept_local", WITH_NETWORK, "1",
	"Replies from published ports already have a host address as their source when they are routed. heddle sets this sysctl only for services, and on hosts with source routing rules.")
SETTING(RP_FILTER, "net/ipv4/conf/*/rp_filter", WITH_NETWORK, "0 or 2",
	"Replies from published ports would fail a strict reverse path check, because their source is a host address.")
SETTING(TCP_BE_LIBERAL, "net/netfilter/nf_conntrack_tcp_be_liberal", WITH_PACKAGE, "1",
	"heddle sets this sysctl only if fastpath is force and br_netfilter is enabled. conntrack then sees only a few packets of each connection, and would otherwise mark them invalid.")
SETTING(TCP_IGNORE_INVALID_RST, "net/netfilter/nf_conntrack_tcp_ignore_invalid_rst", WITH_PACKAGE, "1",
	"heddle sets this sysctl only if fastpath is force, and br_netfilter or the flowtable is in use. conntrack would otherwise mark a connection's RST invalid after 2 GiB. It then passes an RST with any sequence number on all of the host's connections, and leaves that check to the endpoints.")
SETTING(NEIGHBOURS_SOFT, "net/ipv4/neigh/default/gc_thresh2", WITH_PACKAGE, "8192",
	"netd raises a lower value. Above this many neighbour entries, the kernel deletes idle ones after 5 seconds.")
SETTING(NEIGHBOURS_HARD, "net/ipv4/neigh/default/gc_thresh3", WITH_PACKAGE, "16384",
	"netd raises a lower value. A container holds a neighbour entry for each peer on its overlay, and all containers share this limit.")
SETTING(NEIGHBOURS_SOFT6, "net/ipv6/neigh/default/gc_thresh2", WITH_PACKAGE, "8192", "The same as for IPv4.")
SETTING(NEIGHBOURS_HARD6, "net/ipv6/neigh/default/gc_thresh3", WITH_PACKAGE, "16384", "The same as for IPv4.")

RULE("ip address: 169.254.53.53 and fd53:6865:6464:6c65::53 on lo", WITH_USE,
     "heddle-names answers containers' DNS queries at these addresses.")
RULE("ip route: local 169.254.53.56 and fd53:6865:6464:6c65::56", WITH_USE,
     "They lead containers' replies to heddle-ports, where it connects from its clients' addresses.")
RULE("ip route: unreachable routes for encrypted networks, and for the addresses inside the cluster's WireGuard tunnel", WITH_USE,
     "Packets of encrypted networks and of the tunnel must not leave by the default route.")
RULE("ip rule: to SUBNET lookup main suppress_prefixlength N proto 104", WITH_NETWORK,
     "heddle adds this rule only if the routing rule of a VPN or a second uplink would divert the host's packets away from the container network.")
RULE("ip rule: fwmark 0x4000000/0xfffff000 lookup 1045104 proto 105", WITH_USE,
     "This rule lets connections to a service's published port reach tasks on other nodes.")
RULE("ip rule: from SUBNET fwmark 0x4000000/0xfffff000 lookup 1045105 proto 104", WITH_USE,
     "This rule gives the replies of an encrypted network's published ports an MTU that allows for WireGuard.")
RULE("ip rule: iif hb-6d6573680000 fwmark 0x4000000/0xfffff000 goto N, and nop, proto 105", WITH_USE,
     "These rules leave the lookups of rp_filter to the host's own rules, also if src_valid_mark is set.")
RULE("ip rule: from or to SUBNET fwmark 0x84000000/0x84000000 iif lo lookup 1045104 proto 104", WITH_USE,
     "These rules let packets from other nodes for a service's published port pass a firewall's reverse path filter. A similar rule with table 1045106 does that for WireGuard during a key rotation.")
RULE("ip rule: to the addresses inside the cluster's WireGuard tunnel lookup main proto 104", WITH_USE,
     "heddle adds this rule only if another program has an IPv6 routing rule, which could capture the tunnel's inner packets.")
RULE("tc: the filters heddle-fastpath on an overlay's uplink, and their clsact", WITH_NETWORK,
     "These filters add and remove VXLAN headers, and exist only if fastpath is enabled.")
RULE("iptables, FORWARD and INPUT: -m mark --mark 0x2000000/0x2000000 -j ACCEPT", WITH_PACKAGE,
     "heddle adds this rule to a chain that drops by default, and to FORWARD if a later dockerd would make it drop. heddle never changes the policy of a chain.")
