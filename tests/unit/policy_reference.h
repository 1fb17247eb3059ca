/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy_reference - a slow, simple reference implementation of NetworkPolicy
 *
 * Each query evaluates all API objects as the Kubernetes API reference describes them.  It uses no
 * code from kubernetes/, so the two implementations can be compared.
 */
#ifndef POLICY_REFERENCE_H
#define POLICY_REFERENCE_H

#include <arpa/inet.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* Arrays of objects. */
struct reference_world {
	json_t *namespaces, *pods, *policies;
};

struct reference_connection {
	const char *from, *to; /* addresses */
	const char *protocol;  /* "TCP" */
	int port;
};

static inline const json_t *reference_at(const json_t *of, const char *a, const char *b)
{
	return json_object_get(json_object_get(of, a), b);
}

static inline const char *reference_text(const json_t *of, const char *a, const char *b)
{
	const char *s = json_string_value(reference_at(of, a, b));

	return s ? s : "";
}

static inline bool reference_expression_holds(const json_t *x, const json_t *labels)
{
	const char *op = json_string_value(json_object_get(x, "operator"));
	const json_t *has = json_object_get(labels, json_string_value(json_object_get(x, "key")));
	const json_t *values = json_object_get(x, "values"), *value;
	bool listed = false;
	size_t i;

	json_array_foreach(values, i, value)
		listed = listed || (has && json_equal(has, value));
	if (strcmp(op, "In") == 0)
		return listed;
	if (strcmp(op, "NotIn") == 0)
		return !listed;

	return strcmp(op, "Exists") == 0 ? has != NULL : has == NULL;
}

static inline bool reference_selects(const json_t *selector, const json_t *labels)
{
	const json_t *value, *x;
	const char *key;
	size_t i;

	json_object_foreach(json_object_get(selector, "matchLabels"), key, value)
		if (!json_equal(json_object_get(labels, key), value))
			return false;
	json_array_foreach(json_object_get(selector, "matchExpressions"), i, x)
		if (!reference_expression_holds(x, labels))
			return false;

	return true;
}

/* Return the pod if it is not host-networked, has an address and has not terminated; else NULL. */
static inline const json_t *reference_pod(const struct reference_world *w, const char *ip)
{
	const json_t *pod, *one;
	size_t i, k;

	json_array_foreach(w->pods, i, pod) {
		const char *phase = reference_text(pod, "status", "phase");

		if (json_is_true(reference_at(pod, "spec", "hostNetwork")) ||
		    strcmp(phase, "Failed") == 0 || strcmp(phase, "Succeeded") == 0)
			continue;
		json_array_foreach(reference_at(pod, "status", "podIPs"), k, one)
			if (strcmp(json_string_value(json_object_get(one, "ip")), ip) == 0)
				return pod;
	}

	return NULL;
}

static inline const json_t *reference_namespace_labels(const struct reference_world *w,
						       const char *name, bool *ret_known)
{
	const json_t *ns;
	size_t i;

	json_array_foreach(w->namespaces, i, ns) {
		if (strcmp(reference_text(ns, "metadata", "name"), name) == 0) {
			*ret_known = true;
			return reference_at(ns, "metadata", "labels");
		}
	}
	*ret_known = false;

	return NULL;
}

static inline bool reference_in_cidr(const char *ip, const char *cidr)
{
	const int family = strchr(cidr, ':') ? AF_INET6 : AF_INET;
	unsigned char a[16] = { 0 }, b[16] = { 0 };
	char net[64];
	int bits = atoi(strchr(cidr, '/') + 1);

	snprintf(net, sizeof(net), "%.*s", (int)(strchr(cidr, '/') - cidr), cidr);
	if (inet_pton(family, ip, a) != 1 || inet_pton(family, net, b) != 1)
		return false;
	for (int i = 0; i < bits; i++)
		if ((a[i / 8] ^ b[i / 8]) >> (7 - i % 8) & 1)
			return false;

	return true;
}

static inline bool reference_in_block(const json_t *block, const char *ip)
{
	const json_t *except;
	size_t i;

	if (!reference_in_cidr(ip, json_string_value(json_object_get(block, "cidr"))))
		return false;
	json_array_foreach(json_object_get(block, "except"), i, except)
		if (reference_in_cidr(ip, json_string_value(except)))
			return false;

	return true;
}

