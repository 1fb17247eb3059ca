/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist-migration - see conflist-migration.h */
#include "lib/network/conflist-migration.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/strlist.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

static void set_routed_families(json_t *plugin, const struct driver_options *o)
{
	if (o->routed4 && !json_object_get(plugin, "routedV4"))
		json_object_set_new(plugin, "routedV4", json_true());
	if (o->routed6 && !json_object_get(plugin, "routedV6"))
		json_object_set_new(plugin, "routedV6", json_true());
}

/* Of the ports at the containers' own addresses, only the published ones stay open. */
static void close_routed_ports(json_t *doc, json_t *firewall, const struct driver_options *o)
{
	json_t *portmap = conflist_find_plugin(doc, "portmap");

	json_object_set_new(json_object_get(doc, "heddle"), "routesPublished", json_true());
	json_object_del(firewall, "unpublished");
	if (!conflist_get_firewall(doc).closes_unpublished_ports)
		json_object_set_new(firewall, "unpublished", json_string("closed"));
	set_routed_families(conflist_find_plugin(doc, "bridge"), o);
	/* A built-in portmap has the bridge's keys. */
	if (json_object_get(portmap, "type"))
		set_routed_families(portmap, o);
}

static bool is_own_subnet(const struct network *net, const char *cidr)
{
	char text[IP_NET_STRLEN];

	for (size_t i = 0; i < net->n_subnets; i++)
		if (strcmp(ip_net_str(&net->subnets[i].subnet, text), cidr) == 0)
			return true;

	return false;
}

/*
 * Removes the network's own subnets from the start of the list, unless the option's value @named has
 * them.  One that comes later is a hand edit.
 */
static void close_floating_addresses(json_t *firewall, const struct network *net, const char *named)
{
	json_t *acl = json_object_get(firewall, "blockRoutedExcept");
	AUTO(strlist_clear) struct strlist named_list = { 0 };

	strlist_add_csv(&named_list, named);
	for (size_t i = 0; i < json_array_size(acl);) {
		const json_t *rule = json_array_get(acl, i);
		const char *cidr = json_text(rule, "cidr");

		if (json_object_size(rule) != 1 || !is_own_subnet(net, cidr))
			return;
		if (strlist_has(&named_list, cidr))
			i++;
		else
			json_array_remove(acl, i);
	}
}

/* A separate entry needs the key to let published ports past a FORWARD chain that drops. */
static bool lacks_key_unpublished(const json_t *entry)
{
	const struct firewall_conf firewall = firewall_conf_parse(entry);

	return json_object_get(entry, "type") && !json_object_get(entry, "unpublished") &&
	       !firewall.is_internal && !firewall.uses_iptables;
}

json_t *conflist_migrate(const json_t *doc, const struct network *net)
{
	const struct firewall_conf firewall = conflist_get_firewall(doc);
	const bool may_be_old_routed = firewall.has_firewall_config &&
				       !firewall.closes_unpublished_ports &&
				       !net->routed_closes_unpublished;
	AUTO_JSON json_t *copy = NULL;
	struct driver_options o;
	json_t *entry;

	if ((!may_be_old_routed && !firewall.block_routed_except &&
	     !lacks_key_unpublished(conflist_find_plugin(doc, "firewall"))) ||
	    net->origin != NETWORK_OURS || net->scope != NETWORK_LOCAL || !network_is_bridge(net) ||
	    driver_options_parse(net, &o, nullptr) < 0 || o.unpublished_reachable)
		return nullptr;
	copy = json_deep_copy(doc);
	entry = conflist_find_plugin(copy, "firewall");
	if (may_be_old_routed && (o.routed4 || o.routed6))
		close_routed_ports(copy, entry, &o);
	if (o.block_routed_except && !conflist_get_firewall(copy).opens_unpublished_ports)
		close_floating_addresses(entry, net, o.block_routed_except);
	if (lacks_key_unpublished(entry))
		json_object_set_new(entry, "unpublished",
				    json_string(conflist_get_firewall(copy).closes_unpublished_ports
							? "closed"
							: "open"));

	return json_equal(copy, doc) ? nullptr : MOVE_PTR(copy);
}
