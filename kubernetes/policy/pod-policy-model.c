/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-policy-model - see pod-policy-model.h. */
#include "kubernetes/policy/pod-policy-model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
		const bool taken = c->number == number + NUMBER_MIN;

		number = (number + taken) % NUMBERS;
		c = taken ? p->chain_list : c->next;
	}
	c = xcalloc(1, sizeof(*c));
	snprintf(c->name, sizeof(c->name), "%s", name);
	c->number = number + NUMBER_MIN;
	c->next = p->chain_list;
	p->chain_list = c;

	return c;
}

void policy_mark_chain_installed(struct policy *p, const char *name)
{
	if ((*name == 'i' || *name == 'e') && strlen(name) == CHAIN_LEN)
		get_or_create_policy_chain(p, name)->installed = true;
}

/* Return: the chain with all policies that select a pod; NULL if none does. */
static struct policy_chain *select_policy_chain_for_pod(struct policy *p,
							const struct policy_pod *pod,
							enum policy_direction direction)
{
	/* The pod runs, or is about to run, in its own network namespace. */
	const bool runs = pod->ifaces || (pod->state == POLICY_POD_KNOWN && pod->facts.selectable &&
					  !pod->from_plugin);
	struct policy_rules lines = { 0 };
	AUTO_FREE char *text = NULL;
	struct policy_chain *c;
	char name[IFNAMSIZ];
	size_t len, end;
	FILE *f;
	int n = 0;

	if (!pod->facts.local || !runs)
		return NULL;
	f = xcheck_alloc(open_memstream(&text, &len));
	fprintf(f, "%s of %s:", direction == POLICY_IN ? "ingress" : "egress", pod->namespace);
	if (pod->state == POLICY_POD_NEW) /* any policy might select it */
		n = fprintf(f, " pods that the API server has not told of");
	for (const struct network_policy *np = p->policies; np; np = np->next) {
		if (pod->state == POLICY_POD_NEW || strcmp(np->namespace, pod->namespace) != 0 ||
		    !np->isolates[direction] ||
		    !label_selector_matches(&np->pods, pod->facts.labels))
			continue;
		fprintf(f, "%s %s", n++ > 0 ? "," : "", np->name);
		for (size_t i = 0; i < np->lines[direction].n; i++)
			policy_rules_append(&lines, &np->lines[direction].list[i]);
	}
	fflush(f);
	end = len;

	/* The chain's name is a hash of everything its rules depend on. */
	for (size_t i = 0; i < lines.n; i++) {
		const struct policy_rule *l = &lines.list[i];

		fprintf(f, "\n%s %s %s", l->peers ? l->peers->nft_names[0] : "",
			l->ports ? l->ports->nft_names[0] : "",
			l->named ? l->named->nft_names[0] : "");
	}
	fclose(f);
	if (n == 0)
		return NULL;
	policy_make_hashed_nft_name(name, sizeof(name), direction == POLICY_IN ? "i" : "e",
				    xcheck_alloc(text));
	c = get_or_create_policy_chain(p, name);
	free(c->lines.list);
	free(c->text);
	c->lines = lines;
	c->text = xstrndup(text, end);
	c->direction = direction;

	return c;
}

/* ---- elements ------------------------------------------------------------------------------- */

bool policy_set_selects_pod(const struct policy *p, const struct policy_set *s,
			    const struct policy_pod *pod)
{
	const json_t *labels = json_object_get(p->namespaces, pod->namespace);

	if (s->namespace ? strcmp(s->namespace, pod->namespace) != 0
			 : !labels || !label_selector_matches(&s->namespaces, labels))
		return false;

	return label_selector_matches(&s->pods, pod->facts.labels);
}

