/* SPDX-License-Identifier: GPL-2.0-or-later */
/* misplaced-elements - see misplaced-elements.h */
#include "host/compat/misplaced-elements.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/attachment-origin.h"
#include "host/attachments/reconcile.h"
#include "host/attachments/result-cache.h"
#include "host/inventory/inventory.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/firewall/forward/forward-policy-iptables.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/kernel/nl.h"

#define REASON "an earlier release added rules for it, although " ORIGIN_OTHER_REASON

/* ---- upstream's rules ------------------------------------------------------ */

/* Dumps of iptables, of IPv4 and IPv6; NULL: it cannot be listed, so upstream did not use it. */
struct upstream_rules {
	char *nat[2], *filter[2];
	bool has_nft_ports; /* upstream's portmap uses its nftables backend on this host */
};

static void upstream_rules_clear(struct upstream_rules *rules)
{
	for (int v6 = 0; v6 < 2; v6++) {
		free(rules->nat[v6]);
		free(rules->filter[v6]);
	}
}

static void read_upstream_rules(struct nl *nft, struct upstream_rules *ret)
{
	for (int v6 = 0; v6 < 2; v6++) {
		const struct nft_table table = { .family = v6 ? NFPROTO_IPV6 : NFPROTO_IPV4,
						 .name = "cni_hostport" };
		const struct nft_chain chain = { .table = &table, .name = "hostports" };
		struct nft_chain_state state;

		(void)iptables_list_table(v6 ? AF_INET6 : AF_INET, "nat", &ret->nat[v6], NULL);
		(void)iptables_list_table(v6 ? AF_INET6 : AF_INET, "filter", &ret->filter[v6],
					  NULL);
		ret->has_nft_ports |= nft_get_chain(nft, &chain, &state, NULL) > 0 &&
				      state.n_rules_and_jumps > 0;
	}
}

/* @dumps: of both families.  @prefix: as for iptables_parse_comment() */
static bool has_commented_rule(char *const *dumps, const char *prefix,
			       const struct inventory_endpoint *ep)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	struct iptables_line line;

	for (int v6 = 0; v6 < 2; v6++)
		for (const char *at = dumps[v6]; at && iptables_next_line(&at, &line);)
			if (line.is_rule && iptables_parse_comment(&line, prefix, network, id) &&
			    strcmp(network, ep->network) == 0 && strcmp(id, ep->container_id) == 0)
				return true;

	return false;
}

/* heddle's rule has a comment before the target. */
static bool has_upstream_forward_rule(const struct upstream_rules *rules,
				      const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < ep->n_ips; i++) {
		const struct ip_net host = ip_host_net(&ep->ips[i].addr);
		const char *dump = rules->filter[host.addr.family == AF_INET6];
		char text[IP_NET_STRLEN];
		AUTO_FREE char *rule =
			xasprintf("-A CNI-FORWARD -s %s -j ACCEPT\n", ip_net_str(&host, text));

		if (dump && strstr(dump, rule))
			return true;
	}

	return false;
}

static bool has_elements_from_repair(const struct host_conf *host_conf,
				     const struct upstream_rules *rules,
				     const struct inventory_endpoint *ep)
{
	const json_t *plugins = json_object_get(ep->cache_entry->add_conflist, "plugins"), *plugin;
	size_t i;

	if (json_array_size(ep->ports) > 0) {
		if (rules->has_nft_ports || has_commented_rule(rules->nat, "dnat ", ep))
			return true;
		if (has_commented_rule(rules->nat, "", ep))
			return false;
	} else if (has_upstream_forward_rule(rules, ep)) {
		return true;
	}
	json_array_foreach(plugins, i, plugin)
		if (attachment_is_heddle_interface_plugin(host_conf, plugin))
			return true;

	/* A config of one plugin has no chained ones. */
	return ep->cache_entry->add_conflist && !plugins;
}

/* ---- one attachment -------------------------------------------------------- */

