/* SPDX-License-Identifier: GPL-2.0-or-later */
/* parse - see parse.h. */
#include "kubernetes/policy/parse.h"

#include <ctype.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

void policy_rules_append(struct policy_rules *to, const struct policy_rule *allow_rule)
{
	to->list = array_grow(to->list, to->count, &to->capacity, sizeof(*to->list));
	to->list[to->count++] = *allow_rule;
}

/* ---- ports ---------------------------------------------------------------------------------- */

/* Accepts "TCP", "UDP" and "SCTP". If the key is missing, @ret is unchanged. */
static int parse_l4_protocol(const struct jnode *parent, uint8_t *ret, struct err *e)
{
	const char *name = NULL;
	int r = jn_get_str(parent, "protocol", &name, e);

	if (r < 0 || !name)
		return r;
	if (strcmp(name, "TCP") == 0)
		*ret = IPPROTO_TCP;
	else if (strcmp(name, "UDP") == 0)
		*ret = IPPROTO_UDP;
	else if (strcmp(name, "SCTP") == 0)
		*ret = IPPROTO_SCTP;
	else
		return jn_error(&(struct jnode){ .parent = parent, .key = "protocol" }, e,
				"\"%s\" must be TCP, UDP or SCTP", name);

	return 0;
}

/* The ports of a rule. */
struct rule_ports {
	bool any;
	struct port_range *ranges;
	size_t n_ranges;
	struct pod_port *named;
	size_t n_named;
};

static void rule_ports_clear(struct rule_ports *p)
{
	free(p->named);
	free(p->ranges);
}

/* A name that is too long for a container's port matches nothing, and is left out. */
static void add_named_port(struct rule_ports *p, uint8_t proto, const char *name)
{
	if (strlen(name) >= POD_PORT_NAME)
		return;
	p->named[p->n_named].proto = proto;
	memcpy(p->named[p->n_named++].name, name, strlen(name));
}

static int parse_policy_port(const struct jnode *n, struct rule_ports *p, struct err *e)
{
	struct port_range range = { .proto = IPPROTO_TCP, .from = 0, .to = UINT16_MAX };
	uint64_t from = 0, end;
	struct jnode port;
	int r = jn_object(n, e);

	if (r == 0)
		r = parse_l4_protocol(n, &range.proto, e);
	if (r == 0 && jn_get(n, "port", &port)) {
		if (json_is_string(port.json)) {
			add_named_port(p, range.proto, json_string_value(port.json));
			return 0;
		}
		r = jn_uint(&port, 1, UINT16_MAX, &from, e);
		end = from;
		if (r == 0)
			r = jn_get_uint(n, "endPort", from, UINT16_MAX, &end, e);
		range.from = (uint16_t)from;
		range.to = (uint16_t)end;
	}
	if (r == 0)
		p->ranges[p->n_ranges++] = range;

	return r;
}

static int parse_rule_ports(const struct jnode *rule, struct rule_ports *p, struct err *e)
{
	struct jnode n = { 0 };
	int r = 0;

	if (jn_get(rule, "ports", &n))
		r = jn_array(&n, e);
	p->any = jn_count(&n) == 0;
	p->ranges = xcalloc(jn_count(&n), sizeof(*p->ranges));
	p->named = xcalloc(jn_count(&n), sizeof(*p->named));
	for (size_t i = 0; r == 0 && i < jn_count(&n); i++) {
		const struct jnode item = jn_item(&n, i);

		r = parse_policy_port(&item, p, e);
	}
	p->n_ranges = port_ranges_merge(p->ranges, p->n_ranges);

	return r;
}

/* ---- peers ---------------------------------------------------------------------------------- */

