/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-json - see network-json.h */
#include "host/inventory/network-json.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/published-ports.h"
#include "host/networks/store.h"
#include "host/inventory/cut-off-endpoint.h"
#include "host/inventory/lease-count.h"
#include "host/inventory/inventory.h"
#include "host/users/users-daemon-client.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/cni/container-name.h"
#include "lib/kernel/nl.h"
#include "lib/names/zone-file.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"
#include "lib/network/driver-options.h"

const char *network_origin_name(enum network_origin origin)
{
	switch (origin) {
	case NETWORK_OURS:
		return "heddle";
	case NETWORK_BUILTIN:
		return "builtin";
	case NETWORK_PODMAN:
		return "podman";
	case NETWORK_NERDCTL:
		return "nerdctl";
	case NETWORK_FOREIGN:
		break;
	}

	return "other";
}

static const char *string_or_empty(const char *text)
{
	return text ? text : "";
}

/* ---- ls ------------------------------------------------------------------ */

json_t *network_json_format_time(const char *created)
{
	char text[64], *end;

	snprintf(text, sizeof(text), "%s", string_or_empty(created));
	end = text + strlen(text);
	if (end == text || end[-1] != 'Z')
		return json_string(text);
	*--end = '\0';
	if (strchr(text, '.')) {
		while (end[-1] == '0')
			end--;
		if (end[-1] == '.')
			end--;
	}
	snprintf(end, sizeof(text) - (size_t)(end - text), " +0000 UTC");
	end = strchr(text, 'T');
	if (end && end < strchr(text, ' '))
		*end = ' ';

	return json_string(text);
}

/* A hand-written conflist has no settings, so its firewall says it. */
static bool is_internal(const struct network *net)
{
	return net->internal ||
	       (net->origin != NETWORK_OURS && conflist_get_firewall(net->conflist).is_internal);
}

json_t *network_json_ls_row(const struct network *net)
{
	json_t *subnets = json_array();
	char text[IP_NET_STRLEN];

	for (size_t i = 0; i < net->n_subnets; i++)
		(void)json_array_append_new(subnets,
					    json_string(ip_net_str(&net->subnets[i].subnet, text)));

	return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:b, s:b, s:b, s:o, s:s, s:b, s:o}", "ID",
			 net->id, "Name", net->name, "Driver", net->driver, "Scope",
			 network_scope_str(net->scope), "Subnets", subnets, "CreatedAt",
			 network_json_format_time(net->created_rfc3339), "IPv4", net->ipv4, "IPv6",
			 net->ipv6, "Internal", is_internal(net), "Labels",
			 network_pairs_to_json(&net->labels), "Origin",
			 network_origin_name(net->origin), "Encrypted",
			 net->scope == NETWORK_SWARM && driver_options_get(net).encrypted, ".Label",
			 network_pairs_to_json(&net->labels));
}

/* ---- addresses of a network ---------------------------------------------- */

static json_t *network_ipam_json(const struct network *net)
{
	const char *driver = "default"; /* Docker's name for host-local */
	AUTO_JSON json_t *subnets = json_array();

	JSON_EACH(plugin, json_object_get(net->conflist, "plugins")) {
		const char *type = json_text_or(json_object_get(plugin, "ipam"), "type", NULL);

		if (type && *type && strcmp(type, "host-local") != 0) {
			driver = type;
			break;
		}
	}

	/* Unset values are included: templates read the same keys of every subnet. */
	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];
		bool has_range = ip_is_set(&s->ip_range_cidr.addr),
		     has_gateway = ip_is_set(&s->gateway);
		json_t *subnet =
			json_pack("{s:o, s:o, s:o, s:o}", "Subnet", ip_net_json(&s->subnet),
				  has_range ? "IPRange" : ".IPRange",
				  has_range ? ip_net_json(&s->ip_range_cidr) : json_string(""),
				  has_gateway ? "Gateway" : ".Gateway",
				  has_gateway ? ip_json(&s->gateway) : json_string(""),
				  s->n_aux > 0 ? "AuxiliaryAddresses" : ".AuxiliaryAddresses",
				  network_aux_to_json(s));

		if (json_array_append_new(subnets, subnet) < 0)
			return NULL;
	}

	return json_pack("{s:s, s:{}, s:O}", "Driver", driver, "Options", "Config", subnets);
}

