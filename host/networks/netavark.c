/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netavark - see netavark.h */
#include "host/networks/netavark.h"

#include <string.h>

#include "host/networks/conf-file.h"
#include "lib/base/decimal.h"
#include "lib/base/text.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/network/conflist.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

#define NETAVARK_BRIDGE "com.docker.network.bridge.name"
#define NETAVARK_METRIC 100

bool netavark_uses_heddle_driver(const json_t *doc)
{
	return json_text_is(doc, "driver", NETAVARK_DRIVER);
}

const char *netavark_get_joined_network(const json_t *doc)
{
	const char *name = json_text(json_object_get(doc, "options"), "network");

	return *name ? name : NULL;
}

/* ---- subnets ------------------------------------------------------------- */

static int parse_lease_range(const struct jnode *node, void *data, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "start_ip", JN_IP, offsetof(struct network_subnet, range_first) },
		{ "end_ip", JN_IP, offsetof(struct network_subnet, range_last) },
		{ 0 },
	};
	struct network_subnet *s = data;
	struct network_subnet given = { 0 };
	int r = jn_read_object_keys(node, keys, &given, e);

	if (r < 0)
		return r;
	/* Podman takes a missing bound from the subnet. */
	if (!ip_is_set(&given.range_first))
		given.range_first = ip_net_first(&s->subnet);
	if (!ip_is_set(&given.range_last))
		given.range_last = ip_net_last(&s->subnet);
	if (!ip_net_contains(&s->subnet, &given.range_first) ||
	    !ip_net_contains(&s->subnet, &given.range_last))
		return jn_error(node, e, "start_ip and end_ip must be within the subnet");
	ip_range_set_bounds(s, given.range_first, given.range_last);

	return 0;
}

static int parse_subnet(const struct jnode *node, struct network *net, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "subnet", JN_IP_NET, offsetof(struct network_subnet, subnet) },
		{ "gateway", JN_IP, offsetof(struct network_subnet, gateway) },
		{ 0 },
	};
	static const struct jn_key range[] = {
		{ "lease_range", JN_CALL, .parse = parse_lease_range },
		{ 0 },
	};
	struct network_subnet given = { 0 }, *s;
	int r = jn_read_object_keys(node, keys, &given, e);

	if (r == 0 && !ip_is_set(&given.subnet.addr))
		r = jn_error(node, e, "a subnet is missing");
	if (r < 0)
		return r;
	/* Podman passes 10.81.0.1/24 on as it was typed, and means 10.81.0.0/24. */
	given.subnet.addr = ip_net_first(&given.subnet);
	r = jn_read_object_keys(node, range, &given, e);
	if (r < 0)
		return r;
	s = network_add_subnet(net, &given.subnet);
	*s = given;
	if (given.subnet.addr.family == AF_INET)
		net->ipv4 = true;
	else
		net->ipv6 = true;

	return 0;
}

static int parse_subnets(const struct jnode *node, void *data, struct err *e)
{
	int r = jn_array(node, e);

	for (size_t i = 0; r == 0 && i < jn_count(node); i++) {
		const struct jnode item = jn_item(node, i);

		r = parse_subnet(&item, data, e);
	}

	return r;
}

/* ---- options ------------------------------------------------------------- */

static int get_bool_option(const struct network_pairs *options, const char *key, bool *ret,
			   struct err *e)
{
	const char *text = network_pairs_get(options, key);
	int value;

	if (text)
		value = boolean_parse(text);
	else
		value = *ret;
	if (value < 0)
		return err_cni(e, CNI_E_CONFIG, "option %s=%s: must be true or false", key, text);
	*ret = value;

	return 0;
}

/* Filters out the options listed in netavark.h, which are not driver options. */
static int parse_driver_options(const struct jnode *node, void *data, struct err *e)
{
	static const char *const netavark_keys[] = {
		"network", "metric", "dns", "no_default_route", "adopted", "routes_published", NULL
	};
	AUTO(network_pairs_clear) struct network_pairs options = { 0 };
	struct network *net = data;
	int r = network_pairs_from_json(node, &options, e);

	if (r == 0)
		r = get_bool_option(&options, "dns", &net->has_dns, e);
	if (r == 0)
		r = get_bool_option(&options, "adopted", &net->has_preexisting_bridge, e);
	if (r == 0)
		r = get_bool_option(&options, "routes_published", &net->routed_closes_unpublished,
				    e);
	for (size_t i = 0; r == 0 && i < options.count; i++) {
		const char *key = options.items[i].key, *value = options.items[i].value;
		size_t k = 0;

		while (netavark_keys[k] && strcmp(netavark_keys[k], key) != 0)
			k++;
		if (netavark_keys[k])
			continue;
		/* Netavark's default, and the only mode here: heddle manages the bridge. */
		if (strcmp(key, "mode") == 0 && strcmp(value, "managed") == 0)
			continue;
		network_pairs_add(&net->options, key, value);
	}

	return r;
}

