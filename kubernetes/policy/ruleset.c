/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ruleset - see ruleset.h. */
#include "kubernetes/policy/ruleset.h"

#include <errno.h>
#include <net/if.h> /* before the kernel's */
#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kubernetes/policy/pod-policy-model.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/kernel-options.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define BATCH	   2048 /* elements per transaction when a large set is prefilled */
#define DUMP_TRIES 16	/* a concurrent transaction interrupts a dump */

/* ---- rules ---------------------------------------------------------------------------------- */

/*
 * Every packet in the original direction is checked, not just the first, so a policy change also
 * cuts established connections. The first dropped packet sets a conntrack mark that drops the
 * replies, too.
 */
#define REPLY_RULES                                                                                \
	{ "errors, and neighbour discovery", "ct state related,untracked accept" },                \
		{ "answers that are no longer allowed",                                            \
		  "ct direction reply ct mark & 0x10000000 != 0 drop" },                           \
		{ "answers", "ct direction reply accept" }
#define ADDRESS_DISPATCH_RULES                                                                     \
	{ "a pod to itself", "ip saddr . ip daddr @self4 accept" },                                \
		{ "a pod to itself", "ip6 saddr . ip6 daddr @self6 accept" },                      \
		{ "from a pod with policies", "ip saddr vmap @egress4" },                          \
		{ "from a pod with policies", "ip6 saddr vmap @egress6" },                         \
		{ "to a pod with policies", "ip daddr vmap @ingress4" },                           \
		{ "to a pod with policies", "ip6 daddr vmap @ingress6" },                          \
		{ "allowed again", "ct mark & 0x10000000 != 0 ct mark set ct mark & 0xefffffff" }

/* Traffic from or to the host itself bypasses this hook, so the kubelet always reaches its pods. */
static const struct nft_rule forward[] = {
	REPLY_RULES,
	{ "from another address of such a pod", "meta priority vmap @egress" },
	ADDRESS_DISPATCH_RULES,
	{ 0 },
};

/* Only bridged packets can carry a chain number in their priority. */
static const struct nft_rule postrouting[] = {
	{ "most packets", "meta priority 0 accept" },
	REPLY_RULES,
	{ "members of groups", "ip daddr & 240.0.0.0 == 224.0.0.0 meta l4proto igmp accept" },
	{ "to another address of a pod with policies", "meta priority vmap @ingress" },
	{ 0 },
};

/*
 * IPVS takes a packet for a Service from the input path and resends it through the output hook.
 * Such a packet has no socket owner and keeps its source address.
 */
static const struct nft_rule output[] = {
	{ "programs of this host", "meta skuid != 0xffffffff accept" },
	REPLY_RULES,
	{ "this host itself", "fib saddr type local accept" },
	ADDRESS_DISPATCH_RULES,
	{ 0 },
};

/* Also matches VLAN-tagged frames, whose IP packets no IP rule would see. */
#define NEITHER_IP_NOR_ARP "ether type != ip ether type != ip6 ether type != arp "

static const struct nft_rule bridge_forward[] = {
	{ "from a pod with policies", "iifname @ports jump from" },
	{ "neither IP nor ARP", NEITHER_IP_NOR_ARP "oifname @ports drop" },
	{ 0 },
};
static const struct nft_rule bridge_from[] = {
	{ "neither IP nor ARP", NEITHER_IP_NOR_ARP "drop" },
	{ "from another address",
	  "iifname . ip saddr != @own4 meta priority set iifname map @egress" },
	{ "from another address",
	  "iifname . ip6 saddr != @own6 meta priority set iifname map @egress" },
	{ 0 },
};
static const struct nft_rule bridge_postrouting[] = {
	{ "to another address",
	  "oifname . ip daddr != @own4 meta priority set oifname map @ingress" },
	{ "to another address",
	  "oifname . ip6 daddr != @own6 meta priority set oifname map @ingress" },
	{ 0 },
};

/* Before heddle's accepting chain (priority -10), and before SNAT. */
#define CHAIN_PRIORITY (NF_IP_PRI_FILTER - 20)

