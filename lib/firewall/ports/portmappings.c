/* SPDX-License-Identifier: GPL-2.0-or-later */
/* portmappings - parse the portMappings that runtimes pass, see dnat.h. */
#include "lib/firewall/ports/dnat.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

#define PORTS_MAX 65535

const char *portmappings_proto_name(uint8_t proto)
{
	return ip_protocol_has_ports(proto) ? ip_protocol_find_name(proto) : "?";
}

struct portmappings_list {
	struct publish_port *ports;
	size_t count, capacity;
};

/* One entry of the JSON list. */
struct portmappings_entry {
	uint32_t host_port, container_port, range;
	struct ip_addr host_ip;
	uint8_t proto;
	bool reserved_by_engine, reserved_on_wildcard4, reserved_on_wildcard6, is_pod_port,
		skips_dnat;
};

static int parse_port_mapping_protocol(const struct jnode *n, void *data, struct err *e)
{
	struct portmappings_entry *entry = data;
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0 || !*text)
		return r;
	entry->proto = ip_protocol_find_number(text);

	if (!ip_protocol_has_ports(entry->proto))
		return jn_error(n, e, "\"%s\" is not tcp, udp or sctp", text);
	return 0;
}

static int parse_mapping_host_ip(const struct jnode *n, void *data, struct err *e)
{
	struct portmappings_entry *entry = data;
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0 || !*text)
		return r;
	r = jn_ip(n, &entry->host_ip, e);
	if (r == 0 && entry->host_ip.family == AF_INET6 && ip_is_loopback(&entry->host_ip))
		return jn_error(
			n, e,
			"::1 cannot be published: the kernel does not route IPv6 loopback "
			"addresses, so no NAT can; publish 127.0.0.1, or an address of the host");

	return r;
}

static int parse_port_mapping(const struct jnode *n, const struct ip_addr *default_ip,
			      struct portmappings_entry *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "hostPort", JN_U32, offsetof(struct portmappings_entry, host_port), 1,
		  PORTS_MAX },
		{ "containerPort", JN_U32, offsetof(struct portmappings_entry, container_port), 1,
		  PORTS_MAX },
		{ "range", JN_U32, offsetof(struct portmappings_entry, range), 1, PORTS_MAX },
		{ "protocol", JN_CALL, 0, .parse = parse_port_mapping_protocol },
		{ "hostIP", JN_CALL, 0, .parse = parse_mapping_host_ip },
		{ "reserved", JN_BOOL, offsetof(struct portmappings_entry, reserved_by_engine) },
		{ "reservedAllIPv4", JN_BOOL,
		  offsetof(struct portmappings_entry, reserved_on_wildcard4) },
		{ "reservedAllIPv6", JN_BOOL,
		  offsetof(struct portmappings_entry, reserved_on_wildcard6) },
		{ "afterServices", JN_BOOL, offsetof(struct portmappings_entry, is_pod_port) },
		{ "direct", JN_BOOL, offsetof(struct portmappings_entry, skips_dnat) },
		{ 0 },
	};
	struct portmappings_entry entry = { .proto = IPPROTO_TCP,
					    .range = 1,
					    .host_ip = *default_ip };
	int r = jn_read_object_keys(n, keys, &entry, e);

	if (r < 0)
		return r;
	if (!entry.host_port || !entry.container_port)
		return jn_error(n, e, "hostPort and containerPort must both be given");
	if (entry.host_port + entry.range - 1 > PORTS_MAX ||
	    entry.container_port + entry.range - 1 > PORTS_MAX)
		return jn_error(n, e,
				"a range of %u ports from hostPort %u and containerPort %u ends "
				"above 65535",
				entry.range, entry.host_port, entry.container_port);
	*ret = entry;

	return 0;
}

static void append_port_mapping(struct portmappings_list *list, const struct publish_port *port)
{
	list->ports = array_grow(list->ports, list->count, &list->capacity, sizeof(*list->ports));
	list->ports[list->count++] = *port;
}

/* Port number @i of an entry's range.  Without a host address: one wildcard mapping per family. */
static void append_port_mapping_per_family(struct portmappings_list *list,
					   const struct portmappings_entry *entry, uint32_t i)
{
	struct publish_port port = {
		.proto = entry->proto,
		.host_port = (uint16_t)(entry->host_port + i),
		.container_port = (uint16_t)(entry->container_port + i),
		.host_ip = entry->host_ip,
		.reserved_by_engine = entry->reserved_by_engine,
		.is_pod_port = entry->is_pod_port,
		.engine_forwards_without_dnat = entry->skips_dnat,
		.engine_reserves_wildcard = { entry->reserved_on_wildcard4,
					      entry->reserved_on_wildcard6 },
	};

	if (!ip_is_set(&port.host_ip)) {
		port.host_ip.family = AF_INET;
		append_port_mapping(list, &port);
		port.host_ip.family = AF_INET6;
	}
	append_port_mapping(list, &port);
}

int portmappings_compare_host_side(const void *a, const void *b)
{
	const struct publish_port *x = a, *y = b;

	if (x->proto != y->proto)
		return x->proto < y->proto ? -1 : 1;
	if (x->host_port != y->host_port)
		return x->host_port < y->host_port ? -1 : 1;

	return ip_cmp(&x->host_ip, &y->host_ip);
}

static int sort_and_deduplicate_mappings(const struct jnode *n, struct portmappings_list *list,
					 struct err *e)
{
	size_t kept = 0;

	if (list->count > 0)
		qsort(list->ports, list->count, sizeof(*list->ports),
		      portmappings_compare_host_side);
	for (size_t i = 0; i < list->count; i++) {
		const struct publish_port *port = &list->ports[i];
		const struct publish_port *last = kept ? &list->ports[kept - 1] : NULL;

		if (!last || portmappings_compare_host_side(last, port) != 0)
			list->ports[kept++] = *port;
		else if (last->container_port != port->container_port)
			return jn_error(n, e, "%s port %u of the host is mapped to both %u and %u",
					portmappings_proto_name(port->proto), port->host_port,
					last->container_port, port->container_port);
	}
	list->count = kept;

	return 0;
}

int portmappings_parse(const struct jnode *n, const struct ip_addr *default_ip,
		       struct publish_port **ret, size_t *ret_n, struct err *e)
{
	struct portmappings_list list = { 0 };
	uint32_t ports = 0;
	int r = jn_array(n, e);

	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		struct jnode item = jn_item(n, i);
		struct portmappings_entry entry = { 0 };

		r = parse_port_mapping(&item, default_ip, &entry, e);
		ports += entry.range;
		if (ports > PORTS_MAX)
			r = jn_error(n, e, "more than %d ports", PORTS_MAX);
		for (uint32_t k = 0; r == 0 && k < entry.range; k++)
			append_port_mapping_per_family(&list, &entry, k);
	}
	if (r == 0)
		r = sort_and_deduplicate_mappings(n, &list, e);
	if (r < 0) {
		free(list.ports);
		return r;
	}
	*ret = list.ports;
	*ret_n = list.count;

	return 0;
}
