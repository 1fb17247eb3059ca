/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist - see conflist.h */
#include "lib/network/conflist.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/strlist.h"
#include "lib/network/driver-options.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/icc-except.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

#define JUMBO_MTU 9000

static void set_json_int_if_nonzero(json_t *obj, const char *key, uint32_t number)
{
	if (number)
		json_object_set_new(obj, key, json_integer(number));
}

/* ---- addresses ----------------------------------------------------------- */

static json_t *format_ipam_range(const struct network_subnet *s)
{
	json_t *range = json_object(), *exclude = json_array();
	char text[IP_RANGE_STRLEN];

	ip_net_json_set(range, "subnet", &s->subnet);
	if (ip_range_is_set(s))
		json_object_set_new(range, "ipRange", json_string(ip_range_format_exact(s, text)));
	ip_json_set(range, "gateway", &s->gateway);
	/* An auxiliary address may be outside the subnet: a router's link-local address. */
	for (size_t i = 0; i < s->n_aux; i++)
		if (ip_net_contains(&s->subnet, &s->aux[i].addr))
			json_array_append_new(exclude, ip_json(&s->aux[i].addr));
	if (s->n_aux > 0)
		json_object_set(range, "exclude", exclude);
	json_decref(exclude);

	return range;
}

/* One range set per address family: a container gets one address from each set. */
static json_t *format_ipam_ranges(const struct network *net)
{
	static const uint8_t families[] = { AF_INET, AF_INET6 };
	json_t *ranges = json_array();

	for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
		AUTO_JSON json_t *set = json_array();

		for (size_t i = 0; i < net->n_subnets; i++)
			if (net->subnets[i].subnet.addr.family == families[f])
				json_array_append_new(set, format_ipam_range(&net->subnets[i]));
		if (json_array_size(set) > 0)
			json_array_append(ranges, set);
	}

	return ranges;
}

/* Docker reads these auxiliary addresses as a default gateway other than the bridge. */
static const struct ip_addr *find_default_gateway_override(const struct network *net,
							   uint8_t family)
{
	const char *name = family == AF_INET ? NETWORK_AUX_ROUTER4 : NETWORK_AUX_ROUTER6;

	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];

		for (size_t k = 0; k < s->n_aux; k++)
			if (strcmp(s->aux[k].name, name) == 0 && s->aux[k].addr.family == family)
				return &s->aux[k].addr;
	}

	return NULL;
}

const struct ip_addr *network_get_default_gateway(const struct network *net,
						  const struct ip_addr *ip)
{
	const struct network_subnet *s = ip_is_set(ip) ? network_find_subnet(net, ip) : NULL;
	const struct ip_addr *router = find_default_gateway_override(net, ip->family);

	if (!s)
		return NULL;
	/* An overlay has only containers, and none of them can have an auxiliary address. */
	if (router && net->scope != NETWORK_SWARM && ip_net_contains(&s->subnet, router))
		return router;

	return ip_is_set(&s->gateway) ? &s->gateway : NULL;
}

/* A macvlan network without a gateway gets no route: it relies on router advertisements. */
static void add_default_route(json_t *routes, const struct network *net, uint8_t family)
{
	const struct ip_addr *gw = find_default_gateway_override(net, family);
	bool has_gateway = gw || !network_is_macvlan(net);
	json_t *route;

	for (size_t i = 0; i < net->n_subnets; i++)
		has_gateway |= net->subnets[i].gateway.family == family;
	if (!has_gateway)
		return;
	route = json_pack("{s:s}", "dst", family == AF_INET ? "0.0.0.0/0" : "::/0");
	if (gw)
		ip_json_set(route, "gw", gw);
	json_array_append_new(routes, route);
}

static json_t *format_ipam_config(const struct network *net, const char *lease_dir)
{
	bool is_custom_dir = lease_dir && strcmp(lease_dir, DEFAULT_LEASE_DIR) != 0;
	json_t *routes;

	if (network_has_dhcp(net))
		return json_pack("{s:s}", "type", "dhcp");

	/* The default routes; an internal network has none. */
	routes = json_array();
	if (net->ipv4 && !net->internal)
		add_default_route(routes, net, AF_INET);
	if (net->ipv6 && !net->internal)
		add_default_route(routes, net, AF_INET6);

	return json_pack("{s:s, s:o, s:o, s:s*, s:o*}", "type", "host-local", "ranges",
			 format_ipam_ranges(net), "routes", routes, "dataDir",
			 is_custom_dir ? lease_dir : NULL, "fromTop",
			 net->allocates_from_top ? json_true() : NULL);
}

