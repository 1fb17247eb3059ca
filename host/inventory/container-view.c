/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-view - see container-view.h */
#include "host/inventory/container-view.h"

#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/attachments/external-dns.h"
#include "host/attachments/published-ports.h"
#include "host/engines/engine.h"
#include "host/inventory/inventory.h"
#include "host/networks/foreign-bridge.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/port-mapping.h"
#include "lib/base/text.h"
#include "lib/docker/engine-container.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define PORTS_NAMED 16

static const uint8_t families[VIEW_FAMILIES] = { [VIEW_IPV4] = AF_INET, [VIEW_IPV6] = AF_INET6 };

struct ip_addr view_get_outside_ip(uint8_t family)
{
	if (family == AF_INET)
		return (struct ip_addr){ .family = AF_INET, .bytes = { 198, 51, 100, 9 } };

	return (struct ip_addr){ .family = AF_INET6,
				 .bytes = { 0x20, 0x01, 0x0d, 0xb8, 0xff, 0xff, [15] = 9 } };
}

/* ---- heddle's attachments -------------------------------------------------- */

/* @list: the value of the option; NULL if it is not set */
static enum view_access get_list_access(const char *list, enum allow_direction direction)
{
	AUTO(allow_list_clear) struct allow_list parsed = { 0 };

	if (!list || allow_list_parse(list, direction, &parsed, NULL) < 0 ||
	    !parsed.restricts_traffic)
		return VIEW_OPEN;

	return parsed.count > 0 ? VIEW_LISTED : VIEW_CLOSED;
}

static void set_internal(struct view_attachment *a, bool is_internal)
{
	a->is_internal = is_internal;
	a->egress = a->ingress = is_internal ? VIEW_CLOSED : VIEW_OPEN;
}

struct view_network_access view_get_network_access(const struct network *net)
{
	struct view_network_access access = { .egress = VIEW_OPEN, .ingress = VIEW_OPEN };
	struct driver_options o;
	const bool has_options = driver_options_parse(net, &o, NULL) == 0;

	access.masquerades = has_options && o.masquerade && !network_is_macvlan(net);
	if (net->internal && !foreign_bridge_has_router(net)) {
		access.egress = access.ingress = VIEW_CLOSED;
	} else if (has_options && !o.allow_lists_audit_only) {
		access.egress = get_list_access(o.egress_allow_list, ALLOW_EGRESS);
		access.ingress = get_list_access(o.ingress_allow_list, ALLOW_INGRESS);
	}
	/* A list that was written into the conflist by hand. */
	if (access.egress == VIEW_OPEN &&
	    conflist_get_firewall(net->conflist).egress.drops_unlisted)
		access.egress = VIEW_LISTED;

	return access;
}

static void apply_network_settings(struct view_attachment *a, const struct network *net)
{
	const struct view_network_access access = view_get_network_access(net);

	a->is_internal = net->internal;
	a->egress = access.egress;
	a->ingress = access.ingress;
	a->masquerades = access.masquerades;
}

void container_view_set_network(struct container_view *view, const struct network *net)
{
	for (struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++)
		if (a->endpoint && strcmp(a->network, net->name) == 0)
			apply_network_settings(a, net);
}

/* Engines give the ports to each network.  All but one get standby elements, in another map. */
static bool carries_ports(const struct inventory_endpoint *ep)
{
	bool is_standby = false;

	for (size_t i = 0; i < ep->nft_elements.count; i++) {
		const struct nft_set *set = ep->nft_elements.list[i].set;

		if (set == &ruleset_port4 || set == &ruleset_port6 || set == &ruleset_hostport4 ||
		    set == &ruleset_hostport6)
			return true;
		is_standby |= set == &ruleset_standby_port4 || set == &ruleset_standby_port6;
	}

	return !is_standby;
}

static bool has_ipv4_port(const struct inventory_endpoint *ep)
{
	if (ep->cache_entry && cache_entry_owner_uid(ep->cache_entry) != 0)
		return true; /* by DNAT or by the user's proxy */
	for (size_t i = 0; i < ep->nft_elements.count; i++)
		if (ep->nft_elements.list[i].set == &ruleset_port4 ||
		    ep->nft_elements.list[i].set == &ruleset_hostport4)
			return true;

	return false;
}