/* ---- attachments --------------------------------------------------------- */

/* The first address of a family with its prefix length, or "". */
static json_t *first_address_json(const struct inventory_endpoint *ep, uint8_t family)
{
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ep->ips[i].addr.family == family)
			return ip_net_json(&ep->ips[i]);

	return json_string("");
}

/* The container's DNS names, as `docker inspect` shows them; NULL if it has none. */
static json_t *dns_names_json(const struct inventory_endpoint *ep, const struct dns_zone *names)
{
	const struct zone_entry *entry = NULL;
	AUTO_JSON json_t *list = json_array();
	size_t cursor = 0;

	if (names->n_entries > 0 && *ep->container_id)
		entry = zone_find_entry(names, NAMES_CONTAINER, inventory_get_engine_id(ep),
					&cursor);
	for (size_t i = 0; entry && entry->names[i]; i++)
		(void)json_array_append_new(list, json_string(container_name_strip_mark(
							  entry->names[i])));

	return entry ? MOVE_PTR(list) : NULL;
}

/* Keyed by container ID.  A container's second interface is keyed by endpoint ID, as in Docker. */
static json_t *network_containers_json(const struct network *net,
				       const struct attachment_inventory *inventory)
{
	AUTO(zone_clear) struct dns_zone names = { 0 };
	AUTO_JSON json_t *containers = json_object();
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(inventory, net->name, &n);

	(void)zone_read(zone_dir(), net->name, &names, NULL);

	for (size_t i = 0; i < n; i++) {
		const struct inventory_endpoint *ep = endpoints[i];
		char endpoint_key[sizeof("ep-") + INVENTORY_ID_LEN];
		const char *key = *ep->container_id ? inventory_get_engine_id(ep)
						    : ep->display_name;
		json_t *endpoint;

		if (ep->state == INVENTORY_GONE)
			continue;
		snprintf(endpoint_key, sizeof(endpoint_key), "ep-%s", ep->id);
		if (json_object_get(containers, key))
			key = endpoint_key;
		endpoint = json_pack("{s:s, s:s, s:s, s:o, s:o, s:o*}", "Name", ep->display_name,
				     "EndpointID", ep->id, "MacAddress", ep->mac, "IPv4Address",
				     first_address_json(ep, AF_INET), "IPv6Address",
				     first_address_json(ep, AF_INET6), "DNSNames",
				     dns_names_json(ep, &names));
		if (json_object_set_new(containers, key, endpoint) < 0)
			return NULL;
	}

	return MOVE_PTR(containers);
}

/* ---- inspect ------------------------------------------------------------- */

json_t *network_json_inspect(const struct network *net,
			     const struct attachment_inventory *inventory,
			     const struct leases_count *counts, size_t n_counts, bool verbose)
{
	AUTO_JSON json_t *doc = json_pack(
		"{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:o, s:b, s:b, s:b, s:{s:s}, s:b, s:o, s:o, "
		"s:o}",
		"Name", net->name, "Id", net->id, "Created", string_or_empty(net->created_rfc3339),
		"Scope", network_scope_str(net->scope), "Driver", net->driver, "EnableIPv4",
		net->ipv4, "EnableIPv6", net->ipv6, "IPAM", network_ipam_json(net), "Internal",
		is_internal(net), "Attachable", net->attachable, "Ingress", false, "ConfigFrom",
		"Network", string_or_empty(net->config_from), "ConfigOnly", net->config_only,
		"Options", network_pairs_to_json(&net->options), "Labels",
		network_pairs_to_json(&net->labels), "Containers",
		network_containers_json(net, inventory));
	AUTO_JSON json_t *heddle_fields = json_pack("{s:s, s:s, s:s}", "Origin",
						    network_origin_name(net->origin), "Interface",
						    string_or_empty(net->bridge_or_parent), "File",
						    string_or_empty(net->conflist_path));
	AUTO_JSON json_t *subnets = json_object();
	char subnet[IP_NET_STRLEN], hidden[16];

	for (size_t i = 0; i < n_counts; i++)
		(void)json_object_set_new(subnets, ip_net_str(&counts[i].subnet, subnet),
					  json_pack("{s:I, s:I}", "IPsInUse",
						    (json_int_t)counts[i].in_use,
						    "DynamicIPsAvailable",
						    (json_int_t)counts[i].available));
	if (!doc || !heddle_fields)
		return NULL;
	(void)json_object_set_new(doc, verbose ? "Services" : ".Services", json_object());
	(void)json_object_set_new(doc, n_counts > 0 ? "Status" : ".Status",
				  json_pack("{s:{s:O}}", "IPAM", "Subnets", subnets));
	if (verbose)
		(void)json_object_set(doc, "Heddle", heddle_fields);
	JSON_EACH_MEMBER(key, value, heddle_fields) { /* hidden keys, for templates only */
		snprintf(hidden, sizeof(hidden), ".%s", key);
		(void)json_object_set(doc, hidden, value);
	}
	(void)json_object_set(doc, ".ID", json_object_get(doc, "Id")); /* Docker accepts both */
	(void)json_object_set_new(doc, ".Label", network_pairs_to_json(&net->labels));

	return MOVE_PTR(doc);
}

