/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * namespace-limits - bound what the NetworkPolicies of one namespace cost a node
 *
 *	limit		counts
 *	allow rules	as in parse.h
 *	sets		the distinct sets that they refer to (selectors-and-ip-sets.h)
 *	entries		in those sets: CIDR prefixes, port ranges, named ports and label values
 *
 * The rules of a namespace are admitted in the order of their policies' names. A rule that does not
 * fit into what is left is skipped: it allows nothing, and its policy still isolates. The result
 * depends only on the namespace's current policies, so it is the same on all nodes.
 *
 * docs/kubernetes.md states the limits.
 */
#ifndef POLICY_NAMESPACE_LIMITS_H
#define POLICY_NAMESPACE_LIMITS_H

#include "kubernetes/policy/parse.h"

/**
 * namespace_limits_apply() - decide which rules of a namespace are skipped
 * @policies: those of all namespaces, sorted
 *
 * A rule that is skipped loses its allow rules, and one that fits again gets them back.
 *
 * Return: whether a rule has lost its allow rules, so that sets may have become unreferenced.
 */
bool namespace_limits_apply(struct network_policy *policies, const char *namespace,
			    struct policy_sets *sets);

/*
 * Return: a sentence that names the skipped rules of one direction and the limit, which the caller
 * frees; NULL if none is skipped.
 */
char *namespace_limits_describe_skipped(const struct network_policy *np,
					enum policy_direction direction);

#endif