/*
 * The host reaches even a closed network, so a port at a loopback address stays.  An IPv6-only network
 * is given the ports at IPv4 addresses too, but does not publish them.
 */
static json_t *format_outside_ports(const struct inventory_endpoint *ep)
{
	const json_t *portmap =
		ep->cache_entry ? conflist_find_plugin(ep->cache_entry->add_conflist, "portmap")
				: NULL;
	AUTO_JSON json_t *outside = json_array();
	struct ip_addr default_ip = { 0 };

	(void)ip_parse(json_text(portmap, "hostIP"), &default_ip);
	JSON_EACH(item, carries_ports(ep) ? ep->ports : NULL) {
		const struct jnode entry = jn_root(item);
		struct port_mapping port;
		const struct ip_addr *ip;

		if (port_mapping_from_json(&entry, &port, NULL) < 0)
			continue;
		ip = ip_is_set(&port.host_ip) ? &port.host_ip : &default_ip;
		if (!ip_is_set(ip) ||
		    (!ip_is_loopback(ip) && (ip->family == AF_INET6 || has_ipv4_port(ep))))
			json_array_append(outside, item);
	}

	return port_mappings_format(outside);
}

/*
 * Docker sets only one default route, and a network that was internal at the ADD has set none.  For
 * these a gateway in the result stands for the route.
 */
static bool has_unused_gateway(const struct inventory_endpoint *ep, uint8_t family)
{
	struct ip_addr gateway;

	if (!ep->cache_entry || (!ep->engine_container_id &&
				 !conflist_get_firewall(ep->cache_entry->add_conflist).is_internal))
		return false;
	JSON_EACH(ip, json_object_get(ep->cache_entry->result, "ips"))
		if (ip_parse(json_text(ip, "gateway"), &gateway) == 0 && gateway.family == family)
			return true;

	return false;
}

static void read_endpoint(const struct store *store, struct view_attachment *a)
{
	const struct inventory_endpoint *ep = a->endpoint;
	const struct network *net = store_network_by_name(store, ep->network);
	const json_t *conf;

	if (net)
		conf = net->conflist;
	else if (ep->cache_entry)
		conf = ep->cache_entry->add_conflist;
	else
		conf = NULL;
	a->network = xstrdup(ep->network);
	a->has_dns = ep->cache_entry && cache_entry_has_dns(ep->cache_entry);
	a->can_publish_ports = conflist_find_plugin(conf, "portmap");
	a->ports = port_mappings_format(carries_ports(ep) ? ep->ports : NULL);
	a->ports_lost_if_closed = format_outside_ports(ep);
	for (enum view_family f = 0; f < VIEW_FAMILIES; f++)
		a->can_provide_default_route[f] = has_unused_gateway(ep, families[f]);
	if (net)
		apply_network_settings(a, net);
}

/* `heddle attach` may give a namespace attachments under another ID than its engine's. */
static const struct inventory_endpoint *find_link_endpoint(const struct attachment_inventory *inv,
							   const struct inventory_endpoint *sibling,
							   const char *ifname)
{
	for (size_t i = 0; i < inv->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inv->endpoints[i];

		if (ep->state == INVENTORY_ALIVE && strcmp(inventory_get_ifname(ep), ifname) == 0 &&
		    (strcmp(ep->netns_path, sibling->netns_path) == 0 ||
		     strcmp(inventory_get_engine_id(ep), inventory_get_engine_id(sibling)) == 0))
			return ep;
	}

	return NULL;
}

/* ---- other drivers' attachments -------------------------------------------- */

static void read_docker_network(const struct engine_endpoint *endpoint, struct view_attachment *a)
{
	AUTO(engine_network_freep) struct engine_network *network = NULL;

	(void)engine_inspect_network(ENGINE_DOCKER, endpoint->network_id, &network);
	a->network = xstrdup(endpoint->network_name);
	set_internal(a, network && network->is_internal);
	a->can_provide_default_route[VIEW_IPV4] |= *endpoint->addresses[ENGINE_IPV4].ip != '\0';
	a->can_provide_default_route[VIEW_IPV6] |= *endpoint->addresses[ENGINE_IPV6].ip != '\0';
}