/* ---- plugins ------------------------------------------------------------- */

/*
 * The burst is 25 ms of traffic, which lets TCP reach the rate.  It must also hold the largest
 * packet, and an overlay's MTU is not known here.
 */
static void set_rate_limit(json_t *bandwidth, const char *rate_key, const char *burst_key,
			   uint64_t rate, uint32_t mtu)
{
	const uint64_t min_burst = 2 * 8 * (uint64_t)(mtu > JUMBO_MTU ? mtu : JUMBO_MTU);

	if (!rate)
		return;
	json_object_set_new(bandwidth, rate_key, json_integer((json_int_t)rate));
	json_object_set_new(bandwidth, burst_key,
			    json_integer(
				    (json_int_t)(rate / 40 > min_burst ? rate / 40 : min_burst)));
}

/*
 * Configures the chained plugins that are built into bridge and overlay (see plugins/chained).
 * Without limits of its own, a network applies those that the engine requests, as Kubernetes does
 * for annotated pods.
 */
static void add_builtin_chained_plugins(json_t *plugin, const struct driver_options *o,
					json_t *firewall)
{
	json_t *capabilities = json_object_get(plugin, "capabilities"), *portmap = json_object();
	json_t *bandwidth = json_object();

	set_rate_limit(bandwidth, "ingressRate", "ingressBurst", o->ingress_rate, o->mtu);
	set_rate_limit(bandwidth, "egressRate", "egressBurst", o->egress_rate, o->mtu);
	if (o->fastpath)
		json_object_set_new(firewall, "fastpath",
				    strcmp(o->fastpath, "force") == 0
					    ? json_string(o->fastpath)
					    : json_boolean(strcmp(o->fastpath, "true") == 0));
	ip_json_set(portmap, "hostIP", &o->default_host_ip);
	if (o->port_relay)
		json_object_set_new(portmap, "relay", json_string(o->port_relay));
	allow_options_to_conf(o, firewall);
	json_object_set_new(plugin, "firewall", firewall);
	json_object_set_new(plugin, "portmap", portmap);
	json_object_set_new(plugin, "bandwidth", bandwidth);
	json_object_set_new(capabilities, "portMappings", json_true());
	json_object_set_new(capabilities, "bandwidth", json_true());
}

static void set_dns_servers(json_t *plugin, const struct driver_options *o)
{
	struct dns_servers servers = { .count = 0 };

	if (o->dns_servers && dns_servers_add_text(&servers, o->dns_servers, NULL) == 0)
		json_object_set_new(plugin, "dnsServers", dns_servers_to_json(&servers));
}

/* Where unpublished ports are open, so are floating addresses: the network's own subnets come first. */
static json_t *format_routed_exemptions(const struct network *net, const struct driver_options *o)
{
	AUTO(strlist_clear) struct strlist subnets = { 0 };
	json_t *acl = json_array();
	char text[IP_NET_STRLEN];

	for (size_t i = 0; o->unpublished_reachable && i < net->n_subnets; i++)
		strlist_add(&subnets, ip_net_str(&net->subnets[i].subnet, text));
	if (strcmp(o->block_routed_except, "none") != 0)
		strlist_add_csv(&subnets, o->block_routed_except);
	for (size_t i = 0; i < subnets.count; i++)
		json_array_append_new(acl, json_pack("{s:s}", "cidr", subnets.items[i]));

	return acl;
}

/*
 * ipMasqBackend "heddle" makes upstream's bridge plugin reject the config.
 * It would otherwise ignore the built-in chained plugins and attach containers without them.
 */
