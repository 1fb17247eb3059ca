/* SPDX-License-Identifier: GPL-2.0-or-later */
/* foreign-rules - see foreign-rules.h. */
#include "lib/firewall/coexist/foreign-rules.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <fnmatch.h>
#include <libmnl/libmnl.h>
#include <libnftnl/expr.h>
#include <libnftnl/rule.h>
#include <libnftnl/udata.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-message.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"

/* One of heddle's chains, and all its rules in their order. */
struct own_chain {
	struct foreign_rule location; /* family, table and chain */
	uint32_t n_surplus;	      /* rules beyond the number in its comment */
	bool is_base,
		is_allow_or_acl_chain; /* the latter: a regular chain of one allow-list or ACL */
	struct listed_rule {
		struct foreign_rule rule;
		bool has_comment, returns;
		/* the chain that it jumps to, if only that chain could accept */
		char jump_target[64];
	} *rules;
	size_t n_rules, capacity;
};

struct own_chains {
	struct own_chain *list;
	size_t count, capacity;
};

/* Return: the text of user data that begins with a comment, else "". */
static const char *get_comment(const char *udata, uint32_t len)
{
	const size_t size = udata && len > NFT_UDATA_HEADER ? (uint8_t)udata[1] : 0;

	if (size > 0 && udata[0] == NFTNL_UDATA_RULE_COMMENT && size <= len - NFT_UDATA_HEADER &&
	    udata[NFT_UDATA_HEADER + size - 1] == '\0')
		return udata + NFT_UDATA_HEADER;
	return "";
}

static bool is_list_chain(const char *name)
{
	return fnmatch("allow_????????????_*", name, 0) == 0 ||
	       fnmatch("from-[0-9]*-[0-9]*", name, 0) == 0 ||
	       fnmatch(ACL_CHAIN_PATTERN, name, 0) == 0;
}

static void append_own_chain(const struct nft_chain *c, const struct nft_chain_state *state,
			     void *data)
{
	const uint32_t use = state->n_rules_and_jumps;
	const uint32_t recorded_use_count = ruleset_parse_use_count(state->comment);
	struct own_chain own = { .location.family = c->table->family, .is_base = c->type };
	struct own_chains *chains = data;

	own.is_allow_or_acl_chain = !recorded_use_count && !own.is_base && is_list_chain(c->name);
	if (!is_permanent_host_table(c->table->name) ||
	    (!recorded_use_count && !own.is_base && !own.is_allow_or_acl_chain))
		return;
	snprintf(own.location.table, sizeof(own.location.table), "%s", c->table->name);
	snprintf(own.location.chain, sizeof(own.location.chain), "%s", c->name);
	own.n_surplus = recorded_use_count && use > recorded_use_count ? use - recorded_use_count
								       : 0;
	chains->list =
		array_grow(chains->list, chains->count, &chains->capacity, sizeof(*chains->list));
	chains->list[chains->count++] = own;
}

static bool has_number(const struct nftnl_expr *expr, const char *name, uint16_t attr,
		       uint32_t value)
{
	return expr && nft_expr_is(expr, name) && nftnl_expr_is_set(expr, attr) &&
	       nftnl_expr_get_u32(expr, attr) == value;
}

/* Whether three expressions are `ct state established,related`, or one of the two states. */
static bool matches_only_known_connections(const struct nftnl_expr *const exprs[3])
{
	const uint32_t established_states = NF_CT_STATE_BIT(IP_CT_ESTABLISHED) |
					    NF_CT_STATE_BIT(IP_CT_RELATED);

	return has_number(exprs[0], "ct", NFTNL_EXPR_CT_KEY, NFT_CT_STATE) &&
	       nft_expr_is(exprs[1], "bitwise") &&
	       !(nftnl_expr_get_u32(exprs[1], NFTNL_EXPR_BITWISE_MASK) & ~established_states) &&
	       has_number(exprs[2], "cmp", NFTNL_EXPR_CMP_OP, NFT_CMP_NEQ) &&
	       nftnl_expr_get_u32(exprs[2], NFTNL_EXPR_CMP_DATA) == 0;
}

