/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-options - the checks "options", "fixed-addresses" and "host-access": settings that do not do what they say */
#include <string.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/container-options.h"
#include "cli/doctor/doctor.h"
#include "host/networks/foreign-bridge.h"
#include "cli/doctor/option-labels.h"
#include "host/networks/ownership.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/docker-mirror.h"
#include "host/networks/docker-options.h"
#include "host/networks/host-access-option.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/config-keys.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"
#include "lib/host-access/withdrawal.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/icc-except.h"
#include "lib/network/ip-range.h"

/* Return: the network behind Docker's entry @id; NULL if that is not heddle's. */
static const struct network *find_linked_network(const struct doctor *d, const char *id)
{
	AUTO_FREE char *name = *id ? docker_ids_resolve_nowait(d->host_conf, id) : NULL;

	return name ? store_network_by_name(&d->store, name) : NULL;
}

/* ---- options --------------------------------------------------------------- */

/* Earlier releases accepted any option for an entry that links a network. */
static void check_docker_entry_options(struct doctor *d, const struct engine_network *entry)
{
	const struct network *net = find_linked_network(d, entry->id);
	json_t *options = entry->options;
	const struct network *affected;
	char ignored[512] = "";

	if (!net)
		return;
	/* The check "docker" reports an outdated entry. */
	if (entry->is_internal && !net->internal &&
	    docker_mirror_find_obstacle(d->host_conf, &d->store, entry, &affected) == OBSTACLE_NONE)
		text_append(ignored, sizeof(ignored), ", ", "--internal");
	/* A mirror's options are heddle's own copy.  The creator's differ only after an update. */
	if (entry->has_mirror_label || strcmp(entry->id, ownership_get_docker_id(net)) == 0)
		options = NULL;
	JSON_EACH_MEMBER(key, value, options)
		if (docker_option_check_applied(net, key, json_text(options, key), NULL) < 0)
			text_append(ignored, sizeof(ignored), ", ", "%s=%s", key,
				    json_text(options, key));
	if (*ignored)
		doctor_report(d, CAUSE_OPTIONS_IGNORED, entry->name, ignored, net->name);
}

/* heddle's IPAM driver accepts any option, as Docker's does. */
static void check_ipam_options(struct doctor *d, const struct engine_network *entry)
{
	if (!driver_has_heddle_in_name(entry->ipam_driver_kind))
		return;
	JSON_EACH_MEMBER(key, value, entry->ipam_options)
		if (strcmp(key, "network") != 0)
			doctor_report(d, CAUSE_IPAM_OPTION_IGNORED, entry->name, key);
}

/* Docker's own drivers accept any option.  A config-only network hands its options on. */
static void check_lists_of_other_driver(struct doctor *d, const struct engine_network *entry)
{
	if (driver_has_heddle_in_name(entry->driver_kind) || entry->is_config_only ||
	    find_linked_network(d, entry->id))
		return;
	for (enum allow_direction i = ALLOW_EGRESS; i <= ALLOW_INGRESS; i++) {
		const char *list = json_text(entry->options, allow_option_name(i));

		if (*list && strcmp(list, "all") != 0)
			doctor_report_as(d, "allow-lists", CAUSE_ALLOW_LIST_OTHER_DRIVER,
					 entry->name, entry->driver, allow_option_name(i));
	}
}

/* A network keeps the meaning that its options had when it was created. */
static void check_options_of_earlier_release(struct doctor *d, const struct network *net)
{
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);
	struct driver_options o;

	if ((net->origin != NETWORK_OURS && net->origin != NETWORK_PODMAN) || net->config_only ||
	    driver_options_parse(net, &o, NULL) < 0)
		return;
	if (o.default_host_ip.family == AF_INET && ip_is_unspecified(&o.default_host_ip))
		doctor_report(d, CAUSE_BINDS_IPV4_ONLY, net->name);
	if (net->origin == NETWORK_OURS && !o.icc && !net->internal &&
	    firewall.has_firewall_config && !firewall.has_hairpin_key)
		doctor_report(d, CAUSE_ICC_CLOSES_PORTS, net->name);
}

static void check_icc_except(struct doctor *d, const struct network *net)
{
	const struct driver_options o = driver_options_get(net);
	struct err why = { 0 };

	if (!net->config_only && icc_except_check_addresses(net, &o, &why) < 0)
		doctor_report(d, CAUSE_ICC_EXCEPT_IGNORED, net->name, why.msg);
}

static void check_router_on_bridge(struct doctor *d, const struct network *net)
{
	const char *setting = foreign_bridge_find_bypassed_setting(net);

	if (setting)
		doctor_report(d,
			      foreign_bridge_confirm_router(net) ? CAUSE_ROUTER_ON_BRIDGE
								 : CAUSE_ROUTER_POSSIBLE,
			      setting, net->name, net->bridge_or_parent);
}

/* Whether ADD and DEL can restrict a container for as long as it can send. */
static bool is_restricted_throughout(const struct network *net)
{
	const json_t *bridge = conflist_find_plugin(net->conflist, "bridge");

	return firewall_conf_parse_builtin(bridge).has_firewall_config &&
	       !json_text_is(json_object_get(bridge, "ipam"), "type", "dhcp");
}

