/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist-metadata - see conflist-metadata.h */
#include "lib/network/conflist-metadata.h"

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

#define VERSION 1

bool network_metadata_is_supported(const struct jnode *metadata)
{
	struct jnode version;

	return jn_get(metadata, "version", &version) && json_integer_value(version.json) == VERSION;
}

/* ---- reading ------------------------------------------------------------- */

int network_pairs_from_json(const struct jnode *node, void *pairs, struct err *e)
{
	struct network_pairs *ret = pairs;
	const bool was_empty = ret->count == 0; /* the keys of an object are unique */
	int r = jn_object(node, e);

	if (r < 0)
		return r;
	JSON_EACH_MEMBER(key, value, node->json) {
		if (!json_is_string(value))
			continue;
		if (was_empty)
			network_pairs_add(ret, key, json_string_value(value));
		else
			network_pairs_set(ret, key, json_string_value(value));
	}

	return 0;
}

static int parse_aux_addresses(const struct jnode *node, struct network_subnet *s, struct err *e)
{
	int r = jn_object(node, e);

	if (r < 0)
		return r;
	JSON_EACH_MEMBER(key, value, node->json) {
		const struct jnode item = { .json = value, .parent = node, .key = key };
		struct ip_addr addr;

		r = jn_ip(&item, &addr, e);
		if (r < 0)
			return r;
		network_add_aux_address(s, key, &addr);
	}

	return 0;
}

static int parse_subnets_json(const struct jnode *node, void *data, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "subnet", JN_IP_NET, offsetof(struct network_subnet, subnet) },
		{ "ipRange", JN_IP_NET, offsetof(struct network_subnet, ip_range_cidr) },
		{ "gateway", JN_IP, offsetof(struct network_subnet, gateway) },
		{ 0 },
	};
	int r = jn_array(node, e);

	for (size_t i = 0; r == 0 && i < jn_count(node); i++) {
		const struct jnode item = jn_item(node, i);
		struct network_subnet given = { 0 }, *s;
		struct jnode aux;

		r = jn_read_object_keys(&item, keys, &given, e);
		if (r < 0)
			return r;
		if (!ip_is_set(&given.subnet.addr))
			return jn_error(&item, e, "a subnet is missing");
		s = network_add_subnet(data, &given.subnet);
		ip_range_set_block(s, given.ip_range_cidr);
		s->gateway = given.gateway;
		if (jn_get(&item, "auxAddresses", &aux))
			r = parse_aux_addresses(&aux, s, e);
	}

	return r;
}

/* @member: char * */
static int copy_json_string(const struct jnode *node, void *member, struct err *e)
{
	const char *text;
	int r = jn_str(node, &text, e);

	if (r == 0)
		*(char **)member = xstrdup(text);

	return r;
}

static int parse_network_scope(const struct jnode *node, void *data, struct err *e)
{
	struct network *net = data;
	const char *text;
	int r = jn_str(node, &text, e);

	if (r < 0)
		return r;
	if (network_scope_parse(text, &net->scope) < 0)
		return jn_error(node, e, "\"%s\" is not one of local, global and swarm", text);

	return 0;
}

int network_metadata_parse(const struct jnode *metadata, struct network *net, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "driver", JN_CALL, offsetof(struct network, driver), .parse = copy_json_string },
		{ "scope", JN_CALL, .parse = parse_network_scope },
		{ "created", JN_CALL, offsetof(struct network, created_rfc3339),
		  .parse = copy_json_string },
		{ "ipv4", JN_BOOL, offsetof(struct network, ipv4) },
		{ "ipv6", JN_BOOL, offsetof(struct network, ipv6) },
		{ "internal", JN_BOOL, offsetof(struct network, internal) },
		{ "attachable", JN_BOOL, offsetof(struct network, attachable) },
		{ "configOnly", JN_BOOL, offsetof(struct network, config_only) },
		{ "configFrom", JN_CALL, offsetof(struct network, config_from),
		  .parse = copy_json_string },
		{ "adopted", JN_BOOL, offsetof(struct network, has_preexisting_bridge) },
		{ "dns", JN_BOOL, offsetof(struct network, has_dns) },
		{ "routesPublished", JN_BOOL, offsetof(struct network, routed_closes_unpublished) },
		{ "fromTop", JN_BOOL, offsetof(struct network, allocates_from_top) },
		{ "relayLenient", JN_BOOL, offsetof(struct network, port_relay_lenient_default) },
		{ "subnets", JN_CALL, .parse = parse_subnets_json },
		{ "options", JN_CALL, offsetof(struct network, options),
		  .parse = network_pairs_from_json },
		{ "labels", JN_CALL, offsetof(struct network, labels),
		  .parse = network_pairs_from_json },
		{ 0 },
	};
	int r = jn_read_object_keys(metadata, keys, net, e);

	if (r < 0)
		return r;
	if (!net->driver)
		return jn_error(metadata, e, "driver is missing");

	return 0;
}

/* ---- writing ------------------------------------------------------------- */

json_t *network_pairs_to_json(const struct network_pairs *pairs)
{
	AUTO_JSON json_t *obj = json_object();

	for (size_t i = 0; i < pairs->count; i++) {
		if (json_object_set_new(obj, pairs->items[i].key,
					json_string(pairs->items[i].value)) < 0)
			return NULL;
	}

	return MOVE_PTR(obj);
}

json_t *network_aux_to_json(const struct network_subnet *s)
{
	AUTO_JSON json_t *obj = json_object();

	for (size_t i = 0; i < s->n_aux; i++) {
		if (json_object_set_new(obj, s->aux[i].name, ip_json(&s->aux[i].addr)) < 0)
			return NULL;
	}

	return MOVE_PTR(obj);
}

static json_t *subnets_to_json(const struct network *net)
{
	AUTO_JSON json_t *list = json_array();

	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];
		json_t *obj = json_object(), *aux = network_aux_to_json(s);

		json_array_append_new(list, obj);
		ip_net_json_set(obj, "subnet", &s->subnet);
		ip_net_json_set(obj, "ipRange", &s->ip_range_cidr);
		ip_json_set(obj, "gateway", &s->gateway);
		if (json_object_set_new(obj, "auxAddresses", aux) < 0)
			return NULL;
	}

	return MOVE_PTR(list);
}

json_t *network_metadata_to_json(const struct network *net)
{
	return json_pack("{s:i, s:s, s:s, s:b, s:b, s:b, s:b, s:b, s:b, s:o, s:o, s:o, s:s*, s:s*, "
			 "s:o*, s:o*, s:o*, s:o*}",
			 "version", VERSION, "driver", net->driver, "scope",
			 network_scope_str(net->scope), "ipv4", net->ipv4, "ipv6", net->ipv6,
			 "internal", net->internal, "attachable", net->attachable, "configOnly",
			 net->config_only, "adopted", net->has_preexisting_bridge, "subnets",
			 subnets_to_json(net), "options", network_pairs_to_json(&net->options),
			 "labels", network_pairs_to_json(&net->labels), "created",
			 net->created_rfc3339, "configFrom", net->config_from, "dns",
			 net->has_dns ? json_true() : NULL, "routesPublished",
			 net->routed_closes_unpublished ? json_true() : NULL, "fromTop",
			 net->allocates_from_top ? json_true() : NULL, "relayLenient",
			 net->port_relay_lenient_default ? json_true() : NULL);
}
