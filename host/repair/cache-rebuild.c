/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cache-rebuild - see cache-rebuild.h */
#include "host/repair/cache-rebuild.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/container-find.h"
#include "host/networks/bridge.h"
#include "host/networks/store.h"
#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/port-mapping.h"
#include "lib/cni/result.h"
#include "lib/docker/endpoint-record.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/names/zone-file.h"
#include "lib/network/conflist.h"

/* Whether @id starts with CNI_USER_ID. */
static bool is_rootless_container_id(const char *id)
{
	const size_t n = *id == 'u' ? strspn(id + 1, "0123456789") : 0;

	return n > 0 && id[n + 1] == '_';
}

/*
 * With a fresh lease the ADD may still be running.  A slower ADD just overwrites the rebuilt
 * result.  A rootless container's result has its user's ports and restrictions, which only
 * heddle-users knows; a rebuilt one would be root's, and would lock the user out.  A result
 * makes repair attach its namespace, so it needs more evidence than a tag that anyone can write.
 */
bool cache_rebuild_is_needed(const struct inventory_endpoint *ep)
{
	return ep->has_owner_tagged_link && !ep->cache_entry && !ep->has_lease_under_10s &&
	       *ep->container_id && *ep->ifname && ep->is_netns_verified &&
	       !is_rootless_container_id(ep->container_id);
}

bool cache_rebuild_is_behind_multus(const struct attachment_inventory *inv,
				    const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < inv->cache.count; i++) {
		const struct cache_entry *entry = &inv->cache.entries[i];

		if (strcmp(entry->container_id, ep->container_id) == 0 &&
		    (conflist_find_plugin(entry->add_conflist, "multus") ||
		     conflist_find_plugin(entry->add_conflist, "multus-shim")))
			return true;
	}

	return false;
}

/* ---- what the kernel does not have ---------------------------------------------------- */

/* The records of one attachment that are kept in /run.  All members are borrowed. */
struct surviving_records {
	const struct docker_endpoint *docker_record; /* NULL: it is not Docker's endpoint */
	const struct zone_entry *zone_entry;	     /* NULL: it has no DNS names */
	const char *netns;			     /* the path of its namespace */
};

/* Return: owned by the caller; NULL if @ep is not an endpoint of a Docker container. */
static struct docker_endpoint *load_docker_record(const struct inventory_endpoint *ep)
{
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = docker_endpoint_load(ep->container_id);

	if (record && *record->sandbox_key && strcmp(record->ifname_at_add, ep->ifname) == 0)
		return MOVE_PTR(record);
	return NULL;
}

/* @zone: the zone that was read last; replaced if @ep is on another network */
static const struct zone_entry *find_dns_names(const struct inventory_endpoint *ep,
					       struct dns_zone *zone)
{
	const struct zone_entry *entry;

	if (!zone->name || strcmp(zone->name, ep->network) != 0) {
		zone_clear(zone);
		if (zone_read(zone_dir(), ep->network, zone, NULL) < 0)
			return NULL;
	}
	for (size_t i = 0; i < ep->n_ips; i++)
		for (size_t cursor = 0;
		     (entry = zone_find_entry(zone, NAMES_IP, &ep->ips[i].addr, &cursor));)
			if (entry->owner_tag_key &&
			    strncmp(entry->owner_tag_key, ep->owner_tag_key, OWNER_KEY_LEN) == 0 &&
			    entry->names[0])
				return entry;

	return NULL;
}

/* ---- the result --------------------------------------------------------------------- */

/* Adds the host interface @name to the result, if it exists. */
static void add_host_interface_to_result(struct cni_result *res, struct nl *host_nl,
					 const char *name)
{
	char mac[MAC_STRLEN];
	struct link link;

	if (name && link_get(host_nl, name, &link, NULL) == 0)
		(void)cni_result_add_iface(res, name, mac_str(link.mac, mac), NULL);
}

/*
 * Returns the name of the attachment's bridge or parent, in @net or @buf; NULL: it has none.  An
 * overlay's conflist may leave the bridge to netd, so the veth's master counts too.
 */
static const char *find_bridge_name(const struct network *net, struct nl *host_nl,
				    const struct owner *owner, struct link *buf)
{
	struct link veth;

	if (net->bridge_or_parent && link_get(host_nl, net->bridge_or_parent, buf, NULL) == 0)
		return net->bridge_or_parent;
	if (link_get(host_nl, owner->host_ifname, &veth, NULL) < 0 || veth.master <= 0 ||
	    link_get_by_index(host_nl, veth.master, buf, NULL) < 0 ||
	    strcmp(buf->kind, "bridge") != 0)
		return NULL;

	return buf->name;
}