static json_t *format_bridge_plugin(const struct network *net, const struct driver_options *o,
				    const char *lease_dir)
{
	json_t *plugin = json_pack("{s:s, s:s, s:b, s:b, s:s, s:b, s:{s:b, s:b}, s:o}", "type",
				   "bridge", "bridge", net->bridge_or_parent, "isGateway",
				   o->bridge_holds_gateway_ip, "ipMasq", o->masquerade,
				   "ipMasqBackend", "heddle", "hairpinMode", true, "capabilities",
				   "ips", true, "mac", true, "ipam",
				   format_ipam_config(net, lease_dir));
	const char *policy = "isolated", *unpublished = o->unpublished_reachable ? "open" : NULL;

	if (!plugin)
		return NULL;
	set_json_int_if_nonzero(plugin, "mtu", o->mtu);
	set_json_int_if_nonzero(plugin, "vlan", o->vlan);
	if (o->masquerade && o->bridge_holds_gateway_ip && !net->internal)
		json_object_set_new(plugin, "ipMasqSubnet", json_true());
	ip_json_set(plugin, "ipMasqSourceV4", &o->snat_ip4);
	ip_json_set(plugin, "ipMasqSourceV6", &o->snat_ip6);
	if (o->routed4)
		json_object_set_new(plugin, "routedV4", json_true());
	if (o->routed6)
		json_object_set_new(plugin, "routedV6", json_true());
	if (!net->ipv6 && !o->keeps_link_local)
		json_object_set_new(plugin, "linkLocal", json_false());
	if (net->has_dns) {
		json_object_set_new(plugin, "names", json_string(NETWORK_DOMAIN));
		set_dns_servers(plugin, o);
		json_object_set_new(json_object_get(plugin, "capabilities"), "aliases",
				    json_true());
	}
	/* Keep the containers out of the bridge's default VLAN. */
	if (o->vlan)
		json_object_set_new(plugin, "preserveDefaultVlan", json_false());
	if (o->icc)
		policy = o->isolate_from_other_networks ? "same-bridge" : "open";
	/* The other policies already block unpublished ports. */
	if (!o->unpublished_reachable && strcmp(policy, "open") == 0)
		unpublished = "closed";
	add_builtin_chained_plugins(plugin, o,
				    json_pack("{s:s, s:o*, s:o*, s:o*, s:s*, s:o*}",
					      "ingressPolicy", policy, "hairpin",
					      o->icc || net->internal ? NULL : json_true(),
					      "internal", net->internal ? json_true() : NULL,
					      "strict", o->strict_isolation ? json_true() : NULL,
					      "unpublished", unpublished, "iccExcept",
					      icc_except_to_json(net, o)));
	if (o->block_routed_except)
		json_object_set_new(json_object_get(plugin, "firewall"), "blockRoutedExcept",
				    format_routed_exemptions(net, o));
	if (net->port_relay_lenient_default && !o->port_relay)
		json_object_set_new(json_object_get(plugin, "portmap"), "relayLenient",
				    json_true());

	return plugin;
}

static bool is_aux_address(const struct network *net, const struct ip_addr *ip)
{
	const struct network_subnet *s = network_find_subnet(net, ip);

	return s && network_subnet_is_aux_address(s, ip);
}

/* Adds the keys of host access, and keeps its addresses from IPAM. */
static void set_host_access(json_t *plugin, const struct network *net,
			    const struct driver_options *o)
{
	const json_t *sets = json_object_get(json_object_get(plugin, "ipam"), "ranges");
	AUTO_JSON json_t *addrs = json_array();

	for (size_t f = 0; f < ARRAY_SIZE(o->host_access_addrs); f++) {
		/* The family has one subnet, and IPv4's range set comes first. */
		const size_t set = f > 0 && network_count_subnets(net, AF_INET) > 0;
		json_t *range = json_array_get(json_array_get(sets, set), 0);

		if (!ip_is_set(&o->host_access_addrs[f]))
			continue;
		json_array_append_new(addrs, ip_json(&o->host_access_addrs[f]));
		if (is_aux_address(net, &o->host_access_addrs[f]))
			continue;
		if (!json_object_get(range, "exclude"))
			json_object_set_new(range, "exclude", json_array());
		json_array_append_new(json_object_get(range, "exclude"),
				      ip_json(&o->host_access_addrs[f]));
	}
	if (json_array_size(addrs) > 0)
		json_object_set(plugin, "hostAccess", addrs);
	if (o->host_access_forward)
		json_object_set_new(plugin, "hostAccessForward", json_true());
}