/*
 * Whether @expr can end the chain other than by a drop.  A jump's target, or a verdict map, may
 * accept.
 */
static bool may_accept(const struct nftnl_expr *expr)
{
	return nft_expr_is(expr, "queue") ||
	       has_number(expr, "lookup", NFTNL_EXPR_LOOKUP_DREG, NFT_REG_VERDICT) ||
	       (has_number(expr, "immediate", NFTNL_EXPR_IMM_DREG, NFT_REG_VERDICT) &&
		!has_number(expr, "immediate", NFTNL_EXPR_IMM_VERDICT, NF_DROP) &&
		!has_number(expr, "immediate", NFTNL_EXPR_IMM_VERDICT, (uint32_t)NFT_CONTINUE));
}

static void parse_expressions(const struct nftnl_rule *rule, struct listed_rule *listed)
{
	struct foreign_rule *ret = &listed->rule;
	struct nftnl_expr_iter *iter = xcheck_alloc(nftnl_expr_iter_create(rule));
	const struct nftnl_expr *last[3] = { NULL };
	bool only_established = false;

	for (const struct nftnl_expr *expr; (expr = nftnl_expr_iter_next(iter));) {
		last[0] = last[1];
		last[1] = last[2];
		last[2] = expr;
		only_established |= matches_only_known_connections(last);
		if (!only_established && !ret->bypasses_heddle_rules &&
		    has_number(expr, "immediate", NFTNL_EXPR_IMM_VERDICT, (uint32_t)NFT_JUMP))
			snprintf(listed->jump_target, sizeof(listed->jump_target), "%s",
				 nftnl_expr_get_str(expr, NFTNL_EXPR_IMM_CHAIN));
		listed->returns |=
			has_number(expr, "immediate", NFTNL_EXPR_IMM_VERDICT, (uint32_t)NFT_RETURN);
		ret->bypasses_heddle_rules |= may_accept(expr) && !only_established;
		if (has_number(last[1], "meta", NFTNL_EXPR_META_KEY, NFT_META_IIFNAME) &&
		    has_number(expr, "cmp", NFTNL_EXPR_CMP_OP, NFT_CMP_EQ)) {
			uint32_t len = 0;
			const char *name = nftnl_expr_get(expr, NFTNL_EXPR_CMP_DATA, &len);

			/* Without the terminator it is a prefix. */
			if (name && memchr(name, '\0', len))
				snprintf(ret->iifname, sizeof(ret->iifname), "%s", name);
		}
	}
	nftnl_expr_iter_destroy(iter);
}

static int parse_rule(const struct nlmsghdr *nlh, void *data)
{
	struct nftnl_rule *rule = xcheck_alloc(nftnl_rule_alloc());
	struct own_chain *c = data;
	struct listed_rule listed = { c->location };
	uint32_t len = 0;

	if (nftnl_rule_nlmsg_parse(nlh, rule) == 0) {
		const char *udata = nftnl_rule_get_data(rule, NFTNL_RULE_USERDATA, &len);

		listed.has_comment = *get_comment(udata, len) != '\0';
		listed.rule.handle = nftnl_rule_get_u64(rule, NFTNL_RULE_HANDLE);
		parse_expressions(rule, &listed);
		/* The dump restarts from the first rule if the ruleset changes meanwhile. */
		if (c->n_rules > 0 && c->rules[0].rule.handle == listed.rule.handle)
			c->n_rules = 0;
		c->rules = array_grow(c->rules, c->n_rules, &c->capacity, sizeof(*c->rules));
		c->rules[c->n_rules++] = listed;
	}
	nftnl_rule_free(rule);

	return 0;
}

/*
 * Whether heddle did not write @listed.  Handles only grow, so the surplus that rules without a
 * comment do not explain has the highest.  A regular chain's surplus may also be jumps to it, so
 * there the handle must lie beyond the consecutive ones of heddle's transaction, too.  A list's
 * chain has only that sign.
 */
