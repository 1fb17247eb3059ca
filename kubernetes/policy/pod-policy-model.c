/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-policy-model - see pod-policy-model.h. */
#include "kubernetes/policy/pod-policy-model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/policy/namespace-limits.h"
#include "kubernetes/policy/ruleset.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

/* ---- chains --------------------------------------------------------------------------------- */

#define CHAIN_LEN  15  /* "i" or "e", and 14 digits */
#define NUMBER_MIN 256 /* lower priorities are derived from the IP TOS field */
#define NUMBERS	   (UINT16_MAX + 1 - NUMBER_MIN)

/* The chain of this name, made if there is none. */
static struct policy_chain *get_or_create_policy_chain(struct policy *p, const char *name)
{
	uint32_t number = hash_table_fnv1a(name, strlen(name)) % NUMBERS;
	struct policy_chain *c = p->chain_list;

	while (c && strcmp(c->name, name) != 0)
		c = c->next;
	if (c)
		return c;

	/* The number is a hash of the name, so it survives a restart. Collisions probe linearly. */
	for (c = p->chain_list; c;) {
		const bool taken = c->skb_priority_id == number + NUMBER_MIN;

		number = (number + taken) % NUMBERS;
		c = taken ? p->chain_list : c->next;
	}
	c = xcalloc(1, sizeof(*c));
	snprintf(c->name, sizeof(c->name), "%s", name);
	c->skb_priority_id = number + NUMBER_MIN;
	c->next = p->chain_list;
	p->chain_list = c;

	return c;
}

void policy_mark_chain_installed(struct policy *p, const char *name, uint32_t use_count)
{
	struct policy_chain *c;

	if ((*name != 'i' && *name != 'e') || strlen(name) != CHAIN_LEN)
		return;
	c = get_or_create_policy_chain(p, name);
	c->exists_in_kernel = true;
	c->dumped_use_count = use_count;
}

enum policy_effect policy_get_effect_on_pod(const struct network_policy *np,
					    const struct policy_pod *pod,
					    enum policy_direction direction)
{
	if (!np->isolates[direction] || strcmp(np->namespace, pod->namespace) != 0)
		return POLICY_IGNORES;
	if (pod->facts.is_unparsable && np->pod_selector.n_terms > 0)
		return POLICY_ISOLATES;

	if (label_selector_matches(&np->pod_selector, pod->facts.labels))
		return POLICY_APPLIES;
	return POLICY_IGNORES;
}

/* Return: a hash of a policy's allow rules. It is cached, since each pod needs it. */
static const char *get_policy_digest(struct network_policy *np, enum policy_direction direction)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *f;

	if (*np->rule_digests[direction])
		return np->rule_digests[direction];
	f = xcheck_alloc(open_memstream(&text, &len));
	for (size_t i = 0; i < np->n_rules[direction]; i++) {
		const struct policy_rules *allow_rules = &np->rules[direction][i].allow_rules;

		for (size_t k = 0; k < allow_rules->count; k++) {
			const struct policy_rule *allow_rule = &allow_rules->list[k];

			fprintf(f, "%s %s %s\n", allow_rule->peers ? allow_rule->peers->name : "",
				allow_rule->ports ? allow_rule->ports->name : "",
				allow_rule->named_ports ? allow_rule->named_ports->name : "");
		}
	}
	fclose(f);
	policy_make_hashed_nft_name(np->rule_digests[direction], POLICY_DIGEST, "",
				    xcheck_alloc(text));

	return np->rule_digests[direction];
}

/* Give a new chain the allow rules of the policies that apply to @pod. */
static void collect_chain_rules(const struct policy *p, const struct policy_pod *pod,
				struct policy_chain *c)
{
	for (const struct network_policy *np = p->policies; np; np = np->next) {
		if (policy_get_effect_on_pod(np, pod, c->direction) != POLICY_APPLIES)
			continue;
		for (size_t i = 0; i < np->n_rules[c->direction]; i++) {
			const struct policy_rules *allow_rules =
				&np->rules[c->direction][i].allow_rules;

			for (size_t k = 0; k < allow_rules->count; k++)
				policy_rules_append(&c->allow_rules, &allow_rules->list[k]);
		}
	}
}

/* Return: the chain with all policies that select a pod; NULL if none does. */
static struct policy_chain *select_policy_chain_for_pod(struct policy *p,
							const struct policy_pod *pod,
							enum policy_direction direction)
{
	/* The pod runs, or is about to run, in its own network namespace. */
	const bool runs = pod->ifaces || (pod->state == POLICY_POD_KNOWN &&
					  pod->facts.subject_to_policy && !pod->attached_by_plugin);
	const bool is_known_from_api = pod->state != POLICY_POD_NEW;
	AUTO_FREE char *text = NULL, *hashed = NULL;
	struct policy_chain *c;
	char name[IFNAMSIZ];
	size_t len, hashed_len;
	FILE *f, *hash_input;
	int n = 0;

