/* SPDX-License-Identifier: GPL-2.0-or-later */
/* selectors-and-ip-sets - see selectors-and-ip-sets.h. */
#include "kubernetes/policy/selectors-and-ip-sets.h"

#include <netinet/in.h>
#include <sha256.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/policy/ruleset.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

enum selector_op { SELECTOR_IN, SELECTOR_NOT_IN, SELECTOR_EXISTS, SELECTOR_ABSENT };

struct selector_term {
	enum selector_op op;
	const char *key;
	const char **values; /* owned, sorted; the strings are borrowed */
	size_t n_values;
	char *text;
};

void label_selector_clear(struct selector *s)
{
	for (size_t i = 0; i < s->n_terms; i++) {
		free(s->terms[i].values);
		free(s->terms[i].text);
	}
	free(s->terms);
	free(s->canonical_text);
	json_decref(s->source_json);
	*s = (struct selector){ .n_terms = 0 };
}

/* ---- selectors ---------------------------------------------------------------------------- */

static int compare_label_values(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static bool selector_term_matches(const struct selector_term *t, const json_t *labels)
{
	const char *value = json_text_or(labels, t->key, NULL);
	const bool listed =
		value && t->n_values > 0 &&
		bsearch(&value, t->values, t->n_values, sizeof(*t->values), compare_label_values);

	switch (t->op) {
	case SELECTOR_IN:
		return listed;
	case SELECTOR_NOT_IN:
		return !listed;
	case SELECTOR_EXISTS:
		return value;
	case SELECTOR_ABSENT:
		return !value;
	}

	return false;
}

bool label_selector_matches(const struct selector *s, const json_t *labels)
{
	for (size_t i = 0; i < s->n_terms; i++)
		if (!selector_term_matches(&s->terms[i], labels))
			return false;

	return true;
}

static int compare_selector_terms(const void *a, const void *b)
{
	return strcmp(((const struct selector_term *)a)->text,
		      ((const struct selector_term *)b)->text);
}

/*
 * Build the canonical text in kubectl's syntax. Terms are sorted, since their order is irrelevant.
 */
static void format_label_selector(struct selector *s)
{
	size_t len;
	FILE *f;

	for (size_t i = 0; i < s->n_terms; i++) {
		struct selector_term *t = &s->terms[i];
		const bool is_equality = t->op == SELECTOR_IN && t->n_values == 1;

		f = xcheck_alloc(open_memstream(&t->text, &len));
		fprintf(f, "%s%s", t->op == SELECTOR_ABSENT ? "!" : "", t->key);
		if (is_equality)
			fprintf(f, "=%s", t->values[0]);
		else if (t->op == SELECTOR_IN || t->op == SELECTOR_NOT_IN)
			fputs(t->op == SELECTOR_IN ? " in (" : " notin (", f);
		for (size_t k = 0; k < t->n_values && !is_equality; k++)
			fprintf(f, "%s%s", t->values[k], k + 1 < t->n_values ? "," : ")");
		fclose(f);
		xcheck_alloc(t->text);
	}
	if (s->n_terms > 0)
		qsort(s->terms, s->n_terms, sizeof(*s->terms), compare_selector_terms);
	f = xcheck_alloc(open_memstream(&s->canonical_text, &len));
	for (size_t i = 0; i < s->n_terms; i++)
		fprintf(f, "%s%s", i > 0 ? "," : "", s->terms[i].text);
	fclose(f);
	xcheck_alloc(s->canonical_text);
}

static int parse_selector_values(const struct jnode *n, struct selector_term *t, struct err *e)
{
	int r = jn_array(n, e);

	if (r < 0)
		return r;
	if (jn_count(n) == 0)
		return jn_error(n, e, "the operators In and NotIn need values");
	t->values = xcalloc(jn_count(n), sizeof(*t->values));
	for (size_t i = 0; i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);

		r = jn_str(&item, &t->values[i], e);
		if (r < 0)
			return r;
		t->n_values++;
	}
	qsort(t->values, t->n_values, sizeof(*t->values), compare_label_values);

	return 0;
}

static int parse_selector_operator(const struct jnode *n, enum selector_op *ret, struct err *e)
{
	static const char *const names[] = {
		[SELECTOR_IN] = "In",
		[SELECTOR_NOT_IN] = "NotIn",
		[SELECTOR_EXISTS] = "Exists",
		[SELECTOR_ABSENT] = "DoesNotExist",
	};
	const char *name;
	int r = jn_str(n, &name, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(name, names[i]) == 0) {
			*ret = (enum selector_op)i;
			return 0;
		}
	}

	return jn_error(n, e, "\"%s\" must be In, NotIn, Exists or DoesNotExist", name);
}