/* dockerd publishes on the network with the default route.  It has a binding for each family. */
static void read_docker_ports(const struct engine_ports *ports, struct view_attachment *a)
{
	for (size_t i = 0; i < ports->count; i++) {
		const struct port_mapping *port = &ports->items[i];

		if (i > 0 && port->container_port == ports->items[i - 1].container_port &&
		    port->proto == ports->items[i - 1].proto)
			continue;
		/* A routed network has no host port, and "%.0d" prints nothing for 0. */
		json_array_append_new(a->ports, json_sprintf("%.0d->%d/%s", port->host_port,
							     port->container_port,
							     portmappings_proto_name(port->proto)));
	}
}

static void ask_dockerd(const char *id, struct container_view *view)
{
	AUTO(engine_container_freep) struct engine_container *container = NULL;
	bool has_foreign = false, has_ports = false;

	for (size_t i = 0; i < view->n_attachments; i++) {
		has_foreign |= !view->attachments[i].endpoint &&
			       !view->attachments[i].is_container_made_tunnel;
		has_ports |= json_array_size(view->attachments[i].ports) > 0;
	}
	if (!has_foreign || engine_inspect_docker_container(id, &container) != ENGINE_ANSWERED ||
	    !container)
		return;
	for (struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		engine_endpoint_foreach(container, endpoint)
			if (!a->network && strcmp(endpoint->mac, a->mac) == 0)
				read_docker_network(endpoint, a);
		if (!a->endpoint && !has_ports && a->can_publish_ports &&
		    a == view->egress_attachment[VIEW_IPV4])
			read_docker_ports(&container->published_ports, a);
	}
}

/* ---- the namespace --------------------------------------------------------- */

static void add_link(const struct store *store, const struct inventory_endpoint *ep,
		     const struct link *link, struct container_view *view)
{
	struct view_attachment *a = &view->attachments[view->n_attachments++];

	*a = (struct view_attachment){ .endpoint = ep, .ifindex = link->index };
	snprintf(a->ifname, sizeof(a->ifname), "%s", link->name);
	(void)mac_str(link->mac, a->mac);
	if (ep) {
		read_endpoint(store, a);
		return;
	}
	/* A veth, macvlan, ipvlan or VLAN has its other end or its parent in another namespace. */
	a->is_container_made_tunnel = *link->kind && link->peer_netns_id < 0;
	a->can_publish_ports = !a->is_container_made_tunnel && strcmp(link->kind, "veth") == 0;
	a->ports = json_array();
}

static struct view_attachment *find_by_index(const struct container_view *view, int index)
{
	for (size_t i = 0; i < view->n_attachments; i++)
		if (view->attachments[i].ifindex == index)
			return &view->attachments[i];

	return NULL;
}

static void read_routes(struct nl *nl, const struct route_list *routes, struct container_view *view)
{
	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++) {
		const enum view_family f = view_family_of(route->dst.addr.family);
		struct view_attachment *a = find_by_index(view, route->ifindex);

		view->has_default_route[f] |= route->dst.len <= 1;
		if (a && route->dst.len == 0)
			a->can_provide_default_route[f] = true;
	}
	for (enum view_family f = 0; f < VIEW_FAMILIES; f++) {
		const struct ip_addr outside = view_get_outside_ip(families[f]);

		if (view->has_default_route[f])
			view->egress_attachment[f] =
				find_by_index(view, route_lookup_oif(nl, NULL, &outside, NULL));
	}
}

static int open_namespace(const struct inventory_endpoint *ep)
{
	if (ep->state != INVENTORY_ALIVE || !*ep->netns_path ||
	    strcmp(ep->netns_path, CACHE_NETNS_PENDING) == 0)
		return -1;

	if (ep->cache_entry)
		return cache_entry_open_netns(ep->cache_entry, NULL);
	return netns_open(ep->netns_path, NULL);
}

