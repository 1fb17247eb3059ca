/* SPDX-License-Identifier: GPL-2.0-or-later */
/* masquerade - see masquerade.h. */
#include "lib/firewall/forward/masquerade.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/firewall/forward/unmasqueraded-flows.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/elements/surplus-nft-elements.h"

void masq_init(struct masq *m, const struct cni_request *rq, enum masq_backend backend,
	       const char *ifname, const struct cni_result *res)
{
	size_t n_addrs = res ? res->n_ips : 0;
	struct ip_net *addrs = xcalloc(n_addrs, sizeof(*addrs));

	for (size_t i = 0; i < n_addrs; i++)
		addrs[i] = res->ips[i].address;
	*m = (struct masq){ .backend = backend,
			    .owner = &rq->owner,
			    .network = rq->network,
			    .container_id = rq->container_id,
			    .host_route_ifname = ifname,
			    .is_repair = rq->command == CNI_REPAIR,
			    .is_lenient_check = !cni_check_is_strict(rq),
			    .addrs = addrs,
			    .n_addrs = n_addrs };
	if (res)
		masq_set_mac(m, res, rq->ifname);
}

void masq_set_mac(struct masq *m, const struct cni_result *res, const char *ifname)
{
	for (size_t i = 0; i < res->n_ifaces; i++)
		if (res->ifaces[i].sandbox && res->ifaces[i].mac &&
		    strcmp(res->ifaces[i].name, ifname) == 0)
			m->has_mac = mac_parse(res->ifaces[i].mac, m->mac) == 0;
}

void masq_clear(struct masq *m)
{
	free((void *)m->addrs);
	m->addrs = NULL;
	m->n_addrs = 0;
}

void masq_exclude_family(struct masq *m, uint8_t family)
{
	struct ip_net *addrs = (struct ip_net *)m->addrs;
	size_t n = 0;

	for (size_t i = 0; i < m->n_addrs; i++)
		if (addrs[i].addr.family != family)
			addrs[n++] = addrs[i];
	m->n_addrs = n;
}

/* ---- nftables -------------------------------------------------------------------------------- */

#define FLOATING_SETS RULESET_BOTH_FAMILIES(floating), RULESET_BOTH_FAMILIES(floating_snat)

static const struct nft_set *const floating_sets[] = { FLOATING_SETS, NULL };
static const struct nft_set *const sets[] = { RULESET_BOTH_FAMILIES(masq),
					      RULESET_BOTH_FAMILIES(masq_exempt),
					      RULESET_BOTH_FAMILIES(snat), FLOATING_SETS, NULL };

/*
 * Append the elements for the attachment's assigned addresses.
 * @all_possible_keys: every key that the attachment may have, whatever its config is now
 */
static void list_assigned_address_elements(struct owned_elements *ret, const struct masq *m,
					   bool all_possible_keys)
{
	for (size_t i = 0; i < m->n_addrs; i++) {
		const struct ip_addr *ip = &m->addrs[i].addr;
		const bool ipv4 = ip->family == AF_INET;
		const struct ip_addr *source = &m->snat_source[!ipv4];

		owned_elements_append(ret, ipv4 ? &ruleset_masq4 : &ruleset_masq6, ip,
				      m->host_route_ifname);
		/*
		 * Traffic within a bridge is exempt by its name, within a routed network by group.
		 */
		if (m->network_is_link_group)
			owned_elements_append(ret,
					      ipv4 ? &ruleset_masq_exempt4 : &ruleset_masq_exempt6,
					      ip, m->owner->link_group);
		/* A release ignores the data. */
		if (all_possible_keys || ip_is_set(source))
			owned_elements_append(ret, ipv4 ? &ruleset_snat4 : &ruleset_snat6, ip,
					      m->host_route_ifname,
					      all_possible_keys ? ip : source);
	}
}

/* Whether an earlier address of the attachment is in the same subnet: their keys would overlap. */
static bool address_repeats_subnet(const struct masq *m, size_t i)
{
	for (size_t k = 0; k < i; k++)
		if (ip_net_overlaps(&m->addrs[k], &m->addrs[i]))
			return true;

	return false;
}

