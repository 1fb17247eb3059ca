/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recover-ports - see recover-ports.h */
#include "host/inventory/recover-ports.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/port-mapping.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/ruleset/ruleset.h"

#define FIELD_LEN 4 /* a protocol or a port in an nftables key is padded to this */

/* The key is [host address .] protocol . port, and the data ends with the container's port. */
static const struct port_map {
	const struct nft_set *set;
	uint8_t host_family;
	bool has_host_ip;
} port_maps[] = {
	{ &ruleset_port4, AF_INET, false },
	{ &ruleset_port6, AF_INET6, false },
	{ &ruleset_hostport4, AF_INET, true },
	{ &ruleset_hostport6, AF_INET6, true },
	{ &ruleset_port6_to_ipv4, AF_INET6, true },
	/* Another network of the container holds these (lib/firewall/ports/port-failover.h). */
	{ &ruleset_standby_port4, AF_INET, true },
	{ &ruleset_standby_port6, AF_INET6, true },
	{ &ruleset_standby_port6_to_ipv4, AF_INET6, true },
};

struct sorted_ports {
	struct port_mapping *list; /* by portmappings_compare_host_side() */
	size_t count, capacity;
};

static void sorted_ports_clear(struct sorted_ports *ports)
{
	free(ports->list);
}

static uint16_t read_port(const uint8_t *field)
{
	return (uint16_t)(field[0] << 8 | field[1]);
}

static struct port_mapping parse_element(const struct owned_element *element,
					 const struct port_map *map)
{
	const size_t ip_len = map->has_host_ip ? ip_size(map->host_family) : 0;
	const struct nft_value *data = &element->data;
	struct port_mapping port = { .host_ip.family = map->host_family,
				     .proto = element->key.bytes[ip_len],
				     .host_port =
					     read_port(element->key.bytes + ip_len + FIELD_LEN) };

	memcpy(port.host_ip.bytes, element->key.bytes, ip_len);
	/* A single field, which is all the data of a standby map, is not padded. */
	if (data->len > 0)
		port.container_port = read_port(data->bytes + MAX(data->len - FIELD_LEN, 0));

	return port;
}

/* Return: the ports of those @elements that are in one of the @n_maps @maps; owned by the caller. */
static struct sorted_ports list_ports(const struct owned_elements *elements,
				      const struct port_map *maps, size_t n_maps)
{
	struct sorted_ports ports = { 0 };

	for (size_t i = 0; i < elements->count; i++)
		for (const struct port_map *map = maps; map < maps + n_maps; map++) {
			if (elements->list[i].set != map->set)
				continue;
			ports.list = array_grow(ports.list, ports.count, &ports.capacity,
						sizeof(*ports.list));
			ports.list[ports.count++] = parse_element(&elements->list[i], map);
		}
	if (ports.count > 0)
		qsort(ports.list, ports.count, sizeof(*ports.list), portmappings_compare_host_side);

	return ports;
}

/* Return: the entry with the protocol and host port of @port at all addresses of @family, or NULL. */
static const struct port_mapping *find_wildcard(const struct sorted_ports *ports,
						const struct port_mapping *port, uint8_t family)
{
	const struct port_mapping key = { .proto = port->proto,
					  .host_port = port->host_port,
					  .host_ip.family = family };

	if (ports->count == 0)
		return NULL;
	return bsearch(&key, ports->list, ports->count, sizeof(key),
		       portmappings_compare_host_side);
}

/*
 * Whether 0.0.0.0 and :: both lead to the container port of @port.  A container without IPv6 has no mapping
 * for ::, and heddle-ports relays that address to the mapping of 0.0.0.0.
 */
static bool is_open_in_both_families(const struct port_mapping *port,
				     const struct sorted_ports *mapped,
				     const struct sorted_ports *relayed)
{
	const struct port_mapping *ipv4 = find_wildcard(mapped, port, AF_INET);
	const struct port_mapping *ipv6 = find_wildcard(mapped, port, AF_INET6);

	if (!ip_is_unspecified(&port->host_ip) || !ipv4)
		return false;
	if (ipv6)
		return ipv4->container_port == ipv6->container_port;

	return find_wildcard(relayed, port, AF_INET6);
}

json_t *recover_port_mappings(const struct owned_elements *elements)
{
	static const struct port_map relay_set = { &ruleset_relay_local6, AF_INET6, false };
	AUTO(sorted_ports_clear)
	struct sorted_ports mapped = list_ports(elements, port_maps, ARRAY_SIZE(port_maps));
	AUTO(sorted_ports_clear) struct sorted_ports relayed = list_ports(elements, &relay_set, 1);
	json_t *mappings;

	if (mapped.count == 0)
		return NULL;
	mappings = json_array();
	for (size_t i = 0; i < mapped.count; i++) {
		struct port_mapping port = mapped.list[i];

		if (is_open_in_both_families(&port, &mapped, &relayed)) {
			if (port.host_ip.family == AF_INET6)
				continue;
			port.host_ip = (struct ip_addr){ 0 };
		}
		(void)json_array_append_new(mappings, port_mapping_to_json(&port));
	}

	return mappings;
}