static json_t *format_macvlan_plugin(const struct network *net, const struct driver_options *o,
				     const char *lease_dir)
{
	json_t *plugin = json_pack("{s:s, s:{s:b, s:b}, s:o, s:s*, s:s*}", "type", "macvlan",
				   "capabilities", "ips", true, "mac", true, "ipam",
				   format_ipam_config(net, lease_dir), "master", o->parent, "mode",
				   o->macvlan_mode);

	if (!plugin)
		return NULL;
	set_json_int_if_nonzero(plugin, "mtu", o->mtu);
	set_host_access(plugin, net, o);

	return plugin;
}

/* netd assigns the addresses, so there is no ipam. */
static json_t *format_overlay_plugin(const struct network *net, const struct driver_options *o)
{
	json_t *plugin = json_pack("{s:s, s:s, s:{s:b, s:b, s:b}}", "type", "overlay", "network",
				   net->name, "capabilities", "ips", true, "mac", true, "aliases",
				   true);
	json_t *firewall = json_pack("{s:s, s:o*}", "ingressPolicy",
				     o->isolate_from_other_networks ? "same-bridge" : "open",
				     "internal", net->internal ? json_true() : NULL);

	add_builtin_chained_plugins(plugin, o, firewall);
	if (net->bridge_or_parent)
		json_object_set_new(plugin, "bridge", json_string(net->bridge_or_parent));
	if (!net->ipv6 && !o->keeps_link_local)
		json_object_set_new(plugin, "linkLocal", json_false());
	if (net->has_dns)
		json_object_set_new(plugin, "dnsname",
				    json_pack("{s:s}", "domainName", NETWORK_DOMAIN));
	set_dns_servers(json_object_get(plugin, "dnsname"), o);

	return plugin;
}

/* ---- conflist -------------------------------------------------------------- */

/*
 * disableGC: an engine that runs CNI GC with only its own containers, as CRI-O does at startup,
 * would remove the attachments of the other engines. `heddle gc` knows them all.
 */
static json_t *format_conflist(const struct network *net, const struct driver_options *o,
			       const char *lease_dir)
{
	AUTO_JSON json_t *doc = NULL;
	json_t *plugin;

	if (network_is_overlay(net))
		plugin = format_overlay_plugin(net, o);
	else if (network_is_macvlan(net))
		plugin = format_macvlan_plugin(net, o, lease_dir);
	else
		plugin = format_bridge_plugin(net, o, lease_dir);
	doc = json_pack("{s:s, s:[s, s, s], s:b, s:s, s:o, s:[o]}", "cniVersion", "1.0.0",
			"cniVersions", "0.4.0", "1.0.0", "1.1.0", "disableGC", true, "name",
			net->name, "heddle", network_metadata_to_json(net), "plugins", plugin);

	if (!doc || (net->labels.count > 0 &&
		     json_object_set_new(doc, "args",
					 json_pack("{s:o}", "podman_labels",
						   network_pairs_to_json(&net->labels))) < 0))
		return NULL;

	return MOVE_PTR(doc);
}

int network_build_conflist(struct network *net, const char *lease_dir, struct err *e)
{
	struct driver_options o;
	char name[IFNAMSIZ];
	const char *link;
	json_t *doc;
	int r;

	network_id(net->name, net->id);
	if (net->config_only) {
		doc = json_pack("{s:s, s:o}", "name", net->name, "heddle",
				network_metadata_to_json(net));
	} else {
		r = driver_options_parse(net, &o, e);
		if (r < 0)
			return r;
		r = allow_options_validate(net, &o, e);
		if (r < 0)
			return r;
		r = icc_except_validate(net, &o, e);
		if (r < 0)
			return r;
		if (o.dns_servers && !net->has_dns) {
			r = err_cni(e, CNI_E_CONFIG,
				    "network %s has no DNS, so it cannot have DNS servers",
				    net->name);
			return err_advise(e, r, ": ", "create it without --disable-dns");
		}
		link = o.parent;
		if (network_is_bridge(net)) {
			snprintf(name, sizeof(name), "hb-%.12s", net->id);
			link = o.bridge ? o.bridge : name;
		}
		/* netd names the bridge of an overlay network. */
		if (!network_is_overlay(net)) {
			free(net->bridge_or_parent);
			net->bridge_or_parent = link ? xstrdup(link) : NULL;
		}
		doc = format_conflist(net, &o, lease_dir);
	}
	if (!doc)
		return err_msg(e, EINVAL,
			       "cannot save network %s: a name, option or label is not UTF-8",
			       net->name);
	json_decref(net->conflist);
	net->conflist = doc;

	return 0;
}
