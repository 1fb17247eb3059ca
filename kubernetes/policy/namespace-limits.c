/* SPDX-License-Identifier: GPL-2.0-or-later */
/* namespace-limits - see namespace-limits.h. */
#include "kubernetes/policy/namespace-limits.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

#define ALLOW_RULES_MAX 50000
#define SETS_MAX	5000
#define ENTRIES_MAX	250000

enum { LIMIT_ALLOW_RULES, LIMIT_SETS, LIMIT_ENTRIES, LIMITS };

static const struct namespace_limit {
	uint32_t max;
	const char *subject;
} limits[LIMITS] = {
	[LIMIT_ALLOW_RULES] = { ALLOW_RULES_MAX, "peers" },
	[LIMIT_SETS] = { SETS_MAX, "distinct selectors and lists" },
	[LIMIT_ENTRIES] = { ENTRIES_MAX, "prefixes, ports and label values" },
};

/*
 * Add the cost of @allow_rules to @sum. Calls with the same number @epoch include a set only once.
 */
static void add_cost(const struct policy_rules *allow_rules, uint64_t epoch, uint32_t sum[LIMITS])
{
	sum[LIMIT_ALLOW_RULES] += (uint32_t)allow_rules->count;
	for (size_t i = 0; i < allow_rules->count; i++) {
		struct policy_set *const sets[] = { allow_rules->list[i].peers,
						    allow_rules->list[i].ports,
						    allow_rules->list[i].named_ports };

		for (size_t k = 0; k < ARRAY_SIZE(sets); k++) {
			if (!sets[k] || sets[k]->limit_count_epoch == epoch)
				continue;
			sets[k]->limit_count_epoch = epoch;
			sum[LIMIT_SETS]++;
			sum[LIMIT_ENTRIES] += (uint32_t)sets[k]->n_entries;
		}
	}
}

/* Compute the cost of each new rule by itself, which stays known while the rule is skipped. */
static void measure_new_rules(struct network_policy *np, struct policy_sets *sets)
{
	for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		for (size_t i = 0; i < np->n_rules[direction]; i++) {
			struct policy_spec_rule *rule = &np->rules[direction][i];

			if (rule->cost_by_limit[LIMIT_ALLOW_RULES] == 0)
				add_cost(&rule->allow_rules, ++sets->limit_count_epoch,
					 rule->cost_by_limit);
		}
	}
}

static const struct namespace_limit *find_exceeded_limit(const uint32_t used[LIMITS],
							 const uint32_t cost[LIMITS])
{
	for (size_t i = 0; i < LIMITS; i++)
		if (cost[i] > limits[i].max - used[i])
			return &limits[i];

	return NULL;
}

/* Admit or skip the rules of one direction. Return: whether a rule has lost its allow rules. */
static bool admit_rules(struct network_policy *np, enum policy_direction direction,
			struct policy_sets *sets, uint32_t used[LIMITS])
{
	bool freed = false;

	for (size_t i = 0; i < np->n_rules[direction]; i++) {
		struct policy_spec_rule *rule = &np->rules[direction][i];
		const struct namespace_limit *before = rule->exceeded_limit;

		rule->exceeded_limit = find_exceeded_limit(used, rule->cost_by_limit);
		if (rule->exceeded_limit && !before) {
			free(rule->allow_rules.list);
			rule->allow_rules = (struct policy_rules){ 0 };
			np->skipped_rules_logged = false;
			freed = true;
		} else if (before && !rule->exceeded_limit) {
			parse_skipped_rule(rule, direction, np->namespace, sets);
		}
		if (rule->exceeded_limit != before)
			np->rule_digests[direction][0] = '\0';
		add_cost(&rule->allow_rules, sets->limit_count_epoch, used);
	}

	return freed;
}

bool namespace_limits_apply(struct network_policy *policies, const char *namespace,
			    struct policy_sets *sets)
{
	uint32_t used[LIMITS] = { 0 };
	struct network_policy *np;
	bool freed = false;

	while (policies && strcmp(policies->namespace, namespace) != 0)
		policies = policies->next;
	for (np = policies; np && strcmp(np->namespace, namespace) == 0; np = np->next)
		measure_new_rules(np, sets);
	sets->limit_count_epoch++;
	for (; policies != np; policies = policies->next) {
		freed |= admit_rules(policies, POLICY_IN, sets, used);
		freed |= admit_rules(policies, POLICY_OUT, sets, used);
	}

	return freed;
}

char *namespace_limits_describe_skipped(const struct network_policy *np,
					enum policy_direction direction)
{
	const struct policy_spec_rule *rules = np->rules[direction];
	AUTO_FREE char *others = NULL;
	size_t first = 0, n = 0;

	for (size_t i = np->n_rules[direction]; i-- > 0;) {
		if (!rules[i].exceeded_limit)
			continue;
		first = i;
		n++;
	}
	if (n == 0)
		return NULL;
	others = n > 1 ? xasprintf(" and %zu more", n - 1) : xstrdup("");

	return xasprintf("heddle skips the rule spec.%s[%zu]%s of the NetworkPolicy %s/%s, because "
			 "the namespace would exceed its limit of %u %s",
			 direction == POLICY_IN ? "ingress" : "egress", first, others,
			 np->namespace, np->name, rules[first].exceeded_limit->max,
			 rules[first].exceeded_limit->subject);
}
