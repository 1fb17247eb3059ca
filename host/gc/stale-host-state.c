/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stale-host-state - see stale-host-state.h */
#include "host/gc/stale-host-state.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/applied-config.h"
#include "host/attachments/plugin-chain.h"
#include "host/attachments/resolv-conf.h"
#include "host/gc/dead-attachments.h"
#include "host/networks/cluster-network.h"
#include "host/networks/conf-file.h"
#include "host/networks/draft-conf-dir.h"
#include "host/networks/hook-attached-containers.h"
#include "host/networks/leftovers.h"
#include "host/inventory/inventory.h"
#include "host/base/paths.h"
#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/gc.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/pod-registry.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/coexist/firewalld.h"
#include "lib/firewall/forward/flush-guard.h"
#include "lib/firewall/forward/forward-policy-iptables.h"
#include "lib/firewall/forward/masquerade.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/icc-chain.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ports/dnat-iptables.h"
#include "lib/host-access/device.h"
#include "lib/host-access/routes.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/names/lookup-log.h"
#include "lib/network/conflist.h"
#include "lib/network/validate.h"

#define RULE	     "iptables rule"
#define SOURCE	     "firewalld source"
#define DEFAULT_ZONE "trusted"

struct firewall_scan {
	const struct host_conf *host_conf;
	const struct store *store;
	json_t *candidates; /* candidates, whose container may be gone */
};

/* ---- iptables ---------------------------------------------------------------------- */

/* Whether any plugin config within @conf selects the iptables backend. */
static bool uses_iptables_backend(const json_t *conf)
{
	JSON_EACH(value, conf)
		if (uses_iptables_backend(value))
			return true;
	JSON_EACH_MEMBER(key, value, (json_t *)conf)
		if (uses_iptables_backend(value) ||
		    ((strcmp(key, "backend") == 0 || strcmp(key, "ipMasqBackend") == 0) &&
		     json_is_string(value) && strcmp(json_string_value(value), "iptables") == 0))
			return true;

	return false;
}

/* Whether @list has an item of @network whose @key is @value. */
static bool has_gc_candidate(const json_t *list, const char *network, const char *key,
			     const char *value)
{
	JSON_EACH(item, list)
		if (json_text_is(item, "network", network) && json_text_is(item, key, value))
			return true;

	return false;
}

/* Adds one candidate per container, as all of its rules are removed together. */
static void add_iptables_gc_candidate(const struct firewall_scan *s,
				      const struct iptables_line *line)
{
	char network[IPTABLES_COMMENT_SIZE], container[IPTABLES_COMMENT_SIZE];
	const struct network *net;

	if (!line->is_rule || (!iptables_parse_comment(line, "", network, container) &&
			       !iptables_parse_comment(line, "dnat ", network, container)))
		return;
	net = store_network_by_name(s->store, network);
	if (!net || !uses_iptables_backend(json_object_get(net->conflist, "plugins")) ||
	    has_gc_candidate(s->candidates, network, "container", container))
		return;
	(void)json_array_append_new(s->candidates,
				    json_pack("{s:s, s:s, s:s, s:s, s:s}", "kind", RULE, "name",
					      line->target, "network", network, "container",
					      container, "why", "its container is gone"));
}

static int scan_iptables_rules(const void *scan, uint8_t family, struct err *e)
{
	static const char *const tables[] = { "nat", "filter" };
	int r = 0;

	for (size_t i = 0; i < ARRAY_SIZE(tables) && r == 0; i++) {
		AUTO_FREE char *dump = NULL;
		struct iptables_line line;

		r = iptables_list_table(family, tables[i], &dump, e);
		for (const char *at = dump; r == 0 && iptables_next_line(&at, &line);)
			add_iptables_gc_candidate(scan, &line);
	}

	return r;
}

/* ---- firewalld --------------------------------------------------------------------- */

/*
 * Returns the bridge network of heddle's that contains @source, if that is a single address. heddle
 * owns all addresses of such a network, so the source cannot be a host on the LAN.
 */
static const struct network *find_network_by_source_ip(const struct store *store,
						       const char *source)
{
	struct ip_net ip;

	if (ip_net_parse(source, &ip) < 0 || ip.len != ip_bits(ip.addr.family))
		return NULL;
	for (size_t i = 0; i < store->n_networks; i++) {
		const struct network *net = &store->networks[i];

		if (net->origin == NETWORK_FOREIGN || net->has_preexisting_bridge || !net->driver ||
		    !network_is_bridge(net))
			continue;
		for (size_t k = 0; k < net->n_subnets; k++)
			if (ip_net_contains(&net->subnets[k].subnet, &ip.addr))
				return net;
	}

	return NULL;
}