/*
 * The gateway that the config names; else the next hop of a route; else the first address of the subnet,
 * if the host has that.  Unset: there is none.
 */
static struct ip_addr find_gateway(const struct ip_net *address, const struct network *net,
				   struct nl *host_nl, const struct owner *owner,
				   const struct route_list *routes)
{
	const struct network_subnet *subnet = network_find_subnet(net, &address->addr);
	const char *const ifnames[] = { net->bridge_or_parent, owner->host_ifname };
	const struct ip_addr first_host = ip_net_first_host(address);

	if (subnet && ip_is_set(&subnet->gateway))
		return subnet->gateway;
	for (size_t i = 0; i < routes->count; i++)
		if (ip_is_set(&routes->list[i].gw) && ip_net_contains(address, &routes->list[i].gw))
			return routes->list[i].gw;
	for (size_t i = 0; i < ARRAY_SIZE(ifnames); i++) {
		AUTO(addr_list_clear) struct addr_list all = { 0 };
		struct link link;

		if (!ifnames[i] || link_get(host_nl, ifnames[i], &link, NULL) < 0 ||
		    addr_list_all(host_nl, link.index, &all, NULL) < 0)
			continue;
		for (size_t k = 0; k < all.count; k++)
			if (ip_equal(&all.list[k].net.addr, &first_host))
				return first_host;
	}

	return (struct ip_addr){ 0 };
}

/* Whether @route is the one that the Docker driver adds for heddle-names. */
static bool is_dns_route(const struct route *route)
{
	struct ip_addr server;

	(void)ip_parse(route->dst.addr.family == AF_INET ? NAMES_ADDRESS : NAMES_ADDRESS6, &server);

	return route->dst.len >= 24 && ip_net_contains(&route->dst, &server);
}

static int read_cni_result_from_kernel(const struct inventory_endpoint *ep,
				       const struct surviving_records *records,
				       const struct network *net, int netns, struct cni_result *res,
				       struct err *e)
{
	const char *ifname = inventory_get_ifname(ep);
	AUTO(nl_closep) struct nl *host_nl = NULL;
	AUTO(nl_closep) struct nl *container_nl = NULL;
	AUTO(route_list_clear) struct route_list routes = { 0 };
	char gateway[IFNAMSIZ];
	struct owner owner;
	struct link link, bridge;
	int r, iface_index;

	owner_init_attachment_tags(&owner, ep->network, ep->container_id, ep->ifname);
	r = nl_open(NETLINK_ROUTE, &host_nl, e);
	if (r < 0)
		return r;
	r = netns_nl_open(netns, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	r = link_get(container_nl, ifname, &link, e);
	if (r < 0)
		return r;
	add_host_interface_to_result(res, host_nl, find_bridge_name(net, host_nl, &owner, &bridge));
	add_host_interface_to_result(res, host_nl, owner.host_ifname);
	iface_index = cni_result_add_iface(res, ifname, ep->mac, records->netns);
	if (network_get_vlan_id(net) > 0)
		add_host_interface_to_result(res, host_nl, network_gateway_ifname(net, gateway));
	r = route_list_all(container_nl, 0, &routes, e);
	for (size_t i = 0; i < ep->n_ips; i++) {
		const struct cni_ip ip = {
			.iface_index = iface_index,
			.address = ep->ips[i],
			.gateway = find_gateway(&ep->ips[i], net, host_nl, &owner, &routes),
		};

		cni_result_add_ip(res, &ip);
	}
	/*
	 * Skip connected routes, which the kernel creates.  The default route of a Docker container
	 * moves between its networks, so it is in no result.
	 */
	for (size_t i = 0; i < routes.count; i++)
		if (routes.list[i].ifindex == link.index && ip_is_set(&routes.list[i].gw) &&
		    routes.list[i].table == RT_TABLE_MAIN &&
		    (!records->docker_record || is_dns_route(&routes.list[i])))
			cni_result_add_route(res, &(struct cni_route){ .dst = routes.list[i].dst,
								       .gw = routes.list[i].gw,
								       .scope = -1 });

	return r;
}

/* ---- the entry ------------------------------------------------------------------------ */

/* Whether portmap has published the ports as a pod's.  The CNI_ARGS that told it are lost. */
static bool has_pod_ports(const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < ep->nft_elements.count; i++) {
		const struct nft_set *set = ep->nft_elements.list[i].set;

		if (set == &ruleset_pod_port4 || set == &ruleset_pod_port6 ||
		    set == &ruleset_pod_hostport4 || set == &ruleset_pod_hostport6)
			return true;
	}

