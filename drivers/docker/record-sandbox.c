/* SPDX-License-Identifier: GPL-2.0-or-later */
/* record-sandbox - see record-sandbox.h */
#include "drivers/docker/record-sandbox.h"

#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/docker/driver.h"
#include "drivers/docker/sandbox.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

int sandbox_find_link(const struct docker_endpoint *record, int netns, char ret[IFNAMSIZ],
		      struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	char mac[MAC_STRLEN];
	int r = netns_nl_open(netns, NETLINK_ROUTE, &nl, e);

	if (r == 0)
		r = link_list_all(nl, &links, e);
	if (r < 0)
		return r;
	*ret = '\0';
	for (const struct link *link = links.list; link < links.list + links.count; link++)
		if (link->flags & IFF_UP && strcmp(mac_str(link->mac, mac), record->mac) == 0)
			memcpy(ret, link->name, IFNAMSIZ);

	return 0;
}

int sandbox_find_dns_route(const struct docker_endpoint *record, int netns, struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	const struct ip_net dns_route = driver_get_dns_route(record);
	int r;

	if (!driver_has_dns_route(record) ||
	    !docker_endpoint_find_gateway(record, dns_route.addr.family).family)
		return 1;
	r = netns_nl_open(netns, NETLINK_ROUTE, &nl, e);
	if (r == 0)
		r = route_list_all(nl, dns_route.addr.family, &routes, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < routes.count; i++)
		if (ip_net_same(&routes.list[i].dst, &dns_route) &&
		    ip_net_contains(docker_endpoint_get_address(record), &routes.list[i].gw))
			return 1;

	return 0;
}

static void set_cni_result_sandbox(struct cache_entry *entry, const char *path,
				   const char *container_ifname)
{
	free(entry->netns_path);
	entry->netns_path = xstrdup(path);
	JSON_EACH(iface, json_object_get(entry->result, "interfaces"))
		if (json_object_get(iface, "sandbox")) {
			json_object_set_new(iface, "sandbox", json_string(path));
			json_object_set_new(iface, "name", json_string(container_ifname));
		}
}

/* In a CNI result, the unspecified gateway marks a connected route. */
static json_t *make_subnet_route(const struct docker_endpoint *record)
{
	struct ip_net subnet = *docker_endpoint_get_address(record);

	if (!ip_is_set(&subnet.addr))
		return NULL;
	subnet.addr = ip_net_first(&subnet);

	return json_pack("{s:o, s:s}", "dst", ip_net_json(&subnet), "gw",
			 subnet.addr.family == AF_INET ? "0.0.0.0" : "::");
}

/*
 * Default routes belong to the container, not to one endpoint (sandbox.h), so check and repair must
 * not expect them.  The route to heddle-names stays, as an empty route list marks an internal
 * network.  An endpoint without that route gets the route to its subnet instead.
 */
static void replace_cni_result_routes(const struct docker_endpoint *record, json_t *result)
{
	const char separator = ip_is_set(&record->ipv4.addr) ? '.' : ':';
	const json_t *gateway = NULL;
	const struct ip_net dns_route = driver_get_dns_route(record);
	json_t *routes;

	if (json_array_size(json_object_get(result, "routes")) == 0)
		return;
	JSON_EACH(ip, json_object_get(result, "ips"))
		if (!gateway && strchr(json_text(ip, "gateway"), separator))
			gateway = json_object_get(ip, "gateway");
	routes = json_array();
	if (gateway && driver_has_dns_route(record))
		json_array_append_new(routes, json_pack("{s:o, s:O}", "dst",
							ip_net_json(&dns_route), "gw", gateway));
	else if (gateway && record->network_has_dns)
		json_array_append_new(routes, make_subnet_route(record));
	json_object_set_new(result, "routes", routes);
}

int driver_record_sandbox(const struct docker_endpoint *record, int netns,
			  const struct engine_container *inspect, struct cache_entry *entry,
			  struct err *e)
{
	const bool was_recorded = json_object_get(entry->heddle_metadata, "inside");
	char ifname[IFNAMSIZ];
	json_t *metadata;
	int r = sandbox_find_link(record, netns, ifname, e);

	if (r < 0)
		return r;
	/* The container may have set the interface down since. */
	if (!*ifname)
		return was_recorded;
	/*
	 * If dockerd has finished, it is the container that has deleted the route.  `docker inspect` blocks
	 * during a start or connect, so the endpoints that it lists are complete.
	 */
	if (!was_recorded && !engine_endpoint_find_by_id(inspect, record->id)) {
		r = sandbox_find_dns_route(record, netns, e);
		if (r <= 0)
			return r;
	}
	metadata = cache_make_metadata(container_name(entry), netns, e);
	if (!metadata)
		return -EIO;
	json_object_update_missing(metadata, entry->heddle_metadata);
	json_object_set_new(metadata, "inside", json_string(ifname));
	if (!json_object_get(metadata, "container"))
		json_object_set_new(metadata, "container", json_string(""));
	json_decref(entry->heddle_metadata);
	entry->heddle_metadata = metadata;
	set_cni_result_sandbox(entry, record->sandbox_key, ifname);
	replace_cni_result_routes(record, entry->result);

	return 1;
}