static int parse_match_expression(const struct jnode *n, struct selector_term *t, struct err *e)
{
	struct jnode op, values;
	int r = jn_object(n, e);

	if (r == 0)
		r = jn_get_str(n, "key", &t->key, e);
	if (r == 0 && (!t->key || !jn_get(n, "operator", &op)))
		r = jn_error(n, e, "an expression needs a key and an operator");
	if (r == 0)
		r = parse_selector_operator(&op, &t->op, e);
	if (r < 0 || t->op == SELECTOR_EXISTS || t->op == SELECTOR_ABSENT)
		return r;
	if (!jn_get(n, "values", &values))
		return jn_error(n, e, "the operators In and NotIn need values");

	return parse_selector_values(&values, t, e);
}

static int parse_match_labels(const struct jnode *n, struct selector *s, struct err *e)
{
	JSON_EACH_MEMBER(key, value, n->json) {
		const struct jnode item = { .json = value, .parent = n, .key = key };
		struct selector_term *t = &s->terms[s->n_terms];
		int r;

		t->key = key;
		t->values = xcalloc(1, sizeof(*t->values));
		s->n_terms++;
		r = jn_str(&item, t->values, e);
		if (r < 0)
			return r;
		t->n_values = 1;
	}

	return 0;
}

int label_selector_parse(const struct jnode *n, struct selector *ret, struct err *e)
{
	AUTO(label_selector_clear) struct selector s = { .source_json = json_incref(n->json) };
	struct jnode labels = { 0 }, expressions = { 0 };
	int r = jn_object(n, e);

	if (r == 0 && jn_get(n, "matchLabels", &labels))
		r = jn_object(&labels, e);
	if (r == 0 && jn_get(n, "matchExpressions", &expressions))
		r = jn_array(&expressions, e);
	if (r < 0)
		return r;
	s.terms = xcalloc(json_object_size(labels.json) + jn_count(&expressions), sizeof(*s.terms));
	r = parse_match_labels(&labels, &s, e);
	for (size_t i = 0; r == 0 && i < jn_count(&expressions); i++) {
		const struct jnode item = jn_item(&expressions, i);

		r = parse_match_expression(&item, &s.terms[s.n_terms++], e);
	}
	if (r < 0)
		return r;
	format_label_selector(&s);
	*ret = s;
	s = (struct selector){ .n_terms = 0 };

	return 0;
}

/* ---- ranges ---------------------------------------------------------------------------- */

static void append_ip_range(struct ip_ranges *ranges, const struct ip_addr *from,
			    const struct ip_addr *to)
{
	ranges->list =
		array_grow(ranges->list, ranges->count, &ranges->capacity, sizeof(*ranges->list));
	ranges->list[ranges->count++] = (struct ip_range){ .from = *from, .to = *to };
}

void ip_ranges_add(struct ip_ranges *ranges, const struct ip_net *net, const struct ip_net *except,
		   size_t n_except)
{
	AUTO(ip_ranges_clear) struct ip_ranges gaps = { 0 };
	struct ip_addr from = ip_net_first(net);
	const struct ip_addr last = ip_net_last(net);

	for (size_t i = 0; i < n_except; i++) {
		const struct ip_addr low = ip_net_first(&except[i]), high = ip_net_last(&except[i]);

		if (ip_net_overlaps(net, &except[i]))
			append_ip_range(&gaps, &low, &high);
	}
	ip_ranges_merge(&gaps);
	for (size_t i = 0; i < gaps.count; i++) {
		struct ip_addr before = gaps.list[i].from;

		if (ip_cmp(&before, &from) > 0 && ip_prev(&before))
			append_ip_range(ranges, &from, &before);
		from = gaps.list[i].to;
		if (!ip_next(&from))
			return;
	}
	if (ip_cmp(&from, &last) <= 0)
		append_ip_range(ranges, &from, &last);
}

/* Return: how many CIDR prefixes cover exactly @range. The kernel stores a range as those. */
static size_t count_range_prefixes(const struct ip_range *range)
{
	size_t low = 0, high = 0, n = 1; /* prefixes of each end so far; 0: it is aligned */

	/* Go from the least significant bit to the most significant one. */
	for (size_t bit = ip_bits(range->from.family); bit-- > 0;) {
		const bool from = range->from.bytes[bit / 8] & 0x80 >> bit % 8;
		const bool to = range->to.bytes[bit / 8] & 0x80 >> bit % 8;

		/* The highest bit that differs splits the range into two halves. */
		if (from != to && (low || high))
			n = (low ?: 1) + (high ?: 1);
		else if (from != to)
			n = 1;
		low += low ? !from : from;
		high += high ? to : !to;
	}

	return n;
}

