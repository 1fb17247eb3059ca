/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sandbox-interfaces - a container's interface on each of its networks, of any driver; see sandbox.h
 *
 * dockerd tells a driver nothing about other drivers' networks.  They are taken from `docker inspect`,
 * and kept in the state's "foreign", by endpoint ID, for the calls during which that would block.
 */
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"
#include "lib/interface/lan-reply-routing.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "drivers/docker/sandbox.h"

static bool is_own_endpoint(const struct sandbox *s, const char *id)
{
	for (size_t i = 0; i < s->endpoints.count; i++)
		if (strcmp(s->endpoints.items[i]->id, id) == 0)
			return true;

	return false;
}

/* Merged, not replaced: the response may predate an endpoint that is already known. */
void sandbox_record_foreign_networks(struct sandbox *s)
{
	engine_endpoint_foreach(s->container_inspect, endpoint) {
		const struct engine_address *ipv4 = &endpoint->addresses[ENGINE_IPV4];
		const struct engine_address *ipv6 = &endpoint->addresses[ENGINE_IPV6];
		const char *id = endpoint->id;

		if (!*id || is_own_endpoint(s, id))
			continue;
		if (!json_object_get(s->state_file_json, "foreign"))
			json_object_set_new(s->state_file_json, "foreign", json_object());
		json_object_set_new(json_object_get(s->state_file_json, "foreign"), id,
				    json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "network",
					      endpoint->network_name, "mac", endpoint->mac, "ipv4",
					      ipv4->ip, "ipv6", ipv6->ip, "gateway4", ipv4->gateway,
					      "gateway6", ipv6->gateway));
	}
}

static struct sandbox_interface describe_own_endpoint(const struct docker_endpoint *endpoint)
{
	struct sandbox_interface iface = { .endpoint = endpoint,
					   .endpoint_id = endpoint->id,
					   .network = endpoint->network,
					   .address = { endpoint->ipv4.addr,
							endpoint->ipv6.addr } };

	if (sandbox_endpoint_is_external(endpoint)) {
		iface.gateway[0] = docker_endpoint_find_gateway(endpoint, AF_INET);
		iface.gateway[1] = docker_endpoint_find_gateway(endpoint, AF_INET6);
	}

	return iface;
}

/* dockerd lists no gateway for an internal network. */
static struct sandbox_interface describe_foreign_endpoint(const char *id, const json_t *saved)
{
	struct sandbox_interface iface = { .endpoint_id = id,
					   .network = json_text(saved, "network") };

	(void)ip_parse(json_text(saved, "ipv4"), &iface.address[0]);
	(void)ip_parse(json_text(saved, "ipv6"), &iface.address[1]);
	(void)ip_parse(json_text(saved, "gateway4"), &iface.gateway[0]);
	(void)ip_parse(json_text(saved, "gateway6"), &iface.gateway[1]);

	return iface;
}

/* Append @iface, if a link has one of its addresses and @mac, which is "" for an ipvlan. */
static bool add_interface(struct sandbox *s, const struct addr_list *addrs,
			  struct sandbox_interface iface, const char *mac)
{
	char text[MAC_STRLEN];
	struct link link;

	for (const struct addr *a = addrs->list; a < addrs->list + addrs->count; a++) {
		if (!ip_equal(&a->net.addr, &iface.address[a->net.addr.family == AF_INET6]) ||
		    link_get_by_index(s->container_nl, a->ifindex, &link, NULL) < 0 ||
		    (*mac && strcmp(mac, mac_str(link.mac, text)) != 0))
			continue;
		iface.ifindex = link.index;
		iface.is_directly_on_lan = is_lan_iface(&link);
		memcpy(iface.ifname, link.name, sizeof(iface.ifname));
		s->interfaces[s->n_interfaces++] = iface;
		return true;
	}

	return false;
}

int sandbox_load_interfaces(struct sandbox *s, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	json_t *foreign = json_object_get(s->state_file_json, "foreign"), *saved;
	const size_t n = s->endpoints.count + json_object_size(foreign);
	int r = 0;
	const char *id;
	void *next;

	if (n <= 1)
		return 0;
	r = addr_list_all(s->container_nl, 0, &addrs, e);
	if (r < 0)
		return r;
	s->interfaces = xcalloc(n, sizeof(*s->interfaces));
	for (size_t i = 0; i < s->endpoints.count; i++)
		(void)add_interface(s, &addrs, describe_own_endpoint(s->endpoints.items[i]), "");
	json_object_foreach_safe(foreign, next, id, saved)
		if (is_own_endpoint(s, id) ||
		    !add_interface(s, &addrs, describe_foreign_endpoint(id, saved),
				   json_text(saved, "mac")))
			json_object_del(foreign, id);

	return 0;
}