/* Add a pod's addresses to a POLICY_PODS or POLICY_NAMED set, if it matches. */
static void add_pod_ips_to_policy_set(struct policy *p, struct policy_pod *pod,
				      const struct policy_set *s)
{
	if (pod->state != POLICY_POD_KNOWN || !pod->facts.selectable)
		return;
	p->selected += s->kind == POLICY_PODS;
	if (s->kind == POLICY_PODS && !policy_set_selects_pod(p, s, pod))
		return;
	for (const struct policy_iface *at = pod->ifaces; at; at = at->next) {
		for (uint32_t v6 = 0; v6 < 2; v6++) {
			struct nft_value ip = { 0 };

			if (!ip_is_set(&at->ips[v6]))
				continue;
			nft_value_append_ip(&ip, &at->ips[v6]);
			if (s->kind == POLICY_PODS)
				element_list_ref_desired(&p->elements, &pod->elements, s->id + v6,
							 &ip, NULL);
			for (size_t i = 0; s->kind == POLICY_NAMED && i < pod->facts.n_ports; i++) {
				const struct pod_port *port = &pod->facts.ports[i];
				struct nft_value key = ip;

				if (port->proto != s->proto || strcmp(port->name, s->port) != 0)
					continue;
				nft_value_append_proto(&key, port->proto);
				nft_value_append_port(&key, port->number);
				element_list_ref_desired(&p->elements, &pod->elements, s->id + v6,
							 &key, NULL);
			}
		}
	}
}

/* Add the map elements that dispatch an interface's packets to the pod's chains (ruleset.h). */
static void add_pod_verdict_map_elements(struct policy *p, struct policy_pod *pod,
					 const struct policy_iface *at)
{
	static const enum policy_map of_ip[] = { POLICY_MAP_IN, POLICY_MAP_OUT };
	struct element_list *own = &pod->elements;
	struct nft_value port = { 0 };

	nft_value_append_ifname(&port, at->port);
	if (*at->port)
		element_list_ref_desired(&p->elements, own, POLICY_MAP_PORT, &port, NULL);
	for (uint32_t v6 = 0; v6 < 2; v6++) {
		struct nft_value self = { 0 }, port_ip = port;

		if (!ip_is_set(&at->ips[v6]))
			continue;
		nft_value_append_ip(&self, &at->ips[v6]);
		nft_value_append_ip(&self, &at->ips[v6]);
		nft_value_append_ip(&port_ip, &at->ips[v6]);
		element_list_ref_desired(&p->elements, own, POLICY_MAP_SELF + v6, &self, NULL);
		if (*at->port)
			element_list_ref_desired(&p->elements, own, POLICY_MAP_PORT_IP + v6,
						 &port_ip, NULL);
	}
	for (uint32_t direction = POLICY_IN; direction <= POLICY_OUT; direction++) {
		const struct policy_chain *c = pod->chains[direction];
		struct nft_value chain = { 0 }, number = { 0 };

		if (!c)
			continue;
		nft_value_append_ifname(&chain, c->name);
		nft_value_append_number(&number, c->number);
		for (uint32_t v6 = 0; v6 < 2; v6++) {
			struct nft_value ip = { 0 };

			nft_value_append_ip(&ip, &at->ips[v6]);
			if (ip_is_set(&at->ips[v6]))
				element_list_ref_desired(&p->elements, own, of_ip[direction] + v6,
							 &ip, &chain);
		}
		if (!*at->port)
			continue;
		element_list_ref_desired(&p->elements, own, POLICY_MAP_NUMBER + direction, &port,
					 &number);
		element_list_ref_desired(&p->elements, own, POLICY_MAP_CHAIN + direction, &number,
					 &chain);
	}
}

/* The old elements are released last, so that unchanged ones stay in the kernel. */
static void recompute_pod_nft_elements(struct policy *p, struct policy_pod *pod)
{
	const bool guarded = pod->chains[POLICY_IN] || pod->chains[POLICY_OUT];
	struct element_list before = pod->elements;
	const struct policy_set *s;

	pod->elements = (struct element_list){ .n = 0 };
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		if (s->used)
			add_pod_ips_to_policy_set(p, pod, s);
	for (const struct policy_iface *at = pod->ifaces; guarded && at; at = at->next)
		add_pod_verdict_map_elements(p, pod, at);
	element_list_unref_all(&p->elements, &before);
}