static const struct ruleset_chain inet_chains[] = {
	{ { &policy_table, "forward", "filter", NF_INET_FORWARD, CHAIN_PRIORITY },
	  .rules = forward },
	{ { &policy_table, "postrouting", "filter", NF_INET_POST_ROUTING, CHAIN_PRIORITY },
	  .rules = postrouting },
	{ { &policy_table, "output", "filter", NF_INET_LOCAL_OUT, CHAIN_PRIORITY },
	  .rules = output },
};
/* br_netfilter runs the IP hooks between the first and the last of these chains. */
static const struct ruleset_chain bridge_chains[] = {
	{ { &bridge_table, "forward", "filter", NF_BR_FORWARD, NF_BR_PRI_FILTER_BRIDGED },
	  .rules = bridge_forward },
	{ { &bridge_table, "from" }, .rules = bridge_from },
	{ { &bridge_table, "postrouting", "filter", NF_BR_POST_ROUTING, NF_BR_PRI_FILTER_OTHER },
	  .rules = bridge_postrouting },
};

#define COMMENT "NetworkPolicies of Kubernetes, see docs/nftables.md"

static const struct ruleset rulesets[] = {
	{ &policy_table, COMMENT, inet_maps, inet_chains, ARRAY_SIZE(inet_chains) },
	{ &bridge_table, COMMENT, bridge_maps, bridge_chains, ARRAY_SIZE(bridge_chains) },
};

/* Add one allow rule for one family. A named port always refers to the destination pod. */
static void put_nft_allow_rule(struct nft_batch *b, const struct nft_chain *chain,
			       enum policy_direction direction,
			       const struct policy_rule *allow_rule, int v6)
{
	const char *ip = v6 ? "ip6" : "ip";
	char expr[256];
	FILE *f = xcheck_alloc(fmemopen(expr, sizeof(expr), "w"));

	if (allow_rule->peers)
		fprintf(f, "%s %s%s @%s ", ip, direction == POLICY_IN ? "saddr" : "daddr",
			allow_rule->peers->kind == POLICY_BLOCKS ? " . meta l4proto . th dport"
								 : "",
			allow_rule->peers->nft_names[v6]);
	if (allow_rule->ports)
		fprintf(f, "th dport . meta l4proto @%s ", allow_rule->ports->nft_names[0]);
	if (allow_rule->named_ports)
		fprintf(f, "%s daddr . meta l4proto . th dport @%s ", ip,
			allow_rule->named_ports->nft_names[v6]);
	fputs("return", f);
	fclose(f);
	nft_add_rule(b, chain, "allowed", "%s", expr);
}

/*
 * Return: the number of nftables rules of an allow rule: 2 if it matches addresses, for IPv4 and
 * IPv6.
 */
static size_t count_rule_families(const struct policy_rule *allow_rule)
{
	return allow_rule->peers || allow_rule->named_ports ? 2 : 1;
}

/* Separate rules, because the first does not match packets without a conntrack entry. */
static const struct nft_rule chain_end[] = {
	{ "no policy allows it", "ct mark set ct mark | 0x10000000" },
	{ "no policy allows it", "counter drop" },
	{ 0 },
};

/* Add the prepared rules of a chain from index @from on, and after its last rule the final drop. */
static void put_policy_chain_rules(struct nft_batch *b, const struct policy_chain *c, size_t from)
{
	const struct nft_chain chain = { .table = &policy_table, .name = c->name };

	for (size_t i = from; i < c->n_prepared_rules; i++)
		for (size_t v6 = 0; v6 < count_rule_families(&c->allow_rules.list[i]); v6++)
			put_nft_allow_rule(b, &chain, c->direction, &c->allow_rules.list[i],
					   v6 == 1);
	if (c->n_prepared_rules == c->allow_rules.count)
		nft_add_rules(b, &chain, chain_end, 0);
}

/* ---- actual state ---------------------------------------------------------- */

static int record_installed_nft_chain(const char *name, const struct nft_chain_state *state,
				      void *data)
{
	policy_mark_chain_installed(data, name, state->n_rules_and_jumps);

	return 0;
}

static int discount_jump_to_chain(const struct nft_elem *elem, void *data)
{
	const struct policy *p = data;

	for (struct policy_chain *c = p->chain_list; c; c = c->next)
		c->dumped_use_count -=
			strncmp(c->name, (const char *)elem->data.bytes, sizeof(c->name)) == 0;

	return 0;
}

static int record_installed_nft_set(const char *name, void *data)
{
	policy_sets_mark_installed(&((struct policy *)data)->sets, name);

	return 0;
}

