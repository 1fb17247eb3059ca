/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client-address - connect to a container from its client's address; see ports.h
 *
 * The container's replies are addressed to the client, and the host would forward them.  So they get a local
 * address for the duration of the route lookup, as in reply-routing.c.  The usual way, a mark and a routing
 * rule, fails behind wg-quick, which puts its own rules first.
 *
 * The table exists only on a host with ports that obey the input rules, and until the relay becomes idle.
 */
#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <net/if.h>
#include <linux/netfilter_ipv4.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <syslog.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/coexist/firewall-coexist.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/firewall/ruleset/ifname-ruleset.h"
#include "lib/base/engine-bridges.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "libexec/ports/client-address.h"
#include "libexec/ports/ports.h"

#define LOCAL4 "169.254.53.56"
#define LOCAL6 "fd53:6865:6464:6c65::56"

#define AS_CLIENT "meta priority 0x68640040 "
#define WITH_PORT "meta priority 0x68640050 "
#define AS_DUMMY  "meta priority 0x68640010 "
#define MARK	  "meta mark set meta mark | $mark"
static_assert(RULESET_RELAY_AS_CLIENT == 0x68640040 && RULESET_RELAY_FROM_OUTSIDE == 0x68640010 &&
	      RULESET_RELAY_CLIENT_PORT == 0x68640050 && RULESET_RELAY_CT_MARK == 0x21000000 &&
	      CONFINE_NOBODY == 65534);

static const struct nft_table table = { NFPROTO_INET, RELAY_TABLE };
static const struct nft_set links =
	IFNAME_SET(table, "interfaces that lead to containers with published ports");

/* `ct status snat` must pass: conntrack changes a source port that collides with another connection's. */
static const struct nft_rule prerouting[] = {
	{ "a reply to the relay", "ct direction reply ct status ! dnat iifname @ways "
				  "fib daddr type != local socket transparent 1 goto make_local" },
	{ 0 },
};

static const struct nft_rule make_local[] = {
	{ "for the route lookup", "ip daddr set " LOCAL4 },
	{ "for the route lookup", "ip6 daddr set " LOCAL6 },
	{ 0 },
};

/* The mark is for an INPUT that drops by default, and has no rule for established connections. */
static const struct nft_rule input[] = {
	{ "to the client's address again",
	  "ip daddr " LOCAL4 " ct direction reply ip daddr set ct original ip saddr" },
	{ "to the client's address again",
	  "ip6 daddr " LOCAL6 " ct direction reply ip6 daddr set ct original ip6 saddr" },
	{ "a reply to the relay", "ct mark & 0x21000000 == 0x21000000 ct direction reply " MARK },
	{ 0 },
};

/*
 * A connection whose conntrack entry was deleted must be tested again.  If the worker, which is nobody, sent
 * its next segment, the client's would pass as replies.
 */
static const struct nft_rule output[] = {
	{ "to a forgotten client",
	  "ct state new meta skuid 65534 tcp flags ! syn socket transparent 1 drop" },
	/* The worker gets EPERM, and opens the flow again (client-port.c). */
	{ "it would lose the client's port", WITH_PORT "ct status ! confirmed drop" },
	{ "from the relay", WITH_PORT MARK },
	{ "from the relay", AS_CLIENT MARK },
	{ "from the relay", AS_DUMMY "oifname @ways " MARK },
	{ 0 },
};

static const struct nft_rule postrouting[] = {
	{ "not a forwarded connection", AS_CLIENT "ct mark set ct mark | 0x21000000" },
	{ "not a forwarded connection", AS_DUMMY "oifname @ways ct mark set ct mark | 0x21000000" },
	{ "no other tool may masquerade it", AS_CLIENT "meta nfproto ipv4 snat ip to ip saddr" },
	{ "no other tool may masquerade it", AS_CLIENT "meta nfproto ipv6 snat ip6 to ip6 saddr" },
	{ 0 },
};

/* No other chain sees the substitute: it is set last, and taken back first. */
constexpr int PRIORITY_LAST = 2'000'000'000;

static const struct ruleset_chain chains[] = {
	{ { &table, "prerouting", "filter", NF_INET_PRE_ROUTING, PRIORITY_LAST }, prerouting },
	{ { &table, "make_local" }, make_local },
	{ { &table, "input", "filter", NF_INET_LOCAL_IN, -PRIORITY_LAST }, input, true },
	{ { &table, "output", "filter", NF_INET_LOCAL_OUT, NF_IP_PRI_FILTER - 10 }, output, true },
	{ { &table, "postrouting", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC - 20 },
	  postrouting },
};

static const struct ruleset ruleset = {
	.table = &table,
	.comment = "clients' addresses behind heddle-ports, see docs/nftables.md",
	.sets = (const struct nft_set *const[]){ &links, nullptr },
	.chains = chains,
	.n_chains = ARRAY_SIZE(chains),
};

static struct route make_local_route(bool v6)
{
	struct route route = { .dst.len = v6 ? 128 : 32,
			       .ifindex = (int)if_nametoindex("lo"),
			       .table = RT_TABLE_LOCAL,
			       .scope = RT_SCOPE_HOST,
			       .protocol = RULE_PROTOCOL,
			       .local = true };

	(void)ip_parse(v6 ? LOCAL6 : LOCAL4, &route.dst.addr);

	return route;
}

