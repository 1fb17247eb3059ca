/* SPDX-License-Identifier: GPL-2.0-or-later */
/* shadowed-services - see shadowed-services.h */
#include "lib/firewall/ports/shadowed-services.h"

#include <netinet/in.h>

#include <linux/netfilter.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ports/dnat.h"

static const struct nft_table table = { .family = NFPROTO_INET, .name = LB_TABLE };

/* The keys are `protocol . port`, after a host address if the map has one. */
static const struct port_map {
	const char *name;
	uint8_t family;
	bool has_address;
} port_maps[] = {
	{ "port4", AF_INET, false },
	{ "port6", AF_INET6, false },
	{ "port_at4", AF_INET, true },
	{ "port_at6", AF_INET6, true },
};

struct port_search {
	const struct publish *mappings;
	const struct port_map *map;
	struct port_mapping *found;
	size_t n_found, capacity;
};

static bool is_shadowed_by(const struct port_map *map, const struct nft_elem *elem,
			   const struct port_mapping *port)
{
	struct ip_addr address = port->host_ip;
	struct nft_value key = { 0 };

	if (address.family != map->family)
		return false;
	if (map->has_address) {
		if (ip_is_unspecified(&address))
			memcpy(address.bytes, elem->key.bytes, ip_size(map->family));
		nft_value_append_ip(&key, &address);
	}
	nft_value_append_proto(&key, port->proto);
	nft_value_append_port(&key, port->host_port);

	return nft_value_equal(&key, &elem->key);
}

static void add_port_once(struct port_search *s, const struct port_mapping *port)
{
	for (size_t i = 0; i < s->n_found; i++)
		if (s->found[i].proto == port->proto && s->found[i].host_port == port->host_port)
			return;
	s->found = array_grow(s->found, s->n_found, &s->capacity, sizeof(*s->found));
	s->found[s->n_found++] = *port;
}

static int collect_shadowing_ports(const struct nft_elem *elem, void *data)
{
	struct port_search *s = data;

	for (size_t i = 0; i < s->mappings->n_ports; i++)
		if (is_shadowed_by(s->map, elem, &s->mappings->ports[i]))
			add_port_once(s, &s->mappings->ports[i]);

	return 0;
}

static int note_element(const struct nft_elem *, void *data)
{
	*(bool *)data = true;

	return 0;
}

size_t shadowed_services_find_ports(struct nl *nft, const struct publish *p,
				    struct port_mapping **ret)
{
	struct nft_set set = { .table = &table, .name = "port_target" };
	struct port_search search = { .mappings = p };
	bool has_ports = false;

	/* This map has every published port, so a host without any needs only one query. */
	(void)nft_dump_elems(nft, &set, note_element, &has_ports, NULL);
	for (size_t i = 0; has_ports && i < ARRAY_SIZE(port_maps); i++) {
		search.map = &port_maps[i];
		set.name = search.map->name;
		if (ip_is_set(search.map->family == AF_INET ? &p->container_ip4
							    : &p->container_ip6))
			(void)nft_dump_elems_complete(nft, &set, collect_shadowing_ports, &search,
						      NULL);
	}
	*ret = search.found;

	return search.n_found;
}