/* Return: 0; -EINTR if a concurrent transaction interrupted the dump; or another errno. */
static int dump_policy_tables(struct policy *p, struct nl *nl, struct err *e)
{
	struct policy_set *s;
	int r;

	for (struct policy_chain *c = p->chain_list; c; c = c->next)
		c->exists_in_kernel = false;
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->nft_sets_in_kernel_mask = 0;
	r = nft_each_chain(nl, &policy_table, record_installed_nft_chain, p, e);
	if (r == 0)
		r = nft_each_set(nl, &policy_table, record_installed_nft_set, p, e);
	for (size_t i = 0; r == 0 && inet_maps[i]; i++)
		if (inet_maps[i]->data[0] == NFT_TYPE_VERDICT)
			r = nft_dump_elems(nl, inet_maps[i], discount_jump_to_chain, p, e);
	if (r < 0)
		return r;
	elements_begin_nft_reconcile(&p->elements);
	for (uint32_t map = 0; r == 0 && map < POLICY_MAPS; map++)
		r = elements_read_kernel_set(&p->elements, map, nl, policy_maps[map], e);
	for (size_t i = 0; r == 0 && (s = policy_sets_next(&p->sets, &i));)
		for (uint32_t k = 0; r == 0 && s->definition_text && s->nft_sets_in_kernel_mask &&
				     k < s->n_nft_sets;
		     k++)
			r = elements_read_kernel_set(&p->elements, s->first_map_id + k, nl,
						     &s->nft_sets[k], e);

	return r;
}

/* Return: 1 if the kernel's chain has the rules that were written, 0 if not, or a negative errno. */
static int check_chain_rule_count(const struct policy_chain *c, struct nl *nl, struct err *e)
{
	size_t wanted = c->n_written_rules == c->allow_rules.count ? ARRAY_SIZE(chain_end) - 1 : 0;
	int r;

	for (size_t i = 0; i < c->n_written_rules; i++)
		wanted += count_rule_families(&c->allow_rules.list[i]);
	/* The kernel takes quadratic time to dump a chain, so its use count is tried first. */
	if (c->dumped_use_count == wanted)
		return 1;
	r = nft_count_rules(nl, &(struct nft_chain){ .table = &policy_table, .name = c->name }, e);

	return r < 0 ? r : (size_t)r == wanted;
}

int policy_nft_diff_with_kernel(struct policy *p, struct nl *nl, struct err *e)
{
	int differences = 0, r = -EINTR;

	for (size_t i = 0; i < ARRAY_SIZE(rulesets); i++) {
		int installed = ruleset_is_installed(nl, &rulesets[i], e);

		if (installed == 0) {
			installed = ruleset_rebuild(nl, &rulesets[i], e);
			if (installed == 0)
				differences++;
		}
		if (installed < 0)
			return installed;
	}
	for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++)
		r = dump_policy_tables(p, nl, e);
	if (r == -EINTR)
		return nft_report_busy(e);
	if (r < 0)
		return r;

	/* A chain with the wrong number of rules is rewritten. */
	for (struct policy_chain *c = p->chain_list; c; c = c->next) {
		if (!c->is_needed_by_pod)
			continue;
		if (!c->written_by_this_process)
			c->n_written_rules = c->n_prepared_rules;
		if (c->exists_in_kernel)
			r = check_chain_rule_count(c, nl, e);
		else
			r = 0;
		if (r < 0)
			return r;
		c->exists_in_kernel = r > 0;
		differences += !c->exists_in_kernel && c->written_by_this_process;
	}
	differences += (int)elements_end_nft_reconcile(&p->elements);
	p->kernel_tables_in_sync = true;

	return differences;
}

/* ---- changes -------------------------------------------------------------------------------- */

/* Create the missing sets; existing ones are left unchanged. */
static void put_missing_nft_sets(struct nft_batch *b, const struct policy *p)
{
	const struct policy_set *s;

	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		for (uint32_t k = 0; s->is_used_by_chain && k < s->n_nft_sets; k++)
			if (!(s->nft_sets_in_kernel_mask & 1 << k))
				nft_add_set(b, &s->nft_sets[k]);
}