	if (!pod->facts.is_on_this_node || !runs ||
	    (!is_known_from_api && pod->is_open_while_new[direction]))
		return NULL;
	/* The name is a hash of everything that the rules and the comment depend on. */
	hash_input = xcheck_alloc(open_memstream(&hashed, &hashed_len));
	f = xcheck_alloc(open_memstream(&text, &len));
	fprintf(f, "%s of %s:", direction == POLICY_IN ? "ingress" : "egress", pod->namespace);
	if (!is_known_from_api) /* any policy might select it */
		n = fprintf(f, " pods that the API server has not told of");
	else if (pod->facts.is_unparsable)
		fputs(" a pod that cannot be parsed;", f);
	for (struct network_policy *np = p->policies; is_known_from_api && np; np = np->next) {
		const enum policy_effect effect = policy_get_effect_on_pod(np, pod, direction);

		if (effect != POLICY_IGNORES)
			fprintf(f, "%s %s", n++ > 0 ? "," : "", np->name);
		if (effect == POLICY_APPLIES)
			fprintf(hash_input, "%s\n", get_policy_digest(np, direction));
	}
	fclose(f);
	fputs(xcheck_alloc(text), hash_input);
	fclose(hash_input);
	if (n == 0)
		return NULL;
	policy_make_hashed_nft_name(name, sizeof(name), direction == POLICY_IN ? "i" : "e",
				    xcheck_alloc(hashed));
	c = get_or_create_policy_chain(p, name);
	if (c->description)
		return c;
	c->description = MOVE_PTR(text);
	c->direction = direction;
	if (is_known_from_api)
		collect_chain_rules(p, pod, c);

	return c;
}

/* ---- elements ------------------------------------------------------------------------------- */

bool policy_set_selects_pod(const struct policy *p, const struct policy_set *s,
			    const struct policy_pod *pod)
{
	const json_t *labels = json_object_get(p->namespace_labels, pod->namespace);

	if (pod->facts.is_unparsable)
		return false;
	if (s->namespace ? strcmp(s->namespace, pod->namespace) != 0
			 : !labels || !label_selector_matches(&s->namespace_selector, labels))
		return false;

	return label_selector_matches(&s->pod_selector, pod->facts.labels);
}

static bool holds_pod_addresses(const struct policy_set *s)
{
	return s->kind == POLICY_PODS || s->kind == POLICY_NAMED;
}

static uint32_t hash_pod_address(const struct policy_pod *pod, size_t v6)
{
	return hash_table_fnv1a(pod->facts.ips[v6].bytes, ip_size(pod->facts.ips[v6].family));
}

/* Whether the address in a pod's status is stale, because a later pod has it too. */
static bool has_lost_address(const struct policy *p, const struct policy_pod *pod, size_t v6)
{
	struct hash_node *n = hash_table_find(&p->pods_by_address[v6], hash_pod_address(pod, v6));

	for (; n && !pod->attached_by_plugin; n = hash_table_find_next(n)) {
		const struct policy_pod *other = HASH_ENTRY(struct policy_pod, by_address, n - v6);

		if (ip_equal(&other->facts.ips[v6], &pod->facts.ips[v6]) &&
		    (other->address_serial > pod->address_serial ||
		     (other->address_serial == pod->address_serial &&
		      strcmp(other->facts.start_time, pod->facts.start_time) > 0)))
			return true;
	}

	return false;
}

/* Add a pod's addresses to a POLICY_PODS or POLICY_NAMED set, if it matches. */
static void add_pod_ips_to_policy_set(struct policy *p, struct policy_pod *pod,
				      const struct policy_set *s)
{
	if (pod->state != POLICY_POD_KNOWN || !pod->facts.subject_to_policy)
		return;
	p->n_selector_evaluations += s->kind == POLICY_PODS;
	if (s->kind == POLICY_PODS && !policy_set_selects_pod(p, s, pod))
		return;
	for (const struct policy_iface *iface = pod->ifaces; iface; iface = iface->next) {
		for (uint32_t v6 = 0; v6 < 2; v6++) {
			struct nft_value ip = { 0 };

			if (!ip_is_set(&iface->ips[v6]) || has_lost_address(p, pod, v6))
				continue;
			nft_value_append_ip(&ip, &iface->ips[v6]);
			if (s->kind == POLICY_PODS)
				element_list_ref_desired(&p->elements, &pod->elements,
							 s->first_map_id + v6, &ip, NULL);
			for (size_t i = 0; s->kind == POLICY_NAMED && i < pod->facts.n_ports; i++) {
				const struct pod_port *port = &pod->facts.ports[i];
				struct nft_value key = ip;

				if (!policy_set_has_named_port(s, port))
					continue;
				nft_value_append_proto(&key, port->proto);
				nft_value_append_port(&key, port->number);
				element_list_ref_desired(&p->elements, &pod->elements,
							 s->first_map_id + v6, &key, NULL);
			}
		}
	}
}

