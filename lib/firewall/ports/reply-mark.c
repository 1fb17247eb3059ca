/* SPDX-License-Identifier: GPL-2.0-or-later */
/* reply-mark - see reply-mark.h */
#include "lib/firewall/ports/reply-mark.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ifname-ruleset.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define TEXT(number)  #number
#define NUMBER(macro) TEXT(macro)

/* After the container's own chains, whose marks and kill switches come first. */
#define OUTPUT_PRIORITY 200

static const struct nft_table replies_table = { .family = NFPROTO_INET, .name = "heddle_replies" };

static const struct nft_set network_ifaces =
	IFNAME_SET(replies_table, "interfaces on the container's networks");

static const struct nft_rule output_rules[] = {
	{ NULL, "oifname @ways ct direction reply meta mark 0 meta mark set " NUMBER(REPLY_MARK) },
	{ 0 },
};

static const struct ruleset replies_ruleset = {
	.table = &replies_table,
	.comment = "replies leave through the network of the request, see docs/nftables.md",
	.sets = (const struct nft_set *const[]){ &network_ifaces, NULL },
	.chains =
		(const struct ruleset_chain[]){
			{ { &replies_table, "output", "route", NF_INET_LOCAL_OUT, OUTPUT_PRIORITY },
			  output_rules },
		},
	.n_chains = 1,
};

int reply_mark_ensure(int netns_fd, const char *ifname, struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	int r = netns_nl_open(netns_fd, NETLINK_NETFILTER, &nft, e);

	if (r == 0)
		r = ifname_ruleset_add(nft, &replies_ruleset, ifname, e);

	return r == -EOPNOTSUPP || r == -ENOENT ? 0 : r;
}

void reply_mark_remove(int netns_fd)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	struct nft_batch b;

	if (netns_nl_open(netns_fd, NETLINK_NETFILTER, &nft, NULL) < 0)
		return;
	nft_begin_batch(&b, nft, 0);
	nft_del_table(&b, &replies_table);
	(void)nft_commit(&b, NULL);
}