static int compare_ip_ranges(const void *a, const void *b)
{
	return ip_cmp(&((const struct ip_range *)a)->from, &((const struct ip_range *)b)->from);
}

/* Whether @next, which does not start before @range, overlaps it or is adjacent to it. */
static bool can_merge_ip_ranges(const struct ip_range *range, const struct ip_range *next)
{
	struct ip_addr after = range->to;

	if (next->from.family != range->to.family)
		return false;

	return !ip_next(&after) || ip_cmp(&next->from, &after) <= 0;
}

void ip_ranges_merge(struct ip_ranges *ranges)
{
	size_t n = 0;

	if (ranges->count == 0)
		return;
	qsort(ranges->list, ranges->count, sizeof(*ranges->list), compare_ip_ranges);
	for (size_t i = 1; i < ranges->count; i++) {
		if (!can_merge_ip_ranges(&ranges->list[n], &ranges->list[i]))
			ranges->list[++n] = ranges->list[i];
		else if (ip_cmp(&ranges->list[i].to, &ranges->list[n].to) > 0)
			ranges->list[n].to = ranges->list[i].to;
	}
	ranges->count = n + 1;
}

void ip_ranges_clear(struct ip_ranges *ranges)
{
	free(ranges->list);
	*ranges = (struct ip_ranges){ .count = 0 };
}

static int compare_port_ranges(const void *a, const void *b)
{
	const struct port_range *x = a, *y = b;

	return x->proto != y->proto ? x->proto - y->proto : x->from - y->from;
}

size_t port_ranges_merge(struct port_range *list, size_t n)
{
	size_t last = 0;

	if (n == 0)
		return 0;
	qsort(list, n, sizeof(*list), compare_port_ranges);
	for (size_t i = 1; i < n; i++) {
		struct port_range *range = &list[last];

		if (list[i].proto != range->proto || list[i].from > range->to + 1)
			list[++last] = list[i];
		else if (list[i].to > range->to)
			range->to = list[i].to;
	}

	return last + 1;
}

/* ---- definitions as text -------------------------------------------------------------------- */

static const char *protocol_name(uint8_t proto)
{
	if (proto == IPPROTO_TCP)
		return "tcp";
	return proto == IPPROTO_UDP ? "udp" : "sctp";
}

static const char *describe_label_selector(const struct selector *s)
{
	/* The result names the set, so "Exists" on the label key "all" must read differently. */
	if (strcmp(s->canonical_text, "all") == 0)
		return "all exists";

	return *s->canonical_text ? s->canonical_text : "all";
}

static void print_policy_set_definition(FILE *f, const struct policy_set *s)
{
	char text[IP_STRLEN];

	for (size_t i = 0; i < s->n_named_ports; i++)
		fprintf(f, "%s%s port %s", i > 0 ? ", " : "",
			protocol_name(s->named_ports[i].proto), s->named_ports[i].name);
	if (s->kind == POLICY_PODS)
		fprintf(f, "pods: %s; ", describe_label_selector(&s->pod_selector));
	if (s->kind == POLICY_PODS && s->namespace)
		fprintf(f, "namespace %s", s->namespace);
	else if (s->kind == POLICY_PODS)
		fprintf(f, "namespaces: %s", describe_label_selector(&s->namespace_selector));
	for (size_t i = 0; i < s->n_ports; i++) {
		const struct port_range *p = &s->ports[i];

		fprintf(f, "%s%u", i > 0 ? ", " : "", p->from);
		if (p->to != p->from)
			fprintf(f, "-%u", p->to);
		fprintf(f, "/%s", protocol_name(p->proto));
	}
	for (size_t i = 0; i < s->ip_blocks.count; i++) {
		fprintf(f, "%s%s-", i > 0 ? ", " : "", ip_str(&s->ip_blocks.list[i].from, text));
		fputs(ip_str(&s->ip_blocks.list[i].to, text), f);
	}
}

void policy_make_hashed_nft_name(char *ret, size_t size, const char *prefix, const char *text)
{
	char digest[SHA256_DIGEST_STRING_LENGTH];

	snprintf(ret, size, "%s%.16s", prefix,
		 SHA256Data((const uint8_t *)text, strlen(text), digest));
}

/* ---- the table of sets ----------------------------------------------------- */