/* Add the map elements that dispatch an interface's packets to the pod's chains (ruleset.h). */
static void add_pod_verdict_map_elements(struct policy *p, struct policy_pod *pod,
					 const struct policy_iface *iface)
{
	static const enum policy_map ip_verdict_maps[] = { POLICY_MAP_IN, POLICY_MAP_OUT };
	struct element_list *own = &pod->elements;
	struct nft_value veth_key = { 0 };

	nft_value_append_ifname(&veth_key, iface->host_veth);
	if (*iface->host_veth)
		element_list_ref_desired(&p->elements, own, POLICY_MAP_PORT, &veth_key, NULL);
	for (uint32_t v6 = 0; v6 < 2; v6++) {
		struct nft_value to_itself_key = { 0 }, veth_ip_key = veth_key;

		if (!ip_is_set(&iface->ips[v6]))
			continue;
		nft_value_append_ip(&to_itself_key, &iface->ips[v6]);
		nft_value_append_ip(&to_itself_key, &iface->ips[v6]);
		nft_value_append_ip(&veth_ip_key, &iface->ips[v6]);
		element_list_ref_desired(&p->elements, own, POLICY_MAP_SELF + v6, &to_itself_key,
					 NULL);
		if (*iface->host_veth)
			element_list_ref_desired(&p->elements, own, POLICY_MAP_PORT_IP + v6,
						 &veth_ip_key, NULL);
	}
	for (uint32_t direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		const struct policy_chain *c = pod->chains[direction];
		struct nft_value chain = { 0 }, number = { 0 };

		if (!c)
			continue;
		nft_value_append_ifname(&chain, c->name);
		nft_value_append_number(&number, c->skb_priority_id);
		for (uint32_t v6 = 0; v6 < 2; v6++) {
			struct nft_value ip = { 0 };

			nft_value_append_ip(&ip, &iface->ips[v6]);
			if (ip_is_set(&iface->ips[v6]))
				element_list_ref_desired(&p->elements, own,
							 ip_verdict_maps[direction] + v6, &ip,
							 &chain);
		}
		if (!*iface->host_veth)
			continue;
		element_list_ref_desired(&p->elements, own, POLICY_MAP_NUMBER + direction,
					 &veth_key, &number);
		element_list_ref_desired(&p->elements, own, POLICY_MAP_CHAIN + direction, &number,
					 &chain);
	}
}

/* The old elements are released last, so that unchanged ones stay in the kernel. */
static void recompute_pod_nft_elements(struct policy *p, struct policy_pod *pod)
{
	const bool is_isolated = pod->chains[POLICY_IN] || pod->chains[POLICY_OUT];
	struct element_list before = pod->elements;
	const struct policy_set *s;

	pod->elements = (struct element_list){ .count = 0 };
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		if (s->is_used_by_chain && holds_pod_addresses(s))
			add_pod_ips_to_policy_set(p, pod, s);
	for (const struct policy_iface *iface = pod->ifaces; is_isolated && iface;
	     iface = iface->next)
		add_pod_verdict_map_elements(p, pod, iface);
	element_list_unref_all(&p->elements, &before);
}

/* ---- preparing chains ------------------------------------------------------ */

/* The work of one step, and what counts towards it, in units of one set element. */
#define STEP_BUDGET    2048
#define RULE_COST      4
#define SET_COST       16
#define MATCHES_A_UNIT 16 /* comparisons of a pod with a selector */

/* Mark a set as used, and fill it as far as @budget lasts. Return: whether it is complete. */
static bool fill_policy_set(struct policy *p, struct policy_set *s, int64_t *budget)
{
	const uint32_t before = p->elements.n_desired;
	const bool was_used = s->is_used_by_chain;
	int64_t matches = 0;

	s->is_used_by_chain = true;
	*budget -= was_used ? 0 : SET_COST;
	if (!holds_pod_addresses(s))
		return policy_set_add_static_elements(s, &p->elements, budget);
	for (struct policy_pod *pod = p->pods; !was_used && pod; pod = pod->next, matches++)
		add_pod_ips_to_policy_set(p, pod, s);
	*budget -= p->elements.n_desired - before + matches / MATCHES_A_UNIT;

	return true;
}