static int scan_firewalld_zone(const struct firewall_scan *s, const char *zone, struct err *e)
{
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	char helper[PATH_MAX], *source, *rest;
	int r = plugin_find(s->host_conf, FIREWALLD_HELPER, helper, NULL);

	/* Without the helper, no plugin can have added a source to firewalld. */
	if (r < 0)
		return 0;
	r = subprocess_run((const char *const[]){ helper, "list", zone, NULL }, "", &result, e);
	for (rest = result.output;
	     r == 0 && result.status == 0 && (source = strsep(&rest, "\n"));) {
		const struct network *net = find_network_by_source_ip(s->store, source);

		/*
		 * A source may be listed twice: in the runtime and in the permanent configuration.
		 */
		if (net && !has_gc_candidate(s->candidates, net->name, "name", source))
			(void)json_array_append_new(s->candidates,
						    json_pack("{s:s, s:s, s:s, s:s, s:s}", "kind",
							      SOURCE, "name", source, "network",
							      net->name, "zone", zone, "why",
							      "no container uses it"));
	}

	return r;
}

/* Searches the trusted zone, and each zone that a network names in firewalldZone. */
static int scan_firewalld_zones(const struct firewall_scan *s, struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	AUTO_JSON json_t *zones = json_pack("{s:b}", DEFAULT_ZONE, 1);
	int r = nl_open(NETLINK_NETFILTER, &nft, e);

	if (r == 0)
		r = firewalld_has_rules(nft, e);
	if (r <= 0 || !firewalld_bus_allowed()) {
		if (r == -EOPNOTSUPP)
			return 0;
		return r < 0 ? r : 0;
	}
	for (size_t i = 0; i < s->store->n_networks; i++) {
		const char *zone =
			conflist_get_firewall(s->store->networks[i].conflist).firewalld_zone;

		if (*zone)
			(void)json_object_set_new(zones, zone, json_true());
	}
	r = 0;
	JSON_EACH_MEMBER(zone, value, zones)
		if (r == 0)
			r = scan_firewalld_zone(s, zone, e);

	return r;
}

/* ---- both -------------------------------------------------------------------------- */

/* Whether the candidate @item may belong to an attachment that is not gone. */
static bool is_gc_candidate_in_use(const struct attachment_inventory *inv, const json_t *item)
{
	const char *container = json_text(item, "container");
	struct ip_net source = { 0 };

	if (!*container && ip_net_parse(json_text(item, "name"), &source) < 0)
		return true;
	for (size_t i = 0; i < inv->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inv->endpoints[i];

		if (ep->state == INVENTORY_GONE)
			continue;
		/* With a truncated owner tag the container is unknown, so it may be this one. */
		if (*container && (!*ep->container_id || strcmp(ep->container_id, container) == 0))
			return true;
		for (size_t k = 0; k < ep->n_ips; k++)
			if (ip_equal(&ep->ips[k].addr, &source.addr))
				return true;
	}

	return false;
}

static int find_stale_firewall_rules(const struct host_conf *host_conf, const struct store *store,
				     json_t *stale, struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *candidates = json_array();
	const struct firewall_scan s = { .host_conf = host_conf,
					 .store = store,
					 .candidates = candidates };
	int r;

	/*
	 * Ignore errors: what iptables cannot list it cannot remove, and the plugins' GC reports
	 * that.
	 */
	for (size_t i = 0; i < store->n_networks; i++)
		if (uses_iptables_backend(
			    json_object_get(store->networks[i].conflist, "plugins"))) {
			(void)iptables_cleanup_each_family(scan_iptables_rules, &s, NULL);
			break;
		}
	r = scan_firewalld_zones(&s, e);
	if (r < 0 || json_array_size(candidates) == 0)
		return r;

	/*
	 * List attachments after rules: an ADD creates the interface first, so a new rule has an
	 * owner.
	 */
	r = inventory_load_attachments(host_conf, store, &inventory, e);
	JSON_EACH(item, candidates)
		if (r == 0 && !is_gc_candidate_in_use(&inventory, item))
			(void)json_array_append(stale, item);

	return r;
}