/* Kubernetes reads 010.0.0.0/08 as 10.0.0.0/8; ip_net_parse() rejects such leading zeros. */
static int parse_cidr(const struct jnode *n, struct ip_net *ret, struct err *e)
{
	const char *text = json_string_value(n->json);
	char plain[IP_NET_STRLEN];
	size_t len = 0;
	bool begins = true; /* at the start of a number */

	for (; text && *text && len + 1 < sizeof(plain); text++) {
		if (begins && *text == '0' && isxdigit((unsigned char)text[1]))
			continue;
		plain[len++] = *text;
		begins = !isxdigit((unsigned char)*text);
	}
	plain[len] = '\0';
	if (text && !*text && ip_net_parse(plain, ret) == 0)
		return 0;

	return jn_ip_net(n, ret, e);
}

static int parse_ip_block(const struct jnode *n, struct ip_ranges *to, struct err *e)
{
	AUTO_FREE struct ip_net *except = NULL;
	struct jnode cidr, list = { 0 };
	struct ip_net net;
	int r = jn_object(n, e);

	if (r == 0 && !jn_get(n, "cidr", &cidr))
		r = jn_error(n, e, "an ipBlock needs a cidr");
	if (r == 0)
		r = parse_cidr(&cidr, &net, e);
	if (r == 0 && jn_get(n, "except", &list))
		r = jn_array(&list, e);
	if (r < 0)
		return r;
	except = xcalloc(jn_count(&list), sizeof(*except));
	for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);

		r = parse_cidr(&item, &except[i], e);
	}
	if (r == 0)
		ip_ranges_add(to, &net, except, jn_count(&list));

	return r;
}

/* Without a namespaceSelector, the peer selects pods in the policy's own namespace. */
static int parse_peer_selectors(const struct jnode *n, const char *namespace,
				struct policy_sets *sets, struct policy_set **ret, struct err *e)
{
	AUTO(label_selector_clear) struct selector pods = { 0 }, namespaces = { 0 };
	AUTO_JSON json_t *all = json_object();
	struct jnode of_pods = jn_root(all), of_namespaces;
	const bool with_pods = jn_get(n, "podSelector", &of_pods);
	const bool with_namespaces = jn_get(n, "namespaceSelector", &of_namespaces);
	int r = 0;

	if (!with_pods && !with_namespaces)
		return jn_error(n, e,
				"a peer needs a podSelector, a namespaceSelector or an ipBlock");
	r = label_selector_parse(&of_pods, &pods, e);
	if (r == 0 && with_namespaces)
		r = label_selector_parse(&of_namespaces, &namespaces, e);
	if (r < 0)
		return r;
	*ret = policy_sets_get_or_create(
		sets,
		&(struct policy_set){ .kind = POLICY_PODS,
				      .pod_selector = pods,
				      .namespace_selector = namespaces,
				      .namespace = with_namespaces ? NULL : xstrdup(namespace) });
	pods = namespaces = (struct selector){ 0 };

	return 0;
}

/* ---- rules ---------------------------------------------------------------------------------- */

/* Append, for each peer, one allow rule for all numbered ports and one for all named ports. */
static void append_allow_rules(struct policy_rules *to, struct policy_set *const peers[],
			       size_t n_peers, const struct rule_ports *ports,
			       struct policy_sets *sets)
{
	struct policy_set *numbered = NULL, *named = NULL;

	if (ports->n_ranges > 0) {
		struct policy_set s = { .kind = POLICY_PORTS, .n_ports = ports->n_ranges };

		s.ports = xmemdup(ports->ranges, s.n_ports * sizeof(*s.ports));
		numbered = policy_sets_get_or_create(sets, &s);
	}
	if (ports->n_named > 0) {
		struct policy_set s = { .kind = POLICY_NAMED, .n_named_ports = ports->n_named };

		s.named_ports = xmemdup(ports->named, s.n_named_ports * sizeof(*s.named_ports));
		named = policy_sets_get_or_create(sets, &s);
	}
	for (size_t i = 0; i < n_peers; i++) {
		if (ports->any || numbered)
			policy_rules_append(to, &(struct policy_rule){ peers[i], numbered, NULL });
		if (named)
			policy_rules_append(to, &(struct policy_rule){ peers[i], NULL, named });
	}
}