	return false;
}

/* Return: the name of the chain, borrowed from @ep; or NULL. */
static const char *find_host_only_conditions(const struct inventory_endpoint *ep, uint8_t family)
{
	for (size_t i = 0; i < ep->nft_elements.count; i++) {
		const struct owned_element *element = &ep->nft_elements.list[i];
		const bool is6 = element->set == &ruleset_port_conditions6 ||
				 element->set == &ruleset_hostport_conditions6;

		if (element->set->data[0] == NFT_TYPE_GOTO && is6 == (family == AF_INET6) &&
		    port_conditions_is_host_only_chain((const char *)element->data.bytes))
			return (const char *)element->data.bytes;
	}

	return NULL;
}

/* Return: the "portMappings" of @ep, owned by the caller. */
static json_t *make_port_mappings(const struct inventory_endpoint *ep, const struct network *net,
				  bool ports_reserved_by_dockerd)
{
	const bool has_default_host_ip =
		*json_text(conflist_find_plugin(net->conflist, "portmap"), "hostIP");
	const bool is_pod = has_pod_ports(ep);
	const char *host_only4 = find_host_only_conditions(ep, AF_INET);
	const char *host_only6 = find_host_only_conditions(ep, AF_INET6);
	json_t *mappings = json_array();
	size_t n_ports;
	AUTO_FREE struct port_mapping *ports = port_mapping_list_from_json(ep->ports, &n_ports);

	for (struct port_mapping *port = ports; port < ports + n_ports; port++) {
		port->reserved_by_engine |= ports_reserved_by_dockerd;
		port->is_pod_port |= is_pod;
		port->obeys_input_rules |= host_only4 != NULL;
		port->ipv6_obeys_input_rules |= host_only6 && !host_only4;
		port->list_only_restricts |= port_conditions_chain_marks_clients(host_only4 ?: host_only6 ?: "");
		/* Without an address, the port would move from all addresses to the network's default. */
		if (has_default_host_ip && !ip_is_set(&port->host_ip)) {
			port->host_ip.family = AF_INET;
			(void)json_array_append_new(mappings, port_mapping_to_json(port));
			port->host_ip.family = AF_INET6;
		}
		(void)json_array_append_new(mappings, port_mapping_to_json(port));
	}

	return mappings;
}

/* A repair registers the cached aliases again, so without them it would remove the DNS names. */
static json_t *make_capability_args(const struct inventory_endpoint *ep, const struct network *net,
				    const struct zone_entry *names, bool ports_reserved_by_dockerd)
{
	json_t *args = json_object();

	if (ep->ports)
		json_object_set_new(args, "portMappings",
				    make_port_mappings(ep, net, ports_reserved_by_dockerd));
	if (names) {
		json_t *aliases = json_array();

		for (const char **name = names->names; *name; name++)
			(void)json_array_append_new(aliases, json_string(*name));
		json_object_set_new(args, "aliases", json_pack("{s:o}", ep->network, aliases));
	}

	return args;
}

/* Adds the name of the interface in the container, if that differs from the name that ADD had. */
static void add_renamed_ifname(json_t *metadata, const struct inventory_endpoint *ep)
{
	if (strcmp(inventory_get_ifname(ep), ep->ifname) != 0)
		json_object_set_new(metadata, "inside", json_string(inventory_get_ifname(ep)));
}

/*
 * Adds what heddle-docker stores in its results.  On a network without DNS, the container's ID and
 * name are missing until heddle-docker next inspects it.
 */
static void add_docker_metadata(struct cache_entry *entry, const struct inventory_endpoint *ep,
				const struct surviving_records *records)
{
	const struct zone_entry *names = records->zone_entry;
	json_t *metadata = entry->heddle_metadata;

	json_object_set_new(metadata, "engine", json_true());
	json_object_set_new(metadata, "container", json_string(names ? names->container_id : ""));
	if (names)
		json_object_set_new(metadata, "name", json_string(names->names[0]));
	if (ep->ports && records->docker_record->port_allocator == DOCKER_PORTS_BY_DOCKERD)
		cache_entry_set_ports_reserved(entry);
}