static void put_nft_element_change(struct nft_batch *b, const struct policy *p,
				   struct element *const list[], size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const uint32_t map = list[i]->map_id;
		const struct policy_set *s = policy_sets_find_by_map(&p->sets, map);

		/* An unused set is deleted whole. Emptying an interval set takes quadratic time. */
		if (!s || s->is_used_by_chain)
			element_put_nft_delete(b, policy_sets_get_nft_set(&p->sets, map), list[i]);
	}
	for (size_t i = 0; i < n; i++)
		element_put_nft_add(b, policy_sets_get_nft_set(&p->sets, list[i]->map_id), list[i]);
}

/* Bring a chain in the kernel to the rules that are prepared. */
static void put_prepared_chain_rules(struct nft_batch *b, const struct policy_chain *c)
{
	const struct nft_chain chain = { .table = &policy_table, .name = c->name };

	if (!c->exists_in_kernel || c->n_written_rules > c->n_prepared_rules) {
		nft_ensure_chain(b, &chain, c->description);
		nft_flush_chain(b, &chain);
		put_policy_chain_rules(b, c, 0);
	} else if (c->n_written_rules < c->n_prepared_rules) {
		put_policy_chain_rules(b, c, c->n_written_rules);
	}
}

static void delete_unused_chains_and_sets(struct nft_batch *b, const struct policy *p)
{
	const struct policy_set *s;

	for (const struct policy_chain *c = p->chain_list; c; c = c->next)
		if (!c->is_needed_by_pod && c->exists_in_kernel)
			nft_del_chain(b, &(struct nft_chain){ .table = &policy_table,
							      .name = c->name });
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		for (uint32_t k = 0; !s->is_used_by_chain && k < s->n_nft_sets; k++)
			if (s->nft_sets_in_kernel_mask & 1 << k)
				nft_del_set(b, &s->nft_sets[k]);
}

/* Whether the change only adds an element to a set, so that it can be committed early. */
static bool only_adds_nft_set_element(const struct element *el)
{
	return el->map_id >= POLICY_SETS && nft_element_needs_add(el) &&
	       !nft_element_needs_delete(el);
}

/* Commit everything in one transaction, except that large sets are prefilled in batches. */
static int commit_policy_changes(struct policy *p, struct element **list, size_t n, struct nl *nl,
				 struct err *e)
{
	struct policy_set *s;
	struct nft_batch b;
	size_t additions = 0;

	for (size_t i = 0; i < n; i++) {
		struct element *el = list[i];

		if (!only_adds_nft_set_element(el))
			continue;
		list[i] = list[additions];
		list[additions++] = el;
	}
	for (; additions > BATCH; additions -= BATCH, list += BATCH, n -= BATCH) {
		int r;

		nft_begin_batch(&b, nl, 0);
		put_missing_nft_sets(&b, p);
		put_nft_element_change(&b, p, list, BATCH);
		r = nft_commit(&b, e);
		if (r < 0)
			return r;
		for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
			s->nft_sets_in_kernel_mask =
				s->is_used_by_chain ? 3 : s->nft_sets_in_kernel_mask;
	}
	nft_begin_batch(&b, nl, 0);
	put_missing_nft_sets(&b, p);
	for (const struct policy_chain *c = p->chain_list; c; c = c->next)
		if (c->is_needed_by_pod)
			put_prepared_chain_rules(&b, c);
	put_nft_element_change(&b, p, list, n);
	delete_unused_chains_and_sets(&b, p);

	return nft_commit(&b, e);
}

int policy_nft_commit(struct policy *p, struct nl *nl, struct err *e)
{
	AUTO_FREE struct element **list = NULL;
	size_t n = 0, capacity = 0;
	struct policy_set *s;
	struct element *el;
	int r;

	while ((el = elements_dequeue_for_nft_sync(&p->elements))) {
		list = array_grow(list, n, &capacity, sizeof(struct element *));
		list[n++] = el;
	}
	r = commit_policy_changes(p, list, n, nl, e);
	for (size_t i = 0; i < n; i++)
		(r < 0 ? elements_requeue_for_nft_sync : elements_mark_committed)(&p->elements,
										  list[i]);
	if (r < 0) {
		p->kernel_tables_in_sync = false;
		return r;
	}
	for (struct policy_chain *c = p->chain_list; c; c = c->next) {
		c->exists_in_kernel = c->written_by_this_process = c->is_needed_by_pod;
		c->n_written_rules = c->n_prepared_rules;
	}
	for (size_t i = 0; (s = policy_sets_next(&p->sets, &i));)
		s->nft_sets_in_kernel_mask = s->is_used_by_chain ? 3 : 0;
	policy_free_unused_chains_sets(p);
	p->has_written_elements |= n > 0;

	return 0;
}

