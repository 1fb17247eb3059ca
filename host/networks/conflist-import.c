/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Convert a conflist into a struct network; see conf-file.h. */
#include "host/networks/conf-file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ipam/range.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

/* ---- JSON helpers ---------------------------------------------------------- */

/* "" if it is missing or not a string. */
static const char *get_json_string(const struct jnode *obj, const char *key)
{
	struct jnode node;

	if (jn_get(obj, key, &node) && json_is_string(node.json))
		return json_string_value(node.json);
	return "";
}

static bool get_json_bool(const struct jnode *obj, const char *key)
{
	struct jnode node;

	return jn_get(obj, key, &node) && json_is_true(node.json);
}

/* ---- origin ---------------------------------------------------------------- */

/*
 * Without labels and options Podman's files have no marker, so they are recognised by heuristics.
 */
static enum network_origin detect_conflist_origin(const struct jnode *doc,
						  const struct jnode *plugin, const char *file,
						  const char *name)
{
	const char *last_slash = strrchr(file, '/');
	char want[NETWORK_NAME_MAX + sizeof(".conflist")];
	struct jnode args, marker_key;

	if (jn_get(doc, "nerdctlID", &marker_key))
		return NETWORK_NERDCTL;
	if (jn_get(doc, "args", &args) && (jn_get(&args, "podman_labels", &marker_key) ||
					   jn_get(&args, "podman_options", &marker_key)))
		return NETWORK_PODMAN;
	if (strncmp(get_json_string(plugin, "bridge"), "cni-podman", 10) == 0)
		return NETWORK_PODMAN;
	snprintf(want, sizeof(want), "%s.conflist", name);

	if (strcmp(last_slash ? last_slash + 1 : file, want) == 0 &&
	    strcmp(get_json_string(doc, "cniVersion"), "0.4.0") == 0 &&
	    strstr(get_json_string(plugin, "type"), "vlan"))
		return NETWORK_PODMAN;
	return NETWORK_FOREIGN;
}

/* ---- subnets ------------------------------------------------------------- */

/* Sets the range of @s as host-local reads it: ipRange, within rangeStart and rangeEnd. */
static void import_allocation_pool(const struct jnode *range, struct network_subnet *s)
{
	struct ip_addr first, last, start = { 0 }, end = { 0 };

	(void)ip_parse(get_json_string(range, "rangeStart"), &start);
	(void)ip_parse(get_json_string(range, "rangeEnd"), &end);
	if (range_parse_ip_range(get_json_string(range, "ipRange"), &first, &last))
		ip_range_set_bounds(s, first, last);
	else if (ip_is_set(&start) && start.family == end.family)
		ip_range_set_bounds(s, start, end);
	ip_range_narrow(s, start, end);
}

static struct network_subnet *find_subnet(const struct network *net, const struct ip_net *subnet)
{
	for (size_t i = 0; i < net->n_subnets; i++) {
		struct ip_net *s = &net->subnets[i].subnet;

		if (s->len == subnet->len && ip_equal(&s->addr, &subnet->addr))
			return &net->subnets[i];
	}

	return NULL;
}

/* nerdctl splits a subnet with auxiliary addresses into several ranges. */
static int import_ipam_range(const struct jnode *range, struct network *net, struct err *e)
{
	struct network_subnet *s;
	struct ip_net subnet;

	if (ip_net_parse(get_json_string(range, "subnet"), &subnet) < 0)
		return 0;
	subnet.addr = ip_net_first(&subnet);
	s = find_subnet(net, &subnet);
	if (s) {
		ip_range_clear(s);
		return 0;
	}

	if (net->n_subnets == RANGES_MAX)
		return err_cni(e, CNI_E_CONFIG, "a network has at most %d subnets", RANGES_MAX);
	s = network_add_subnet(net, &subnet);
	import_allocation_pool(range, s);
	(void)ip_parse(get_json_string(range, "gateway"), &s->gateway);
	if (subnet.addr.family == AF_INET)
		net->ipv4 = true;
	else
		net->ipv6 = true;

	return 0;
}

/* host-local accepts range sets in "ranges", and one range directly in the ipam object. */
static int import_ipam_ranges(const struct jnode *ipam, struct network *net, struct err *e)
{
	struct jnode ranges;
	int r = import_ipam_range(ipam, net, e);

	if (!jn_get(ipam, "ranges", &ranges))
		return r;
	for (size_t i = 0; r == 0 && i < jn_count(&ranges); i++) {
		const struct jnode set = jn_item(&ranges, i);

		for (size_t k = 0; r == 0 && k < jn_count(&set); k++) {
			const struct jnode range = jn_item(&set, k);

			r = import_ipam_range(&range, net, e);
		}
	}

	return r;
}

/* ---- plugin settings ------------------------------------------------------- */

static void import_integer_option(struct network *net, const struct jnode *plugin,
				  const char *plugin_key, const char *option_key)
{
	struct jnode node;
	char text[24];

	if (!jn_get(plugin, plugin_key, &node) || json_integer_value(node.json) <= 0)
		return;
	snprintf(text, sizeof(text), "%lld", (long long)json_integer_value(node.json));
	network_pairs_set(&net->options, option_key, text);
}