/* Fill the sets of a chain's next rules as far as @budget lasts. Return: whether it is complete. */
static bool prepare_policy_chain(struct policy *p, struct policy_chain *c, int64_t *budget)
{
	for (; c->n_prepared_rules < c->allow_rules.count && *budget > 0;
	     c->n_prepared_rules++, *budget -= RULE_COST) {
		const struct policy_rule *allow_rule = &c->allow_rules.list[c->n_prepared_rules];

		if ((allow_rule->ports && !fill_policy_set(p, allow_rule->ports, budget)) ||
		    (allow_rule->named_ports &&
		     !fill_policy_set(p, allow_rule->named_ports, budget)) ||
		    (allow_rule->peers && !fill_policy_set(p, allow_rule->peers, budget)))
			break;
	}

	return c->n_prepared_rules == c->allow_rules.count;
}

/* Prepare the chains that a pod waits for, and switch to complete ones. Return: whether it did. */
static bool switch_to_prepared_chains(struct policy *p, struct policy_pod *pod, int64_t *budget)
{
	bool switched = false;

	for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		struct policy_chain *c = pod->desired_chains[direction];

		if (c == pod->chains[direction] || (c && !prepare_policy_chain(p, c, budget)))
			continue;
		pod->chains[direction] = c;
		switched = true;
	}

	return switched;
}

bool policy_is_preparing(const struct policy *p, const struct policy_pod *pod)
{
	for (const struct policy_pod *at = pod ?: p->pods; at; at = pod ? NULL : at->next)
		if (at->desired_chains[POLICY_IN] != at->chains[POLICY_IN] ||
		    at->desired_chains[POLICY_OUT] != at->chains[POLICY_OUT])
			return true;

	return false;
}

/* ---- propagating changes --------------------------------------------------- */

static void mark_sets_referenced_by_rules(const struct policy_rules *allow_rules)
{
	for (size_t i = 0; i < allow_rules->count; i++) {
		struct policy_set *const sets[] = { allow_rules->list[i].peers,
						    allow_rules->list[i].ports,
						    allow_rules->list[i].named_ports };

		for (size_t k = 0; k < ARRAY_SIZE(sets); k++)
			if (sets[k])
				sets[k]->gc_marked = true;
	}
}

static void drop_elements_of_unused_sets(struct policy *p, struct element_list *l)
{
	size_t n = 0;

	for (size_t i = 0; i < l->count; i++) {
		const struct policy_set *s = policy_sets_find_by_map(&p->sets, l->list[i]->map_id);

		if (s && !s->is_used_by_chain)
			elements_unref_desired(&p->elements, l->list[i]);
		else
			l->list[n++] = l->list[i];
	}
	l->count = n;
}

/* Mark the chains that local pods have or wait for, and empty the sets that none of them needs. */
static void update_used_chains_and_sets(struct policy *p)
{
	bool emptied_pod_set = false;
	struct policy_set *s;

	for (struct policy_chain *c = p->chain_list; c; c = c->next)
		c->is_needed_by_pod = false;
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
			if (pod->chains[direction])
				pod->chains[direction]->is_needed_by_pod = true;
			if (pod->desired_chains[direction])
				pod->desired_chains[direction]->is_needed_by_pod = true;
		}
	}
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->gc_marked = false;
	for (struct policy_chain *c = p->chain_list; c; c = c->next) {
		if (c->is_needed_by_pod)
			mark_sets_referenced_by_rules(&c->allow_rules);
		else
			c->n_prepared_rules = 0;
	}
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));) {
		if (!s->is_used_by_chain || s->gc_marked)
			continue;
		s->is_used_by_chain = false;
		element_list_unref_all(&p->elements, &s->elements);
		emptied_pod_set |= holds_pod_addresses(s);
	}
	for (struct policy_pod *pod = p->pods; emptied_pod_set && pod; pod = pod->next)
		drop_elements_of_unused_sets(p, &pod->elements);
}

/* Select the chains that a pod should have. Return: whether they have changed. */
static bool select_pod_policy_chains(struct policy *p, struct policy_pod *pod)
{
	const struct policy_chain *in = pod->desired_chains[POLICY_IN],
				  *out = pod->desired_chains[POLICY_OUT];

	pod->desired_chains[POLICY_IN] = select_policy_chain_for_pod(p, pod, POLICY_IN);
	pod->desired_chains[POLICY_OUT] = select_policy_chain_for_pod(p, pod, POLICY_OUT);

	return pod->desired_chains[POLICY_IN] != in || pod->desired_chains[POLICY_OUT] != out;
}