/*
 * Removes a restored iptables rule or firewalld source.  Return: 1; 0 for another kind; an errno.
 */
static int remove_stale_firewall_rule(const struct host_conf *host_conf, const json_t *item,
				      struct err *e)
{
	const struct gc gc = { .network = json_text(item, "network"),
			       .only_garbage_container_id = json_text(item, "container") };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const char *kind = json_text(item, "kind");
	char helper[PATH_MAX];
	struct err step_error;
	int r;

	if (strcmp(kind, RULE) == 0) {
		r = iptables_run_op(masq_iptables, FIREWALL_GC, &gc, e);
		r = err_keep_first(r, e,
				   iptables_run_op(dnat_iptables, FIREWALL_GC, &gc, &step_error),
				   &step_error);
		r = err_keep_first(r, e,
				   iptables_run_op(forward_policy_iptables, FIREWALL_GC, &gc,
						   &step_error),
				   &step_error);
		return r < 0 ? r : 1;
	}
	if (strcmp(kind, SOURCE) != 0)
		return 0;
	r = plugin_find(host_conf, FIREWALLD_HELPER, helper, e);
	if (r == 0)
		r = subprocess_run((const char *const[]){ helper, "remove", json_text(item, "zone"),
							  json_text(item, "name"), NULL },
				   "", &result, e);
	if (r == 0 && result.status != 0)
		r = err_msg(e, EIO, "firewalld: %.400s", result.stderr_text);

	return r < 0 ? r : 1;
}

/* ---- rules of NetworkPolicies -------------------------------------------------------------- */

/* The inet table comes first: its presence is what others test for. */
static const struct nft_table policy_tables[] = {
	{ .family = NFPROTO_INET, .name = POLICY_TABLE },
	{ .family = NFPROTO_BRIDGE, .name = POLICY_TABLE },
};

/* Whether the NetworkPolicy table is installed.  Return: 1, 0 or a negative errno. */
static int has_network_policy_table(struct err *e)
{
	const struct nft_chain forward = { .table = &policy_tables[0], .name = "forward" };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct nft_chain_state state;
	int r = nl_open(NETLINK_NETFILTER, &nl, e);

	if (r < 0)
		return r;
	return nft_get_chain(nl, &forward, &state, e);
}

bool policy_table_is_wanted(const struct store *store)
{
	for (size_t i = 0; i < store->n_networks; i++)
		if (store->networks[i].conflist &&
		    conflist_find_plugin(store->networks[i].conflist, "policy"))
			return true;

	return false;
}

/* Whether the agent answers.  It has its table before it writes a conflist. */
static bool is_policy_agent_running(void)
{
	AUTO(netd_closep) struct netd *agent = NULL;

	return netd_connect(POLICY_SOCKET, &agent, NULL) == 0;
}

/* A conflist may be in a directory that heddle does not read, as with k3s.  Return: 1, 0, an errno. */
static int has_pods_with_policy(const struct host_conf *host_conf, struct err *e)
{
	AUTO(cache_clear) struct cache c = { 0 };
	int r = cache_load_attachments(host_conf, NULL, NULL, &c, e);

	for (size_t i = 0; r == 0 && i < c.count; i++)
		r = conflist_find_plugin(c.entries[i].add_conflist, "policy") &&
		    cache_entry_check_liveness(&c.entries[i], NULL, NULL) != LIVENESS_DEAD;

	return r;
}

/* Afterwards pods accept all traffic.  Return: 0, also without the tables; or a negative errno. */
static int remove_network_policy_tables(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	int r = nl_open(NETLINK_NETFILTER, &nl, e);

	for (size_t i = ARRAY_SIZE(policy_tables); r == 0 && i-- > 0;) {
		struct nft_batch b;

		nft_begin_batch(&b, nl, 0);
		nft_del_table(&b, &policy_tables[i]);
		r = nft_commit(&b, e);
		if (r == -ENOENT)
			r = 0;
	}

	return r;
}

/* ---- bridges ----------------------------------------------------------------------------- */

#define NETD_ALIAS "heddle overlay " /* of a bridge that netd made for a cluster */

/* ---- finding --------------------------------------------------------------- */