static void import_string_option(struct network *net, const struct jnode *plugin,
				 const char *plugin_key, const char *option_key)
{
	const char *text = get_json_string(plugin, plugin_key);

	if (*text)
		network_pairs_set(&net->options, option_key, text);
}

/*
 * As in Podman and nerdctl, a bridge without a gateway is internal, unless it has a default route.
 */
static bool is_internal_bridge(const struct jnode *plugin, const struct jnode *ipam)
{
	struct jnode routes;
	struct ip_net dst;

	if (strcmp(get_json_string(plugin, "type"), "bridge") != 0 ||
	    get_json_bool(plugin, "isGateway") || get_json_bool(plugin, "isDefaultGateway"))
		return false;
	if (!jn_get(ipam, "routes", &routes))
		return true;
	for (size_t i = 0; i < jn_count(&routes); i++) {
		const struct jnode route = jn_item(&routes, i);

		if (ip_net_parse(get_json_string(&route, "dst"), &dst) == 0 && dst.len == 0)
			return false;
	}

	return true;
}

/* Skips loopback, with which some lists begin. */
static struct jnode find_interface_plugin(const struct jnode *plugins)
{
	for (size_t i = 0; i < jn_count(plugins); i++) {
		const struct jnode plugin = jn_item(plugins, i);

		if (strcmp(get_json_string(&plugin, "type"), "loopback") != 0)
			return plugin;
	}

	return jn_item(plugins, 0);
}

/*
 * Replace the subnets of @net by those of @imported.  One that stays keeps its auxiliary addresses.
 */
static void merge_edited_subnets(struct network *net, const struct network *imported)
{
	const size_t n_before = net->n_subnets;

	net->n_subnets = 0;
	for (size_t i = 0; i < n_before; i++) {
		struct network_subnet *s = &net->subnets[i];

		if (find_subnet(imported, &s->subnet) && !find_subnet(net, &s->subnet))
			net->subnets[net->n_subnets++] = *s;
		else
			network_subnet_clear(s);
	}
	if (net->n_subnets != n_before || net->n_subnets != imported->n_subnets) {
		net->ipv4 = imported->ipv4;
		net->ipv6 = imported->ipv6;
	}
	for (size_t i = 0; i < imported->n_subnets; i++) {
		const struct network_subnet *edited = &imported->subnets[i];
		struct network_subnet *s = find_subnet(net, &edited->subnet);

		if (!s)
			s = network_add_subnet(net, &edited->subnet);
		if (ip_is_set(&edited->gateway))
			s->gateway = edited->gateway;
		/* An --ip-range that is the whole subnet is read back as no range. */
		if (ip_range_is_set(edited) || s->ip_range_cidr.len != s->subnet.len)
			ip_range_copy(s, edited);
	}
}

/*
 * Users edit subnets and the MTU in the plugin config, which then overrides heddle's metadata.
 * Return: 0, or -EINVAL for too many subnets.
 */
static int apply_manual_conflist_edits(const struct jnode *doc, struct network *net, struct err *e)
{
	static const char *const mtu_keys[] = { "com.docker.network.driver.mtu", "mtu" };
	AUTO(network_clear) struct network imported = { 0 };
	struct jnode plugins, plugin, ipam = { 0 }, mtu;
	int r;

	(void)jn_get(doc, "plugins", &plugins);
	plugin = find_interface_plugin(&plugins);
	(void)jn_get(&plugin, "ipam", &ipam);
	r = import_ipam_ranges(&ipam, &imported, e);
	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(mtu_keys); i++) {
		const char *old_value = network_pairs_get(&net->options, mtu_keys[i]);

		if (old_value && jn_get(&plugin, "mtu", &mtu) && json_is_integer(mtu.json))
			import_integer_option(net, &plugin, "mtu", mtu_keys[i]);
	}
	if (r == 0 && imported.n_subnets > 0)
		merge_edited_subnets(net, &imported);

	return r;
}

bool network_has_implicit_bridge(const struct network *net)
{
	const struct jnode plugins = jn_root(json_object_get(net->conflist, "plugins"));
	struct jnode plugin;

	if (net->origin != NETWORK_FOREIGN || jn_count(&plugins) == 0)
		return false;
	plugin = find_interface_plugin(&plugins);

	return strcmp(get_json_string(&plugin, "type"), "bridge") == 0 &&
	       !*get_json_string(&plugin, "bridge");
}

/*
 * Derive a network's settings from its plugins, ignoring unknown keys. Return: 0, or -EINVAL for
 * too many subnets.
 */
static int import_third_party_conflist(const struct jnode *doc, const char *file,
				       struct network *net, struct err *e)
{
	struct jnode plugins, plugin, ipam = { 0 }, args = { 0 }, pairs;
	const char *link;
	int r;

	(void)jn_get(doc, "plugins", &plugins);
	plugin = find_interface_plugin(&plugins);
	(void)jn_get(&plugin, "ipam", &ipam);
	(void)jn_get(doc, "args", &args);
	net->origin = detect_conflist_origin(doc, &plugin, file, net->name);
	net->internal = is_internal_bridge(&plugin, &ipam);

