/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udp-reply-source - see udp-reply-source.h. */
#include "lib/firewall/ports/udp-reply-source.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/ruleset/ifname-ruleset.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define UDP_TIMEOUT_S 180 /* as conntrack's timeout for UDP streams */

/* "raw": before conntrack, which then knows the corrected packet as a reply (reply-mark.h). */
#define OUTPUT_PRIORITY (-300)

static const struct nft_table udp_table = { .family = NFPROTO_INET, .name = "heddle_udp" };

static const struct nft_set udp_ifaces =
	IFNAME_SET(udp_table, "interfaces without the default route that leads");

#define DESTINATION_MAP(family, address)                                                           \
	{                                                                                          \
		.table = &udp_table,                                                               \
		.name = "asked" #family,                                                           \
		.comment = "client, its port, port of the server: the address that was asked",     \
		.key = { (address), NFT_TYPE_PORT, NFT_TYPE_PORT },                                \
		.data = { (address) },                                                             \
		.timeout_s = UDP_TIMEOUT_S,                                                        \
	}
static const struct nft_set request_dst4 = DESTINATION_MAP(4, NFT_TYPE_IPV4);
static const struct nft_set request_dst6 = DESTINATION_MAP(6, NFT_TYPE_IPV6);

static const struct nft_rule input_rules[] = {
	{ NULL, "iifname @ways meta l4proto udp fib daddr type local "
		"update @asked4 { ip saddr . udp sport . udp dport : ip daddr }" },
	{ NULL, "iifname @ways meta l4proto udp fib daddr type local "
		"update @asked6 { ip6 saddr . udp sport . udp dport : ip6 daddr }" },
	{ 0 },
};
static const struct nft_rule output_rules[] = {
	{ NULL, "ip saddr set ip daddr . udp dport . udp sport map @asked4" },
	{ NULL, "ip6 saddr set ip6 daddr . udp dport . udp sport map @asked6" },
	{ 0 },
};

static const struct ruleset udp_source_ruleset = {
	.table = &udp_table,
	.comment = "UDP answers have the address that was asked, see docs/nftables.md",
	.sets = (const struct nft_set *const[]){ &udp_ifaces, &request_dst4, &request_dst6, NULL },
	.chains =
		(const struct ruleset_chain[]){
			{ { &udp_table, "input", "filter", NF_INET_LOCAL_IN }, input_rules },
			{ { &udp_table, "output", "route", NF_INET_LOCAL_OUT, OUTPUT_PRIORITY },
			  output_rules },
		},
	.n_chains = 2,
};

int udp_reply_source_ensure(int netns_fd, const char *ifname, struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	int r = netns_nl_open(netns_fd, NETLINK_NETFILTER, &nft, e);

	if (r == 0)
		r = ifname_ruleset_add(nft, &udp_source_ruleset, ifname, e);

	/* -EPERM: the kernel refuses payload rewriting in a user namespace. */
	return r == -EOPNOTSUPP || r == -ENOENT || r == -EPERM ? 0 : r;
}
