/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-chain - see icc-chain.h. */
#include "lib/firewall/lists/icc-chain.h"

#include <errno.h>
#include <netinet/in.h> /* before the kernel's headers */

#include <linux/netfilter_ipv4.h>
#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"

#define CHAIN_PREFIX "icc_"

typedef int ruleset_operation(struct nl *nft, const struct ruleset *ruleset, struct err *e);

/*
 * Runs @operation on the chain of @bridge.  Its hook is postrouting, because only there does a bridged
 * packet differ from a routed one: it has no input interface.  The host's own neighbour discovery and
 * multicasts do have one.  The chain precedes all that change the source address.
 */
static int run_on_chain(ruleset_operation *operation, struct nl *nft, const char *bridge,
			struct err *e)
{
	static const struct nft_set *const sets[] = { &ruleset_no_icc_hairpin_bridges, NULL };
	AUTO_FREE char *name = xasprintf(CHAIN_PREFIX "%s", bridge);
	AUTO_FREE char *other_output = xasprintf("oifname != \"%s\" accept", bridge);
	AUTO_FREE char *other_input = xasprintf("iifname != \"%s\" accept", bridge);
	const struct nft_rule rules[] = {
		{ "to another interface", other_output },
		{ "from this host, or bridged", "iif 0 accept" },
		{ "from another interface", other_input },
		{ "a neighbour's published port",
		  "ct status dnat oifname @isolated_hairpin accept" },
		{ "from this host: never routed", "ip6 saddr fe80::/10 accept" },
		{ "from this host: never routed", "ip6 saddr :: accept" },
		{ "from this host", "fib saddr type local accept" },
		{ "isolated from its neighbours", "drop" },
		{ 0 },
	};
	const struct ruleset_chain chain = { { &ruleset_inet_table, name, "filter",
					       NF_INET_POST_ROUTING, NF_IP_PRI_RAW - 1 },
					     rules };
	const struct ruleset ruleset = { &ruleset_inet_table, RULESET_INET_COMMENT, sets, &chain,
					 1 };

	return operation(nft, &ruleset, e);
}

int icc_chain_add(struct nl *nft, const char *bridge, struct err *e)
{
	return run_on_chain(ruleset_ensure, nft, bridge, e);
}

int icc_chain_check(struct nl *nft, const char *bridge, struct err *e)
{
	return run_on_chain(ruleset_check, nft, bridge, e);
}

int icc_chain_exists(struct nl *nft, const char *bridge)
{
	AUTO_FREE char *name = xasprintf(CHAIN_PREFIX "%s", bridge);
	const struct nft_chain chain = { &ruleset_inet_table, name };
	struct nft_chain_state state;

	return nft_get_chain(nft, &chain, &state, NULL);
}

int icc_chain_remove(const char *bridge, struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	int r = nl_open(NETLINK_NETFILTER, &nft, e);

	if (r == 0)
		r = run_on_chain(ruleset_remove_chains, nft, bridge, e);

	return r == -ENOENT ? 0 : r; /* another process has just deleted it */
}