/* ---- network settings ------------------------------------------------------ */

static int parse_network_name(const struct jnode *node, void *data, struct err *e)
{
	struct network *net = data;
	const char *text;
	int r = jn_str(node, &text, e);

	if (r == 0)
		r = cni_validate_id(text, "name", CNI_E_CONFIG, e);
	if (r < 0)
		return r;
	net->name = xstrdup(text);

	return 0;
}

static int parse_network_interface(const struct jnode *node, void *data, struct err *e)
{
	struct network *net = data;
	const char *text;
	int r = jn_str(node, &text, e);

	if (r < 0 || !*text)
		return r;
	net->bridge_or_parent = xstrdup(text);

	return 0;
}

/* Uses Podman's ID, so that podman and heddle find the network by the same one. */
static void copy_podman_network_id(const json_t *doc, struct network *net)
{
	const char *id = json_text(doc, "id");

	if (strlen(id) == NETWORK_ID_DIGITS)
		memcpy(net->id, id, sizeof(net->id));
	else
		network_id(net->name, net->id);
}

int netavark_parse_settings(json_t *doc, struct network *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "name", JN_CALL, .parse = parse_network_name },
		{ "network_interface", JN_CALL, .parse = parse_network_interface },
		{ "subnets", JN_CALL, .parse = parse_subnets },
		{ "internal", JN_BOOL, offsetof(struct network, internal) },
		{ "options", JN_CALL, .parse = parse_driver_options },
		{ "labels", JN_CALL, offsetof(struct network, labels),
		  .parse = network_pairs_from_json },
		{ 0 },
	};
	AUTO(network_clear) struct network net = { .origin = NETWORK_PODMAN };
	const struct jnode root = jn_root(doc);
	int r = jn_object(&root, e);

	if (r == 0)
		r = jn_read_object_keys(&root, keys, &net, e);
	if (r < 0)
		return r;
	if (!net.name)
		return jn_error(&root, e, "a network needs a name");
	net.driver =
		xstrdup(netavark_uses_heddle_driver(doc) ? "bridge" : json_text(doc, "driver"));
	copy_podman_network_id(doc, &net);
	*ret = net;
	net = (struct network){ 0 };

	return 0;
}

/* ---- routes ---------------------------------------------------------------- */

struct netavark_route {
	struct ip_net dst;
	struct ip_addr gw;
	uint32_t metric;
	const char *type;
};

static int add_static_route(const struct jnode *node, json_t *routes, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "destination", JN_IP_NET, offsetof(struct netavark_route, dst) },
		{ "gateway", JN_IP, offsetof(struct netavark_route, gw) },
		{ "metric", JN_U32, offsetof(struct netavark_route, metric) },
		{ "route_type", JN_STR, offsetof(struct netavark_route, type) },
		{ 0 },
	};
	struct netavark_route route = { .type = "unicast" };
	int r = jn_read_object_keys(node, keys, &route, e);
	json_t *route_json;

	if (r < 0)
		return r;
	if (strcmp(route.type, "unicast") != 0)
		return jn_error(node, e, "route type %s is not supported, only unicast",
				route.type);
	if (!ip_is_set(&route.dst.addr) || !ip_is_set(&route.gw))
		return jn_error(node, e, "a route needs a destination and a gateway");
	route_json = json_object();
	ip_net_json_set(route_json, "dst", &route.dst);
	ip_json_set(route_json, "gw", &route.gw);
	if (route.metric)
		(void)json_object_set_new(route_json, "priority", json_integer(route.metric));

	return json_array_append_new(routes, route_json);
}

static int apply_route_settings(json_t *doc, const struct network *net, struct err *e)
{
	json_t *plugin = json_array_get(json_object_get(net->conflist, "plugins"), 0);
	json_t *routes = json_object_get(json_object_get(plugin, "ipam"), "routes");
	const json_t *options = json_object_get(doc, "options");
	const char *metric = json_text(options, "metric");
	const char *no_default_route = json_text(options, "no_default_route");
	const struct jnode root = jn_root(doc);
	struct jnode list;
	const int64_t number = *metric ? decimal_parse_lenient(metric, 0, UINT32_MAX) : 0;
	int r;

	if (*no_default_route && boolean_parse(no_default_route) < 0)
		return err_cni(e, CNI_E_CONFIG, "option no_default_route=%s: must be true or false",
			       no_default_route);
	if (number < 0)
		return err_cni(e, CNI_E_CONFIG, "option metric=%s: must be a number from 0 to %u",
			       metric, UINT32_MAX);
	/* At this point the list holds only the default routes. */
	if (*no_default_route && boolean_parse(no_default_route) > 0) {
		json_array_clear(routes);
		/* Without the key, a network that has no routes counts as internal for DNS. */
		(void)json_object_set_new(json_object_get(plugin, "firewall"), "internal",
					  json_boolean(net->internal));
	}
	JSON_EACH(route, routes)
		if (*metric)
			(void)json_object_set_new(route, "priority", json_integer(number));

	if (!jn_get(&root, "routes", &list))
		return 0;
	r = jn_array(&list, e);
	for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);

		r = add_static_route(&item, routes, e);
	}

	return r;
}