static inline bool reference_is_peer(const struct reference_world *w, const json_t *peer,
				     const char *policy_namespace, const char *ip)
{
	const json_t *block = json_object_get(peer, "ipBlock");
	const json_t *selected = json_object_get(peer, "namespaceSelector");
	const json_t *pod = reference_pod(w, ip), *labels;
	const char *ns;
	bool known;

	if (block)
		return reference_in_block(block, ip);
	if (!pod)
		return false;
	ns = reference_text(pod, "metadata", "namespace");
	labels = reference_namespace_labels(w, ns, &known);
	if (selected ? !known || !reference_selects(selected, labels)
		     : strcmp(ns, policy_namespace) != 0)
		return false;

	return reference_selects(json_object_get(peer, "podSelector"),
				 reference_at(pod, "metadata", "labels"));
}

/* A named port resolves to the destination pod's port with that name and protocol. */
static inline bool reference_is_named(const struct reference_world *w, const char *name,
				      const struct reference_connection *c)
{
	const json_t *pod = reference_pod(w, c->to), *container, *port;
	size_t i, k;

	json_array_foreach(reference_at(pod, "spec", "containers"), i, container) {
		json_array_foreach(json_object_get(container, "ports"), k, port) {
			const char *has = json_string_value(json_object_get(port, "name"));
			const char *protocol = json_string_value(json_object_get(port, "protocol"));

			if (has && strcmp(has, name) == 0 &&
			    strcmp(protocol ? protocol : "TCP", c->protocol) == 0 &&
			    json_integer_value(json_object_get(port, "containerPort")) == c->port)
				return true;
		}
	}

	return false;
}

static inline bool reference_is_port(const struct reference_world *w, const json_t *port,
				     const struct reference_connection *c)
{
	const json_t *number = json_object_get(port, "port"),
		     *end = json_object_get(port, "endPort");
	const char *protocol = json_string_value(json_object_get(port, "protocol"));

	if (json_is_string(number))
		return strcmp(protocol ? protocol : "TCP", c->protocol) == 0 &&
		       reference_is_named(w, json_string_value(number), c);
	if (strcmp(protocol ? protocol : "TCP", c->protocol) != 0)
		return false;
	if (!number)
		return true;
	if (!end)
		return json_integer_value(number) == c->port;

	return json_integer_value(number) <= c->port && c->port <= json_integer_value(end);
}

static inline bool reference_rule_allows(const struct reference_world *w, const json_t *rule,
					 bool in, const char *ns,
					 const struct reference_connection *c)
{
	const json_t *peers = json_object_get(rule, in ? "from" : "to"), *item;
	const json_t *ports = json_object_get(rule, "ports");
	bool peer = json_array_size(peers) == 0, port = json_array_size(ports) == 0;
	size_t i;

	json_array_foreach(peers, i, item)
		peer = peer || reference_is_peer(w, item, ns, in ? c->from : c->to);
	json_array_foreach(ports, i, item)
		port = port || reference_is_port(w, item, c);

	return peer && port;
}

static inline bool reference_isolates(const json_t *policy, bool in)
{
	const json_t *types = reference_at(policy, "spec", "policyTypes"), *type;
	size_t i;

	if (!types)
		return in || json_array_size(reference_at(policy, "spec", "egress")) > 0;
	json_array_foreach(types, i, type)
		if (strcmp(json_string_value(type), in ? "Ingress" : "Egress") == 0)
			return true;

	return false;
}

/* Whether the policies of the pod at one end allow it; without policies everything is allowed. */
static inline bool reference_end_allows(const struct reference_world *w, bool in,
					const struct reference_connection *c)
{
	const json_t *pod = reference_pod(w, in ? c->to : c->from), *policy, *rule;
	const char *ns = reference_text(pod, "metadata", "namespace");
	bool isolated = false;
	size_t i, k;

	if (!pod || strcmp(c->from, c->to) == 0)
		return true;
	json_array_foreach(w->policies, i, policy) {
		if (strcmp(reference_text(policy, "metadata", "namespace"), ns) != 0 ||
		    !reference_isolates(policy, in) ||
		    !reference_selects(reference_at(policy, "spec", "podSelector"),
				       reference_at(pod, "metadata", "labels")))
			continue;
		isolated = true;
		json_array_foreach(reference_at(policy, "spec", in ? "ingress" : "egress"), k, rule)
			if (reference_rule_allows(w, rule, in, ns, c))
				return true;
	}

	return !isolated;
}

/* One node's verdict: it enforces policies only for its own pods. */
static inline bool reference_allows(const struct reference_world *w, const char *node,
				    const struct reference_connection *c)
{
	for (int in = 0; in <= 1; in++) {
		const json_t *pod = reference_pod(w, in ? c->to : c->from);

		if (pod && strcmp(reference_text(pod, "spec", "nodeName"), node) == 0 &&
		    !reference_end_allows(w, in, c))
			return false;
	}

	return true;
}

#endif
