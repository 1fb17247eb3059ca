/* SPDX-License-Identifier: GPL-2.0-or-later */
/* create - validate and complete a new Podman network; see plugin.h */
#include <errno.h>
#include <jansson.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "host/networks/netavark.h"
#include "host/networks/create.h"
#include "host/networks/store.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/allow-options.h"
#include "lib/network/driver-options.h"
#include "lib/network/conflist-metadata.h"
#include "drivers/podman/plugin.h"

#define BRIDGE_NAME "com.docker.network.bridge.name"

static const char *get_ipam_driver(const json_t *doc)
{
	return json_text(json_object_get(doc, "ipam_options"), "driver");
}

/* Whether the user has asked for another IPAM driver than heddle's. */
static bool has_ipam_driver(const json_t *doc)
{
	return *get_ipam_driver(doc) && strcmp(get_ipam_driver(doc), "host-local") != 0;
}

/* ---- a reference to a heddle network --------------------------------------- */

int netavark_refuse_join_settings(const json_t *doc, const char *name, struct err *e)
{
	int r;

	if (json_object_size(json_object_get(doc, "options")) == 1 &&
	    json_array_size(json_object_get(doc, "subnets")) == 0 &&
	    json_array_size(json_object_get(doc, "routes")) == 0 &&
	    json_array_size(json_object_get(doc, "network_dns_servers")) == 0 &&
	    !has_ipam_driver(doc) && !json_flag(doc, "internal") &&
	    !json_flag(doc, "ipv6_enabled") && !json_text_or(doc, "network_interface", NULL))
		return 0;

	r = err_cni(e, CNI_E_CONFIG, "-o network=%s: all settings come from network %s", name,
		    name);

	return err_advise(e, r, ": ", "remove all options except labels");
}

int netavark_refuse_disabled_dns(const json_t *doc, const char *name, struct err *e)
{
	int r;

	if (!json_is_false(json_object_get(doc, "dns_enabled")))
		return 0;

	r = err_cni(e, CNI_E_CONFIG, "-o network=%s: network %s has DNS, and cannot be changed",
		    name, name);

	return err_advise(e, r, ": ", "leave out --disable-dns (in Podman's API, set dns_enabled)");
}

static int create_network_reference(const struct host_conf *host_conf, json_t *doc,
				    const char *name, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	const struct network *found;
	struct network net;
	int r;

	r = netavark_refuse_join_settings(doc, name, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, notice_warn_text, &store, e);
	if (r < 0)
		return r;
	r = store_find_network(&store, name, &found, e);
	if (r < 0)
		return r;
	if (found->config_only || !found->conflist || strcmp(found->driver, "host") == 0 ||
	    strcmp(found->driver, "null") == 0)
		return err_cni(e, CNI_E_CONFIG,
			       "-o network=%s: containers cannot be attached to this network",
			       name);
	if (found->has_dns) {
		r = netavark_refuse_disabled_dns(doc, name, e);
		if (r < 0)
			return r;
	}
	net = *found;
	/* Only networks that Podman defines have these keys. */
	net.has_dns = net.has_preexisting_bridge = false;

	netavark_update_network_json(&net, doc);

	return 0;
}

/* ---- a network that Podman defines ----------------------------------------- */

static bool is_option_of_driver(const char *key, const char *driver)
{
	const struct network net = { .driver = (char *)(uintptr_t)driver };
	struct driver_option_info info;

	return driver_option_describe(&net, key, &info, NULL) == 0;
}

/* A network that Podman defines is always a bridge.  "mode" is also an option of Podman's bridge. */
static int refuse_options_of_other_drivers(const json_t *doc, struct err *e)
{
	static const char *const drivers[] = { "macvlan", "overlay" };
	int r;

	JSON_EACH_MEMBER(key, value, json_object_get(doc, "options"))
		for (size_t i = 0; i < ARRAY_SIZE(drivers); i++)
			if (strcmp(key, "mode") != 0 && !is_option_of_driver(key, "bridge") &&
			    is_option_of_driver(key, drivers[i])) {
				r = err_cni(e, CNI_E_FIELD,
					    "option %s is for %s networks, and Podman can create "
					    "only bridge networks with heddle",
					    key, drivers[i]);
				return err_advise(e, r, ": ",
						  "run heddle network create --driver %s, whose "
						  "networks appear in Podman",
						  drivers[i]);
			}

	return 0;
}