/* Take one step for the waiting pods of @namespace, or all steps for all pods if it is NULL. */
static void prepare_namespace_chains(struct policy *p, const char *namespace)
{
	int64_t budget = namespace ? STEP_BUDGET : INT64_MAX;

	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		if (pod->facts.is_on_this_node &&
		    (!namespace || strcmp(pod->namespace, namespace) == 0) &&
		    switch_to_prepared_chains(p, pod, &budget))
			recompute_pod_nft_elements(p, pod);
	update_used_chains_and_sets(p);
}

void policy_prepare_next_step(struct policy *p)
{
	AUTO_JSON json_t *done = json_object();

	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		if (!policy_is_preparing(p, pod) || json_object_get(done, pod->namespace))
			continue;
		json_object_set_new(done, pod->namespace, json_true());
		prepare_namespace_chains(p, pod->namespace);
	}
}

/* Update the local pods after a change to the policies of @namespace (NULL: all namespaces). */
static void reapply_namespace_policies(struct policy *p, const char *namespace)
{
	bool changed = false;

	if (!p->initial_list_done)
		return;
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		if (!namespace || strcmp(pod->namespace, namespace) == 0)
			changed |= select_pod_policy_chains(p, pod);
	if (changed)
		prepare_namespace_chains(p, namespace);
}

/* Update the sets that select the namespace's pods. @labels: NULL if it was deleted. */
static void set_namespace_labels(struct policy *p, const char *name, json_t *labels)
{
	if (labels)
		json_object_set(p->namespace_labels, name, labels);
	else
		json_object_del(p->namespace_labels, name);
	for (struct policy_pod *pod = p->pods; p->initial_list_done && pod; pod = pod->next)
		if (strcmp(pod->namespace, name) == 0)
			recompute_pod_nft_elements(p, pod);
}

void policy_free_unused_chains_sets(struct policy *p)
{
	struct policy_chain **at = &p->chain_list;
	struct policy_set *s;

	while (*at) {
		struct policy_chain *c = *at;

		if (c->is_needed_by_pod || c->exists_in_kernel) {
			at = &c->next;
			continue;
		}
		*at = c->next;
		free(c->allow_rules.list);
		free(c->description);
		free(c);
	}
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->gc_marked = s->is_used_by_chain || s->nft_sets_in_kernel_mask;
	for (const struct network_policy *np = p->policies; np; np = np->next)
		for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++)
			for (size_t i = 0; i < np->n_rules[direction]; i++)
				mark_sets_referenced_by_rules(&np->rules[direction][i].allow_rules);
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		if (!s->gc_marked)
			policy_sets_free_one(&p->sets, s);
}

/* ---- pods ----------------------------------------------------------------------------------- */

static bool is_same_uid(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

/* Find a pod by name, state and UID. An unknown (NULL) UID matches any. */
static struct policy_pod *find_pod_by_state_and_uid(const struct policy *p, const char *namespace,
						    const char *name, enum policy_pod_state state,
						    const char *uid, const char *static_uid)
{
	struct hash_node *n =
		hash_table_find(&p->pods_by_name, hash_table_fnv1a(name, strlen(name)));

	for (; n; n = hash_table_find_next(n)) {
		struct policy_pod *pod = HASH_ENTRY(struct policy_pod, by_name, n);

		if (pod->state == state && strcmp(pod->name, name) == 0 &&
		    strcmp(pod->namespace, namespace) == 0 &&
		    (!uid || !pod->facts.uid || is_same_uid(pod->facts.uid, uid) ||
		     is_same_uid(pod->facts.static_pod_uid, uid) ||
		     is_same_uid(pod->facts.uid, static_uid)))
			return pod;
	}

	return NULL;
}

struct policy_pod *policy_find_pod(const struct policy *p, const char *namespace, const char *name)
{
	return find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_KNOWN, NULL, NULL);
}

static struct policy_pod *create_pod_record(struct policy *p, const char *namespace,
					    const char *name)
{
	struct policy_pod *pod = xcalloc(1, sizeof(*pod));

	pod->namespace = xstrdup(namespace);
	pod->name = xstrdup(name);
	pod->next = p->pods;
	p->pods = pod;
	hash_table_add(&p->pods_by_name, &pod->by_name, hash_table_fnv1a(name, strlen(name)));

	return pod;
}

static struct policy_iface *add_pod_iface(struct policy_pod *pod, const char *id,
					  const struct ip_addr ips[2])
{
	struct policy_iface *iface = xcalloc(1, sizeof(*iface));

	iface->attachment_id = xstrdup(id);
	memcpy(iface->ips, ips, sizeof(iface->ips));
	iface->next = pod->ifaces;
	pod->ifaces = iface;

	return iface;
}

/* @id: the interface to remove; NULL: all */
static void remove_pod_ifaces(struct policy_pod *pod, const char *id)
{
	struct policy_iface **link = &pod->ifaces;

	while (*link) {
		struct policy_iface *iface = *link;

		if (id && strcmp(iface->attachment_id, id) != 0) {
			link = &iface->next;
			continue;
		}
		*link = iface->next;
		free(iface->attachment_id);
		free(iface);
	}
}