/* Append the allow rules of one rule of a policy. All its ipBlocks together are one peer. */
static int parse_policy_rule(const struct jnode *n, enum policy_direction direction,
			     const char *namespace, struct policy_sets *sets,
			     struct policy_rules *to, struct err *e)
{
	AUTO(ip_ranges_clear) struct ip_ranges blocks = { 0 };
	AUTO(rule_ports_clear) struct rule_ports ports = { 0 };
	AUTO_FREE struct policy_set **peers = NULL;
	struct jnode list = { 0 };
	size_t n_peers = 0;
	int r = jn_object(n, e);

	if (r == 0 && jn_get(n, direction == POLICY_IN ? "from" : "to", &list))
		r = jn_array(&list, e);
	if (r == 0)
		r = parse_rule_ports(n, &ports, e);
	peers = xcalloc(jn_count(&list) + 1, sizeof(struct policy_set *));
	for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);
		struct jnode block;

		r = jn_object(&item, e);
		if (r == 0 && jn_get(&item, "ipBlock", &block))
			r = parse_ip_block(&block, &blocks, e);
		else if (r == 0)
			r = parse_peer_selectors(&item, namespace, sets, &peers[n_peers++], e);
	}
	if (r < 0)
		return r;

	if (jn_count(&list) == 0)
		n_peers = 1; /* a NULL peer matches everything */
	ip_ranges_merge(&blocks);
	if (blocks.count > 0) {
		peers[n_peers++] = policy_sets_get_or_create(
			sets, &(struct policy_set){ .kind = POLICY_BLOCKS, .ip_blocks = blocks });
		blocks = (struct ip_ranges){ 0 };
	}
	append_allow_rules(to, peers, n_peers, &ports, sets);

	return 0;
}

void parse_skipped_rule(struct policy_spec_rule *rule, enum policy_direction direction,
			const char *namespace, struct policy_sets *sets)
{
	AUTO_JSON json_t *object = xcheck_alloc(json_loads(rule->json, 0, NULL));
	const struct jnode n = jn_root(object);

	/* It was valid the first time. */
	(void)parse_policy_rule(&n, direction, namespace, sets, &rule->allow_rules, NULL);
}

/* policyTypes defaults to Ingress, plus Egress if there are egress rules. */
static int parse_policy_types(const struct jnode *spec, bool isolates[2], struct err *e)
{
	struct jnode types, egress = { 0 };
	int r;

	if (!jn_get(spec, "policyTypes", &types)) {
		isolates[POLICY_IN] = true;
		isolates[POLICY_OUT] = jn_get(spec, "egress", &egress) && jn_count(&egress) > 0;
		return 0;
	}
	r = jn_array(&types, e);
	for (size_t i = 0; r == 0 && i < jn_count(&types); i++) {
		const struct jnode item = jn_item(&types, i);
		const char *name = "";

		r = jn_str(&item, &name, e);
		if (strcmp(name, "Ingress") == 0)
			isolates[POLICY_IN] = true;
		else if (strcmp(name, "Egress") == 0)
			isolates[POLICY_OUT] = true;
		else if (r == 0)
			r = jn_error(&item, e, "\"%s\" is neither Ingress nor Egress", name);
	}
	if (r < 0)
		isolates[POLICY_IN] = isolates[POLICY_OUT] = true;

	return r;
}

/* Invalid rules are skipped. Return: the first error, after all other rules have been parsed. */
static int parse_policy_spec(const struct jnode *n, struct policy_sets *sets,
			     struct network_policy *p, struct err *e)
{
	static const char *const keys[] = { [POLICY_IN] = "ingress", [POLICY_OUT] = "egress" };
	struct jnode spec, pods;
	struct err step_error;
	int r;

	if (!jn_get(n, "spec", &spec) || !jn_get(&spec, "podSelector", &pods))
		return jn_error(n, e, "a policy needs a spec with a podSelector");
	r = label_selector_parse(&pods, &p->pod_selector, e);
	if (r < 0)
		return r;
	r = parse_policy_types(&spec, p->isolates, e);
	for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		struct jnode rules = { 0 };