/*
 * Return: 1 with the entry; 0 if the container is busy, detached or cached by now; a negative
 * errno.
 */
static int rebuild_cache_entry(const struct host_conf *host_conf,
			       const struct inventory_endpoint *ep, const struct network *net,
			       struct dns_zone *zone, bool dry_run, struct cache_entry *ret,
			       struct err *e)
{
	AUTO(docker_endpoint_freep) struct docker_endpoint *docker = load_docker_record(ep);
	const struct surviving_records records = {
		.docker_record = docker,
		.zone_entry = find_dns_names(ep, zone),
		.netns = docker ? docker->sandbox_key : ep->netns_path,
	};
	AUTO(cni_result_clear) struct cni_result res = { 0 };
	AUTO(cache_entry_clear) struct cache_entry existing = { 0 };
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };
	AUTO_FD int lock = -1, netns = -1;
	int r;

	if (!dry_run) {
		r = cache_try_lock_container(host_conf, &lock, ep->container_id, e);
		if (r <= 0)
			return r;
	}
	r = cache_load_attachment(host_conf, ep->network, ep->container_id, ep->ifname, &existing,
				  e);
	if (r != 0)
		return r < 0 ? r : 0;
	netns = netns_open(records.netns, e);
	if (netns < 0)
		r = netns;
	else
		r = read_cni_result_from_kernel(ep, &records, net, netns, &res, e);
	if (r == 0)
		r = cni_result_to_json(&res, CNI_1_0_0, &entry.result, e);
	if (r < 0)
		return r == -ENOENT || r == -ENODEV ? 0 : r;

	entry.heddle_metadata = cache_make_metadata(ep->display_name, netns, e);
	if (!entry.heddle_metadata)
		return -EINVAL;
	json_object_set_new(entry.heddle_metadata, "attached", json_integer(0)); /* not known */
	add_renamed_ifname(entry.heddle_metadata, ep);
	if (docker)
		add_docker_metadata(&entry, ep, &records);
	entry.network = xstrdup(ep->network);
	entry.container_id = xstrdup(ep->container_id);
	entry.ifname = xstrdup(ep->ifname);
	entry.netns_path = xstrdup(records.netns);
	entry.add_conflist = json_incref(net->conflist);
	entry.capability_args =
		make_capability_args(ep, net, records.zone_entry,
				     docker && docker->port_allocator == DOCKER_PORTS_BY_DOCKERD);
	if (!dry_run) {
		r = cache_write_attachment(host_conf, &entry, e);
		if (r < 0)
			return r;
	}
	*ret = entry;
	memset(&entry, 0, sizeof(entry));

	return 1;
}

/* Whether a rebuilt entry is of an attachment that was detached since, and maybe attached again. */
static bool is_rebuilt_result_obsolete(const struct cache_entry *entry)
{
	struct liveness l;

	return cache_entry_is_rebuilt(entry) &&
	       cache_entry_check_liveness(entry, NULL, &l) != LIVENESS_UNKNOWN &&
	       (l.netns_state == LIVENESS_NETNS_OTHER || l.has_tagged_interface) &&
	       l.netns_state != LIVENESS_NETNS_SAME && l.netns_state != LIVENESS_NETNS_UNPROVEN;
}

/* A runtime that keeps no results does not remove the one that was written for it. */
static int remove_obsolete_rebuilt_results(const struct host_conf *host_conf, struct err *e)
{
	AUTO(cache_clear) struct cache all = { 0 };
	int r = cache_load_attachments(host_conf, NULL, NULL, &all, e);

	for (size_t i = 0; i < all.count && r >= 0; i++) {
		const struct cache_entry *entry = &all.entries[i];
		AUTO(cache_entry_clear) struct cache_entry current = { 0 };
		AUTO_FD int lock = -1;

		if (!is_rebuilt_result_obsolete(entry))
			continue;
		r = cache_try_lock_container(host_conf, &lock, entry->container_id, e);
		if (r <= 0)
			continue;
		r = cache_load_attachment(host_conf, entry->network, entry->container_id,
					  entry->ifname, &current, e);
		if (r > 0 && is_rebuilt_result_obsolete(&current))
			r = cache_remove_attachment(host_conf, &current, e);
	}

	return r < 0 ? r : 0;
}