/* ---- propagating changes --------------------------------------------------- */

static void mark_sets_referenced_by_rules(const struct policy_rules *lines)
{
	for (size_t i = 0; i < lines->n; i++) {
		struct policy_set *const sets[] = { lines->list[i].peers, lines->list[i].ports,
						    lines->list[i].named };

		for (size_t k = 0; k < ARRAY_SIZE(sets); k++)
			if (sets[k])
				sets[k]->marked = true;
	}
}

/* Mark the chains that local pods use and the sets that those refer to; fill or empty the sets. */
static void update_used_chains_and_sets(struct policy *p)
{
	struct policy_set *s;

	for (struct policy_chain *c = p->chain_list; c; c = c->next)
		c->used = false;
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++)
			if (pod->chains[direction])
				pod->chains[direction]->used = true;
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->marked = false;
	for (const struct policy_chain *c = p->chain_list; c; c = c->next)
		if (c->used)
			mark_sets_referenced_by_rules(&c->lines);

	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));) {
		if (s->used == s->marked)
			continue;
		s->used = s->marked;
		policy_set_sync_static_elements(s, &p->elements);
		if (s->kind != POLICY_PODS && s->kind != POLICY_NAMED)
			continue;
		for (struct policy_pod *pod = p->pods; pod; pod = pod->next) {
			if (s->used) {
				add_pod_ips_to_policy_set(p, pod, s);
				continue;
			}
			element_list_drop_map(&p->elements, &pod->elements, s->id);
			element_list_drop_map(&p->elements, &pod->elements, s->id + 1);
		}
	}
}

/* Return: whether the pod's chains have changed. */
static bool update_pod_policy_chains(struct policy *p, struct policy_pod *pod)
{
	const struct policy_chain *in = pod->chains[POLICY_IN], *out = pod->chains[POLICY_OUT];

	pod->chains[POLICY_IN] = select_policy_chain_for_pod(p, pod, POLICY_IN);
	pod->chains[POLICY_OUT] = select_policy_chain_for_pod(p, pod, POLICY_OUT);

	return pod->chains[POLICY_IN] != in || pod->chains[POLICY_OUT] != out;
}

/* Update the local pods after a change to the policies of @namespace (NULL: all namespaces). */
static void reapply_namespace_policies(struct policy *p, const char *namespace)
{
	bool changed = false;

	if (!p->complete)
		return;
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		if (!namespace || strcmp(pod->namespace, namespace) == 0)
			changed |= update_pod_policy_chains(p, pod);
	if (changed)
		update_used_chains_and_sets(p);
	for (struct policy_pod *pod = p->pods; changed && pod; pod = pod->next)
		if (pod->facts.local)
			recompute_pod_nft_elements(p, pod);
}

/* Update the sets that select the namespace's pods. @labels: NULL if it was deleted. */
static void set_namespace_labels(struct policy *p, const char *name, json_t *labels)
{
	if (labels)
		json_object_set(p->namespaces, name, labels);
	else
		json_object_del(p->namespaces, name);
	for (struct policy_pod *pod = p->pods; p->complete && pod; pod = pod->next)
		if (strcmp(pod->namespace, name) == 0)
			recompute_pod_nft_elements(p, pod);
}

void policy_free_unused_chains_sets(struct policy *p)
{
	struct policy_chain **at = &p->chain_list;
	struct policy_set *s;

	while (*at) {
		struct policy_chain *c = *at;

		if (c->used || c->installed) {
			at = &c->next;
			continue;
		}
		*at = c->next;
		free(c->lines.list);
		free(c->text);
		free(c);
	}
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->marked = s->used || s->installed;
	for (const struct network_policy *np = p->policies; np; np = np->next)
		for (int direction = POLICY_IN; direction <= POLICY_OUT; direction++)
			mark_sets_referenced_by_rules(&np->lines[direction]);
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		if (!s->marked)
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
		     is_same_uid(pod->facts.static_uid, uid) ||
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
	struct policy_iface *at = xcalloc(1, sizeof(*at));

	at->id = xstrdup(id);
	memcpy(at->ips, ips, sizeof(at->ips));
	at->next = pod->ifaces;
	pod->ifaces = at;

	return at;
}

