/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client-filter - a network's allow-ingress list on its services' published ports; see private.h
 *
 * Only the node that a client reaches knows the published port, and that node may have no container
 * of the network.  So netd tests the list there, and not the firewall plugin:
 *
 *	clients-forward		connections through a published port: vmap @clients
 *	from-6-8080		the list's entries that cover that port; rejects all others
 *
 * Every packet of a client is tested, so a narrower list also resets the connections that it now
 * forbids.  This host's own connections are not forwarded, and so always pass.
 */
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/table-names.h"
#include "netd/plane/services/private.h"

#define CHAIN_PREFIX "from-"

static const struct nft_table table = { .family = NFPROTO_INET, .name = LB_TABLE };

#define TO_TASK	       "ct mark & 0x08000000 != 0 ct status dnat ct direction original "
#define PUBLISHED_PORT "meta l4proto . ct original proto-dst "
static_assert(LB_CT_MARK == 0x08000000, "TO_TASK");

/* One rule for each protocol: without that match, nft 1.0.6 cannot load its own listing of the port. */
/* clang-format off */
#define BY_PROTOCOL(comment, words) \
	{ comment, "meta l4proto tcp " words }, \
	{ comment, "meta l4proto udp " words }, \
	{ comment, "meta l4proto 132 " words }
/* clang-format on */

static const struct nft_rule forward[] = {
	{ "to no service's port", "ct mark & 0x08000000 == 0 accept" },
	BY_PROTOCOL("to a service of a network with a list",
		    TO_TASK PUBLISHED_PORT "vmap @clients"),
	{ 0 },
};

/*
 * The same at a hook where NetBird inserts no accept for its interface.  Bridges are left out: the mesh is
 * one, and its packets do not have their client's address yet.  `!= bridge` would miss physical interfaces.
 */
static const struct nft_rule prerouting[] = {
	{ "maybe from the mesh", "meta iifkind bridge accept" },
	{ "to no service's port", "ct mark & 0x08000000 == 0 accept" },
	BY_PROTOCOL("to a service of a network with a list",
		    TO_TASK "iifname != lo " PUBLISHED_PORT "vmap @clients"),
	{ 0 },
};

#define FROM_THIS_HOST TO_TASK "iif 0 oifname " MESH_BRIDGE " " PUBLISHED_PORT "@listed "

/* The task's node tests the client again, and this host's address need not be in the list. */
static const struct nft_rule source[] = {
	BY_PROTOCOL("asked by this host",
		    FROM_THIS_HOST "meta nfproto ipv4 snat ip to " MESH_SOURCE4),
	BY_PROTOCOL("asked by this host",
		    FROM_THIS_HOST "meta nfproto ipv6 snat ip6 to " MESH_SOURCE6),
	{ 0 },
};

static const struct ruleset_chain chains[] = {
	/* After mesh-onward has restored the client's address. */
	{ { &table, "clients-forward", "filter", NF_INET_FORWARD, NF_IP_PRI_RAW + 1 }, forward },
	{ { &table, "clients-prerouting", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 10 },
	  prerouting },
	/* Before masquerading (99). */
	{ { &table, "clients-source", "nat", NF_INET_POST_ROUTING, 97 }, source },
};

static const struct nft_set *const sets[] = { &lb_map_allowed_clients, &lb_set_filtered_ports,
					      NULL };
static const struct ruleset ruleset = { &table, LB_TABLE_COMMENT, sets, chains,
					ARRAY_SIZE(chains) };

static const char *format_chain_name(const struct lb_port *port, char buf[IFNAMSIZ])
{
	snprintf(buf, IFNAMSIZ, CHAIN_PREFIX "%u-%u", port->proto, port->published_port);

	return buf;
}

/* ---- desired state --------------------------------------------------------- */

static bool has_same_filter(const struct kernel_service *a, const struct kernel_service *b)
{
	if (!a->ingress_allow_list || strcmp(a->ingress_allow_list, b->ingress_allow_list) != 0 ||
	    a->n_ports != b->n_ports || strcmp(a->bridge, b->bridge) != 0)
		return false;
	for (size_t i = 0; i < a->n_ports; i++)
		if (a->ports[i].proto != b->ports[i].proto ||
		    a->ports[i].published_port != b->ports[i].published_port)
			return false;

	return true;
}

void lb_add_desired_client_filter(struct load_balancer *lb, const struct kernel_service *current,
				  struct kernel_service *next, const char *ingress_list)
{
	char name[IFNAMSIZ];

	if (!ingress_list || next->n_ports == 0)
		return;
	next->ingress_allow_list = xstrdup(ingress_list);
	next->has_client_chains = current->has_client_chains && has_same_filter(current, next);
	lb->client_filters_dirty |= !next->has_client_chains;
	lb->needs_kernel_commit |= lb->client_filters_dirty;
	for (const struct lb_port *p = next->ports; p < next->ports + next->n_ports; p++) {
		lb_add_desired_nft_element(&lb->elements, &next->elements, MAP_CLIENTS, p->proto,
					   p->published_port, format_chain_name(p, name));
		lb_add_desired_nft_element(&lb->elements, &next->elements, MAP_LISTED, p->proto,
					   p->published_port);
	}
}

/* ---- rules ----------------------------------------------------------------- */

