/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * adopt-endpoint - take over containers that netd attached and that run through the upgrade; see
 * adopt.h
 *
 * Needed for:	releases 2.0.0-1 to 2.0.0-3
 * Until:	their containers have stopped, at the latest with a reboot
 *
 * Their interfaces and nftables elements keep netd's owner tags, made from Docker's network ID, the
 * endpoint's ID and the interface name "docker".  Each gets a cached result under these names,
 * which the plugins use to check, repair and remove it.  These results have their own directory
 * (ADOPTED_CACHE_DIR), as no stored network has such a name.
 */
#include <errno.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/plugin-chain.h"
#include "host/attachments/reconcile.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-network.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "drivers/docker/compat/adopt.h"
#include "drivers/docker/driver.h"

#define OWNER_IFNAME "docker"

static struct host_conf get_adopted_cache_paths(const struct driver *d)
{
	struct host_conf host_conf = *d->host_conf;

	host_conf.cache_dir = ADOPTED_CACHE_DIR;

	return host_conf;
}

/* ---- the cached result ------------------------------------------------------- */

struct mac_search {
	const char *mac;
	char ifname[IFNAMSIZ];
};

static int match_link_by_mac(const struct link *link, void *data)
{
	struct mac_search *search = data;
	char mac[MAC_STRLEN];

	if (strcmp(mac_str(link->mac, mac), search->mac) == 0)
		snprintf(search->ifname, sizeof(search->ifname), "%s", link->name);

	return 0;
}

/* Return: [{"address", "gateway"}], the format of both a CNI result and the static IPAM plugin. */
static json_t *format_cni_ips(const struct network *net, const struct docker_endpoint *record,
			      json_t *interface)
{
	const struct ip_net *const addresses[] = { &record->ipv4, &record->ipv6 };
	json_t *ips = json_array();

	for (size_t i = 0; i < ARRAY_SIZE(addresses); i++) {
		const struct ip_net *ip = addresses[i];
		const struct network_subnet *subnet;
		json_t *item;

		if (!ip_is_set(&ip->addr))
			continue;
		subnet = network_find_subnet(net, &ip->addr);
		if (!subnet)
			continue;
		item = json_pack("{s:o, s:O*}", "address", ip_net_json(ip), "interface", interface);
		ip_json_set(item, "gateway", &subnet->gateway);
		json_array_append_new(ips, item);
	}

	return ips;
}

/* The network's conflist without what netd did not set up: leases, DNS names and routes. */
static json_t *format_adopted_conflist(const struct network *net,
				       const struct docker_endpoint *record)
{
	json_t *plugin =
		json_deep_copy(json_array_get(json_object_get(net->conflist, "plugins"), 0));

	json_object_del(plugin, "names");
	json_object_del(plugin, "dnsname");
	json_object_del(plugin, "linkLocal");
	if (json_object_get(plugin, "ipam"))
		json_object_set_new(plugin, "ipam",
				    json_pack("{s:s, s:o}", "type", "static", "addresses",
					      format_cni_ips(net, record, NULL)));

	return json_pack("{s:s, s:s, s:[o]}", "cniVersion", "1.0.0", "name",
			 record->docker_network_id, "plugins", plugin);
}

static json_t *format_adopted_cni_result(const struct network *net,
					 const struct docker_endpoint *record,
					 const struct owner *owner, const char *container_ifname)
{
	AUTO_JSON json_t *index = json_integer(2);

	return json_pack("{s:s, s:[{s:s}, {s:s}, {s:s, s:s, s:s}], s:o}", "cniVersion", "1.0.0",
			 "interfaces", "name", net->bridge_or_parent, "name", owner->host_ifname,
			 "name", container_ifname, "mac", record->mac, "sandbox",
			 record->netd_attachment.netns, "ips", format_cni_ips(net, record, index));
}

/* @ports: netd's record of the ports that it published, or NULL */
static int cache_adopted_cni_result(const struct driver *d, const struct network *net,
				    const struct docker_endpoint *record, const json_t *ports,
				    const struct owner *owner, struct err *e)
{
	const struct host_conf host_conf = get_adopted_cache_paths(d);
	const char *id = record->id, *name = record->netd_attachment.name;
	const char *sandbox = record->netd_attachment.netns;
	struct mac_search inside = { .mac = record->mac };
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };
	AUTO_FD int netns = netns_open(sandbox, e);
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(reconcile_report_clear) struct reconcile_report report = { 0 };
	int r = netns;

	if (r < 0)
		return r;
	r = netns_nl_open(netns, NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = link_each(nl, match_link_by_mac, &inside, e);
	if (r < 0)
		return r;
	if (!*inside.ifname)
		return err_msg(e, ENODEV, "its container has no interface with the MAC address %s",
			       inside.mac);
	entry = (struct cache_entry){
		.network = xstrdup(record->docker_network_id),
		.container_id = xstrdup(id),
		.ifname = xstrdup(OWNER_IFNAME),
		.netns_path = xstrdup(sandbox),
		.add_conflist = format_adopted_conflist(net, record),
		.capability_args =
			json_pack("{s:O*}", "portMappings", json_object_get(ports, "ports")),
		.result = format_adopted_cni_result(net, record, owner, inside.ifname),
		.heddle_metadata = cache_make_metadata(*name ? name : id, netns, e),
	};
	if (!entry.heddle_metadata)
		return -EIO;
	json_object_set_new(entry.heddle_metadata, "inside", json_string(inside.ifname));

	r = cache_write_attachment(&host_conf, &entry, e);
	if (r < 0)
		return r;
	/* Add what the earlier release did not set up, as the upgrade does for other containers. */
	reconcile_report_init(&report, REPAIR_ALL);
	r = reconcile_container(&host_conf, id, &report, e);
	reconcile_print_report_rows(stderr, "cannot repair", report.failed);

	return r < 0 ? r : 0;
}

