/* SPDX-License-Identifier: GPL-2.0-or-later */
/* filter - see filter.h */
#include "lib/host-access/filter.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/err.h"
#include "lib/base/hash-table.h"
#include "lib/cni/cni.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/host-access/device.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define PRIORITY_RAW	(-300) /* before conntrack and DNAT */
#define PRIORITY_MARKED (-8)   /* after the chain that marks containers' packets */
#define PRIORITY_SNAT	99 /* before all masquerading, which would choose the parent's address */

enum { CHAIN_IN, CHAIN_FORWARD, CHAIN_NAT, N_CHAINS };

struct filter {
	struct nl *nft;
	const char *access_ifname;
	const struct host_access *access;
	uint32_t accept_mark;
	struct link_list links; /* the host's, if Docker's bridges count */
	char names[N_CHAINS][32], comment[NFT_COMMENT_SIZE];
	struct nft_chain chains[N_CHAINS];
	struct nft_chain_lookup kernel_chains[N_CHAINS];
};

static void close_filter(struct filter *f)
{
	nl_close(f->nft);
	link_list_clear(&f->links);
}

/* Whether @link has the name of a Docker network's bridge.  "br-*" would also match a LAN's br-lan. */
static bool is_docker_bridge(const struct link *link)
{
	return strcmp(link->kind, "bridge") == 0 && engine_bridge_is_hashed(link->name);
}

/* Reads what the forwarding rules depend on, and appends it to the comment. */
static int read_forwarded_sources(struct filter *f, bool with_bridges, struct err *e)
{
	const size_t len = strlen(f->comment);
	AUTO(nl_closep) struct nl *route_nl = NULL;
	uint32_t hash = 0;
	int r = ruleset_get_mark(f->nft, 0, &f->accept_mark, e);

	if (r == 0 && with_bridges) {
		r = nl_open(NETLINK_ROUTE, &route_nl, e);
		if (r == 0)
			r = link_list_all(route_nl, &f->links, e);
	}
	for (const struct link *link = f->links.list; link < f->links.list + f->links.count; link++)
		if (is_docker_bridge(link))
			hash ^= hash_table_fnv1a(link->name, strlen(link->name));
	snprintf(f->comment + len, sizeof(f->comment) - len,
		 with_bridges ? " forwards 0x%x, bridges %08x" : " forwards 0x%x", f->accept_mark,
		 hash);

	return r;
}

/* Fills in @f, and reads the state of its chains.  Their comment has all that the rules depend on. */
static int open_filter(struct filter *f, bool with_bridges, struct err *e)
{
	static const char *const suffixes[] = { "in", "forward", "nat" };
	const struct nft_table *table = &ruleset_inet_table;
	char text[IP_STRLEN];
	size_t len = strlen(strcpy(f->comment, "host access"));
	int r = nl_open(NETLINK_NETFILTER, &f->nft, e);

	for (size_t i = 0; i < 2; i++)
		if (ip_is_set(&f->access->addrs[i]))
			len += (size_t)snprintf(f->comment + len, sizeof(f->comment) - len, " %s",
						ip_str(&f->access->addrs[i], text));
	if (r == 0 && f->access->allows_forwarded_traffic)
		r = read_forwarded_sources(f, with_bridges, e);
	f->chains[CHAIN_IN] = (struct nft_chain){ table, f->names[CHAIN_IN], "filter",
						  NF_INET_PRE_ROUTING, PRIORITY_RAW };
	f->chains[CHAIN_FORWARD] =
		(struct nft_chain){ table, f->names[CHAIN_FORWARD], "filter", NF_INET_FORWARD,
				    f->access->allows_forwarded_traffic ? PRIORITY_MARKED
									: PRIORITY_RAW };
	f->chains[CHAIN_NAT] = (struct nft_chain){ table, f->names[CHAIN_NAT], "nat",
						   NF_INET_POST_ROUTING, PRIORITY_SNAT };
	for (size_t i = 0; i < N_CHAINS; i++) {
		snprintf(f->names[i], sizeof(f->names[i]), "%s-%s", f->access_ifname, suffixes[i]);
		f->kernel_chains[i].chain = &f->chains[i];
	}

	if (r < 0)
		return r;
	return nft_get_chains(f->nft, f->kernel_chains, N_CHAINS, e);
}