		if (!p->isolates[direction] || !jn_get(&spec, keys[direction], &rules))
			continue;
		r = err_keep_first(r, e, jn_array(&rules, &step_error), &step_error);
		p->n_rules[direction] = jn_count(&rules);
		p->rules[direction] = xcalloc(jn_count(&rules), sizeof(struct policy_spec_rule));
		for (size_t i = 0; i < jn_count(&rules); i++) {
			const struct jnode item = jn_item(&rules, i);
			struct policy_spec_rule *rule = &p->rules[direction][i];
			int rule_result = parse_policy_rule(&item, (enum policy_direction)direction,
							    p->namespace, sets, &rule->allow_rules,
							    &step_error);

			if (rule->allow_rules.count > 0)
				rule->json = xcheck_alloc(json_dumps(item.json, JSON_COMPACT));
			r = err_keep_first(r, e, rule_result, &step_error);
		}
	}

	return r;
}

int network_policy_parse(const struct jnode *n, const char *namespace, const char *name,
			 struct policy_sets *sets, struct network_policy **ret, struct err *e)
{
	struct network_policy *p = xcalloc(1, sizeof(*p));
	int r;

	p->namespace = xstrdup(namespace);
	p->name = xstrdup(name);
	r = parse_policy_spec(n, sets, p, e);
	if (p->pod_selector.canonical_text)
		*ret = p;
	else
		network_policy_free(p);

	return r;
}

void network_policy_free(struct network_policy *p)
{
	if (!p)
		return;
	for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		for (size_t i = 0; i < p->n_rules[direction]; i++) {
			free(p->rules[direction][i].allow_rules.list);
			free(p->rules[direction][i].json);
		}
		free(p->rules[direction]);
	}
	label_selector_clear(&p->pod_selector);
	free(p->namespace);
	free(p->name);
	free(p);
}

/* ---- pods ----------------------------------------------------------------------------------- */

void pod_policy_fields_clear(struct pod_facts *f)
{
	json_decref(f->labels);
	free(f->uid);
	free(f->static_pod_uid);
	free(f->ports);
	*f = (struct pod_facts){ .n_ports = 0 };
}

static int parse_container_port(const struct jnode *n, struct pod_facts *f, struct err *e)
{
	struct pod_port port = { .proto = IPPROTO_TCP };
	const char *name = NULL;
	uint64_t number = 0;
	int r = jn_get_str(n, "name", &name, e);

	if (r < 0 || !name || strlen(name) >= sizeof(port.name))
		return r;
	memcpy(port.name, name, strlen(name));
	r = jn_get_uint(n, "containerPort", 1, UINT16_MAX, &number, e);
	if (r == 0)
		r = parse_l4_protocol(n, &port.proto, e);
	if (r < 0 || number == 0)
		return r;
	port.number = (uint16_t)number;
	f->ports[f->n_ports++] = port;

	return 0;
}

/* Includes init containers: sidecars keep running and can have ports. */
static int parse_named_ports(const struct jnode *spec, struct pod_facts *f, struct err *e)
{
	static const char *const keys[] = { "containers", "initContainers" };
	int r = 0;

	for (size_t k = 0; k < ARRAY_SIZE(keys); k++) {
		struct jnode list;

		if (!jn_get(spec, keys[k], &list))
			continue;
		for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
			const struct jnode item = jn_item(&list, i);
			struct jnode ports;

			if (!jn_get(&item, "ports", &ports))
				continue;
			f->ports = xreallocarray(f->ports, f->n_ports + jn_count(&ports),
						 sizeof(*f->ports));
			for (size_t j = 0; r == 0 && j < jn_count(&ports); j++) {
				const struct jnode port = jn_item(&ports, j);

				r = parse_container_port(&port, f, e);
			}
		}
	}

	return r;
}