/* The general message names the driver bridge, and Podman's driver of that name has no such limit. */
static int refuse_several_subnets(const struct network *net, struct err *e)
{
	int r;

	if (network_count_subnets(net, AF_INET) <= 1 && network_count_subnets(net, AF_INET6) <= 1)
		return 0;

	r = err_cni(e, CNI_E_CONFIG, "the driver heddle supports one subnet per address family");

	return err_advise(e, r, ": ", "use a larger subnet, or a network for each");
}

static int refuse_unsupported_options(const json_t *doc, struct err *e)
{
	const json_t *options = json_object_get(doc, "options");
	const char *bridge = json_text(options, BRIDGE_NAME),
		   *link = json_text(doc, "network_interface");
	int r;

	if (json_object_get(options, "network"))
		return err_cni(e, CNI_E_CONFIG, "option network: must be the name of a network");
	if (*bridge && *link && strcmp(bridge, link) != 0) {
		r = err_cni(e, CNI_E_CONFIG,
			    "option " BRIDGE_NAME "=%s contradicts --interface-name %s", bridge,
			    link);
		return err_advise(e, r, ": ", "remove one of the two");
	}
	if (has_ipam_driver(doc)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "IPAM driver %s is not supported: heddle allocates addresses from the "
			    "network's subnets",
			    get_ipam_driver(doc));
		return err_advise(e, r, "; ", "leave out --ipam-driver");
	}

	return refuse_options_of_other_drivers(doc, e);
}

static void set_option(json_t *doc, const char *key, const char *value)
{
	if (!json_is_object(json_object_get(doc, "options")))
		json_object_set_new(doc, "options", json_object());
	json_object_set_new(json_object_get(doc, "options"), key, json_string(value));
}

/* Podman accepts `-o isolate` without a value. */
static void complete_bare_isolate_option(json_t *doc)
{
	json_t *value = json_object_get(json_object_get(doc, "options"), "isolate");

	if (json_is_string(value) && json_string_length(value) == 0)
		(void)json_string_set(value, "true");
}

/*
 * Podman refuses a new network that has servers and no IPAM driver of its own, so they become the
 * option dns-servers.  `podman network update --dns-add` has no such check.
 */
static int move_dns_servers_to_option(json_t *doc, struct err *e)
{
	const char *option = json_text(json_object_get(doc, "options"), "dns-servers");
	struct dns_servers servers = { .count = 0 };
	int r = netavark_add_dns_servers(doc, &servers, e);
	AUTO_FREE char *text = NULL;

	if (r < 0 || servers.count == 0)
		return r;
	if (*option) {
		r = dns_servers_add_text(&servers, option, e);
		if (r < 0)
			return r;
	}
	text = dns_servers_format(&servers);
	set_option(doc, "dns-servers", text);
	json_object_del(doc, "network_dns_servers");

	return 0;
}

/* Podman stores @doc, whose options must follow what driver_options_normalize() has done. */
static void store_normalized_options(json_t *doc, json_t *given_options, const struct network *net)
{
	JSON_EACH_MEMBER(key, value, given_options) {
		const struct network_pair *renamed = driver_option_find(net, key);

		if (network_pairs_get(&net->options, key))
			continue;
		json_object_del(json_object_get(doc, "options"), key);
		if (renamed)
			json_object_set_new(json_object_get(doc, "options"), renamed->key,
					    json_string(renamed->value));
	}
}

/*
 * The rules are in the user's network namespace, from where the real host is just another machine.  An automatic
 * except= would override the user's own entry for the host.
 */