/* @id: the interface to remove; NULL: all */
static void remove_pod_ifaces(struct policy_pod *pod, const char *id)
{
	struct policy_iface **link = &pod->ifaces;

	while (*link) {
		struct policy_iface *at = *link;

		if (id && strcmp(at->id, id) != 0) {
			link = &at->next;
			continue;
		}
		*link = at->next;
		free(at->id);
		free(at);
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
	if (p->complete && update_pod_policy_chains(p, pod))
		update_used_chains_and_sets(p);
	if (p->complete)
		recompute_pod_nft_elements(p, pod);
	if (!pod->ifaces && pod->state != POLICY_POD_KNOWN)
		free_pod_record(p, pod);
}

/* A deleted pod that is still attached keeps running, and keeps its chains. */
static void mark_pod_deleted(struct policy *p, struct policy_pod *pod)
{
	pod->state = POLICY_POD_GONE;
	remove_pod_ifaces(pod, "");
	refresh_pod_rules(p, pod);
}

static int add_or_update_pod(struct policy *p, const char *namespace, const char *name,
			     const struct jnode *n, struct err *e)
{
	struct policy_pod *pod, *other = policy_find_pod(p, namespace, name);
	struct pod_facts f;
	int r = pod_policy_fields_parse(n, p->node, &f, e);

	if (r < 0)
		return r;
	pod = find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_KNOWN, f.uid, NULL);
	if (pod && pod_policy_fields_equal(&pod->facts, &f)) {
		pod_policy_fields_clear(&f);
		return 0;
	}
	/* The plugin may have attached the pod while we still knew it as unscheduled. */
	if (pod && !pod->facts.local && f.local &&
	    find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_NEW, f.uid, f.static_uid))
		pod = NULL;
	if (other && !pod)
		mark_pod_deleted(p, other);
	if (!pod && f.local)
		pod = find_pod_by_state_and_uid(p, namespace, name, POLICY_POD_NEW, f.uid,
						f.static_uid);
	if (!pod)
		pod = create_pod_record(p, namespace, name);
	pod_policy_fields_clear(&pod->facts);
	pod->facts = f;
	pod->state = POLICY_POD_KNOWN;
	pod->port_searched = false;
	if (!pod->from_plugin)
		remove_pod_ifaces(pod, NULL);
	if (!pod->from_plugin && f.selectable && (ip_is_set(&f.ips[0]) || ip_is_set(&f.ips[1])))
		add_pod_iface(pod, "", f.ips);
	refresh_pod_rules(p, pod);

	return 0;
}

const struct policy_pod *policy_find_pod_by_ip(const struct policy *p, const struct ip_addr *ip)
{
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *at = pod->ifaces; at; at = at->next)
			if (pod->facts.selectable && ip_equal(&at->ips[ip->family == AF_INET6], ip))
				return pod;

	return NULL;
}

/* ---- local pods ------------------------------------------------------------ */

struct policy_pod *policy_find_pod_by_iface(const struct policy *p, const char *namespace,
					    const char *id)
{
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *at = pod->ifaces; at; at = at->next)
			if (pod->facts.local && strcmp(at->id, id) == 0 &&
			    strcmp(pod->namespace, namespace) == 0)
				return pod;

	return NULL;
}

bool policy_is_pod_reported(const struct policy *p, const char *namespace, const char *id)
{
	const struct policy_pod *pod = policy_find_pod_by_iface(p, namespace, id);

	return pod && pod->state != POLICY_POD_NEW;
}