static void check_limits_on_lan_bridge(struct doctor *d, const struct network *net)
{
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);
	const bool is_isolated = firewall.isolation == FIREWALL_ISOLATED;

	if ((!is_isolated && !firewall.is_internal) || firewall.uses_iptables ||
	    !foreign_bridge_is_lan(net))
		return;
	if (is_isolated)
		doctor_report(d, CAUSE_ICC_ON_LAN_BRIDGE, net->name, net->bridge_or_parent);
	if (firewall.is_internal)
		doctor_report(d, CAUSE_INTERNAL_HIDES_CLASSES, net->name, net->bridge_or_parent);
	if (firewall.is_internal && !is_restricted_throughout(net))
		doctor_report(d, CAUSE_INTERNAL_HAS_GAP, net->name, net->bridge_or_parent);
}

static void check_misspelled_keys(struct doctor *d, const struct network *net)
{
	AUTO_JSON json_t *misspelled = json_object();

	if (net->conflist_path)
		config_keys_find_misspelled(net->conflist, misspelled);
	JSON_EACH_MEMBER(key, known, misspelled)
		doctor_report(d, CAUSE_KEY_MISSPELLED, key, net->name, json_string_value(known),
			      net->conflist_path);
}

int doctor_check_network_options(struct doctor *d, struct err *)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *entries = doctor_list_docker_networks(d);

	engine_network_foreach(entries, entry) {
		check_docker_entry_options(d, entry);
		check_ipam_options(d, entry);
		check_lists_of_other_driver(d, entry);
		option_labels_check_docker_entry(d, entry, find_linked_network(d, entry->id));
	}
	container_options_report_ignored(d);
	option_labels_check_networks(d);
	for (size_t i = 0; i < d->store.n_networks; i++) {
		check_options_of_earlier_release(d, &d->store.networks[i]);
		check_icc_except(d, &d->store.networks[i]);
		check_misspelled_keys(d, &d->store.networks[i]);
		check_limits_on_lan_bridge(d, &d->store.networks[i]);
		check_router_on_bridge(d, &d->store.networks[i]);
	}

	return 0;
}

/* ---- fixed addresses ------------------------------------------------------- */

static bool is_in_automatic_range(const struct network *net, const struct ip_addr *ip)
{
	const struct network_subnet *s = network_find_subnet(net, ip);

	return s && ip_range_contains(s, ip);
}

/* Appends "ADDRESS of NAME" to @text, for each such address that @container has on @net. */
static void list_fixed_addresses_at_risk(const struct doctor *d,
					 const struct engine_container *container,
					 const struct network *net, char *text, size_t size)
{
	engine_endpoint_foreach(container, endpoint)
		for (size_t i = 0; *container->name && i < ENGINE_N_FAMILIES; i++) {
			const char *fixed = endpoint->addresses[i].static_ip;
			struct ip_addr ip;

			if (ip_parse(fixed, &ip) == 0 && is_in_automatic_range(net, &ip) &&
			    find_linked_network(d, endpoint->network_id) == net)
				text_append(text, size, ", ", "%s of %s", fixed, container->name);
		}
}

static void check_duplicate_macs(struct doctor *d, const struct network *net)
{
	AUTO_JSON json_t *duplicates = inventory_find_duplicate_macs(&d->inventory, net->name);

	JSON_EACH_MEMBER(mac, names, duplicates)
		doctor_report(d, CAUSE_MAC_TWICE, json_string_value(json_array_get(names, 0)),
			      json_string_value(json_array_get(names, 1)), mac, net->name);
}

int doctor_check_fixed_addresses(struct doctor *d, struct err *)
{
	AUTO(engine_container_list_freep)
	struct engine_container_list *containers = doctor_list_docker_containers(d, ENGINE_ALL);

	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		char addresses[256] = "";

		engine_container_foreach(containers, container)
			list_fixed_addresses_at_risk(d, container, net, addresses,
						     sizeof(addresses));
		if (*addresses)
			doctor_report(d, CAUSE_FIXED_IN_RANGE, net->name, addresses);
		if (net->bridge_or_parent)
			check_duplicate_macs(d, net);
	}

	return 0;
}

/* ---- host access ------------------------------------------------------------- */

int doctor_check_host_access(struct doctor *d, struct err *)
{
	char reason[WITHDRAWAL_REASON_SIZE];

	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		const struct host_access a = network_get_host_access(net);

		if (host_access_is_enabled(&a) && withdrawal_find(&a, reason)) {
			doctor_report(d, CAUSE_HOST_ACCESS_WITHDRAWN, net->name, reason);
			continue;
		}
		for (size_t f = 0; f < ARRAY_SIZE(a.addrs); f++)
			if (network_can_docker_allocate(net, &a.addrs[f]))
				doctor_report(d, CAUSE_HOST_ACCESS_IN_POOL, net->name,
					      cause_arg_ip(&a.addrs[f]));
	}

	return 0;
}