static void warn_about_rootless_list(const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list egress = { 0 };

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &egress);
	if (allow_list_has_kind(&egress, ALLOW_HOST))
		notice_advise(xasprintf("network %s is rootless, so host in its egress list opens "
					"no port of this host",
					net->name),
			      ": ", "list the host's address instead");
	if (allow_list_has_kind(&egress, ALLOW_INTERNET))
		notice_warn("network %s is rootless, so internet in its egress list includes the "
			    "public addresses of this host and its LAN: refuse them with except=",
			    net->name);
}

/* Whether the user has chosen a gateway or its mode, or a setting that depends on its address. */
static bool has_gateway_setting(const struct network *net)
{
	static const char *const keys[] = { "gateway_mode",
					    "com.docker.network.bridge.inhibit_ipv4",
					    "allow-egress", "allow-ingress" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (driver_option_find(net, keys[i]))
			return true;
	for (size_t i = 0; i < net->n_subnets; i++)
		if (ip_is_set(&net->subnets[i].gateway))
			return true;

	return net->bridge_or_parent && if_nametoindex(net->bridge_or_parent) > 0;
}

/*
 * Podman's own driver gives an internal network without DNS no gateway, so that its containers do not
 * reach the host.  The mode is stored as an option: networks without it keep their gateway.
 */
static void choose_gateway(json_t *doc, struct network *net)
{
	if (net->internal && !net->has_dns && !has_gateway_setting(net)) {
		network_pairs_set(&net->options, "gateway_mode", "isolated");
		set_option(doc, "gateway_mode", "isolated");
	}
	/* Podman's default gateway is the subnet's first address, even with an IP range. */
	for (size_t i = 0; i < net->n_subnets; i++) {
		struct network_subnet *s = &net->subnets[i];

		if (!ip_is_set(&s->gateway) && !ip_is_unspecified(&s->subnet.addr))
			s->gateway = ip_net_first_host(&s->subnet);
	}
}

int netavark_handle_network_create(const struct host_conf *host_conf, json_t *doc, struct err *e)
{
	const bool wants_ipv6 = json_flag(doc, "ipv6_enabled");
	const char *referenced_network = netavark_get_joined_network(doc);
	AUTO(network_request_clear) struct network_request request = { .creator = CREATOR_PODMAN };
	AUTO(network_clear) struct network reparsed = { 0 };
	AUTO_JSON json_t *given_options = NULL;
	struct network *net = &request.net;
	int r;

	if (referenced_network)
		return create_network_reference(host_conf, doc, referenced_network, e);
	complete_bare_isolate_option(doc);
	r = refuse_unsupported_options(doc, e);
	if (r < 0)
		return r;
	r = move_dns_servers_to_option(doc, e);
	if (r < 0)
		return r;
	r = netavark_parse_settings(doc, net, e);
	if (r < 0)
		return r;
	r = refuse_several_subnets(net, e);
	if (r < 0)
		return r;

	request.ipv4_given = net->n_subnets > 0;
	request.ipv6_given = net->ipv6 || wants_ipv6;
	/* With "ipv6_enabled" a network has both families, whichever subnets were given. */
	net->ipv4 = net->ipv4 || net->n_subnets == 0 || wants_ipv6;
	net->ipv6 = net->ipv6 || wants_ipv6;
	/* netavark_parse_settings() has read -o dns=. */
	if (!json_object_get(json_object_get(doc, "options"), "dns"))
		net->has_dns = json_flag(doc, "dns_enabled");
	if (net->bridge_or_parent)
		network_pairs_set(&net->options, BRIDGE_NAME, net->bridge_or_parent);
	choose_gateway(doc, net);
	given_options = network_pairs_to_json(&net->options);

	free(MOVE_PTR(net->driver)); /* network_prepare_for_engine() sets it */
	r = network_prepare_for_engine(host_conf, &request, e);
	if (r == -EEXIST)
		err_detail(e, "to use the existing network, pass -o network=NAME");
	if (r < 0)
		return r;
	if (host_is_rootless())
		warn_about_rootless_list(net);
	store_normalized_options(doc, given_options, net);
	netavark_update_network_json(net, doc);

	/* Routes are parsed when the conflist is generated, at each setup.  Validate them now. */
	return netavark_parse_network(doc, NULL, &reparsed, e);
}