static void free_pod_record(struct policy *p, struct policy_pod *pod)
{
	struct policy_pod **link = &p->pods;

	while (*link != pod)
		link = &(*link)->next;
	*link = pod->next;
	hash_table_remove(&p->pods_by_name, &pod->by_name);
	element_list_unref_all(&p->elements, &pod->elements);
	remove_pod_ifaces(pod, NULL);
	pod_policy_fields_clear(&pod->facts);
	free(pod->namespace);
	free(pod->name);
	free(pod);
}

/* Call after any change to @pod. Frees it if it has no interface and is not in the API. */
static void refresh_pod_rules(struct policy *p, struct policy_pod *pod)
{
	int64_t budget = STEP_BUDGET;

	if (p->initial_list_done && select_pod_policy_chains(p, pod)) {
		(void)switch_to_prepared_chains(p, pod, &budget);
		update_used_chains_and_sets(p);
	}
	if (p->initial_list_done)
		recompute_pod_nft_elements(p, pod);
	if (!pod->ifaces && pod->state != POLICY_POD_KNOWN)
		free_pod_record(p, pod);
}

/* Add a pod to @p->pods_by_address or remove it, and update the other pods with its addresses. */
static void index_pod_addresses(struct policy *p, struct policy_pod *pod, bool add)
{
	for (size_t v6 = 0; pod->facts.subject_to_policy && v6 < 2; v6++) {
		struct hash_table *table = &p->pods_by_address[v6];
		const uint32_t hash = hash_pod_address(pod, v6);
		struct hash_node *own = &pod->by_address[v6], *n;

		if (!ip_is_set(&pod->facts.ips[v6]))
			continue;
		if (add)
			hash_table_add(table, own, hash);
		else
			hash_table_remove(table, own);
		for (n = hash_table_find(table, hash); n; n = hash_table_find_next(n))
			if (n != own && p->initial_list_done)
				recompute_pod_nft_elements(p, HASH_ENTRY(struct policy_pod,
									 by_address, n - v6));
	}
}

/* A deleted pod that is still attached keeps running, and keeps its chains. */
static void mark_pod_deleted(struct policy *p, struct policy_pod *pod)
{
	index_pod_addresses(p, pod, false);
	pod->state = POLICY_POD_GONE;
	remove_pod_ifaces(pod, "");
	refresh_pod_rules(p, pod);
}

void policy_mark_pod_unreadable(struct policy *p, const char *namespace, const char *name)
{
	struct policy_pod *pod = policy_find_pod(p, namespace, name);

	/* After a restart, only the plugin's record tells of the pod. */
	if (!pod) {
		pod = find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_NEW, NULL, NULL);
		if (!pod)
			return;
		pod->state = POLICY_POD_KNOWN;
		pod->facts.subject_to_policy = true;
	}
	json_decref(MOVE_PTR(pod->facts.labels));
	pod->facts.n_ports = 0;
	pod->facts.is_unparsable = true;
	refresh_pod_rules(p, pod);
}

static int add_or_update_pod(struct policy *p, const char *namespace, const char *name,
			     const struct jnode *n, struct err *e)
{
	struct policy_pod *pod, *other = policy_find_pod(p, namespace, name);
	struct pod_facts f;
	int r = pod_policy_fields_parse(n, p->own_node_name, &f, e);

	if (r < 0) {
		policy_mark_pod_unreadable(p, namespace, name);
		return r;
	}
	pod = find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_KNOWN, f.uid,
					f.static_pod_uid);
	if (pod && pod_policy_fields_equal(&pod->facts, &f)) {
		pod_policy_fields_clear(&f);
		return 0;
	}
	/* The plugin may have attached the pod while we still knew it as unscheduled. */
	if (pod && !pod->facts.is_on_this_node && f.is_on_this_node &&
	    find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_NEW, f.uid, f.static_pod_uid))
		pod = NULL;
	if (other && !pod)
		mark_pod_deleted(p, other);
	if (!pod && f.is_on_this_node)
		pod = find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_NEW, f.uid,
						f.static_pod_uid);
	if (!pod)
		pod = create_pod_record(p, namespace, name);
	index_pod_addresses(p, pod, false);
	if (p->initial_list_done &&
	    !(ip_equal(&pod->facts.ips[0], &f.ips[0]) && ip_equal(&pod->facts.ips[1], &f.ips[1])))
		pod->address_serial = ++p->last_address_serial;
	pod_policy_fields_clear(&pod->facts);
	pod->facts = f;
	index_pod_addresses(p, pod, true);
	pod->state = POLICY_POD_KNOWN;
	pod->bridge_port_searched = false;
	if (!pod->attached_by_plugin)
		remove_pod_ifaces(pod, NULL);
	if (!pod->attached_by_plugin && f.subject_to_policy &&
	    (ip_is_set(&f.ips[0]) || ip_is_set(&f.ips[1])))
		add_pod_iface(pod, "", f.ips);
	refresh_pod_rules(p, pod);

	return 0;
}