void netavark_default_route_metrics(json_t *conf)
{
	const json_t *plugin = json_array_get(json_object_get(conf, "plugins"), 0);

	JSON_EACH(route, json_object_get(json_object_get(plugin, "ipam"), "routes"))
		if (!json_object_get(route, "priority"))
			(void)json_object_set_new(route, "priority", json_integer(NETAVARK_METRIC));
}

/* ---- DNS servers ----------------------------------------------------------- */

int netavark_add_dns_servers(json_t *doc, struct dns_servers *servers, struct err *e)
{
	const struct jnode root = jn_root(doc);
	struct jnode list;

	if (!jn_get(&root, "network_dns_servers", &list))
		return 0;
	return dns_servers_add_json(&list, servers, e);
}

/* Podman's servers come before those of the option dns-servers. */
static int apply_dns_servers(json_t *doc, const struct network *net, struct err *e)
{
	const char *option = network_pairs_get(&net->options, "dns-servers");
	struct dns_servers servers = { .count = 0 };
	int r = 0;

	if (net->has_dns)
		r = netavark_add_dns_servers(doc, &servers, e);
	if (r == 0 && option)
		r = dns_servers_add_text(&servers, option, e);
	if (r == 0 && servers.count > 0)
		json_object_set_new(conflist_find_plugin(net->conflist, "bridge"), "dnsServers",
				    dns_servers_to_json(&servers));

	return r;
}

/* ---- the network ----------------------------------------------------------- */

int netavark_parse_network(json_t *doc, const char *lease_dir, struct network *ret, struct err *e)
{
	AUTO(network_clear) struct network net = { 0 };
	int r = netavark_parse_settings(doc, &net, e);

	if (r == 0 && !netavark_uses_heddle_driver(doc))
		return err_cni(e, CNI_E_CONFIG, "network %s: its driver is not " NETAVARK_DRIVER,
			       net.name);
	if (r == 0 && net.bridge_or_parent && !network_pairs_get(&net.options, NETAVARK_BRIDGE))
		network_pairs_set(&net.options, NETAVARK_BRIDGE, net.bridge_or_parent);
	if (r == 0)
		r = network_build_conflist(&net, lease_dir, e);
	if (r == 0)
		r = apply_route_settings(doc, &net, e);
	if (r == 0)
		r = apply_dns_servers(doc, &net, e);
	if (r < 0)
		return r;
	netavark_default_route_metrics(net.conflist);
	copy_podman_network_id(doc, &net);
	*ret = net;
	net = (struct network){ 0 };

	return 0;
}

/* ---- writing ------------------------------------------------------------- */

static void set_option_if_true(json_t *doc, const char *key, bool value)
{
	json_t *options = json_object_get(doc, "options");

	if (!value)
		return;
	if (!json_is_object(options)) {
		options = json_object();
		json_object_set_new(doc, "options", options);
	}
	json_object_set_new(options, key, json_string("true"));
}

void netavark_update_network_json(const struct network *net, json_t *doc)
{
	const json_t *given = json_object_get(doc, "subnets");
	json_t *subnets = json_array();

	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];
		const struct ip_addr first = ip_net_first(&s->ip_range_cidr),
				     last = ip_net_last(&s->ip_range_cidr);
		json_t *range = json_object_get(json_array_get(given, i), "lease_range");
		json_t *item = json_object();

		json_array_append_new(subnets, item);
		ip_net_json_set(item, "subnet", &s->subnet);
		ip_json_set(item, "gateway", &s->gateway);
		if (range) /* keep the user's range unchanged */
			json_object_set(item, "lease_range", range);
		else if (ip_is_set(&s->ip_range_cidr.addr))
			json_object_set_new(item, "lease_range",
					    json_pack("{s:o, s:o}", "start_ip", ip_json(&first),
						      "end_ip", ip_json(&last)));
	}
	json_object_set_new(doc, "subnets", subnets);
	json_object_set_new(doc, "ipv6_enabled", json_boolean(net->ipv6));
	json_object_set_new(doc, "internal", json_boolean(net->internal));
	if (net->bridge_or_parent)
		json_object_set_new(doc, "network_interface", json_string(net->bridge_or_parent));
	json_object_set_new(doc, "ipam_options", json_pack("{s:s}", "driver", "none"));
	set_option_if_true(doc, "dns", net->has_dns);
	set_option_if_true(doc, "adopted", net->has_preexisting_bridge);
	set_option_if_true(doc, "routes_published", net->routed_closes_unpublished);
}
