/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * parse - parse Pod and NetworkPolicy objects
 *
 * Each rule of a policy is flattened into allow rules:
 *
 *	ingress:					peers		ports
 *	- from: [{podSelector: {…}}, {ipBlock: {…}}]	pods-1f…	ports-a0…
 *	  ports: [{port: 80}, {port: dns}]		pods-1f…	named-77…
 *							blocks-c3…	ports-a0…
 *							blocks-c3…	named-77…
 *
 * A connection is allowed if one allow rule matches both its peer and its port. A peer has at most
 * two allow rules, so the cost of a rule is the sum of its peers and ports, not their product.
 *
 * Source: Kubernetes API reference, NetworkPolicy and Pod.
 */
#ifndef POLICY_PARSE_H
#define POLICY_PARSE_H

#include "kubernetes/policy/selectors-and-ip-sets.h"
#include "lib/base/ip.h"

struct err;
struct jnode;
struct namespace_limit;

#define POLICY_DIGEST 17 /* 16 hex digits and a NUL */

enum policy_direction { POLICY_IN, POLICY_OUT }; /* ingress, egress */

struct policy_rule {
	struct policy_set *peers, *ports, *named_ports; /* NULL: any */
};

struct policy_rules {
	struct policy_rule *list;
	size_t count, capacity;
};

/* An item of spec.ingress or spec.egress. */
struct policy_spec_rule {
	struct policy_rules allow_rules; /* none if the rule is invalid or skipped */
	char *json; /* to parse a skipped rule again; NULL if it allows nothing */
	/* For namespace-limits.c: */
	const struct namespace_limit *exceeded_limit; /* why it is skipped; NULL: it is not */
	uint32_t cost_by_limit[3];		      /* by limit */
};

struct network_policy {
	struct network_policy *next; /* sorted by namespace and name */
	char *namespace, *name;
	struct selector pod_selector;
	bool isolates[2]; /* by direction */
	struct policy_spec_rule *rules[2];
	size_t n_rules[2];
	char rule_digests[2][POLICY_DIGEST]; /* hash of all allow rules; "": not computed yet */
	bool skipped_rules_logged;	     /* the log has named the rules that are skipped now */
};

/**
 * network_policy_parse() - parse a NetworkPolicy
 * @n: the object
 * @sets: receives the sets that it refers to
 * @ret: for network_policy_free()
 *
 * A rule with an invalid value allows nothing. The rest of the policy still applies: @ret is set,
 * and the error names the first invalid rule.
 *
 * Return: 0; -EINVAL with the JSON path and the value.
 */
int network_policy_parse(const struct jnode *n, const char *namespace, const char *name,
			 struct policy_sets *sets, struct network_policy **ret, struct err *e);
void network_policy_free(struct network_policy *p);

/* Restore the allow rules of @rule from its JSON, after they were freed. */
void parse_skipped_rule(struct policy_spec_rule *rule, enum policy_direction direction,
			const char *namespace, struct policy_sets *sets);

void policy_rules_append(struct policy_rules *to, const struct policy_rule *allow_rule);

/* ---- pods ----------------------------------------------------------------------------------- */

/* The fields of a Pod that policies depend on. All zeros is the empty value. */
struct pod_facts {
	json_t *labels; /* a reference; NULL: none */
	/*
	 * metadata.uid and, for the mirror of a static pod, the UID that the container runtime
	 * knows it by. Owned; NULL: unknown.
	 */
	char *uid, *static_pod_uid;
	struct pod_port *ports; /* owned */
	size_t n_ports;
	struct ip_addr ips[2];	/* IPv4, IPv6; unset: none yet */
	char start_time[24];	/* status.startTime, in RFC 3339 and UTC; "": none */
	bool is_on_this_node;	/* scheduled to this node */
	bool subject_to_policy; /* not hostNetwork, and not terminated */
	bool is_unparsable;	/* its latest version cannot be parsed: no labels, no ports */
};

/* @node: name of this node.  Return: 0; -EINVAL with the path. */
int pod_policy_fields_parse(const struct jnode *n, const char *node, struct pod_facts *ret,
			    struct err *e);
void pod_policy_fields_clear(struct pod_facts *f);

/* Whether two versions of a pod are equivalent for policies. */
bool pod_policy_fields_equal(const struct pod_facts *a, const struct pod_facts *b);

#endif