	link = get_json_string(&plugin, "bridge");
	if (!*link)
		link = get_json_string(&plugin, "master");
	net->driver = xstrdup(get_json_string(&plugin, "type"));
	if (network_has_implicit_bridge(net))
		link = "cni0";
	net->bridge_or_parent = *link ? xstrdup(link) : NULL;
	r = import_ipam_ranges(&ipam, net, e);
	if (r < 0)
		return r;
	import_string_option(net, &plugin, "bridge", "com.docker.network.bridge.name");
	import_string_option(net, &plugin, "master", "parent");
	import_string_option(net, &plugin, "mode", "mode");
	import_integer_option(net, &plugin, "mtu", "com.docker.network.driver.mtu");
	import_integer_option(net, &plugin, "vlan", "vlan");

	if (jn_get(&args, "podman_options", &pairs) && json_is_object(pairs.json)) {
		r = network_pairs_from_json(&pairs, &net->options, e);
		if (r < 0)
			return r;
	}
	if ((jn_get(&args, "podman_labels", &pairs) || jn_get(doc, "nerdctlLabels", &pairs)) &&
	    json_is_object(pairs.json))
		return network_pairs_from_json(&pairs, &net->labels, e);

	return 0;
}

/* ---- import ---------------------------------------------------------------- */

static int validate_plugin_list(const struct jnode *doc, struct err *e)
{
	struct jnode plugins, type;
	const char *text;
	int r;

	if (!jn_get(doc, "plugins", &plugins))
		return jn_error(doc, e, "there are no plugins");
	r = jn_array(&plugins, e);
	if (r == 0 && jn_count(&plugins) == 0)
		return jn_error(&plugins, e, "a network needs a plugin");
	for (size_t i = 0; r == 0 && i < jn_count(&plugins); i++) {
		const struct jnode plugin = jn_item(&plugins, i);

		if (!jn_get(&plugin, "type", &type))
			return jn_error(&plugin, e, "a plugin needs a type");
		r = jn_str(&type, &text, e);
		if (r == 0 && !*text)
			return jn_error(&type, e, "a plugin's type must not be empty");
	}

	return r;
}

/* Like libcni, wrap a single plugin config (a type and no plugins) in a list. */
static json_t *convert_to_conflist(const struct jnode *doc)
{
	struct jnode version = { 0 }, name = { 0 }, other;

	if (!jn_get(doc, "type", &other) || jn_get(doc, "plugins", &other))
		return json_incref(doc->json);
	(void)jn_get(doc, "cniVersion", &version);
	(void)jn_get(doc, "name", &name);

	return json_pack("{s:O*, s:O*, s:[O]}", "cniVersion", version.json, "name", name.json,
			 "plugins", doc->json);
}

static int import_heddle_conflist(const struct jnode *doc, const struct jnode *heddle,
				  struct network *net, struct err *e)
{
	struct jnode plugins, plugin, link;
	int r = network_metadata_parse(heddle, net, e);

	if (r < 0 || net->config_only)
		return r;
	(void)jn_get(doc, "plugins", &plugins);
	plugin = jn_item(&plugins, 0);
	if ((jn_get(&plugin, "bridge", &link) || jn_get(&plugin, "master", &link)) &&
	    json_is_string(link.json)) {
		net->bridge_or_parent = xstrdup(json_string_value(link.json));
	}

	return apply_manual_conflist_edits(doc, net, e);
}

int network_from_conflist(json_t *doc, const char *file, struct network *ret, struct err *e)
{
	AUTO(network_clear) struct network net = { 0 };
	const struct jnode given = jn_root(doc);
	struct jnode root, heddle = { 0 }, node;
	const char *name;
	bool is_ours;
	int r = jn_object(&given, e);

	if (r < 0)
		return r;
	net.conflist = convert_to_conflist(&given);
	root = jn_root(net.conflist);
	if (!jn_get(&root, "name", &node)) {
		r = jn_error(&root, e, "a network needs a name");
		return err_advise(e, r, ": ", "write \"name\": \"NAME\" into the file");
	}
	r = jn_str(&node, &name, e);
	if (r < 0)
		return r;
	r = cni_validate_id(name, "name", CNI_E_CONFIG, e);
	if (r < 0)
		return r;
	net.name = xstrdup(name);
	net.conflist_path = xstrdup(file);
	network_id(name, net.id);

	/* A config-only network of ours has no plugins. */
	is_ours = jn_get(&root, "heddle", &heddle) && network_metadata_is_supported(&heddle);
	if (!(is_ours && jn_get(&heddle, "configOnly", &node) && json_is_true(node.json))) {
		r = validate_plugin_list(&root, e);
		if (r < 0)
			return r;
	}
	if (is_ours)
		r = import_heddle_conflist(&root, &heddle, &net, e);
	else
		r = import_third_party_conflist(&root, file, &net, e);
	if (r < 0)
		return r;
	*ret = net;
	net = (struct network){ 0 };

	return 0;
}