/* ---- the driver's record -------------------------------------------------------- */

/*
 * @netd_records, @snapshot: as for adopt_endpoint(); the record borrows from them.  `heddle
 * ps` takes the container's ID and name from it.
 */
static struct docker_endpoint *convert_netd_record(const struct network *net, const char *id,
						   const json_t *netd_records,
						   const struct dockerd_snapshot *snapshot)
{
	const json_t *old = json_object_get(json_object_get(netd_records, "endpoints"), id);
	const json_t *network = json_object_get(json_object_get(netd_records, "networks"),
						json_text(old, "network"));
	const bool has_gateway = json_is_true(json_object_get(old, "portless")) ||
				 json_is_true(json_object_get(network, "ports"));
	struct docker_endpoint *record = docker_endpoint_new();
	const struct engine_network_member *member = engine_network_find_member(
		engine_network_list_find(snapshot->networks, json_text(old, "network")), id);

	record->id = id;
	record->docker_network_id = json_text(old, "network");
	record->network = net->name;
	record->mac = json_text(old, "mac");
	(void)ip_net_parse(json_text(old, "ipv4"), &record->ipv4);
	(void)ip_net_parse(json_text(old, "ipv6"), &record->ipv6);
	record->gateway_state = has_gateway ? DOCKER_GATEWAY_RETURNED : DOCKER_GATEWAY_WITHHELD;
	record->is_on_cluster_network = net->scope == NETWORK_SWARM;
	record->is_adopted_from_netd = true;
	if (member) {
		record->netd_attachment.container_id = member->container_id;
		record->netd_attachment.name = member->name;
		record->netd_attachment.netns = json_text(snapshot->sandbox_keys, id);
	}

	return record;
}

static bool is_endpoint_adopted(const struct driver *d, const struct docker_endpoint *record)
{
	const struct host_conf host_conf = get_adopted_cache_paths(d);
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *saved = docker_endpoint_load(record->id);
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };

	return saved && *saved->netd_attachment.name &&
	       cache_load_attachment(&host_conf, record->docker_network_id, record->id,
				     OWNER_IFNAME, &entry, NULL) > 0;
}

int adopt_endpoint(const struct driver *d, const struct network *net, const char *id,
		   const json_t *netd_records, const struct dockerd_snapshot *snapshot,
		   struct err *e)
{
	const json_t *ports = json_object_get(netd_records, "ports");
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = convert_netd_record(net, id, netd_records, snapshot);
	AUTO_FD int lock = cache_lock_container(d->host_conf, id, e); /* excludes its Leave */
	struct err why = { 0 };
	struct owner owner;
	int r = lock;

	owner_init_attachment_tags(&owner, record->docker_network_id, id, OWNER_IFNAME);
	if (r < 0 || if_nametoindex(owner.host_ifname) == 0 || is_endpoint_adopted(d, record))
		return r < 0 ? r : 0;
	r = docker_endpoint_save(record, e);
	/* Addresses on a cluster network are still allocated in netd, and need no reservation. */
	if (!record->is_on_cluster_network)
		r = err_keep_first(r, e, driver_reserve_addresses(net, record, &why), &why);
	/*
	 * A netd that has not been restarted yet reports no ports.  A later pass completes the
	 * endpoint.
	 */
	if (ports && *record->netd_attachment.netns)
		r = err_keep_first(r, e,
				   cache_adopted_cni_result(d, net, record,
							    json_object_get(ports, id), &owner,
							    &why),
				   &why);

	return r;
}

int adopt_detach_endpoint(const struct driver *d, const struct docker_endpoint *record,
			  struct err *e)
{
	const struct host_conf host_conf = get_adopted_cache_paths(d);
	const char *id = record->docker_network_id;
	/* For an endpoint without a cached result. */
	AUTO_JSON json_t *conf = json_pack("{s:s, s:s, s:[{s:s, s:{}, s:{}}]}", "cniVersion",
					   "1.0.0", "name", id, "plugins", "type",
					   record->is_on_cluster_network ? "overlay" : "bridge",
					   "portmap", "firewall");
	const struct network old = { .name = (char *)(uintptr_t)id, .conflist = conf };
	const struct chain_attachment a = { .network = id,
					    .container_id = record->id,
					    .ifname = OWNER_IFNAME,
					    .del_continues_on_error = true };
	/* excludes a repair */
	AUTO_FD int lock = cache_lock_container(&host_conf, a.container_id, e);

	if (lock < 0)
		return lock;
	return plugin_chain_run_del(&host_conf, &old, &a, e);
}