void masq_list_floating_elements(struct owned_elements *ret, const struct masq *m,
				 bool all_possible_keys)
{
	for (size_t i = 0;
	     (all_possible_keys || m->covers_floating_ips) && m->has_mac && i < m->n_addrs; i++) {
		const struct ip_addr ends[] = { ip_net_first(&m->addrs[i]),
						ip_net_last(&m->addrs[i]) };
		const bool ipv4 = ends[0].family == AF_INET;
		const struct ip_addr *source = &m->snat_source[!ipv4];
		struct nft_value key = { 0 }, data = { 0 };

		if (address_repeats_subnet(m, i))
			continue;
		for (size_t k = 0; k < ARRAY_SIZE(ends); k++) {
			nft_value_append_ip(&key, &ends[k]);
			nft_value_append_mac(&key, m->mac);
			nft_value_append_ifname(&key, m->host_route_ifname);
		}
		owned_elements_append_value(ret, ipv4 ? &ruleset_floating4 : &ruleset_floating6,
					    &key, NULL);
		if (!all_possible_keys && !ip_is_set(source))
			continue;
		nft_value_append_ip(&data, all_possible_keys ? &ends[0] : source);
		owned_elements_append_value(ret,
					    ipv4 ? &ruleset_floating_snat4
						 : &ruleset_floating_snat6,
					    &key, &data);
	}
}

void masq_list_elements(struct owned_elements *ret, const struct masq *m)
{
	list_assigned_address_elements(ret, m, false);
	masq_list_floating_elements(ret, m, false);
}

int masq_drop_stale_floating(struct nl *nl, const struct masq *m,
			     const struct owned_elements *acquired, struct err *e)
{
	int r = 0;

	/* A REPAIR has the MAC of the ADD, and the search would read all containers' elements. */
	if (m->covers_floating_ips && !m->is_repair)
		r = owned_elements_prune(nl, acquired, sets, m->owner, e);

	return r < 0 ? r : 0;
}

static int add_masq_elements(struct nl *nl, const void *subject, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	const struct masq *m = subject;
	int r;

	masq_list_elements(&owned, m);
	r = owned_elements_acquire(nl, &ruleset_masq, &owned, m->owner, e);
	/* Another container of the bridge may have the same MAC.  Its elements match both. */
	if (r == -EEXIST && m->covers_floating_ips) {
		owned_elements_clear(&owned);
		list_assigned_address_elements(&owned, m, false);
		r = owned_elements_acquire(nl, &ruleset_masq, &owned, m->owner, e);
	}

	if (r < 0)
		return r;
	return masq_drop_stale_floating(nl, m, &owned, e);
}

static int delete_masq_elements(struct nl *nl, const void *subject, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	const struct masq *m = subject;
	bool found = false;
	int r, n_floating;

	if (m->n_addrs == 0 || !m->host_route_ifname)
		return owned_elements_delete_matching(nl, sets, element_filter_by_owner(m->owner),
						      e);
	list_assigned_address_elements(&owned, m, true);
	masq_list_floating_elements(&owned, m, true);
	r = owned_elements_release(nl, &owned, element_filter_by_owner(m->owner), e);
	for (size_t i = 0; i < owned.count; i++)
		found |= owned.list[i].set->is_interval &&
			 owned.list[i].ownership == OWNERSHIP_OURS;
	if (r <= 0 || found || !m->covers_floating_ips)
		return r;
	/* The MAC in the result has changed since ADD, for example by the tuning plugin. */
	n_floating = owned_elements_delete_matching(nl, floating_sets,
						    element_filter_by_owner(m->owner), e);

	return n_floating < 0 ? n_floating : r + n_floating;
}

static bool match_any_owner_tag(const char *, size_t, const void *)
{
	return true;
}

/*
 * CHECK the elements for floating addresses.  They may be those of a container with the same MAC,
 * or predate a chained tuning plugin.
 */
static int check_floating_masq_elements(struct nl *nl, const struct masq *m, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements wanted = { 0 }, own = { 0 };
	int r;

	masq_list_floating_elements(&wanted, m, false);
	r = owned_elements_match(nl, &wanted,
				 (struct element_filter){ .match = match_any_owner_tag }, e);
	if (r < 0 || (size_t)r == wanted.count)
		return r < 0 ? r : 0;
	r = owned_elements_find(nl, floating_sets, element_filter_by_owner(m->owner), &own, e);
	if (r < 0 || own.count >= wanted.count)
		return r;
	wanted.is_lenient_check = m->is_lenient_check;

	return owned_elements_check(nl, &ruleset_masq, &wanted, m->owner, e);
}