static size_t count_wanted_chains(const struct filter *f)
{
	return f->access->allows_forwarded_traffic ? N_CHAINS : CHAIN_NAT;
}

static const char *const families[] = { "ip", "ip6" };

/* An accept here overrides no drop of another chain, so allow-lists and isolation still decide. */
static void add_forwarding_rules(struct nft_batch *b, const struct filter *f)
{
	static const char *const bridges[] = { DOCKER_DEFAULT_BRIDGE, DOCKER_GWBRIDGE,
					       PODMAN_BRIDGE_PREFIX "*" };
	const struct nft_chain *forward = &f->chains[CHAIN_FORWARD];
	char text[IP_STRLEN];

	nft_add_rule(b, forward, "to a published port", "iifname %s ct status dnat accept",
		     f->access_ifname);
	nft_add_rule(b, forward, "to a published port: replies",
		     "oifname %s ct status dnat ct direction reply accept", f->access_ifname);
	nft_add_rule(b, forward, "from a bridge container: replies",
		     "iifname %s ct status snat ct direction reply accept", f->access_ifname);
	nft_add_rule(b, forward, "from a bridge container", "oifname %s meta mark & %u != 0 accept",
		     f->access_ifname, f->accept_mark);
	for (size_t i = 0; i < ARRAY_SIZE(bridges); i++)
		nft_add_rule(b, forward, "from an engine's own bridge",
			     "oifname %s iifname %s accept", f->access_ifname, bridges[i]);
	for (const struct link *link = f->links.list; link < f->links.list + f->links.count; link++)
		if (is_docker_bridge(link))
			nft_add_rule(b, forward, "from an engine's own bridge",
				     "oifname %s iifname %s accept", f->access_ifname, link->name);
	for (size_t i = 0; i < 2; i++)
		if (ip_is_set(&f->access->addrs[i]))
			nft_add_rule(b, &f->chains[CHAIN_NAT],
				     "replies can reach only this address",
				     "oifname %s iif != 0 meta nfproto ipv%c snat %s to %s",
				     f->access_ifname, "46"[i], families[i],
				     ip_str(&f->access->addrs[i], text));
}

/* Linux accepts a local address on any interface, and the parent answers ARP for it. */
static void add_rules(struct nft_batch *b, const struct filter *f)
{
	static const struct nft_rule sources[] = {
		{ "neighbour discovery", "icmpv6 type 135-136 accept" },
		{ "host access is only for the network's containers",
		  "fib saddr . iif oif 0 drop" },
		{ "host access is only for the network's containers", "ip6 saddr fe80::/10 drop" },
		{ 0 },
	};
	const struct nft_chain *in = &f->chains[CHAIN_IN], *forward = &f->chains[CHAIN_FORWARD];
	char text[IP_STRLEN];

	for (size_t i = 0; i < 2; i++)
		if (ip_is_set(&f->access->addrs[i]))
			nft_add_rule(b, in, "host access is only for the network's containers",
				     "%s daddr %s iifname != %s iifname != lo drop", families[i],
				     ip_str(&f->access->addrs[i], text), f->access_ifname);
	nft_add_rule(b, in, "another interface", "iifname != %s accept", f->access_ifname);
	nft_add_rules(b, in, sources, 0);
	for (size_t i = 0; i < 2; i++)
		if (ip_is_set(&f->access->addrs[i]))
			nft_add_rule(b, in, "from a container", "%s daddr %s accept", families[i],
				     ip_str(&f->access->addrs[i], text));
	nft_add_rule(b, in, "not for the host access address", "drop");
	if (f->access->allows_forwarded_traffic)
		add_forwarding_rules(b, f);
	nft_add_rule(b, forward, "not forwarded by host access", "iifname %s drop",
		     f->access_ifname);
	nft_add_rule(b, forward, "not forwarded by host access", "oifname %s drop",
		     f->access_ifname);
}

