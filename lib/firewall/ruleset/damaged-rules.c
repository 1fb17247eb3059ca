/* SPDX-License-Identifier: GPL-2.0-or-later */
/* damaged-rules - see damaged-rules.h. */
#include "lib/firewall/ruleset/damaged-rules.h"

#include <linux/netfilter.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"

static const struct nft_table table = { .family = NFPROTO_INET, .name = LB_TABLE };
static const struct nft_chain chain = { .table = &table, .name = "mesh-way" };

struct handles {
	uint64_t list[16]; /* each load of the file without a flush adds two */
	size_t count;
};

/* "ct direction reply fib daddr type local ip daddr set …"; with its lookup, the intact rule is longer. */
static bool is_damaged(const struct nft_dumped_rule *rule)
{
	bool has_fib = false;

	if (rule->n_exprs == 0 || rule->n_exprs > NFT_MAX_EXPRS)
		return false;
	for (size_t i = 0; i < rule->n_exprs; i++)
		has_fib |= nft_expr_is(rule->exprs[i], "fib");

	return has_fib && nft_expr_is(rule->exprs[0], "ct") &&
	       nft_expr_is(rule->exprs[rule->n_exprs - 1], "payload");
}

/* An interrupted dump starts again, and so repeats rules. */
static int collect_damaged_rule(const struct nft_dumped_rule *rule, void *data)
{
	struct handles *found = data;

	for (size_t i = 0; i < found->count; i++)
		if (found->list[i] == rule->handle)
			return 0;
	if (is_damaged(rule) && found->count < ARRAY_SIZE(found->list))
		found->list[found->count++] = rule->handle;

	return 0;
}

int damaged_rules_remove(struct nl *nl, bool dry_run, struct err *e)
{
	struct handles found = { .count = 0 };
	struct nft_batch b;
	int r = nft_each_rule(nl, &chain, collect_damaged_rule, &found, e);

	if (r >= 0 && !dry_run) {
		nft_begin_batch(&b, nl, 0);
		for (size_t i = 0; i < found.count; i++)
			nft_del_rule(&b, &chain, found.list[i]);
		r = nft_commit(&b, e);
	}

	return r < 0 ? r : (int)found.count;
}
