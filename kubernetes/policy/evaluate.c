/* SPDX-License-Identifier: GPL-2.0-or-later */
/* evaluate - see evaluate.h. */
#include "kubernetes/policy/evaluate.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/memory.h"

static bool policy_set_contains_port(const struct policy_set *s, const struct policy_connection *c)
{
	for (size_t i = 0; i < s->n_ports; i++)
		if (s->ports[i].proto == c->proto && s->ports[i].from <= c->port &&
		    c->port <= s->ports[i].to)
			return true;

	return false;
}

static bool policy_set_contains_address(const struct policy_set *s, const struct ip_addr *ip)
{
	for (size_t i = 0; i < s->ip_blocks.count; i++) {
		const struct ip_range *range = &s->ip_blocks.list[i];

		if (range->from.family == ip->family && ip_cmp(&range->from, ip) <= 0 &&
		    ip_cmp(ip, &range->to) <= 0)
			return true;
	}

	return false;
}

/* @to: the destination pod; NULL if the destination is not a pod */
static bool matches_named_port(const struct policy_set *s, const struct policy_pod *to,
			       const struct policy_connection *c)
{
	for (size_t i = 0; to && i < to->facts.n_ports; i++) {
		const struct pod_port *port = &to->facts.ports[i];

		if (port->proto == c->proto && port->number == c->port &&
		    policy_set_has_named_port(s, port))
			return true;
	}

	return false;
}

/* The pods at both ends of a connection; NULL where an end is not a pod. */
struct connection_ends {
	const struct policy_pod *pods[2]; /* destination, then source (POLICY_IN, POLICY_OUT) */
};

static bool rule_allows_connection(const struct policy *p, const struct policy_rule *allow_rule,
				   enum policy_direction direction,
				   const struct connection_ends *ends,
				   const struct policy_connection *c)
{
	const struct policy_pod *peer = ends->pods[direction == POLICY_IN ? POLICY_OUT : POLICY_IN];

	if (allow_rule->peers && allow_rule->peers->kind == POLICY_PODS &&
	    (!peer || !policy_set_selects_pod(p, allow_rule->peers, peer)))
		return false;
	if (allow_rule->peers && allow_rule->peers->kind == POLICY_BLOCKS &&
	    !policy_set_contains_address(allow_rule->peers,
					 direction == POLICY_IN ? &c->from : &c->to))
		return false;

	return (!allow_rule->ports || policy_set_contains_port(allow_rule->ports, c)) &&
	       (!allow_rule->named_ports ||
		matches_named_port(allow_rule->named_ports, ends->pods[POLICY_IN], c));
}

static const struct policy_pod *find_unreadable_end(const struct connection_ends *ends)
{
	for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++)
		if (ends->pods[direction] && ends->pods[direction]->facts.is_unparsable)
			return ends->pods[direction];

	return NULL;
}

/* Evaluate the destination's ingress or the source's egress policies. Return: true if denied. */
static bool policies_deny_in_direction(const struct policy *p, enum policy_direction direction,
				       const struct connection_ends *ends,
				       const struct policy_connection *c, struct policy_denial *ret)
{
	const struct policy_pod *pod = ends->pods[direction];
	const struct network_policy *limited = NULL;
	bool allowed = false;
	char *names;
	size_t len;
	FILE *f;
	int n = 0;

	if (!pod)
		return false;
	f = xcheck_alloc(open_memstream(&names, &len));
	for (const struct network_policy *np = p->policies; np; np = np->next) {
		const enum policy_effect effect = policy_get_effect_on_pod(np, pod, direction);

		if (effect != POLICY_IGNORES)
			fprintf(f, "%s%s", n++ > 0 ? ", " : "", np->name);
		for (size_t i = 0; effect == POLICY_APPLIES && i < np->n_rules[direction]; i++) {
			const struct policy_spec_rule *rule = &np->rules[direction][i];

			if (rule->exceeded_limit && !limited)
				limited = np;
			for (size_t k = 0; !allowed && k < rule->allow_rules.count; k++)
				allowed = rule_allows_connection(p, &rule->allow_rules.list[k],
								 direction, ends, c);
		}
	}
	fclose(f);
	xcheck_alloc(names);
	if (allowed || n == 0) {
		free(names);
		return false;
	}
	*ret = (struct policy_denial){ .direction = direction,
				       .pod = pod,
				       .policy_names = names,
				       .n_policies = n,
				       .over_limit_policy = limited,
				       .unparsable_pod = find_unreadable_end(ends) };

	return true;
}

bool policy_denies_connection(const struct policy *p, const struct policy_connection *c,
			      struct policy_denial *ret)
{
	const struct connection_ends ends = { { policy_find_pod_by_ip(p, &c->to),
						policy_find_pod_by_ip(p, &c->from) } };

	return !ip_equal(&c->from, &c->to) &&
	       (policies_deny_in_direction(p, POLICY_OUT, &ends, c, ret) ||
		policies_deny_in_direction(p, POLICY_IN, &ends, c, ret));
}