static int parse_pod_ip(const struct jnode *parent, const char *key, struct pod_facts *f,
			struct err *e)
{
	struct jnode n;
	struct ip_addr ip;
	int r;

	if (!jn_get(parent, key, &n) || (json_is_string(n.json) && !*json_string_value(n.json)))
		return 0;
	r = jn_ip(&n, &ip, e);
	if (r == 0)
		f->ips[ip.family == AF_INET6] = ip;

	return r;
}

static int parse_pod_status(const struct jnode *n, struct pod_facts *f, struct err *e)
{
	struct jnode status, ips = { 0 };
	const char *phase = "";
	int r;

	if (!jn_get(n, "status", &status))
		return 0;
	snprintf(f->start_time, sizeof(f->start_time), "%s", json_text(status.json, "startTime"));
	r = jn_get_str(&status, "phase", &phase, e);
	if (r == 0)
		r = parse_pod_ip(&status, "podIP", f, e);
	if (r == 0 && jn_get(&status, "podIPs", &ips))
		r = jn_array(&ips, e);
	for (size_t i = 0; r == 0 && i < jn_count(&ips); i++) {
		const struct jnode item = jn_item(&ips, i);

		r = parse_pod_ip(&item, "ip", f, e);
	}
	/* A terminated pod's addresses may have been reused. */
	if (strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0)
		f->subject_to_policy = false;

	return r;
}

int pod_policy_fields_parse(const struct jnode *n, const char *node, struct pod_facts *ret,
			    struct err *e)
{
	const char *node_name = "", *uid = NULL, *static_uid = NULL;
	AUTO(pod_policy_fields_clear) struct pod_facts f = { 0 };
	struct jnode metadata, spec, labels, annotations;
	bool host_network = false;
	int r;

	if (!jn_get(n, "metadata", &metadata) || !jn_get(n, "spec", &spec))
		return jn_error(n, e, "a pod needs metadata and a spec");
	if (jn_get(&metadata, "labels", &labels))
		f.labels = json_incref(labels.json);
	r = jn_get_str(&spec, "nodeName", &node_name, e);
	if (r == 0)
		r = jn_get_bool(&spec, "hostNetwork", &host_network, e);
	f.is_on_this_node = strcmp(node_name, node) == 0;
	f.subject_to_policy = !host_network;
	if (r == 0)
		r = jn_get_str(&metadata, "uid", &uid, e);
	if (r == 0 && jn_get(&metadata, "annotations", &annotations))
		r = jn_get_str(&annotations, "kubernetes.io/config.mirror", &static_uid, e);
	if (r == 0)
		r = parse_named_ports(&spec, &f, e);
	if (r == 0)
		r = parse_pod_status(n, &f, e);
	if (r < 0)
		return r;
	f.uid = uid ? xstrdup(uid) : NULL;
	f.static_pod_uid = static_uid ? xstrdup(static_uid) : NULL;
	*ret = f;
	f = (struct pod_facts){ 0 };

	return 0;
}

static bool have_same_named_ports(const struct pod_facts *a, const struct pod_facts *b)
{
	for (size_t i = 0; a->n_ports == b->n_ports && i < a->n_ports; i++)
		if (strcmp(a->ports[i].name, b->ports[i].name) != 0 ||
		    a->ports[i].proto != b->ports[i].proto ||
		    a->ports[i].number != b->ports[i].number)
			return false;

	return a->n_ports == b->n_ports;
}

bool pod_policy_fields_equal(const struct pod_facts *a, const struct pod_facts *b)
{
	return a->is_on_this_node == b->is_on_this_node &&
	       a->subject_to_policy == b->subject_to_policy &&
	       a->is_unparsable == b->is_unparsable && ip_equal(&a->ips[0], &b->ips[0]) &&
	       ip_equal(&a->ips[1], &b->ips[1]) && have_same_named_ports(a, b) &&
	       (a->labels == b->labels || json_equal(a->labels, b->labels));
}