static void put_entry_rule(struct nft_batch *batch, const struct nft_chain *chain,
			   const struct allow_entry *entry, const char *verdict)
{
	char text[IP_NET_STRLEN];

	if (entry->kind == ALLOW_ANY)
		nft_add_rule(batch, chain, "any client", "%s", verdict);
	else
		nft_add_rule(batch, chain, "in the list", "%s saddr %s %s",
			     entry->cidr.addr.family == AF_INET ? "ip" : "ip6",
			     ip_net_str(&entry->cidr, text), verdict);
}

static void put_port_rules(struct nft_batch *batch, const struct nft_chain *chain,
			   const struct kernel_service *s, const struct lb_port *port)
{
	const char *reject = port->proto == IPPROTO_TCP ? "meta l4proto tcp reject with tcp reset"
							: "reject";
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	/* The list was validated with the network's options; a failure leaves it empty. */
	(void)allow_list_parse(s->ingress_allow_list, ALLOW_INGRESS, &list, NULL);
	if (s->bridge[0])
		nft_add_rule(batch, chain, "the network's own containers", "iifname %s accept",
			     s->bridge);
	for (const struct allow_entry *entry = list.entries; entry < list.entries + list.count;
	     entry++)
		if (entry->kind == ALLOW_EXCEPT &&
		    allow_entry_matches_port(entry, port->proto, port->published_port))
			put_entry_rule(batch, chain, entry, reject);
	for (const struct allow_entry *entry = list.entries; entry < list.entries + list.count;
	     entry++)
		if (entry->kind != ALLOW_EXCEPT &&
		    allow_entry_matches_port(entry, port->proto, port->published_port))
			put_entry_rule(batch, chain, entry, "accept");
	nft_add_rule(batch, chain, "not in the list", "%s", reject);
}

/* A chain of this process is rewritten only if it has lost rules. */
static int ensure_port_chain(struct nl *nl, const struct kernel_service *s,
			     const struct lb_port *port, struct err *e)
{
	char name[IFNAMSIZ];
	const struct nft_chain chain = { .table = &table, .name = format_chain_name(port, name) };
	struct nft_use all = { .chain = name };
	struct nft_batch batch;

	if (s->has_client_chains) {
		const int n = nft_count_rules(nl, &chain, e);

		nft_begin_counting_rules(&batch, &all, 1);
		put_port_rules(&batch, &chain, s, port);
		if (n < 0 || (uint32_t)n >= all.count)
			return n < 0 ? n : 0;
	}
	nft_begin_batch(&batch, nl, 0);
	nft_ensure_chain(&batch, &chain, NULL);
	nft_flush_chain(&batch, &chain);
	put_port_rules(&batch, &chain, s, port);

	return nft_commit(&batch, e);
}

static int ensure_base_chains(struct nl *nl, struct err *e)
{
	const int r = ruleset_is_installed(nl, &ruleset, e);

	if (r == 0)
		return ruleset_rebuild(nl, &ruleset, e);
	return r < 0 ? r : 0;
}

int lb_reconcile_client_filters(struct load_balancer *lb, bool all, struct err *e)
{
	bool has_base = false;
	struct hash_node *n = NULL;
	int r = 0;

	while (r == 0 && (n = hash_table_iterate(&lb->services, n))) {
		struct kernel_service *s = HASH_ENTRY(struct kernel_service, node, n);

		if (!s->ingress_allow_list || (s->has_client_chains && !all))
			continue;
		if (!has_base)
			r = ensure_base_chains(lb->nft, e);
		has_base = true;
		for (size_t i = 0; r == 0 && i < s->n_ports; i++)
			r = ensure_port_chain(lb->nft, s, &s->ports[i], e);
		s->has_client_chains = r == 0;
	}
	lb->client_filters_dirty = r < 0;

	return r;
}

/* ---- leftovers ------------------------------------------------------------- */

struct stale_chains {
	json_t *used;  /* {NAME: true} */
	json_t *names; /* an array */
};

static int collect_stale_chain(const char *name, const struct nft_chain_state *, void *data)
{
	const struct stale_chains *stale = data;
	bool is_stale = strncmp(name, CHAIN_PREFIX, strlen(CHAIN_PREFIX)) == 0 &&
			!json_object_get(stale->used, name);

	for (size_t i = 0; i < ARRAY_SIZE(chains); i++)
		is_stale |= json_object_size(stale->used) == 0 &&
			    strcmp(name, chains[i].chain.name) == 0;
	if (is_stale)
		json_array_append_new(stale->names, json_string(name));

	return 0;
}

int lb_prune_client_filters(struct load_balancer *lb, struct err *e)
{
	AUTO_JSON json_t *used = json_object(), *names = json_array();
	const struct hash_node *n = NULL;
	struct nft_batch batch;
	char name[IFNAMSIZ];
	int r;

	while ((n = hash_table_iterate(&lb->services, n))) {
		const struct kernel_service *s = HASH_ENTRY(const struct kernel_service, node, n);

		for (size_t i = 0; s->ingress_allow_list && i < s->n_ports; i++)
			json_object_set_new(used, format_chain_name(&s->ports[i], name),
					    json_true());
	}
	r = nft_each_chain(lb->nft, &table, collect_stale_chain,
			   &(struct stale_chains){ used, names }, e);
	if (r < 0 || json_array_size(names) == 0)
		return r;
	nft_begin_batch(&batch, lb->nft, 0);
	JSON_EACH(stale, names)
		nft_del_chain(&batch, &(struct nft_chain){ .table = &table,
							   .name = json_string_value(stale) });

	return nft_commit(&batch, e);
}