static int ensure_table(struct rules *rules, struct err *e)
{
	int r = ruleset_is_installed(rules->nft, &ruleset, e);
	struct nft_batch b;

	if (r == 0)
		r = ruleset_rebuild(rules->nft, &ruleset, e);
	for (size_t i = 0; r >= 0 && i < rules->n_published_links; i++) {
		const struct nft_value name = nft_build_key(&links, rules->published_links[i].name);

		r = nft_get_elem(rules->nft, &links, &name, &(struct nft_elem){ 0 }, e);
		if (r != 0)
			continue;
		nft_begin_batch(&b, rules->nft, 0);
		nft_add_elem(&b, &links, &name, nullptr, nullptr);
		r = nft_commit(&b, e);
	}

	return r < 0 ? r : 0;
}

/* This process has no iptables program in its mount namespace. */
static int accept_in_output_chain(struct nl *nft, uint8_t family, struct err *e)
{
	struct coexist c = { nft, family, "OUTPUT", .lacks_iptables = true };
	const int r = ruleset_get_mark(nft, 0, &c.mark, e);

	return r < 0 ? r : coexist_add_mark_rule(&c, e);
}

void client_address_ensure_rules(struct rules *rules, struct nl *route_nl)
{
	struct err e = { 0 };
	int r = ensure_table(rules, &e);
	const bool has_table = r == 0;

	for (int v6 = 0; v6 < 2; v6++) {
		const struct route route = make_local_route(v6);

		/* A host may have no IPv6. */
		rules->shows_clients[v6] = has_table &&
					   route_ensure(route_nl, &route, nullptr) == 0;
		if (r == 0)
			r = accept_in_output_chain(rules->nft, route.dst.addr.family, &e);
	}
	if (r < 0 && r != rules->client_rules_error)
		syslog(LOG_WARNING, "%s: %s",
		       has_table ? "clients may not reach their containers"
				 : "containers see " RULESET_RELAY_SOURCE4
				   " in place of their clients",
		       e.msg);
	rules->client_rules_error = r;
	rules->lacks_ctnetlink = false;
}

void client_address_remove_rules(struct rules *rules, struct nl *route_nl)
{
	struct nft_batch b;

	if (nft_get_chain(rules->nft, &chains[0].chain, &(struct nft_chain_state){ 0 }, nullptr) >
	    0) {
		nft_begin_batch(&b, rules->nft, 0);
		nft_del_table(&b, &table);
		(void)nft_commit(&b, nullptr);
	}
	for (int v6 = 0; v6 < 2; v6++) {
		const struct route route = make_local_route(v6);

		route_put_del(route_nl, &route);
		(void)nl_commit(route_nl, nullptr);
		rules->shows_clients[v6] = false;
	}
}

static int append_hidden_subnet(const struct addr *addr, void *data)
{
	struct hidden_clients *hidden = data;

	hidden->subnets = array_grow(hidden->subnets, hidden->count, &hidden->capacity,
				     sizeof(*hidden->subnets));
	hidden->subnets[hidden->count++] = addr->net;

	return 0;
}

/* Docker's raw rules drop what comes for one of its containers by another interface, as the replies would. */
static bool is_docker_bridge(struct nl *nft, struct nl *route_nl, int family, int index)
{
	const struct nft_set *set = family == AF_INET ? &ruleset_docker_bridges4
						      : &ruleset_docker_bridges6;
	struct nft_value name;
	struct link link;

	if (index <= 0 || link_get_by_index(route_nl, index, &link, nullptr) < 0 ||
	    strcmp(link.kind, "bridge") != 0)
		return false;
	name = nft_build_key(set, link.name);

	return engine_bridge_has_name(BRIDGE_OF_DOCKER, link.name) ||
	       nft_get_elem(nft, set, &name, &(struct nft_elem){ 0 }, nullptr) > 0;
}

struct hidden_clients client_address_find_hidden(struct nl *nft, struct nl *route_nl, int family,
						 int client_link, const struct relay_target *target)
{
	struct hidden_clients hidden = {};
	struct link veth;

	hidden.are_all = !target->obeys_input_rules || family != target->ip.family ||
			 is_docker_bridge(nft, route_nl, family, client_link) ||
			 link_find(route_nl, target->host_ifname, &veth, nullptr) <= 0 ||
			 addr_each_in_netns(route_nl, veth.peer_netns_id, append_hidden_subnet,
					    &hidden, nullptr) != 0;

	return hidden;
}

bool client_address_is_hidden(const struct hidden_clients *hidden, const struct ip_addr *client)
{
	for (size_t i = 0; i < hidden->count; i++)
		if (ip_net_contains(&hidden->subnets[i], client))
			return true;

	return hidden->are_all || ip_is_unspecified(client) || ip_is_link_local(client) ||
	       ip_is_loopback(client);
}

int client_address_bind(int fd, const union address *client, uint16_t port)
{
	const bool v4 = client->any.sa_family == AF_INET;
	union address local = *client;
	const int on = 1;

	local.ip4.sin_port = htons(port);
	if (setsockopt(fd, v4 ? IPPROTO_IP : IPPROTO_IPV6, v4 ? IP_TRANSPARENT : IPV6_TRANSPARENT,
		       &on, sizeof(on)) < 0 ||
	    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on)) < 0 ||
	    bind(fd, &local.any, address_size(&local)) < 0)
		return -errno;

	return 0;
}