const struct policy_pod *policy_find_pod_by_ip(const struct policy *p, const struct ip_addr *ip)
{
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *iface = pod->ifaces; iface; iface = iface->next)
			if (pod->facts.subject_to_policy &&
			    ip_equal(&iface->ips[ip->family == AF_INET6], ip) &&
			    !has_lost_address(p, pod, ip->family == AF_INET6))
				return pod;

	return NULL;
}

/* ---- local pods ------------------------------------------------------------ */

struct policy_pod *policy_find_pod_by_iface(const struct policy *p, const char *namespace,
					    const char *id)
{
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *iface = pod->ifaces; iface; iface = iface->next)
			if (pod->facts.is_on_this_node && strcmp(iface->attachment_id, id) == 0 &&
			    strcmp(pod->namespace, namespace) == 0)
				return pod;

	return NULL;
}

bool policy_is_pod_reported(const struct policy *p, const char *namespace, const char *id)
{
	const struct policy_pod *pod = policy_find_pod_by_iface(p, namespace, id);

	return pod && pod->state != POLICY_POD_NEW;
}

/* For pods that started without the plugin: its DEL identifies their interface by its port. */
void policy_record_pod_bridge_port(struct policy *p, const struct ip_addr *ip, const char *port)
{
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		struct policy_iface *iface = pod->ifaces;

		if (!pod->facts.is_on_this_node || pod->attached_by_plugin || !iface ||
		    *iface->host_veth || !ip_equal(&iface->ips[ip->family == AF_INET6], ip))
			continue;
		snprintf(iface->host_veth, sizeof(iface->host_veth), "%s", port);
		free(iface->attachment_id);
		iface->attachment_id = xstrdup(port);
		refresh_pod_rules(p, pod);
	}
}

/* Another interface that has an address of @added must be gone, even though no DEL said so. */
static void evict_previous_address_owners(struct policy *p, const struct policy_iface *added)
{
	for (struct policy_pod *pod = p->pods, *next; pod; pod = next) {
		bool had_address = false;

		next = pod->next;
		for (struct policy_iface *iface = pod->ifaces; pod->facts.is_on_this_node && iface;
		     iface = iface->next) {
			for (int v6 = 0; iface != added && v6 < 2; v6++) {
				if (!ip_is_set(&added->ips[v6]) ||
				    !ip_equal(&iface->ips[v6], &added->ips[v6]))
					continue;
				iface->ips[v6] = (struct ip_addr){ .family = 0 };
				had_address = true;
			}
		}
		if (!had_address)
			continue;
		if (!pod->attached_by_plugin)
			remove_pod_ifaces(pod, NULL);
		pod->attached_by_plugin = true;
		refresh_pod_rules(p, pod);
	}
}

void policy_attach_pod(struct policy *p, const struct policy_attachment *a)
{
	struct policy_pod *pod = policy_find_pod_by_iface(p, a->namespace, a->iface_id);
	struct policy_iface *iface;

	if (!pod)
		pod = find_pod_by_state_and_uid(p, a->namespace, a->pod_name, POLICY_POD_KNOWN,
						a->uid, NULL);
	if (!pod || !pod->facts.is_on_this_node)
		pod = find_pod_by_state_and_uid(p, a->namespace, a->pod_name, POLICY_POD_NEW,
						a->uid, NULL);
	if (!pod) {
		pod = create_pod_record(p, a->namespace, a->pod_name);
		pod->facts.is_on_this_node = true;
		pod->facts.uid = a->uid ? xstrdup(a->uid) : NULL;
	}
	remove_pod_ifaces(pod, pod->attached_by_plugin ? a->iface_id : NULL);
	iface = add_pod_iface(pod, a->iface_id, a->ips);
	snprintf(iface->host_veth, sizeof(iface->host_veth), "%s",
		 a->host_veth ? a->host_veth : "");
	pod->attached_by_plugin = true;
	pod->br_netfilter_checked = false;
	if (p->initial_list_done)
		evict_previous_address_owners(p, iface);
	refresh_pod_rules(p, pod);
}

void policy_detach_pod(struct policy *p, const char *namespace, const char *id)
{
	struct policy_pod *pod = policy_find_pod_by_iface(p, namespace, id);

	if (!pod)
		return;
	pod->attached_by_plugin = true;
	remove_pod_ifaces(pod, id);
	refresh_pod_rules(p, pod);
}

