/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * selectors-and-ip-sets - label selectors, address and port ranges, and the nftables sets that policy rules refer to
 *
 *	kind	of					element
 *	pods	a pod and a namespace selector		address of a pod
 *	blocks	all ipBlocks of a rule			addresses . any protocol . any port
 *	ports	all numbered ports of a rule		ports . protocol
 *	named	all named ports of a rule		address of a pod . protocol . its port
 *
 * The constant fields of a blocks element are there because an interval set must be a
 * concatenation (nft.h). The field that varies comes first: to insert an element, the kernel visits
 * all others that match its first field.
 *
 * A set's name is a hash of its definition. Rules with the same definition share one set, even
 * across policies, and a restarted agent finds its sets again. So if a release changes the key of a
 * kind of set, it must also change the text that is hashed.
 *
 * Sets are not reference-counted: pod-policy-model.c marks those in use and sweeps the rest.
 */
#ifndef POLICY_SELECTORS_AND_IP_SETS_H
#define POLICY_SELECTORS_AND_IP_SETS_H

#include <jansson.h>

#include "lib/base/hash-table.h"
#include "lib/base/ip.h"
#include "lib/firewall/nft/nft-element-sync.h"
#include "lib/firewall/nft/nft.h"

struct err;
struct jnode;

/* ---- selectors ----------------------------------------------------------------------------- */

/*
 *	{"matchLabels": {"role": "db"}, "matchExpressions": [{"key": "tier", "operator": "Exists"}]}
 *
 * Labels are a JSON object of strings, or NULL if there are none.
 *
 * Source: Kubernetes API reference, LabelSelector.
 */

/* A zeroed selector matches everything, but has no @canonical_text. */
struct selector {
	struct selector_term *terms; /* all must match */
	size_t n_terms;
	json_t *source_json; /* owns the strings of the terms */
	/* Canonical form, such as "role=db,tier"; "" matches everything. */
	char *canonical_text;
};

/**
 * label_selector_parse() - parse a LabelSelector
 * @n: the object
 * @ret: for label_selector_clear()
 *
 * Return: 0; -EINVAL with the JSON path for an invalid value or an unknown operator.
 */
int label_selector_parse(const struct jnode *n, struct selector *ret, struct err *e);
void label_selector_clear(struct selector *s);

bool label_selector_matches(const struct selector *s, const json_t *labels);

/* ---- ranges -------------------------------------------------------------------------------- */

/*
 * A merged list is sorted, and its ranges neither overlap nor touch. The kernel rejects overlapping
 * elements, and the same addresses must always yield the same ranges.
 */

struct ip_range {
	struct ip_addr from, to; /* inclusive, same family */
};

/* All zeros: empty. */
struct ip_ranges {
	struct ip_range *list;
	size_t count, capacity;
};

/* Add the addresses of @net, minus those of the prefixes in @except. */
void ip_ranges_add(struct ip_ranges *ranges, const struct ip_net *net, const struct ip_net *except,
		   size_t n_except);
/* Sort and merge the ranges; call it after the last ip_ranges_add(). */
void ip_ranges_merge(struct ip_ranges *ranges);
void ip_ranges_clear(struct ip_ranges *ranges);

struct port_range {
	uint8_t proto; /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP */
	uint16_t from, to;
};

/* Sort and merge @n ranges in place. Return: the new count. */
size_t port_ranges_merge(struct port_range *list, size_t n);

#define POD_PORT_NAME 16 /* the API's limit, including the NUL */

/* A named port of a container, or of a rule. */
struct pod_port {
	char name[POD_PORT_NAME];
	uint8_t proto;
	uint16_t number; /* 0 in a rule */
};

/* ---- sets ---------------------------------------------------------------------------------- */

enum policy_set_kind { POLICY_PODS, POLICY_BLOCKS, POLICY_PORTS, POLICY_NAMED, POLICY_SET_KINDS };

#define POLICY_SET_NAME 28 /* "blocks-0123456789abcdef-4" and its NUL */

struct policy_set {
	enum policy_set_kind kind;
	/* The definition. For POLICY_PODS: */
	struct selector pod_selector, namespace_selector;
	char *namespace; /* NULL: all that @namespace_selector selects */
	/* POLICY_BLOCKS: */
	struct ip_ranges ip_blocks;
	/* POLICY_PORTS: */
	struct port_range *ports;
	size_t n_ports;
	/* POLICY_NAMED, in any order; the table sorts them: */
	struct pod_port *named_ports;
	size_t n_named_ports;

	struct hash_node by_name;
	char *definition_text;		 /* the definition as text; hashed for the name */
	char name[POLICY_SET_NAME];	 /* without the family suffix */
	size_t n_entries;		 /* size of the definition (namespace-limits.h) */
	uint64_t limit_count_epoch;	 /* for namespace-limits.c: the last count that had it */
	bool is_used_by_chain;		 /* a chain of this node refers to it */
	bool gc_marked;			 /* for pod-policy-model.c's mark and sweep */
	uint8_t nft_sets_in_kernel_mask; /* bit i: nft_sets[i] exists in the kernel */
	uint32_t first_map_id;		 /* map ID of its IPv4 elements; IPv6 has the next */
	uint32_t n_nft_sets;		 /* 2: IPv4 and IPv6; 1: ports, which have no family */
	struct nft_set nft_sets[2];
	char nft_names[2][POLICY_SET_NAME];
	struct element_list elements; /* of POLICY_BLOCKS and POLICY_PORTS */
};

/* All zeros: none. */
struct policy_sets {
	struct policy_set **list; /* by id; NULL: none */
	size_t count;
	size_t first_free;	    /* @list has no gap below this index */
	uint64_t limit_count_epoch; /* for namespace-limits.c: how many counts it has begun */
	struct hash_table by_name;
};

/* Return: the set for @definition, created if necessary. Takes over @definition's memory. */
struct policy_set *policy_sets_get_or_create(struct policy_sets *all,
					     struct policy_set *definition);

/* Iterate over all sets. @i: 0 at first. Return: NULL after the last. */
struct policy_set *policy_sets_next(const struct policy_sets *all, size_t *i);

/* Record that the kernel has this set. One that only a previous process used is marked unused. */
void policy_sets_mark_installed(struct policy_sets *all, const char *name);

/* Return: the set whose elements have this map ID; NULL if the ID is of a fixed map. */
struct policy_set *policy_sets_find_by_map(const struct policy_sets *all, uint32_t map);

/* Return: the nftables set or map with this map ID. */
const struct nft_set *policy_sets_get_nft_set(const struct policy_sets *all, uint32_t map);

/* Whether a POLICY_NAMED set has a port of this name and protocol. */
bool policy_set_has_named_port(const struct policy_set *s, const struct pod_port *port);

/**
 * policy_set_add_static_elements() - add the missing elements of a POLICY_BLOCKS or POLICY_PORTS set
 * @budget: reduced by the entries (namespace-limits.h) of each new element; at 0 none is added
 *
 * Return: whether the set has all its elements.
 */
bool policy_set_add_static_elements(struct policy_set *s, struct nft_element_table *t,
				    int64_t *budget);

void policy_sets_free_one(struct policy_sets *all, struct policy_set *s);

/* Write @prefix followed by 16 hex digits of the SHA-256 of @text. */
void policy_make_hashed_nft_name(char *ret, size_t size, const char *prefix, const char *text);

#endif