static int check_masq_elements(struct nl *nl, const void *subject, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	const struct masq *m = subject;
	int r;

	list_assigned_address_elements(&owned, m, false);
	owned.is_lenient_check = m->is_lenient_check;
	r = owned_elements_check(nl, &ruleset_masq, &owned, m->owner, e);
	if (r < 0)
		return r;
	return check_floating_masq_elements(nl, m, e);
}

static void list_surplus_masq_elements(struct owned_elements *ret,
				       const struct masq *with_all_addrs, const struct masq *wanted)
{
	AUTO(owned_elements_clear) struct owned_elements keep = { 0 };

	if (!with_all_addrs->host_route_ifname)
		return;
	list_assigned_address_elements(ret, with_all_addrs, true);
	masq_list_floating_elements(ret, with_all_addrs, true);
	if (wanted)
		masq_list_elements(&keep, wanted);
	surplus_elements_subtract(ret, &keep);
}

int masq_check_surplus(struct nl *nl, const struct masq *with_all_addrs, const struct masq *wanted,
		       struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	int r;

	list_surplus_masq_elements(&owned, with_all_addrs, wanted);
	r = surplus_elements_check(nl, &owned, element_filter_by_owner(with_all_addrs->owner), e);
	if (r < 0)
		return err_wrap(e, r, "masquerade (ipMasq)");
	return 0;
}

int masq_remove_surplus(struct nl *nl, const struct masq *with_all_addrs, const struct masq *wanted,
			struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };

	list_surplus_masq_elements(&owned, with_all_addrs, wanted);

	return surplus_elements_remove(nl, &owned, element_filter_by_owner(with_all_addrs->owner),
				       e);
}

static int gc_masq_elements(struct nl *nl, const void *gc, struct err *e)
{
	return owned_elements_delete_matching(nl, sets, element_filter_garbage(gc), e);
}

/*
 * ---- iptables ----------------------------------------------------------------------------------
 *
 *	-A POSTROUTING -s 10.1.0.5/32 -j CNI-0123…	(an address of the container)
 *	-A CNI-0123… -d 10.1.0.0/24 -j ACCEPT		(its own network)
 *	-A CNI-0123… ! -d 224.0.0.0/4 -j MASQUERADE
 *
 * Each rule has the comment `name: "NETWORK" id: "CONTAINER-ID"`.  The chain has
 * no interface name in its hash, like upstream's, so two attachments of
 * one container to one network share it.
 */

static bool masq_has_family(const void *subject, uint8_t family)
{
	const struct masq *m = subject;

	for (size_t i = 0; i < m->n_addrs; i++)
		if (m->addrs[i].addr.family == family)
			return true;

	return false;
}

static bool masq_may_have_family(const void *subject, uint8_t family)
{
	return ((const struct masq *)subject)->n_addrs == 0 || masq_has_family(subject, family);
}

/*
 * Write the iptables commands that add the attachment's chain and the jumps to it.  The rules are
 * upstream's, except that all subnets are exempted before the MASQUERADE rule.
 */
static int add_masq_rules(const struct iptables_edit *edit, struct err *)
{
	char chain[IPTABLES_CHAIN_SIZE], comment[2 * IPTABLES_COMMENT_SIZE], text[IP_NET_STRLEN];
	const struct masq *m = edit->subject;
	const struct ip_addr *source = &m->snat_source[edit->family == AF_INET6];

	iptables_chain_name(chain, "", m->network, m->container_id);
	iptables_format_comment(comment, m->network, m->container_id);
	fprintf(edit->restore_script, ":%s - [0:0]\n", chain);
	for (size_t i = 0; i < m->n_addrs; i++)
		if (m->addrs[i].addr.family == edit->family)
			fprintf(edit->restore_script,
				"-A %s -d %s -m comment --comment \"%s\" -j ACCEPT\n", chain,
				ip_net_str(&m->addrs[i], text), comment);
	fprintf(edit->restore_script, "-A %s ! -d %s -m comment --comment \"%s\" -j ", chain,
		edit->family == AF_INET ? "224.0.0.0/4" : "ff00::/8", comment);
	if (ip_is_set(source))
		fprintf(edit->restore_script, "SNAT --to-source %s\n", ip_str(source, text));
	else
		fputs("MASQUERADE\n", edit->restore_script);
	for (size_t i = 0; i < m->n_addrs; i++)
		if (m->addrs[i].addr.family == edit->family)
			fprintf(edit->restore_script,
				"-A POSTROUTING -s %s -m comment --comment \"%s\" -j %s\n",
				ip_str(&m->addrs[i].addr, text), comment, chain);

	return 0;
}