/*
 * Return: the name of a chain that is missing, lacks rules or has other addresses; or NULL.  Rules that
 * another program has added stay (foreign-rules.h).
 */
static const char *find_outdated_chain(const struct filter *f)
{
	struct nft_use uses[] = { { f->names[0], 0 }, { f->names[1], 0 }, { f->names[2], 0 } };
	const size_t len = strlen(f->comment);
	struct nft_batch count;

	nft_begin_counting_rules(&count, uses, N_CHAINS);
	add_rules(&count, f);
	/* Unless the wanted comment names the bridges, a live one may go on with them. */
	for (size_t i = 0; i < count_wanted_chains(f); i++)
		if (!f->kernel_chains[i].found ||
		    f->kernel_chains[i].state.n_rules_and_jumps < uses[i].count ||
		    strncmp(f->kernel_chains[i].state.comment, f->comment, len) != 0 ||
		    !strchr(",", f->kernel_chains[i].state.comment[len]))
			return f->names[i];

	return NULL;
}

static void delete_chains(struct nft_batch *b, const struct filter *f)
{
	for (size_t i = 0; i < N_CHAINS; i++)
		if (f->kernel_chains[i].found)
			nft_del_chain(b, &f->chains[i]);
}

int host_access_filter_ensure(const char *ifname, const struct host_access *a, struct err *e)
{
	AUTO(close_filter) struct filter f = { .access_ifname = ifname, .access = a };
	struct nft_batch b;
	int r = open_filter(&f, true, e);

	if (r < 0 || !find_outdated_chain(&f))
		return r;
	nft_begin_batch(&b, f.nft, 0);
	nft_add_table(&b, &ruleset_inet_table, RULESET_INET_COMMENT);
	delete_chains(&b, &f);
	for (size_t i = 0; i < count_wanted_chains(&f); i++)
		nft_add_chain(&b, &f.chains[i], f.comment);
	add_rules(&b, &f);
	r = nft_commit(&b, e);
	if (r < 0)
		return err_wrap(e, r, "install the filter of %s", ifname);
	return 0;
}

int host_access_filter_check(const char *ifname, const struct host_access *a, bool with_bridges,
			     struct err *e)
{
	AUTO(close_filter) struct filter f = { .access_ifname = ifname, .access = a };
	const int r = open_filter(&f, with_bridges, e);
	const char *chain = r < 0 ? NULL : find_outdated_chain(&f);
	const enum err_reason reason = chain == f.names[CHAIN_FORWARD] ? ERR_CHECK_FORWARDING
								       : ERR_CHECK_ATTACHMENT;

	if (chain)
		return cni_check_report_mismatch(
			e, reason, "chain %s of table inet heddle is missing or outdated", chain);
	return r;
}

int host_access_filter_remove(const char *ifname, struct err *e)
{
	AUTO(close_filter)
	struct filter f = { .access_ifname = ifname, .access = &(struct host_access){ 0 } };
	struct nft_batch b;
	int r;

	/* Other macvlan networks need neither nftables nor, for their removal, privileges. */
	if (open_filter(&f, false, NULL) < 0 ||
	    (!f.kernel_chains[CHAIN_IN].found && !f.kernel_chains[CHAIN_FORWARD].found &&
	     !f.kernel_chains[CHAIN_NAT].found))
		return 0;
	nft_begin_batch(&b, f.nft, 0);
	delete_chains(&b, &f);
	r = nft_commit(&b, e);
	if (r < 0 && r != -ENOENT)
		return err_wrap(e, r, "remove the filter of %s", ifname);
	return 0;
}