static void record_chained_add(const struct cache_entry *entry, const struct owner *owner)
{
	AUTO_FD int netns = cache_entry_open_netns(entry, NULL);
	const struct cni_request rq = { .container_id = entry->container_id,
					.ifname_at_add = entry->ifname,
					.netns_path = cache_entry_netns(entry),
					.netns_fd = netns,
					.owner = *owner };
	AUTO(cni_result_clear) struct cni_result res = { 0 };

	if (netns >= 0 && cache_entry_parse_result(entry, &res) == 0)
		attach_record_write_chained(&rq, &res);
}

/* With the iptables backend, heddle's firewall has also added its own rules beside upstream's. */
static int remove_elements_and_rules(struct nl *nft, const struct upstream_rules *rules,
				     struct inventory_endpoint *ep, const struct owner *owner,
				     struct err *e)
{
	const struct gc gc = { .network = ep->network,
			       .only_garbage_container_id = ep->container_id };
	int r = owned_elements_release(nft, &ep->nft_elements, element_filter_by_owner(owner), e);

	if (r >= 0 && has_commented_rule(rules->filter, "", ep))
		r = iptables_run_op(forward_policy_iptables, FIREWALL_GC, &gc, e);

	return r < 0 ? r : 0;
}

/* Return: 1 if its elements are misplaced, 0, or a negative errno. */
static int reconcile_endpoint(const struct host_conf *host_conf, struct nl *nft,
			      const struct upstream_rules *rules, struct inventory_endpoint *ep,
			      bool dry_run, struct err *e)
{
	AUTO_FD int lock = -1;
	struct owner owner;
	int r;

	owner_init_attachment_tags(&owner, ep->network, ep->container_id, ep->ifname);
	if (!dry_run)
		lock = lock_acquire(owner.host_ifname, 0);
	/* The engine may have switched to heddle's plugins, and be restarting the container. */
	if (lock == -ETIMEDOUT || attach_record_exists(owner.tag))
		return 0;
	if (!has_elements_from_repair(host_conf, rules, ep)) {
		if (!dry_run && ep->state == INVENTORY_ALIVE)
			record_chained_add(ep->cache_entry, &owner);
		return 0;
	}
	if (!dry_run) {
		r = remove_elements_and_rules(nft, rules, ep, &owner, e);
		if (r < 0)
			return err_wrap(e, r, "remove heddle's rules for %s", ep->display_name);
	}
	return 1;
}

/* ---- all attachments ------------------------------------------------------- */

/* Spares most hosts the inventory.  Return: 1, 0 or a negative errno. */
static int may_have_other_attachments(const struct host_conf *host_conf, struct err *e)
{
	AUTO(cache_clear) struct cache all = { 0 };
	int r = cache_load_attachments(host_conf, NULL, NULL, &all, e);

	for (size_t i = 0; r == 0 && i < all.count; i++)
		r = attachment_find_recorded_origin(&all.entries[i]) == ORIGIN_OTHER;

	return r;
}

int misplaced_elements_remove(const struct host_conf *host_conf, struct reconcile_report *report,
			      struct err *e)
{
	const bool dry_run = report->mode == REPAIR_DRY_RUN;
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	AUTO(upstream_rules_clear) struct upstream_rules rules = { 0 };
	AUTO(nl_closep) struct nl *nft = NULL;
	bool has_found = false;
	int r = may_have_other_attachments(host_conf, e);

	if (r <= 0)
		return r;
	r = store_load(host_conf, NULL, &s, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &s, &inv, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < inv.n_endpoints && r >= 0; i++) {
		struct inventory_endpoint *ep = inv.endpoints[i];

		if (ep->origin != ORIGIN_OTHER || !ep->cache_entry || ep->nft_elements.count == 0)
			continue;
		if (!nft) {
			r = nl_open(NETLINK_NETFILTER, &nft, e);
			if (r < 0)
				return r;
			read_upstream_rules(nft, &rules);
		}
		r = reconcile_endpoint(host_conf, nft, &rules, ep, dry_run, e);
		has_found |= r > 0;
		if (r > 0)
			r = reconcile_add_report_row(report->repaired, ep->cache_entry, REASON, e);
	}
	if (r >= 0 && has_found && !dry_run) {
		r = forward_policy_prune_unused(nft, e);
		if (r >= 0)
			r = port_conditions_prune_chains(nft, NULL, e);
	}

	return r < 0 ? r : 0;
}