/* ---- objects -------------------------------------------------------------------------------- */

/* @added: NULL to delete the policy */
static void replace_network_policy(struct policy *p, const char *namespace, const char *name,
				   struct network_policy *added)
{
	struct network_policy **at = &p->policies, *old = NULL;
	int order = 1;

	while (*at &&
	       (order = strcmp((*at)->namespace, namespace) ?: strcmp((*at)->name, name)) < 0)
		at = &(*at)->next;
	if (*at && order == 0) {
		old = *at;
		*at = old->next;
	}
	if (added) {
		added->next = *at;
		*at = added;
	}
	network_policy_free(old);
	/* Once the lists are complete, each commit frees the sets of skipped rules. */
	if (namespace_limits_apply(p->policies, namespace, &p->sets) && !p->initial_list_done)
		policy_free_unused_chains_sets(p);
	reapply_namespace_policies(p, namespace);
}

int policy_update_kube_object(struct policy *p, enum policy_kind kind, json_t *object,
			      struct err *e)
{
	const struct jnode n = jn_root(object);
	const char *name = NULL, *namespace = NULL;
	struct jnode metadata = { 0 }, labels = { 0 };
	struct network_policy *added = NULL;
	AUTO_JSON json_t *none = json_object();
	int r;

	if (!jn_get(&n, "metadata", &metadata))
		return jn_error(&n, e, "an object needs metadata");
	r = jn_get_str(&metadata, "name", &name, e);
	if (r == 0)
		r = jn_get_str(&metadata, "namespace", &namespace, e);
	if (r < 0)
		return r;
	if (!name || (kind != POLICY_NAMESPACE && !namespace))
		return jn_error(&metadata, e, "an object needs a name, and a namespace");
	if (kind == POLICY_POD)
		return add_or_update_pod(p, namespace, name, &n, e);
	if (kind == POLICY_POLICY) {
		r = network_policy_parse(&n, namespace, name, &p->sets, &added, e);
		if (added)
			replace_network_policy(p, namespace, name, added);
		return r;
	}
	if (!jn_get(&metadata, "labels", &labels))
		labels.json = none;
	if (!json_equal(json_object_get(p->namespace_labels, name), labels.json))
		set_namespace_labels(p, name, labels.json);

	return 0;
}

void policy_remove_kube_object(struct policy *p, enum policy_kind kind, const char *namespace,
			       const char *name)
{
	struct policy_pod *pod = kind == POLICY_POD ? policy_find_pod(p, namespace, name) : NULL;

	if (pod)
		mark_pod_deleted(p, pod);
	else if (kind == POLICY_POLICY)
		replace_network_policy(p, namespace, name, NULL);
	else if (kind == POLICY_NAMESPACE)
		set_namespace_labels(p, name, NULL);
}

void policy_finish_initial_sync(struct policy *p)
{
	if (p->initial_list_done)
		return;
	/* An address belongs to the pod that the plugin has assigned it to. */
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *iface = pod->ifaces;
		     pod->attached_by_plugin && iface; iface = iface->next)
			evict_previous_address_owners(p, iface);
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		pod->has_earlier_policies = pod->state == POLICY_POD_KNOWN;
	p->initial_list_done = true;
	reapply_namespace_policies(p, NULL);
	elements_mark_desired_complete(&p->elements);
}

/* ---- setup and teardown ---------------------------------------------------- */

struct policy *policy_model_new(const char *node)
{
	struct policy *p = xcalloc(1, sizeof(*p));

	p->own_node_name = xstrdup(node);
	p->namespace_labels = json_object();

	return p;
}

/* Leaves the kernel's state unchanged. */
void policy_model_free(struct policy *p)
{
	struct policy_set *s;

	if (!p)
		return;
	while (p->pods)
		free_pod_record(p, p->pods);
	while (p->policies) {
		struct network_policy *np = p->policies;

		p->policies = np->next;
		network_policy_free(np);
	}
	for (struct policy_chain *c = p->chain_list; c; c = c->next)
		c->is_needed_by_pod = c->exists_in_kernel = false;
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));) {
		s->is_used_by_chain = false;
		s->nft_sets_in_kernel_mask = 0;
	}
	policy_free_unused_chains_sets(p);
	free(p->sets.list);
	hash_table_clear(&p->sets.by_name);
	hash_table_clear(&p->pods_by_name);
	hash_table_clear(&p->pods_by_address[0]);
	hash_table_clear(&p->pods_by_address[1]);
	elements_free_nft_cache(&p->elements);
	json_decref(p->namespace_labels);
	free(p->own_node_name);
	free(p);
}
