/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-filters - see fastpath-filters.h. */
#include "lib/firewall/fastpath/fastpath-filters.h"

#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/fastpath/fastpath.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/nft/table-names.h"

/* heddle's tables whose verdicts depend only on the connection and its interfaces, or on VXLAN. */
static const char *const own_tables[] = { "heddle",	  FILTER_TABLE,	 LB_TABLE,
					  FASTPATH_TABLE, TRANSIT_TABLE, REPLY_ROUTING_TABLE,
					  RELAY_TABLE };

static bool is_own_table(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(own_tables); i++)
		if (strcmp(name, own_tables[i]) == 0)
			return true;

	return false;
}

/* Whether a base chain may look at each packet of a connection.  Return: FILTER_*, or 0. */
static unsigned int base_chain_filter_kind(uint8_t family, const char *table, uint32_t hook)
{
	if (is_why_table(table)) /* it traces one probe */
		return 0;
	if (strcmp(table, POLICY_TABLE) == 0)
		return FILTER_OWN;
	/* It filters only the frames of rootless containers, whose interfaces have no fast path. */
	if (family != NFPROTO_INET && strcmp(table, PROXIES_TABLE) == 0)
		return 0;
	if (family == NFPROTO_BRIDGE)
		return FILTER_BRIDGE;
	if (family == NFPROTO_NETDEV) /* tc filters come before its chains */
		return FILTER_FORWARD;
	if (family != NFPROTO_IPV4 && family != NFPROTO_IPV6 && family != NFPROTO_INET)
		return 0;

	if (hook == NF_INET_LOCAL_IN || hook == NF_INET_LOCAL_OUT)
		return FILTER_LOCAL;
	return FILTER_FORWARD;
}

static void classify_base_chain(const struct nft_chain *c, const struct nft_chain_state *state,
				void *data)
{
	struct fastpath_filters *filters = data;
	unsigned int kind;

	if (!c->type || is_own_table(c->table->name) ||
	    (strcmp(c->type, "filter") != 0 && strcmp(c->type, "route") != 0) ||
	    (state->n_rules_and_jumps == 0 && state->policy != NF_DROP))
		return;
	kind = base_chain_filter_kind(c->table->family, c->table->name, c->hook);
	if (kind & FILTERS_NEIGHBOURS && !(filters->kinds & FILTERS_FLOWTABLE))
		snprintf(filters->chain_name, sizeof(filters->chain_name), "%s %s %s",
			 nft_family_name(c->table->family), c->table->name, c->name);
	filters->kinds |= kind;
}

/* The table nat does not count: it sees only the first packet of a connection. */
static bool find_legacy_filter_table(const char *file, char *ret, size_t size)
{
	FILE *f = fopen(file, "re");
	char name[32];
	bool found = false;

	while (!found && f && fgets(name, sizeof(name), f)) {
		name[strcspn(name, "\n")] = '\0';
		found = strcmp(name, "nat") != 0;
	}
	if (found)
		snprintf(ret, size, "legacy iptables' table %s", name);
	if (f)
		fclose(f);

	return found;
}

/*
 * Find rules other than heddle's that may need every packet, such as a rate limit or a trace, and
 * would miss offloaded ones.  A rule's intent cannot be determined, so every rule counts.  Empty
 * chains with policy accept and NAT chains do not.  Legacy iptables' chains are invisible here, so
 * its loaded tables count.
 */
int fastpath_find_packet_filters(struct nl *nl, struct fastpath_filters *ret, struct err *e)
{
	int r = nft_count_rules(nl, ruleset_inet.admin_chain, e);
	struct fastpath_filters filters = { r > 0 ? FILTER_OWN : 0, "inet heddle admin" };

	if (r < 0)
		return r;
	r = nft_each_chain_of_ruleset(nl, classify_base_chain, &filters, e);
	if (r < 0)
		return r;
	if (find_legacy_filter_table("/proc/thread-self/net/ip_tables_names", filters.chain_name,
				     sizeof(filters.chain_name)) ||
	    find_legacy_filter_table("/proc/thread-self/net/ip6_tables_names", filters.chain_name,
				     sizeof(filters.chain_name)))
		filters.kinds |= FILTER_FORWARD;
	*ret = filters;

	return 0;
}

static const char *get_string_attr(const struct nlmsghdr *nlh, size_t header, uint16_t type)
{
	const struct nlattr *attr;

	if (mnl_nlmsg_get_payload_len(nlh) < header)
		return "";
	mnl_attr_for_each(attr, nlh, (unsigned int)header)
		if (mnl_attr_get_type(attr) == type &&
		    mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) >= 0)
			return mnl_attr_get_str(attr);

	return "";
}

bool fastpath_is_filter_event(const struct nlmsghdr *nlh)
{
	const uint16_t type = NFNL_MSG_TYPE(nlh->nlmsg_type);
	const size_t header = sizeof(struct nfgenmsg);
	const bool is_rule = type == NFT_MSG_NEWRULE || type == NFT_MSG_DELRULE;
	const char *table;

	/* Each ADD with the fast path adds a clsact qdisc. */
	if (nlh->nlmsg_type == RTM_NEWQDISC)
		return strcmp(get_string_attr(nlh, sizeof(struct tcmsg), TCA_KIND), "clsact") != 0;
	if (NFNL_SUBSYS_ID(nlh->nlmsg_type) != NFNL_SUBSYS_NFTABLES)
		return nlh->nlmsg_type == RTM_DELQDISC;
	if (!is_rule && type != NFT_MSG_NEWCHAIN && type != NFT_MSG_DELCHAIN &&
	    type != NFT_MSG_DELTABLE)
		return false;
	/* The first attribute of all of these is the table's name. */
	table = get_string_attr(nlh, header, NFTA_TABLE_NAME);

	return !is_own_table(table) ||
	       (is_rule && strcmp(get_string_attr(nlh, header, NFTA_RULE_CHAIN),
				  ruleset_inet.admin_chain->name) == 0);
}
