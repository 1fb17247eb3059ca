/* SPDX-License-Identifier: GPL-2.0-or-later */
/* filter - see filter.h */
#include "lib/host-access/filter.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/cni/cni.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"

#define PRIORITY_RAW (-300) /* before conntrack and DNAT */

enum { CHAIN_IN, CHAIN_FORWARD, N_CHAINS };

struct filter {
	struct nl *nft;
	const char *ifname;
	const struct ip_addr *addrs;
	char names[N_CHAINS][32], comment[NFT_COMMENT_SIZE];
	struct nft_chain chains[N_CHAINS];
	struct nft_chain_lookup live[N_CHAINS];
};

static void close_filter(struct filter *f)
{
	nl_close(f->nft);
}

/* Fills in @f, and reads the state of its chains.  Their comment has the addresses. */
static int open_filter(struct filter *f, struct err *e)
{
	char text[IP_STRLEN];
	size_t len = strlen(strcpy(f->comment, "host access"));
	const int r = nl_open(NETLINK_NETFILTER, &f->nft, e);

	for (size_t i = 0; f->addrs && i < 2; i++)
		if (ip_is_set(&f->addrs[i]))
			len += (size_t)snprintf(f->comment + len, sizeof(f->comment) - len, " %s",
						ip_str(&f->addrs[i], text));
	for (size_t i = 0; i < N_CHAINS; i++) {
		snprintf(f->names[i], sizeof(f->names[i]), "%s-%s", f->ifname,
			 i == CHAIN_IN ? "in" : "forward");
		f->chains[i] =
			(struct nft_chain){ &ruleset_inet_table, f->names[i], "filter",
					    i == CHAIN_IN ? NF_INET_PRE_ROUTING : NF_INET_FORWARD,
					    PRIORITY_RAW };
		f->live[i].chain = &f->chains[i];
	}

	return r < 0 ? r : nft_get_chains(f->nft, f->live, N_CHAINS, e);
}

/* Linux accepts a local address on any interface, and the parent answers ARP for it. */
static void add_rules(struct nft_batch *b, const struct filter *f)
{
	static const char *const families[] = { "ip", "ip6" };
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
		if (ip_is_set(&f->addrs[i]))
			nft_add_rule(b, in, "host access is only for the network's containers",
				     "%s daddr %s iifname != %s iifname != lo drop", families[i],
				     ip_str(&f->addrs[i], text), f->ifname);
	nft_add_rule(b, in, "another interface", "iifname != %s accept", f->ifname);
	nft_add_rules(b, in, sources, 0);
	for (size_t i = 0; i < 2; i++)
		if (ip_is_set(&f->addrs[i]))
			nft_add_rule(b, in, "from a container", "%s daddr %s accept", families[i],
				     ip_str(&f->addrs[i], text));
	nft_add_rule(b, in, "not for the host access address", "drop");
	nft_add_rule(b, forward, "host access forwards nothing", "iifname %s drop", f->ifname);
	nft_add_rule(b, forward, "host access forwards nothing", "oifname %s drop", f->ifname);
}

/*
 * Return: the name of a chain that is missing, lacks rules or has other addresses; or NULL.  Rules that
 * another program has added stay (foreign-rules.h).
 */
static const char *find_outdated_chain(const struct filter *f)
{
	struct nft_use uses[] = { { f->names[CHAIN_IN], 0 }, { f->names[CHAIN_FORWARD], 0 } };
	struct nft_batch count;

	nft_begin_counting_rules(&count, uses, N_CHAINS);
	add_rules(&count, f);
	for (size_t i = 0; i < N_CHAINS; i++)
		if (!f->live[i].found || f->live[i].state.n_rules < uses[i].n ||
		    strcmp(f->live[i].state.comment, f->comment) != 0)
			return f->names[i];

	return NULL;
}

static void delete_chains(struct nft_batch *b, const struct filter *f)
{
	for (size_t i = 0; i < N_CHAINS; i++)
		if (f->live[i].found)
			nft_del_chain(b, &f->chains[i]);
}

int host_access_filter_ensure(const char *ifname, const struct ip_addr addrs[2], struct err *e)
{
	AUTO(close_filter) struct filter f = { .ifname = ifname, .addrs = addrs };
	struct nft_batch b;
	int r = open_filter(&f, e);

	if (r < 0 || !find_outdated_chain(&f))
		return r;
	nft_begin_batch(&b, f.nft, 0);
	nft_add_table(&b, &ruleset_inet_table, RULESET_INET_COMMENT);
	delete_chains(&b, &f);
	for (size_t i = 0; i < N_CHAINS; i++)
		nft_add_chain(&b, &f.chains[i], f.comment);
	add_rules(&b, &f);
	r = nft_commit(&b, e);

	return r < 0 ? err_wrap(e, r, "install the filter of %s", ifname) : 0;
}

int host_access_filter_check(const char *ifname, const struct ip_addr addrs[2], struct err *e)
{
	AUTO(close_filter) struct filter f = { .ifname = ifname, .addrs = addrs };
	const int r = open_filter(&f, e);
	const char *chain = r < 0 ? NULL : find_outdated_chain(&f);

	return chain ? cni_check_report_mismatch(
			       e, "chain %s of table inet heddle is missing or outdated", chain)
		     : r;
}

int host_access_filter_remove(const char *ifname, struct err *e)
{
	AUTO(close_filter) struct filter f = { .ifname = ifname };
	struct nft_batch b;
	int r;

	/* Other macvlan networks need neither nftables nor, for their removal, privileges. */
	if (open_filter(&f, NULL) < 0 || (!f.live[CHAIN_IN].found && !f.live[CHAIN_FORWARD].found))
		return 0;
	nft_begin_batch(&b, f.nft, 0);
	delete_chains(&b, &f);
	r = nft_commit(&b, e);

	return r < 0 && r != -ENOENT ? err_wrap(e, r, "remove the filter of %s", ifname) : 0;
}