/* Key types for IPv4; the IPv6 sets differ only in the address field. */
static const struct policy_set_shape {
	const char *prefix;
	enum nft_type key[NFT_FIELDS];
	bool ranges;
} shapes[POLICY_SET_KINDS] = {
	[POLICY_PODS] = { "pods-", { NFT_TYPE_IPV4 } },
	[POLICY_BLOCKS] = { "blocks-", { NFT_TYPE_IPV4, NFT_TYPE_PROTO, NFT_TYPE_PORT }, true },
	[POLICY_PORTS] = { "ports-", { NFT_TYPE_PORT, NFT_TYPE_PROTO }, true },
	[POLICY_NAMED] = { "named-", { NFT_TYPE_IPV4, NFT_TYPE_PROTO, NFT_TYPE_PORT } },
};

struct policy_set *policy_sets_next(const struct policy_sets *all, size_t *i)
{
	while (*i < all->count && !all->list[*i])
		(*i)++;

	if (*i < all->count)
		return all->list[(*i)++];
	return NULL;
}

static struct policy_set *find_policy_set_by_name(const struct policy_sets *all, const char *name)
{
	struct hash_node *n = hash_table_find(&all->by_name, hash_table_fnv1a(name, strlen(name)));

	while (n && strcmp(HASH_ENTRY(struct policy_set, by_name, n)->name, name) != 0)
		n = hash_table_find_next(n);

	return n ? HASH_ENTRY(struct policy_set, by_name, n) : NULL;
}

static size_t count_selector_entries(const struct selector *s)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n_terms; i++)
		n += s->terms[i].n_values ?: 1;

	return n;
}

static size_t count_policy_set_entries(const struct policy_set *s)
{
	size_t n = s->n_ports + s->n_named_ports + count_selector_entries(&s->pod_selector) +
		   count_selector_entries(&s->namespace_selector);

	for (size_t i = 0; i < s->ip_blocks.count; i++)
		n += count_range_prefixes(&s->ip_blocks.list[i]);

	return n;
}

/* Set IDs follow the IDs of the fixed maps (ruleset.h). */
static struct policy_set *insert_policy_set(struct policy_sets *all, const struct policy_set *new)
{
	static const char *const family_suffixes[] = { "-4", "-6" };
	struct policy_set *s = xmemdup(new, sizeof(*new));
	size_t at = all->first_free;

	while (at < all->count && all->list[at])
		at++;
	if (at == all->count)
		all->list = xreallocarray(all->list, ++all->count, sizeof(struct policy_set *));
	all->list[at] = s;
	all->first_free = at + 1;
	s->n_entries = count_policy_set_entries(s);
	hash_table_add(&all->by_name, &s->by_name, hash_table_fnv1a(s->name, strlen(s->name)));
	s->first_map_id = POLICY_SETS + 2 * (uint32_t)at;
	s->n_nft_sets = s->kind == POLICY_PORTS ? 1 : 2;
	for (uint32_t i = 0; i < 2; i++) {
		s->nft_sets[i] = (struct nft_set){ .table = &policy_table,
						   .name = s->nft_names[i],
						   .comment = s->definition_text,
						   .is_interval = shapes[s->kind].ranges };
		memcpy(s->nft_sets[i].key, shapes[s->kind].key, sizeof(s->nft_sets[i].key));
		if (i == 1 && s->n_nft_sets == 2)
			s->nft_sets[i].key[0] = NFT_TYPE_IPV6;
		snprintf(s->nft_names[i], POLICY_SET_NAME, "%.25s%s", s->name,
			 s->n_nft_sets == 1 ? "" : family_suffixes[i]);
	}

	return s;
}

static void clear_policy_set_definition(struct policy_set *s)
{
	label_selector_clear(&s->pod_selector);
	label_selector_clear(&s->namespace_selector);
	ip_ranges_clear(&s->ip_blocks);
	free(s->elements.list);
	free(s->namespace);
	free(s->ports);
	free(s->named_ports);
	free(s->definition_text);
}

void policy_sets_free_one(struct policy_sets *all, struct policy_set *s)
{
	const size_t at = (s->first_map_id - POLICY_SETS) / 2;

	hash_table_remove(&all->by_name, &s->by_name);
	all->list[at] = NULL;
	if (at < all->first_free)
		all->first_free = at;
	clear_policy_set_definition(s);
	free(s);
}

static int compare_named_ports(const void *a, const void *b)
{
	const struct pod_port *x = a, *y = b;

	return x->proto != y->proto ? x->proto - y->proto : strcmp(x->name, y->name);
}

