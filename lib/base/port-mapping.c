/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-mapping - see port-mapping.h */
#include "lib/base/port-mapping.h"

#include <netinet/in.h>

#include "lib/base/ip-json.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

#define MEMBER(name) offsetof(struct port_mapping, name)

static int parse_port_number(const struct jnode *n, void *member, struct err *e)
{
	uint64_t number;
	const int r = jn_uint(n, 1, UINT16_MAX, &number, e);

	if (r == 0)
		*(uint16_t *)member = (uint16_t)number;

	return r;
}

static int parse_range_length(const struct jnode *n, void *member, struct err *e)
{
	uint64_t length;
	const int r = jn_uint(n, 1, UINT16_MAX, &length, e);

	if (r == 0)
		*(uint16_t *)member = (uint16_t)(length - 1);

	return r;
}

static int parse_mapping_protocol(const struct jnode *n, void *member, struct err *e)
{
	uint8_t *proto = member;
	const char *text;
	const int r = jn_str(n, &text, e);

	if (r < 0 || !*text)
		return r;
	*proto = ip_protocol_find_number(text);

	if (!ip_protocol_has_ports(*proto))
		return jn_error(n, e, "\"%s\" is not tcp, udp or sctp", text);
	return 0;
}

static int parse_mapping_host_ip(const struct jnode *n, void *member, struct err *e)
{
	const char *text;
	const int r = jn_str(n, &text, e);

	if (r < 0 || !*text)
		return r;
	return jn_ip(n, member, e);
}

int port_mapping_from_json(const struct jnode *entry, struct port_mapping *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "hostPort", JN_CALL, MEMBER(host_port), .parse = parse_port_number },
		{ "containerPort", JN_CALL, MEMBER(container_port), .parse = parse_port_number },
		{ "range", JN_CALL, MEMBER(n_following_ports), .parse = parse_range_length },
		{ "protocol", JN_CALL, MEMBER(proto), .parse = parse_mapping_protocol },
		{ "hostIP", JN_CALL, MEMBER(host_ip), .parse = parse_mapping_host_ip },
		{ "reserved", JN_BOOL, MEMBER(reserved_by_engine) },
		{ "reservedAllIPv4", JN_BOOL, MEMBER(engine_reserves_wildcard[0]) },
		{ "reservedAllIPv6", JN_BOOL, MEMBER(engine_reserves_wildcard[1]) },
		{ "afterServices", JN_BOOL, MEMBER(is_pod_port) },
		{ "direct", JN_BOOL, MEMBER(engine_forwards_without_dnat) },
		{ "inputRules", JN_BOOL, MEMBER(obeys_input_rules) },
		{ "inputRulesIPv6", JN_BOOL, MEMBER(ipv6_obeys_input_rules) },
		{ "listRestricts", JN_BOOL, MEMBER(list_only_restricts) },
		{ 0 },
	};
	struct port_mapping port = { .proto = IPPROTO_TCP };
	const int r = jn_read_object_keys(entry, keys, &port, e);

	if (r < 0)
		return r;
	if (!port.host_port || !port.container_port)
		return jn_error(entry, e, "hostPort and containerPort must both be given");
	if (port.host_port + port.n_following_ports > UINT16_MAX ||
	    port.container_port + port.n_following_ports > UINT16_MAX)
		return jn_error(entry, e,
				"a range of %u ports from hostPort %u and containerPort %u ends "
				"above 65535",
				port.n_following_ports + 1u, port.host_port, port.container_port);
	*ret = port;

	return 0;
}

static void set_flag_if(json_t *entry, const char *key, bool is_set)
{
	if (is_set)
		json_object_set_new(entry, key, json_true());
}

json_t *port_mapping_to_json(const struct port_mapping *port)
{
	json_t *entry = json_pack("{s:i, s:i, s:s}", "hostPort", port->host_port, "containerPort",
				  port->container_port, "protocol",
				  ip_protocol_find_name(port->proto));

	ip_json_set(entry, "hostIP", &port->host_ip);
	if (port->n_following_ports > 0)
		json_object_set_new(entry, "range", json_integer(port->n_following_ports + 1));
	set_flag_if(entry, "direct", port->engine_forwards_without_dnat);
	set_flag_if(entry, "reservedAllIPv4", port->engine_reserves_wildcard[0]);
	set_flag_if(entry, "reservedAllIPv6", port->engine_reserves_wildcard[1]);
	set_flag_if(entry, "reserved", port->reserved_by_engine);
	set_flag_if(entry, "afterServices", port->is_pod_port);
	set_flag_if(entry, "inputRules", port->obeys_input_rules);
	set_flag_if(entry, "inputRulesIPv6", port->ipv6_obeys_input_rules);
	set_flag_if(entry, "listRestricts", port->list_only_restricts);

	return entry;
}

struct port_mapping *port_mapping_list_from_json(const json_t *list, size_t *ret_n)
{
	struct port_mapping *ports = xcalloc(json_array_size(list) + 1, sizeof(*ports));
	size_t n = 0;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const struct jnode entry = jn_root(json_array_get(list, i));

		if (port_mapping_from_json(&entry, &ports[n], NULL) == 0)
			n++;
	}
	*ret_n = n;

	return ports;
}

json_t *port_mapping_list_to_json(const struct port_mapping *ports, size_t n)
{
	json_t *list = json_array();

	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, port_mapping_to_json(&ports[i]));

	return list;
}