bool container_view_load(const struct store *store, const struct attachment_inventory *inv,
			 const struct inventory_endpoint *ep, struct container_view *ret)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int netns = open_namespace(ep);

	*ret = (struct container_view){ 0 };
	if (netns < 0 || netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	    link_list_all(nl, &links, NULL) < 0 || route_list_all(nl, 0, &routes, NULL) < 0)
		return false;
	ret->attachments = xcalloc(links.count + 1, sizeof(*ret->attachments));
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		const struct inventory_endpoint *link_endpoint =
			find_link_endpoint(inv, ep, link->name);

		/* Docker's spare interface is down, as are the kernel's fallback tunnels. */
		if (!(link->flags & IFF_LOOPBACK) && (link_endpoint || link->flags & IFF_UP))
			add_link(store, link_endpoint, link, ret);
	}
	read_routes(nl, &routes, ret);
	if (ep->engine_container_id)
		ask_dockerd(ep->engine_container_id, ret);
	for (struct view_attachment *a = ret->attachments;
	     a < ret->attachments + ret->n_attachments; a++) {
		a->display_name = a->network ? xasprintf("network %s", a->network)
					     : xasprintf("interface %s", a->ifname);
		/* Without a default route, an unknown network is presumably internal. */
		if (!a->network && !a->is_container_made_tunnel)
			set_internal(a, !a->can_provide_default_route[VIEW_IPV4] &&
						!a->can_provide_default_route[VIEW_IPV6]);
		if (!a->network)
			a->network = xstrdup("");
		if (!ret->dns_attachment && a->has_dns)
			ret->dns_attachment = a;
	}

	return true;
}

void container_view_clear(struct container_view *view)
{
	for (size_t i = 0; i < view->n_attachments; i++) {
		free(view->attachments[i].network);
		free(view->attachments[i].display_name);
		json_decref(view->attachments[i].ports);
		json_decref(view->attachments[i].ports_lost_if_closed);
	}
	free(view->attachments);
	*view = (struct container_view){ 0 };
}

/* ---- questions ------------------------------------------------------------- */

bool container_view_has_outbound(const struct container_view *view, enum view_family family)
{
	const struct view_attachment *route = view->egress_attachment[family];

	for (size_t i = 0; route && route->is_container_made_tunnel && i < view->n_attachments; i++)
		if (!view->attachments[i].is_container_made_tunnel &&
		    view->attachments[i].egress != VIEW_CLOSED)
			return true;

	return route && !route->is_container_made_tunnel && route->egress != VIEW_CLOSED;
}

const struct view_attachment *container_view_find_next_route(const struct container_view *view,
							     enum view_family family)
{
	const struct view_attachment *first = NULL;

	for (const struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		if (a->is_internal || a->is_container_made_tunnel ||
		    !a->can_provide_default_route[family])
			continue;
		if (a->egress == VIEW_CLOSED)
			return NULL;
		first = first ?: a;
	}

	return first;
}

const struct view_attachment *container_view_find_next_ports(const struct container_view *view)
{
	const struct view_attachment *first = NULL;

	for (const struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		if (a->is_internal || !a->can_publish_ports)
			continue;
		if (a->ingress == VIEW_CLOSED)
			return NULL;
		first = first ?: a;
	}

	return first;
}

const struct view_attachment *
container_view_find_list_bypass(const struct container_view *view,
				const struct view_attachment **ret_listed)
{
	const struct view_attachment *listed = NULL, *open = NULL;

	for (const struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		if (a->is_internal || a->is_container_made_tunnel)
			continue;
		if (a->egress == VIEW_OPEN)
			open = open ?: a;
		else
			listed = listed ?: a;
	}
	if (!listed || !open)
		return NULL;
	*ret_listed = listed;

	return open;
}

char *view_format_ports(const json_t *ports)
{
	const size_t n = json_array_size(ports);
	char list[PORTS_NAMED * 80] = "";

	for (size_t i = 0; i < n && i < PORTS_NAMED; i++)
		text_append(list, sizeof(list), ", ", "%s",
			    json_string_value(json_array_get(ports, i)));
	if (n > PORTS_NAMED)
		text_append(list, sizeof(list), " ", "and %zu more", n - PORTS_NAMED);

	return xasprintf("port%s %s", n == 1 ? "" : "s", list);
}