bool policy_set_has_named_port(const struct policy_set *s, const struct pod_port *port)
{
	return bsearch(port, s->named_ports, s->n_named_ports, sizeof(*s->named_ports),
		       compare_named_ports) != NULL;
}

struct policy_set *policy_sets_get_or_create(struct policy_sets *all, struct policy_set *definition)
{
	struct policy_set *s;
	size_t len;
	FILE *f = xcheck_alloc(open_memstream(&definition->definition_text, &len));

	if (definition->n_named_ports > 0)
		qsort(definition->named_ports, definition->n_named_ports,
		      sizeof(*definition->named_ports), compare_named_ports);
	print_policy_set_definition(f, definition);
	fclose(f);
	policy_make_hashed_nft_name(definition->name, sizeof(definition->name),
				    shapes[definition->kind].prefix,
				    xcheck_alloc(definition->definition_text));
	s = find_policy_set_by_name(all, definition->name);
	if (s && s->definition_text) {
		clear_policy_set_definition(definition);
		return s;
	}
	/* Replace the placeholder for a set that a previous process left in the kernel. */
	if (s) {
		definition->nft_sets_in_kernel_mask = s->nft_sets_in_kernel_mask;
		policy_sets_free_one(all, s);
	}

	return insert_policy_set(all, definition);
}

void policy_sets_mark_installed(struct policy_sets *all, const char *name)
{
	const bool v6 = strlen(name) > 2 && strcmp(name + strlen(name) - 2, "-6") == 0;
	struct policy_set leftover = { .kind = POLICY_PODS };
	struct policy_set *s;

	while (leftover.kind < POLICY_SET_KINDS &&
	       strncmp(name, shapes[leftover.kind].prefix, strlen(shapes[leftover.kind].prefix)) !=
		       0)
		leftover.kind++;
	if (leftover.kind == POLICY_SET_KINDS)
		return;
	/* A name ends in 16 hex digits and, except for port sets, a family suffix. */
	snprintf(leftover.name, sizeof(leftover.name), "%.*s",
		 (int)strlen(shapes[leftover.kind].prefix) + 16, name);
	s = find_policy_set_by_name(all, leftover.name);
	if (!s)
		s = insert_policy_set(all, &leftover);
	s->nft_sets_in_kernel_mask |= v6 ? 2 : 1;
}

struct policy_set *policy_sets_find_by_map(const struct policy_sets *all, uint32_t map)
{
	return map >= POLICY_SETS ? all->list[(map - POLICY_SETS) / 2] : NULL;
}

const struct nft_set *policy_sets_get_nft_set(const struct policy_sets *all, uint32_t map)
{
	if (map < POLICY_SETS)
		return policy_maps[map];
	return &policy_sets_find_by_map(all, map)->nft_sets[map % 2];
}

/* ---- elements -------------------------------------------------------------------------------- */

/* Append the lower or upper bound of element @i of a POLICY_BLOCKS or POLICY_PORTS set. */
static void append_nft_interval_bound(struct nft_value *key, const struct policy_set *s, size_t i,
				      bool upper)
{
	if (s->kind == POLICY_PORTS) {
		nft_value_append_port(key, upper ? s->ports[i].to : s->ports[i].from);
		nft_value_append_proto(key, s->ports[i].proto);
		return;
	}
	nft_value_append_ip(key, upper ? &s->ip_blocks.list[i].to : &s->ip_blocks.list[i].from);
	nft_value_append_proto(key, upper ? UINT8_MAX : 0);
	nft_value_append_port(key, upper ? UINT16_MAX : 0);
}

bool policy_set_add_static_elements(struct policy_set *s, struct nft_element_table *t,
				    int64_t *budget)
{
	const size_t n = s->kind == POLICY_PORTS ? s->n_ports : s->ip_blocks.count;

	for (size_t i = s->elements.count; i < n; i++) {
		const struct ip_range *block = s->kind == POLICY_PORTS ? NULL
								       : &s->ip_blocks.list[i];
		const uint32_t map = s->first_map_id + (block && block->from.family == AF_INET6);
		struct nft_value key = { 0 };

		append_nft_interval_bound(&key, s, i, false);
		append_nft_interval_bound(&key, s, i, true);
		/* A set that is used again before the next commit keeps what it had, at no cost. */
		if (!elements_has_nft_key(t, map, &key)) {
			if (*budget <= 0)
				break;
			*budget -= block ? (int64_t)count_range_prefixes(block) : 1;
		}
		element_list_ref_desired(t, &s->elements, map, &key, NULL);
	}

	return s->elements.count == n;
}