/* For pods started by an earlier release: the plugin identifies their interface by its port. */
void policy_record_pod_bridge_port(struct policy *p, const struct ip_addr *ip, const char *port)
{
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		struct policy_iface *at = pod->ifaces;

		if (!pod->facts.local || pod->from_plugin || !at || *at->port ||
		    !ip_equal(&at->ips[ip->family == AF_INET6], ip))
			continue;
		snprintf(at->port, sizeof(at->port), "%s", port);
		free(at->id);
		at->id = xstrdup(port);
		refresh_pod_rules(p, pod);
	}
}

/* Another interface that has an address of @added must be gone, even though no DEL said so. */
static void evict_previous_address_owners(struct policy *p, const struct policy_iface *added)
{
	for (struct policy_pod *pod = p->pods, *next; pod; pod = next) {
		bool had = false;

		next = pod->next;
		for (struct policy_iface *at = pod->ifaces; pod->facts.local && at; at = at->next) {
			for (int v6 = 0; at != added && v6 < 2; v6++) {
				if (!ip_is_set(&added->ips[v6]) ||
				    !ip_equal(&at->ips[v6], &added->ips[v6]))
					continue;
				at->ips[v6] = (struct ip_addr){ .family = 0 };
				had = true;
			}
		}
		if (!had)
			continue;
		if (!pod->from_plugin)
			remove_pod_ifaces(pod, NULL);
		pod->from_plugin = true;
		refresh_pod_rules(p, pod);
	}
}

void policy_attach_pod(struct policy *p, const struct policy_attachment *a)
{
	struct policy_pod *pod = policy_find_pod_by_iface(p, a->namespace, a->id);
	struct policy_iface *at;

	if (!pod)
		pod = find_pod_by_state_and_uid(p, a->namespace, a->name, POLICY_POD_KNOWN, a->uid,
						NULL);
	if (!pod || !pod->facts.local)
		pod = find_pod_by_state_and_uid(p, a->namespace, a->name, POLICY_POD_NEW, a->uid,
						NULL);
	if (!pod) {
		pod = create_pod_record(p, a->namespace, a->name);
		pod->facts.local = true;
		pod->facts.uid = a->uid ? xstrdup(a->uid) : NULL;
	}
	remove_pod_ifaces(pod, pod->from_plugin ? a->id : NULL);
	at = add_pod_iface(pod, a->id, a->ips);
	snprintf(at->port, sizeof(at->port), "%s", a->port ? a->port : "");
	pod->from_plugin = true;
	pod->bridge_checked = false;
	if (p->complete)
		evict_previous_address_owners(p, at);
	refresh_pod_rules(p, pod);
}

void policy_detach_pod(struct policy *p, const char *namespace, const char *id)
{
	struct policy_pod *pod = policy_find_pod_by_iface(p, namespace, id);

	if (!pod)
		return;
	pod->from_plugin = true;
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
	reapply_namespace_policies(p, namespace);
	network_policy_free(old);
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
	if (!json_equal(json_object_get(p->namespaces, name), labels.json))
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
	if (p->complete)
		return;
	/* An address belongs to the pod that the plugin has assigned it to. */
	for (const struct policy_pod *pod = p->pods; pod; pod = pod->next)
		for (const struct policy_iface *at = pod->ifaces; pod->from_plugin && at;
		     at = at->next)
			evict_previous_address_owners(p, at);
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		pod->settled = pod->state == POLICY_POD_KNOWN;
	p->complete = true;
	reapply_namespace_policies(p, NULL);
	elements_mark_desired_complete(&p->elements);
}

/* ---- setup and teardown ---------------------------------------------------- */

struct policy *policy_model_new(const char *node)
{
	struct policy *p = xcalloc(1, sizeof(*p));

	p->node = xstrdup(node);
	p->namespaces = json_object();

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
		c->used = c->installed = false;
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));) {
		s->used = false;
		s->installed = 0;
	}
	policy_free_unused_chains_sets(p);
	free(p->sets.list);
	hash_table_clear(&p->sets.by_name);
	hash_table_clear(&p->pods_by_name);
	elements_free_nft_cache(&p->elements);
	json_decref(p->namespaces);
	free(p->node);
	free(p);
}
