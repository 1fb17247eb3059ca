/* SPDX-License-Identifier: GPL-2.0-or-later */
/* evaluate - evaluate NetworkPolicies for one connection in userspace, for `heddle why` */
#ifndef POLICY_EVALUATE_H
#define POLICY_EVALUATE_H

#include "kubernetes/policy/pod-policy-model.h"

struct policy_pod;

struct policy_connection {
	struct ip_addr from, to; /* for a Service: the backend pod's address */
	uint8_t proto;
	uint16_t port;
};

struct policy_denial {
	enum policy_direction direction; /* target's ingress, or client's egress */
	const struct policy_pod *pod;	 /* the pod that the policies select */
	char *policy_names;		 /* their names, "deny-all, web"; the caller frees it */
	int n_policies;
	/* What may keep a rule from allowing the connection; NULL: nothing. */
	const struct network_policy
		*over_limit_policy;		 /* the first of the policies with a skipped rule */
	const struct policy_pod *unparsable_pod; /* an end whose pod cannot be parsed */
};

/* Covers the pods of all nodes. Return: true if the connection is denied; @ret then says why. */
bool policy_denies_connection(const struct policy *p, const struct policy_connection *c,
			      struct policy_denial *ret);

#endif
