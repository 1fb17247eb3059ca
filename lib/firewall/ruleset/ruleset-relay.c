/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ruleset-relay - the chains of table inet heddle that deliver clients to heddle-ports, see ruleset.h
 *
 * tproxy gives a packet a socket of the relay and leaves its addresses alone, so the host's INPUT
 * rules see the published port.  It needs the first packet of a TCP connection, and every UDP packet.
 * Without the program these rules do nothing.
 *
 * The two prerouting hooks cost time for every packet of the host.  Where it can, heddle-ports does
 * without them, and makes the same selection in BPF (libexec/ports/steering.c): change both.
 */
#include <assert.h>
#include <limits.h>
#include <linux/netfilter_ipv4.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"

#define TEXT(number)  #number
#define NUMBER(macro) TEXT(macro)

/* No replies to the host's or containers' own packets. */
#define INBOUND "ct direction original jump relay_select"

/* A SYN is "established" if conntrack still has a connection with its ports that the server reset. */
static const struct nft_rule relay[] = {
	{ "known connections have their sockets", "tcp flags ! syn ct state established return" },
	/* Also in `forward`, but that chain may still be of an older layout. */
	RULESET_RELAY_GUARD,
	{ "inbound", INBOUND },
	{ 0 },
};

/*
 * With br_netfilter the chain above runs inside the bridge, and IP then takes the socket from the
 * packet again.  IP's own prerouting hooks are skipped by one of br_netfilter's at the lowest
 * priority.  Of two hooks with the same priority the newer one runs first: this one.  Only in that
 * second pass does a packet have its conntrack entry here.
 */
static const struct nft_rule relay_bridged[] = {
	{ "again after br_netfilter", "tcp flags syn meta iifkind bridge " INBOUND },
	{ "again after br_netfilter", "meta l4proto udp meta iifkind bridge " INBOUND },
	{ 0 },
};

/* A client at 0.0.0.0 asks for an address by DHCP, and would get no reply from here. */
#define BROADCAST "meta pkttype broadcast meta l4proto . th dport @outside4 ip saddr != 0.0.0.0 "
#define TO_HOST6(set)                                                                              \
	"meta nfproto ipv6 meta l4proto . th dport @" set " fib daddr type local jump "
#define AT_ADDRESS6(set) "ip6 daddr . meta l4proto . th dport @" set " jump "

static const struct nft_rule relay_select[] = {
	{ "left to a program", "ip daddr . meta l4proto . th dport @hostown4 return" },
	{ "left to a program", "ip6 daddr . meta l4proto . th dport @hostown6 return" },
	{ "DNS queries of containers", "ip daddr " RULESET_NAMES4 " return" },
	{ "DNS queries of containers", "ip6 daddr " RULESET_HELPERS6 " return" },
	{ "translated", "ct status dnat goto relay_redirect" },
	{ "IPv4 that is left to the input rules",
	  "ip daddr != 127.0.0.0/8 meta l4proto . th dport @forced4 iifname != lo "
	  "iifname != @internal fib daddr type local jump relayed_outside" },
	{ "IPv4 that is left to the input rules",
	  "ip daddr . meta l4proto . th dport @hostforced4 iifname != lo "
	  "iifname != @internal fib daddr type local jump relayed_outside" },
	{ "IPv4 that DNAT can handle", "ip daddr != 127.0.0.0/8 meta pkttype != broadcast return" },
	{ "127.0.0.1, which the kernel does not route",
	  "iifname lo ip daddr 127.0.0.0/8 meta l4proto @detour meta l4proto . th dport @relay4 "
	  "jump relayed" },
	{ "the host at ::1", "iifname lo " TO_HOST6("near6") "relayed" },
	{ "the host, over IPv6 to a container without it",
	  "iifname lo " TO_HOST6("relay6") "relayed" },
	/* For lo, `fib` finds no link-local address. */
	{ "the host at a link-local address, to a container without IPv6",
	  "iifname lo ip6 daddr fe80::/10 meta l4proto . th dport @relay6 jump relayed" },
	{ "the host at a link-local address",
	  "iifname lo ip6 daddr fe80::/10 meta l4proto . th dport @near6 jump relayed" },
	{ "the host at a port of one address", "iifname lo " AT_ADDRESS6("hostrelay6") "relayed" },
	{ "the host at other ports", "iifname lo return" },
	{ "the host's own broadcast", BROADCAST "fib saddr type local jump relayed" },
	{ "nothing leaves an internal network", "iifname @internal return" },
	{ "a broadcast", BROADCAST "ip saddr . iifname != @admitted4 jump relay_outside" },
	{ "a link-local client, or IPv6 to a container without it",
	  TO_HOST6("outside6") "relay_outside" },
	{ "a port of one address, to a container without IPv6",
	  "ip6 daddr . meta l4proto . th dport @hostoutside6 fib daddr type local "
	  "jump relay_outside" },
	{ 0 },
};

static const struct nft_rule relay_outside[] = {
	{ "no forward rule could drop it", "meta l4proto != @filtered jump relayed_outside" },
	{ "forced", "meta nfproto ipv4 meta l4proto . th dport @forced4 jump relayed_outside" },
	{ "forced", "meta nfproto ipv6 meta l4proto . th dport @forced6 jump relayed_outside" },
	{ "forced", AT_ADDRESS6("hostforced6") "relayed_outside" },
	{ 0 },
};

#define REDIRECTED " fib daddr type local jump relayed_redirect"