/* Finds heddle's bridges that belong to no network.  Those in use go to @kept. */
static int find_orphaned_bridges(const struct host_conf *host_conf, const struct store *store,
				 json_t *stale, json_t *kept, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	r = link_list_all(nl, &links, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < links.count; i++) {
		bool is_not_orphaned =
			strcmp(links.list[i].kind, "bridge") != 0 ||
			!is_heddle_ifname(links.list[i].name) ||
			strcmp(links.list[i].name, "hb-bridge") == 0 || /* predefined */
			strncmp(links.list[i].alias, NETD_ALIAS, strlen(NETD_ALIAS)) == 0;
		AUTO_FREE char *why = NULL;
		struct bridge_users users;

		for (size_t k = 0; k < store->n_networks && !is_not_orphaned; k++)
			is_not_orphaned = store->networks[k].bridge_or_parent &&
					  strcmp(store->networks[k].bridge_or_parent,
						 links.list[i].name) == 0;
		is_not_orphaned = is_not_orphaned ||
				  draft_is_host_bridge(host_conf, links.list[i].name);
		if (!is_not_orphaned && bridge_is_in_use(&links, &links.list[i], true, &users))
			why = users.n_ports > 0
				      ? xstrdup("its network is gone, but it has ports: containers "
						"still use it")
				      : xasprintf("its network is gone, but the interface %s is "
						  "stacked on it",
						  users.upper_ifname);
		if (!is_not_orphaned)
			(void)json_array_append_new(why ? kept : stale,
						    json_pack("{s:s, s:s, s:s*}", "kind", "bridge",
							      "name", links.list[i].name, "why",
							      why));
	}

	return 0;
}

/* Those without a network and without a route to a container. */
static int find_orphaned_host_access_devices(const struct store *store, json_t *stale,
					     struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	char name[IFNAMSIZ];
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	r = link_list_all(nl, &links, e);
	if (r < 0)
		return r;
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		bool used = !is_host_access_device(link);

		for (size_t k = 0; k < store->n_networks && !used; k++) {
			host_access_format_ifname(store->networks[k].name, name);
			used = strcmp(name, link->name) == 0;
		}
		if (!used && host_access_has_routes(nl, link, NULL) == 0)
			(void)json_array_append_new(stale,
						    json_pack("{s:s, s:s}", "kind", "interface",
							      "name", link->name));
	}

	return 0;
}

int gc_find_stale_host_state(const struct host_conf *host_conf, const struct store *store,
			     json_t *stale, json_t *kept, struct err *e)
{
	AUTO(strlist_clear) struct strlist stale_netns = { 0 };
	int r = 0;

	resolv_file_find_stale(&stale_netns);
	for (size_t i = 0; i < stale_netns.count; i++)
		if (json_array_append_new(stale, json_pack("{s:s, s:s}", "kind", "resolv.conf",
							   "name", stale_netns.items[i])) < 0)
			return err_msg(e, EINVAL, "the path %s is not UTF-8", stale_netns.items[i]);
	if (!policy_table_is_wanted(store) && !is_policy_agent_running())
		r = has_network_policy_table(e);
	if (r > 0) {
		r = has_pods_with_policy(host_conf, e);
		if (r == 0)
			(void)json_array_append_new(stale, json_pack("{s:s, s:s}", "kind", "table",
								     "name", "inet heddle_policy"));
	}
	if (r >= 0)
		r = find_stale_firewall_rules(host_conf, store, stale, e);
	/* A device does not say which network it belongs to. */
	if (store_may_have_unreadable(store, NULL))
		return r < 0 ? r : 0;
	if (r >= 0 && !is_draft_conf_dir(host_conf))
		r = find_orphaned_host_access_devices(store, stale, e);
	if (r < 0)
		return r;
	return find_orphaned_bridges(host_conf, store, stale, kept, e);
}

/* ---- removing -------------------------------------------------------------------- */

/* Deletes @bridge and its rules.  Those then match nothing, so their errors are ignored. */
static int delete_orphaned_bridge(struct nl *nl, const struct link *bridge, struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	const int r = link_del_async(nl, bridge->index, e);

	if (r == 0 && nl_open(NETLINK_NETFILTER, &nft, NULL) == 0) {
		(void)allow_bridge_prune(nft, NULL);
		(void)flush_guard_forget(nft, bridge, NULL);
		(void)icc_chain_remove(bridge->name, NULL);
	}

	return r;
}

