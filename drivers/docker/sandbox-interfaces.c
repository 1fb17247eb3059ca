/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sandbox-interfaces - a container's interface on each of its networks, of any driver; see sandbox.h
 *
 * dockerd tells a driver nothing about other drivers' networks.  They are taken from `docker inspect`,
 * and kept in the state for the calls during which that would block.
 */
#include <string.h>

#include "lib/base/cleanup.h"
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
		struct sandbox_foreign_endpoint *saved;

		if (!*endpoint->id || is_own_endpoint(s, endpoint->id))
			continue;
		saved = sandbox_state_set_foreign_endpoint(&s->state, endpoint->id,
							   endpoint->network_name, endpoint->mac);
		for (size_t i = 0; i < ENGINE_N_FAMILIES; i++) {
			(void)ip_parse(endpoint->addresses[i].ip, &saved->address[i]);
			(void)ip_parse(endpoint->addresses[i].gateway, &saved->gateway[i]);
		}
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

static struct sandbox_interface
describe_foreign_endpoint(const struct sandbox_foreign_endpoint *saved)
{
	return (struct sandbox_interface){ .endpoint_id = saved->id,
					   .network = saved->network,
					   .address = { saved->address[0], saved->address[1] },
					   .gateway = { saved->gateway[0], saved->gateway[1] } };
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
	const size_t n = s->endpoints.count + s->state.n_foreign_endpoints;
	int r = 0;

	if (n <= 1)
		return 0;
	r = addr_list_all(s->container_nl, 0, &addrs, e);
	if (r < 0)
		return r;
	s->interfaces = xcalloc(n, sizeof(*s->interfaces));
	for (size_t i = 0; i < s->endpoints.count; i++)
		(void)add_interface(s, &addrs, describe_own_endpoint(s->endpoints.items[i]), "");
	for (size_t i = 0; i < s->state.n_foreign_endpoints;) {
		const struct sandbox_foreign_endpoint *saved = &s->state.foreign_endpoints[i];

		if (!is_own_endpoint(s, saved->id) &&
		    add_interface(s, &addrs, describe_foreign_endpoint(saved), saved->mac))
			i++;
		else
			sandbox_state_remove_foreign_endpoint(&s->state, i);
	}

	return 0;
}