int cache_rebuild_results(const struct host_conf *host_conf, bool dry_run, struct cache *ret,
			  struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	AUTO(cache_clear) struct cache rebuilt = { 0 };
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	int r;

	if (!dry_run) {
		r = remove_obsolete_rebuilt_results(host_conf, e);
		if (r < 0)
			return r;
	}
	r = store_load(host_conf, NULL, &s, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &s, &inv, e);
	if (r < 0)
		return r;
	rebuilt.entries = xcalloc(inv.n_endpoints + 1, sizeof(*rebuilt.entries));
	for (size_t i = 0; i < inv.n_endpoints && r >= 0; i++) {
		const struct network *net = NULL;

		if (!cache_rebuild_is_needed(inv.endpoints[i]) ||
		    store_find_network(&s, inv.endpoints[i]->network, &net, NULL) < 0 ||
		    !net->conflist)
			continue;
		/* CRI-O would find the result, and detach the pod when it next starts. */
		if (!json_flag(net->conflist, "disableGC") &&
		    cache_rebuild_is_behind_multus(&inv, inv.endpoints[i]))
			continue;
		r = rebuild_cache_entry(host_conf, inv.endpoints[i], net, &zone, dry_run,
					&rebuilt.entries[rebuilt.count], e);
		rebuilt.count += r > 0;
	}
	if (r < 0)
		return r;
	*ret = rebuilt;
	memset(&rebuilt, 0, sizeof(rebuilt));

	return 0;
}

/* ---- containers that the cache does not have ------------------------------------------------ */

/* Returns cache entries for the attachments without a cached result; owned by the caller. */
static struct cache list_uncached_attachments(struct attachment_inventory *inv, const char *ref)
{
	struct cache uncached = { .entries = xcalloc(inv->n_endpoints + 1,
						     sizeof(*uncached.entries)) };

	for (size_t i = 0; i < inv->n_endpoints; i++) {
		struct inventory_endpoint *ep = inv->endpoints[i];

		/* A full ID on the command line can complete a truncated owner tag. */
		if (*ep->container_id == '\0' &&
		    strncmp(ref, ep->display_name, strlen(ep->display_name)) == 0)
			inventory_expand_truncated_names(ep, ep->network, ref, ep->ifname);
		if (ep->cache_entry || ep->state == INVENTORY_RESERVED)
			continue;
		uncached.entries[uncached.count] = (struct cache_entry){
			.network = xstrdup(ep->network),
			.container_id = xstrdup(ep->container_id),
			.ifname = xstrdup(ep->ifname),
			.netns_path = xstrdup(ep->netns_path),
			.heddle_metadata = json_pack("{s:s, s:s*}", "name", ep->display_name,
						     "container", ep->engine_container_id),
		};
		add_renamed_ifname(uncached.entries[uncached.count++].heddle_metadata, ep);
	}

	return uncached;
}

static bool has_attachment_on(const struct cache *c, const char *network)
{
	for (size_t i = 0; i < c->count; i++)
		if (!network || strcmp(c->entries[i].network, network) == 0)
			return true;

	return false;
}

int container_find_with_uncached(const struct host_conf *host_conf, const struct store *store,
				 const struct container_query *query, const char *network,
				 struct found_container *ret, struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	AUTO(cache_clear) struct cache uncached = { 0 };
	struct container_query wider = *query;
	const int cached_result = container_find(host_conf, query, ret, e);
	struct err why = { 0 };
	int r;

	if ((cached_result < 0 && cached_result != -ENOENT) ||
	    (cached_result == 0 && has_attachment_on(&ret->attachments, network)))
		return cached_result;
	r = inventory_load_attachments(host_conf, store, &inv, &why);
	if (r < 0)
		return err_keep_first(0, e, r, &why);
	uncached = list_uncached_attachments(&inv, query->ref);
	if (uncached.count == 0)
		return cached_result;
	found_container_clear(ret);
	wider.uncached_attachments = &uncached;
	r = container_find(host_conf, &wider, ret, e);
	for (size_t i = 0; r == 0 && i < ret->attachments.count; i++)
		if (*ret->attachments.entries[i].container_id == '\0') {
			r = err_msg(e, ENOENT,
				    "container %s is attached to %s, but only a prefix of its ID "
				    "is recorded",
				    query->ref, ret->attachments.entries[i].network);
			r = err_advise(e, r, ": ", "give the full ID");
		}

	return r;
}