int gc_remove_stale_host_state(const struct host_conf *host_conf, json_t *stale, struct err *e)
{
	int first_error = 0;

	for (size_t i = 0; i < json_array_size(stale);) {
		const json_t *item = json_array_get(stale, i);
		const char *name = json_text(item, "name"), *kind = json_text(item, "kind");
		AUTO(nl_closep) struct nl *nl = NULL;
		struct link link;
		struct err step_error;
		struct bridge_users users;
		int in_use = 0;
		int r = remove_stale_firewall_rule(host_conf, item, &step_error);

		if (r == 0 && strcmp(kind, "resolv.conf") == 0) {
			r = resolv_file_remove(name, &step_error);
		} else if (r == 0 && strcmp(kind, "table") == 0) {
			r = remove_network_policy_tables(&step_error);
		} else if (r == 0 && strcmp(kind, "interface") == 0) {
			r = host_access_remove_device(name, &step_error);
		} else if (r == 0) {
			r = nl_open(NETLINK_ROUTE, &nl, &step_error);
			if (r == 0)
				r = link_get(nl, name, &link, &step_error);
			if (r == 0)
				r = in_use =
					bridge_find_users(nl, &link, true, &users, &step_error);
			if (r == 0)
				r = delete_orphaned_bridge(nl, &link, &step_error);
		}
		r = r == -ENODEV ? 0 : r;
		first_error = err_keep_first(first_error, e, r < 0 ? r : 0, &step_error);
		if (r < 0 || in_use > 0)
			(void)json_array_remove(stale, i);
		else
			i++;
	}

	return first_error;
}

/* ---- networks without a file ----------------------------------------------------- */

int gc_removed_cluster_networks(const struct host_conf *host_conf, struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO_JSON json_t *conflists = json_array();
	AUTO_FD int lock = store_lock_for_reading(host_conf, e);
	int r = lock < 0 ? lock : store_load_skip_bridge_subnet(host_conf, &s, e), result;
	struct err why;

	if (r == 0)
		applied_config_remove_stale(host_conf, &s, conflists);
	JSON_EACH(conf, conflists) {
		AUTO(network_clear) struct network net = { 0 };

		if (network_from_conflist(conf, "", &net, NULL) < 0 ||
		    cache_has_network_entries(host_conf, net.name, NULL) != 0 ||
		    !cluster_network_is_gone(host_conf, &net))
			continue;
		result = leftovers_release(host_conf, &net, &why);
		if (result > 0) {
			hook_users_remove_network(host_conf, net.name);
			applied_config_remove(host_conf, net.name);
		} else if (result != -EBUSY) {
			r = err_keep_first(r, e, result, &why);
		}
	}

	return r;
}

/* Removes the lookups and the empty lease directory of @name, unless that network may exist. */
static int remove_network_files(const struct host_conf *host_conf, const struct store *s,
				const char *data_dir, const char *name, struct err *e)
{
	AUTO(gc_resume_cni_adds) struct add_pause pause = ADD_PAUSE_NONE;
	AUTO(attach_record_keys_clear) struct attach_record_keys adds = { 0 };
	AUTO_FREE char *index = xasprintf("%s/%s/" LEASE_INDEX_NAME, data_dir, name);
	AUTO_FREE char *lookups = xasprintf("%s/%s", lookup_log_dir(), name);
	const bool has_index = access(index, F_OK) == 0; /* only heddle's host-local writes one */
	int r;

	if ((!has_index && access(lookups, F_OK) < 0) || network_check_name(name, NULL) < 0 ||
	    store_network_by_name(s, name) || store_may_have_unreadable(s, name) ||
	    cache_has_network_entries(host_conf, name, NULL) != 0)
		return 0;
	/* A runtime with another config directory may still use the network. */
	r = gc_pause_cni_adds(host_conf, &pause, e);
	attach_record_list(name, &adds);
	if (r < 0 || adds.count > 0)
		return r;
	leftovers_remove_lookups(name);

	return has_index ? leftovers_remove_lease_dir(data_dir, name, e) : 0;
}

int gc_files_of_absent_networks(const struct host_conf *host_conf, const struct store *s,
				struct err *e)
{
	AUTO_FREE char *data_dir = store_get_lease_dir(host_conf);
	const char *const paths[] = { data_dir, lookup_log_dir() };
	int r = 0;

	for (size_t i = 0; i < ARRAY_SIZE(paths) && !is_draft_conf_dir(host_conf); i++) {
		AUTO_DIR DIR *dir = opendir(paths[i]);

		for (const struct dirent *d; r == 0 && dir && (d = readdir(dir));)
			r = remove_network_files(host_conf, s, data_dir, d->d_name, e);
	}

	return r;
}