/* Format " -s ADDRESS ", as `iptables -S` prints it. */
static const char *format_source_match(const struct ip_addr *ip, char ret[IP_NET_STRLEN + 8])
{
	const struct ip_net host = ip_host_net(ip);
	char net[IP_NET_STRLEN];

	snprintf(ret, IP_NET_STRLEN + 8, " -s %s ", ip_net_str(&host, net));

	return ret;
}

/*
 * Write the iptables commands that delete the attachment's chain.  If another attachment of the
 * container shares the chain, delete only our jumps to it.
 */
static int delete_masq_rules(const struct iptables_edit *edit, struct err *)
{
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };
	char chain[IPTABLES_CHAIN_SIZE], source_match[IP_NET_STRLEN + 8];
	const struct masq *m = edit->subject;
	struct iptables_line line;
	bool shared = false;

	iptables_chain_name(chain, "", m->network, m->container_id);
	for (int emit = 0; emit <= (shared ? 1 : 0); emit++)
		for (const char *at = edit->iptables_save_text; iptables_next_line(&at, &line);) {
			bool is_own_rule = m->n_addrs == 0;

			for (size_t i = 0; i < m->n_addrs; i++)
				is_own_rule |= iptables_line_contains(
					&line,
					format_source_match(&m->addrs[i].addr, source_match));
			if (!iptables_rule_matches(&line, NULL, chain))
				continue;
			shared |= !is_own_rule;
			if (emit && is_own_rule)
				iptables_put_delete_rule(edit->restore_script, &line);
		}
	if (!shared)
		iptables_chains_add(&c, chain);
	iptables_put_delete_chains(edit->restore_script, edit->iptables_save_text, &c);

	return 0;
}

static int check_masq_rules(const struct iptables_edit *edit, struct err *e)
{
	char chain[IPTABLES_CHAIN_SIZE], source_match[IP_NET_STRLEN + 8], text[IP_STRLEN];
	const struct masq *m = edit->subject;

	iptables_chain_name(chain, "", m->network, m->container_id);
	for (size_t i = 0; i < m->n_addrs; i++) {
		const struct ip_addr *ip = &m->addrs[i].addr;

		if (ip->family == edit->family &&
		    !iptables_has_rule(edit->iptables_save_text, "POSTROUTING", chain,
				       format_source_match(ip, source_match)))
			return err_difference(e, ERR_CHECK_ATTACHMENT,
					      "iptables: no rule in POSTROUTING of table nat sends "
					      "%s to chain %s",
					      ip_str(ip, text), chain);
	}
	if (!iptables_has_rule(edit->iptables_save_text, chain,
			       ip_is_set(&m->snat_source[edit->family == AF_INET6]) ? "SNAT"
										    : "MASQUERADE",
			       ""))
		return err_difference(e, ERR_CHECK_ATTACHMENT,
				      "iptables: chain %s of table nat does not masquerade", chain);

	return 0;
}

/*
 * Write the iptables commands that delete the chains of stale containers.  A chain's name is a
 * hash, so the comments of its rules identify its owner.
 */
static int gc_masq_rules(const struct iptables_edit *edit, struct err *)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE], chain[IPTABLES_CHAIN_SIZE];
	AUTO(iptables_chains_clear) struct iptables_chains c = { 0 };
	struct iptables_line line;

	for (const char *at = edit->iptables_save_text; iptables_next_line(&at, &line);) {
		if (!line.is_rule || !iptables_parse_comment(&line, "", network, id) ||
		    !gc_is_garbage_id(edit->subject, network, id))
			continue;
		iptables_chain_name(chain, "", network, id);
		iptables_chains_add(&c, chain);
	}
	iptables_put_delete_chains(edit->restore_script, edit->iptables_save_text, &c);

	return 0;
}