/* ---- attachments, as `heddle ps` has them ---------------------------------------------------- */

#define NAME_MAX_LEN 31 /* a longer ID was generated */

static json_t *attach_time_json(const struct inventory_endpoint *ep)
{
	const struct timespec attach_time = {
		.tv_sec = ep->cache_entry ? cache_entry_attach_time(ep->cache_entry) : 0
	};
	AUTO_FREE char *text = attach_time.tv_sec ? network_time_str(&attach_time) : NULL;

	return network_json_format_time(text);
}

json_t *ps_format_attachment_row(struct nl *route_nl, const struct inventory_endpoint *ep)
{
	/* A generated ID is not shown again as the name. */
	const bool is_named = strcmp(ep->display_name, ep->container_id) != 0 ||
			      strlen(ep->display_name) <= NAME_MAX_LEN;
	const char *status = inventory_is_endpoint_cut_off(route_nl, ep)
				     ? "disconnected"
				     : inventory_state_str(ep->state);
	AUTO_FREE char *derived = cache_entry_derive_name(ep->cache_entry);
	AUTO_JSON json_t *addresses = json_array();
	char text[IP_NET_STRLEN];
	const char *id = *ep->container_id ? ep->container_id : ep->display_name;
	const char *name = is_named ? ep->display_name : "";

	for (size_t i = 0; i < ep->n_ips; i++)
		(void)json_array_append_new(addresses, json_string(ip_net_str(&ep->ips[i], text)));

	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:O, s:s, s:o, s:s, s:s, s:s, s:o, s:s}", "ID",
			 ep->engine_container_id ?: id, "Name", derived ?: name, "Network",
			 ep->network, "Interface",
			 ep->container_ifname ? ep->container_ifname : ep->ifname, "HostInterface",
			 ep->host_ifname, "Addresses", addresses, "MacAddress", ep->mac, "Ports",
			 port_mappings_format(ep->ports), "NetNS", ep->netns_path, "Status", status,
			 "EndpointID", ep->id, "AttachedAt", attach_time_json(ep), "Origin",
			 attachment_origin_str(ep->origin));
}

int ps_list_attachment_rows(const struct host_conf *host_conf, const char *network, json_t **ret,
			    struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *rows = json_array();
	AUTO(nl_closep) struct nl *route_nl = NULL;
	const struct network *net = NULL;
	int r;

	if (!network)
		heap_use_huge_pages();
	r = store_load(host_conf, NULL, &s, e);
	if (r < 0)
		return r;
	if (network) {
		r = store_find_network(&s, network, &net, e);
		if (r < 0)
			return r;
	}
	r = inventory_load_network(host_conf, &s, net ? net->name : NULL, &inventory, e);
	if (r == -EACCES && users_daemon_is_needed(host_conf)) /* Without root: the user's own. */
		return users_daemon_call("containers",
					 json_pack("{s:s}", "network", net ? net->name : ""), -1,
					 ret, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < inventory.n_endpoints; i++)
		if (inventory_is_endpoint_listed(inventory.endpoints[i]) &&
		    json_array_append_new(rows, ps_format_attachment_row(route_nl,
									 inventory.endpoints[i])) <
			    0)
			return err_msg(e, EINVAL,
				       "cannot list the attachments of %s: a name is not UTF-8",
				       inventory.endpoints[i]->network);
	*ret = MOVE_PTR(rows);

	return 0;
}