static bool is_foreign(const struct own_chain *c, const struct listed_rule *listed)
{
	bool may_be_added_later = c->is_base;
	size_t n_likelier_foreign = 0;

	for (const struct listed_rule *other = c->rules; other < c->rules + c->n_rules; other++) {
		if (other > listed && other->rule.handle < listed->rule.handle)
			return true;
		n_likelier_foreign += !other->has_comment ||
				      other->rule.handle > listed->rule.handle;
		may_be_added_later |= other->rule.handle + c->n_rules <= listed->rule.handle;
	}

	return !listed->has_comment || (may_be_added_later && (c->is_allow_or_acl_chain ||
							       n_likelier_foreign < c->n_surplus));
}

static int list_rules(struct nl *nft, struct own_chain *c, struct err *e)
{
	struct nlmsghdr *nlh = nl_put(nft, NFT_MESSAGE(NFT_MSG_GETRULE), NLM_F_DUMP,
				      "list the rules of nftables chain %s", c->location.chain);

	nft_put_nfgenmsg(nlh, c->location.family, 0);
	mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, c->location.table);
	mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, c->location.chain);

	return nl_query(nft, parse_rule, c, e);
}

#define JUMPS_MAX 64 /* chains that are read for one rule */

/* Whether @from jumps to a chain that, with those that it jumps to, can only drop or return. */
static bool jumps_only_to_drops(struct nl *nft, const struct listed_rule *from)
{
	char chains[JUMPS_MAX][sizeof(from->jump_target)];
	bool only_drops = *from->jump_target;
	size_t n = 1;

	memcpy(chains[0], from->jump_target, sizeof(from->jump_target));
	for (size_t i = 0; only_drops && i < n; i++) {
		struct own_chain c = { .location = from->rule };

		c.location.bypasses_heddle_rules = false;
		memcpy(c.location.chain, chains[i], sizeof(c.location.chain));
		/* A name that fills the buffer may have been cut. */
		only_drops = strlen(chains[i]) < sizeof(from->jump_target) - 1 &&
			     list_rules(nft, &c, NULL) >= 0;
		for (const struct listed_rule *other = c.rules; other < c.rules + c.n_rules;
		     other++)
			if (*other->jump_target && n < JUMPS_MAX)
				memcpy(chains[n++], other->jump_target, sizeof(other->jump_target));
			else if (other->rule.bypasses_heddle_rules && !other->returns)
				only_drops = false;
		free(c.rules);
	}

	return only_drops;
}

static int search_chain(struct nl *nft, struct own_chain *c, struct foreign_rules *ret,
			struct err *e)
{
	/* An egress list refuses what returns from its inner chains. */
	bool precedes_own_rule =
		c->is_allow_or_acl_chain && fnmatch("allow_*", c->location.chain, 0) == 0 &&
		!strstr(c->location.chain, "_drop_") && !strstr(c->location.chain, "_out") &&
		!strstr(c->location.chain, "_second_");
	const int r = list_rules(nft, c, e);

	for (size_t i = c->n_rules; r >= 0 && i-- > 0;) {
		if (!is_foreign(c, &c->rules[i])) {
			precedes_own_rule = true;
			continue;
		}
		c->rules[i].rule.bypasses_heddle_rules &= precedes_own_rule &&
							  !jumps_only_to_drops(nft, &c->rules[i]);
		ret->list = array_grow(ret->list, ret->count, &ret->capacity, sizeof(*ret->list));
		ret->list[ret->count++] = c->rules[i].rule;
	}
	free(c->rules);

	return r;
}

int foreign_rules_find(struct nl *nft, struct foreign_rules *ret, struct err *e)
{
	struct own_chains chains = { 0 };
	int r = nft_each_chain_of_ruleset(nft, append_own_chain, &chains, e);

	for (size_t i = 0; r >= 0 && i < chains.count; i++)
		r = search_chain(nft, &chains.list[i], ret, e);
	free(chains.list);

	return r < 0 ? r : 0;
}