const struct iptables_verb masq_iptables[FIREWALL_VERBS] = {
	[FIREWALL_ADD] = { "nat", add_masq_rules, masq_has_family, .skips_dump = true },
	[FIREWALL_DEL] = { "nat", delete_masq_rules, masq_may_have_family },
	[FIREWALL_CHECK] = { "nat", check_masq_rules, masq_has_family },
	[FIREWALL_GC] = { "nat", gc_masq_rules },
};

/* Set the bool at @data if @name has the form of upstream's chains: "CNI-" and hex digits. */
static int detect_cni_masq_chain(const char *name, const struct nft_chain_state *, void *data)
{
	*(bool *)data |= strlen(name) == IPTABLES_CHAIN_SIZE - 1 && strncmp(name, "CNI-", 4) == 0 &&
			 !name[4 + strspn(name + 4, "0123456789abcdef")];

	return 0;
}

static bool has_iptables_masq_chains(struct nl *nft, enum firewall_verb verb, const void *subject)
{
	const struct nft_table nat[] = { { AF_INET, "nat" }, { AF_INET6, "nat" } };
	char chain[IPTABLES_CHAIN_SIZE];
	const struct masq *m = subject;
	bool found = false;

	for (size_t i = 0; verb == FIREWALL_GC && i < ARRAY_SIZE(nat); i++)
		(void)nft_each_chain(nft, &nat[i], detect_cni_masq_chain, &found, NULL);
	/* netd passes no container, and has never used iptables. */
	if (verb == FIREWALL_GC || !m->network || !m->container_id)
		return found;
	iptables_chain_name(chain, "", m->network, m->container_id);

	return iptables_nft_chain_exists(nft, m->n_addrs > 0 ? m->addrs[0].addr.family : 0, "nat",
					 chain);
}

/* ---- ADD, DEL, CHECK and GC ------------------------------------------------ */

static const struct firewall_ops masq_ops = {
	.error_prefix = { "masquerade (ipMasq)", "delete masquerading rules (ipMasq)",
			  "masquerade (ipMasq)", "delete stale masquerading rules" },
	.nftables = { add_masq_elements, delete_masq_elements, check_masq_elements,
		      gc_masq_elements },
	.iptables = masq_iptables,
	.has_iptables_chains = has_iptables_masq_chains,
};

int masq_add(struct nl *nl, const struct masq *m, struct err *e)
{
	return firewall_dispatch_to_backend(nl, &masq_ops, FIREWALL_ADD,
					    m->backend == MASQ_IPTABLES, m, e);
}

int masq_del(struct nl *nl, const struct masq *m, struct err *e)
{
	int r = firewall_dispatch_to_backend(nl, &masq_ops, FIREWALL_DEL,
					     m->backend == MASQ_IPTABLES, m, e);

	return r < 0 ? r : 0;
}

int masq_check(struct nl *nl, const struct masq *m, struct err *e)
{
	return firewall_dispatch_to_backend(nl, &masq_ops, FIREWALL_CHECK,
					    m->backend == MASQ_IPTABLES, m, e);
}

int masq_repair(struct nl *nl, const struct masq *m, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements addresses = { 0 };
	int r;

	if (masq_check(nl, m, NULL) == 0)
		return 0;
	if (m->backend != MASQ_IPTABLES)
		return masq_add(nl, m, e);
	/* ADD would duplicate the iptables rules that still exist. */
	(void)iptables_run_op(masq_iptables, FIREWALL_DEL, m, NULL);
	r = masq_add(nl, m, e);
	if (r < 0 || !m->host_route_ifname)
		return r;
	list_assigned_address_elements(&addresses, m, false);

	return unmasqueraded_flows_flush(&addresses, e);
}

int masq_gc(struct nl *nl, enum masq_backend backend, const struct gc *gc, struct err *e)
{
	int r = firewall_dispatch_to_backend(nl, &masq_ops, FIREWALL_GC, backend == MASQ_IPTABLES,
					     gc, e);

	return r < 0 ? r : 0;
}
