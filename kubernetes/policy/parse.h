/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * parse - parse Pod and NetworkPolicy objects
 *
 * A policy is flattened into a list of allow rules:
 *
 *	ingress:					peers		ports
 *	- from: [{podSelector: {…}}, {ipBlock: {…}}]	pods-1f…	ports-a0…
 *	  ports: [{port: 80}, {port: dns}]		pods-1f…	named-77…
 *							blocks-c3…
 *							blocks-9d…	named-77…
 *
 * A connection is allowed if one rule matches both its peer and its port. An ipBlock's addresses
 * and the ports share one set, as in the lists of *heddle-firewall*(8).
 *
 * Source: Kubernetes API reference, NetworkPolicy and Pod.
 */
#ifndef POLICY_PARSE_H
#define POLICY_PARSE_H

#include <stdbool.h>

#include "kubernetes/policy/selectors-and-ip-sets.h"
#include "lib/base/ip.h"

struct err;
struct jnode;

enum policy_direction { POLICY_IN, POLICY_OUT }; /* ingress, egress */

struct policy_rule {
	struct policy_set *peers, *ports, *named; /* NULL: any */
};

struct policy_rules {
	struct policy_rule *list;
	size_t n, capacity;
};

struct network_policy {
	struct network_policy *next; /* sorted by namespace and name */
	char *namespace, *name;
	struct selector pods;
	bool isolates[2]; /* by direction */
	struct policy_rules lines[2];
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

void policy_rules_append(struct policy_rules *to, const struct policy_rule *line);

/* ---- pods ----------------------------------------------------------------------------------- */

#define POD_PORT_NAME 16 /* the API's limit, including the NUL */

/* A named port of one of the pod's containers. */
struct pod_port {
	char name[POD_PORT_NAME];
	uint8_t proto;
	uint16_t number;
};

/* The fields of a Pod that policies depend on. All zeros is the empty value. */
struct pod_facts {
	json_t *labels; /* a reference; NULL: none */
	/*
	 * metadata.uid and, for the mirror of a static pod, the UID that the container runtime
	 * knows it by. Owned; NULL: unknown.
	 */
	char *uid, *static_uid;
	struct pod_port *ports; /* owned */
	size_t n_ports;
	struct ip_addr ips[2]; /* IPv4, IPv6; unset: none yet */
	bool local;	       /* scheduled to this node */
	bool selectable;       /* not hostNetwork, and not terminated */
};

/* @node: name of this node.  Return: 0; -EINVAL with the path. */
int pod_policy_fields_parse(const struct jnode *n, const char *node, struct pod_facts *ret,
			    struct err *e);
void pod_policy_fields_clear(struct pod_facts *f);

/* Whether two versions of a pod are equivalent for policies. */
bool pod_policy_fields_equal(const struct pod_facts *a, const struct pod_facts *b);

#endif