/* ---- bridges -------------------------------------------------------------------------------- */

struct port_search {
	struct policy *policy;
	uint8_t family;
};

static int learn_port_from_owner_tag(const struct nft_elem *elem, void *data)
{
	const struct port_search *search = data;
	struct ip_addr ip = { .family = search->family };
	char port[IFNAMSIZ];

	/* The address is the first key field in all of these sets. */
	memcpy(ip.bytes, elem->key.bytes, ip_size(ip.family));
	if (owner_tag_to_ifname(elem->comment, strlen(elem->comment), port))
		policy_record_pod_bridge_port(search->policy, &ip, port);

	return 0;
}

int policy_find_bridge_ports(struct policy *p, struct nl *nl, struct err *e)
{
	static const struct nft_set *const sets[] = { &ruleset_forwarded_ips4, &ruleset_masq4,
						      &ruleset_forwarded_ips6, &ruleset_masq6 };
	struct port_search search = { .policy = p };
	bool needs_port_search = false;
	int r = 0;

	for (struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		needs_port_search = needs_port_search ||
				    (pod->facts.is_on_this_node && pod->ifaces &&
				     !pod->attached_by_plugin && !pod->bridge_port_searched);
		pod->bridge_port_searched = true;
	}
	for (size_t i = 0; needs_port_search && r == 0 && i < ARRAY_SIZE(sets); i++) {
		search.family = i < 2 ? AF_INET : AF_INET6;
		r = -EINTR;
		for (int k = 0; k < DUMP_TRIES && r == -EINTR; k++)
			r = nft_dump_elems(nl, sets[i], learn_port_from_owner_tag, &search, e);
	}

	return r == -EINTR ? 0 : r;
}

/* Return: ifindex of the port's master or, without a port, of the route to the pod; 0: none. */
static int find_pod_bridge(const struct policy_iface *iface, struct nl *nl, struct err *e)
{
	const struct ip_addr *ip = ip_is_set(&iface->ips[0]) ? &iface->ips[0] : &iface->ips[1];
	struct link port;
	int r;

	if (!*iface->host_veth) {
		if (!ip_is_set(ip))
			return 0;
		return route_find_connected_link(nl, ip, e);
	}
	r = link_find(nl, iface->host_veth, &port, e);

	return r > 0 ? port.master : r;
}

static int enable_br_netfilter(struct nl *nl, int index, struct err *e)
{
	struct link link;
	int r = link_get_by_index(nl, index, &link, e);

	if (r < 0 || strcmp(link.kind, "bridge") != 0)
		return r == -ENODEV ? 0 : r;
	if (access("/proc/sys/net/bridge", F_OK) < 0)
		return err_msg(e, EOPNOTSUPP,
			       "NetworkPolicies between pods on bridge %s "
			       "need " KERNEL_OPTION_LOAD_BR_NETFILTER,
			       link.name);

	return bridge_enable_netfilter(nl, link.name, e);
}

int policy_enable_br_netfilter(struct policy *p, struct nl *nl, struct err *e)
{
	int last = 0; /* the previous pod's bridge, usually the same */

	for (struct policy_pod *pod = p->pods; pod; pod = pod->next) {
		bool found = true;

		if (pod->br_netfilter_checked || !pod->facts.is_on_this_node)
			continue;
		for (const struct policy_iface *iface = pod->ifaces; iface; iface = iface->next) {
			int index = find_pod_bridge(iface, nl, e);
			int r;

			if (index > 0 && index != last)
				r = enable_br_netfilter(nl, index, e);
			else
				r = index;
			if (r < 0)
				return r;
			last = index > 0 ? index : last;
			found = found && index > 0;
		}
		pod->br_netfilter_checked = found && pod->ifaces;
	}

	return 0;
}

void policy_invalidate_bridge_cache(struct policy *p)
{
	for (struct policy_pod *pod = p->pods; pod; pod = pod->next)
		pod->br_netfilter_checked = pod->bridge_port_searched = false;
}