/*
 * A port that obeys the input rules stands for a program of the host, which another tool's DNAT rule can lead
 * to.  Other ports can be forced too, and the relay refuses their clients, so only a host with the former takes any.
 */
static const struct nft_rule relay_redirect[] = {
	{ "no port obeys the input rules", "meta l4proto != @redirects return" },
	{ "from this host", "iifname lo return" },
	{ "nothing leaves an internal network", "iifname @internal return" },
	{ "port of one address", "ip daddr . meta l4proto . th dport @hostforced4" REDIRECTED },
	{ "port of any address",
	  "ip daddr != 127.0.0.0/8 meta l4proto . th dport @forced4" REDIRECTED },
	{ "port of one address", "ip6 daddr . meta l4proto . th dport @hostforced6" REDIRECTED },
	{ "port of any address", "meta nfproto ipv6 meta l4proto . th dport @forced6" REDIRECTED },
	{ 0 },
};

static const struct nft_rule relayed_redirect[] = { RULESET_RELAY_TPROXY(RULESET_RELAY_REDIRECTED),
						    { 0 } };
static const struct nft_rule relayed[] = { RULESET_RELAY_TPROXY(RULESET_RELAY), { 0 } };
static const struct nft_rule relayed_outside[] = { RULESET_RELAY_TPROXY(RULESET_RELAY_OUTSIDE),
						   { 0 } };

#define FROM_OUTSIDE "meta priority " NUMBER(RULESET_RELAY_FROM_OUTSIDE)
#define REPLY	     "meta priority " NUMBER(RULESET_RELAY_REPLY)

/*
 * conntrack reverses the SNAT, so the host needs neither the address nor a route for it.
 *
 * A UDP reply gets here only if conntrack has forgotten the client.  It would start a connection in
 * which the client's next datagrams are replies, and these are not relayed.
 */
static const struct nft_rule relay_source[] = {
	/* For what the chain `admin` has accepted before the guard in `forward`. */
	RULESET_RELAY_GUARD,
	{ "an outside client",
	  FROM_OUTSIDE " meta nfproto ipv4 snat ip to " RULESET_RELAY_SOURCE4 },
	{ "an outside client",
	  FROM_OUTSIDE " meta nfproto ipv6 snat ip6 to " RULESET_RELAY_SOURCE6 },
	{ "a reply to a forgotten client", REPLY " meta nfproto ipv6 drop" },
	{ "a reply to a forgotten client", REPLY " ip daddr 127.0.0.0/8 drop" },
	{ 0 },
};

#define RESET " socket transparent 0 reject with tcp reset"

/*
 * docker-proxy listens on the ports that dockerd reserves, and connects to an interface that is down.
 * A client that it accepts would hang, and not fall back to the other address family.  The relay's
 * sockets are transparent.  nft would omit `meta nfproto` when it saves these rules, so an address
 * selects the family.
 */
static const struct nft_rule unserved[] = {
	{ "no new connection", "tcp flags ! syn return" },
	{ "neither translated nor relayed", "ip daddr != 0.0.0.0 tcp dport @reserved4" RESET },
	{ "neither translated nor relayed", "ip6 daddr != :: tcp dport @reserved6" RESET },
	{ "neither translated nor relayed", "ip daddr . tcp dport @hostreserved4" RESET },
	{ "neither translated nor relayed", "ip6 daddr . tcp dport @hostreserved6" RESET },
	{ 0 },
};

#define CHAIN(name) { &ruleset_inet_table, #name }, .rules = name
#define HOOK(name, type, hook, priority)                                                           \
	{ &ruleset_inet_table, #name, type, NF_INET_##hook, priority }, .rules = name

static const struct ruleset_chain chains[] = {
	/*
	 * After firewalld's reverse path filter.  In recent kernels, `fib` does not exempt a loopback
	 * packet that has a socket, so that filter would drop the clients at ::1.
	 */
	{ HOOK(relay, "filter", PRE_ROUTING, NF_IP_PRI_FILTER + 20) },
	{ HOOK(relay_bridged, "filter", PRE_ROUTING, NF_IP_PRI_FIRST) },
	{ CHAIN(relay_select) },
	{ CHAIN(relay_outside) },
	{ CHAIN(relay_redirect) },
	{ CHAIN(relayed) },
	{ CHAIN(relayed_outside) },
	{ CHAIN(relayed_redirect) },
	/* Before other tools masquerade. */
	{ HOOK(relay_source, "nat", POST_ROUTING, NF_IP_PRI_NAT_SRC - 10) },
};

const struct ruleset ruleset_relay = {
	.table = &ruleset_inet_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_inet_sets,
	.chains = chains,
	.n_chains = ARRAY_SIZE(chains),
};

const struct ruleset ruleset_relay_source = {
	.table = &ruleset_inet_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_inet_sets,
	.chains = &chains[ARRAY_SIZE(chains) - 1],
	.n_chains = 1,
};

/* After the host's firewall, so that a port which it drops stays silent. */
static const struct ruleset_chain reset_chain = { HOOK(unserved, "filter", LOCAL_IN,
						       NF_IP_PRI_FILTER + 200) };

const struct ruleset ruleset_reset = {
	.table = &ruleset_inet_table,
	.comment = RULESET_INET_COMMENT,
	.sets = ruleset_inet_sets,
	.chains = &reset_chain,
	.n_chains = 1,
};

static_assert(ARRAY_SIZE(chains) <= RULESET_CHAINS, "chains");
