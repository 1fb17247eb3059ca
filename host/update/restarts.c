/* SPDX-License-Identifier: GPL-2.0-or-later */
/* restarts - see restarts.h */
#include "host/update/restarts.h"

#include <string.h>

#include "host/attachments/reconcile.h"
#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/ip-range.h"
#include "lib/network/update.h"

/* An address that was outside the old range too is normally a fixed one, which a restart would keep. */
static bool has_left_range(const struct network *old, const struct ip_net *new_range,
			   const struct ip_addr *address)
{
	const struct network_subnet *subnet = network_find_subnet(old, address);

	return subnet && subnet == network_find_subnet(old, &new_range->addr) &&
	       ip_range_contains(subnet, address) && !ip_net_contains(new_range, address);
}

/* Whether @entry has an address that @change of @old no longer gives to new containers. */
static bool has_excluded_address(const struct cache_entry *entry, const struct network *old,
				 const struct network_change *change)
{
	JSON_EACH(item, json_object_get(entry->result, "ips")) {
		struct ip_net address, range;
		struct ip_addr aux;

		if (!change->new_value || ip_net_parse(json_text(item, "address"), &address) < 0)
			continue;
		if (change->kind == CHANGE_AUX_ADDRESS && ip_parse(change->new_value, &aux) == 0 &&
		    ip_equal(&aux, &address.addr))
			return true;
		if (change->kind == CHANGE_IP_RANGE &&
		    ip_net_parse(change->new_value, &range) == 0 &&
		    has_left_range(old, &range, &address.addr))
			return true;
	}

	return false;
}

/* The cached config stays that of the ADD. */
static bool was_started_internal(const struct cache_entry *entry)
{
	return conflist_get_firewall(entry->add_conflist).is_internal;
}

/* Return: why @entry does not follow @change; NULL if it does, or if that is irrelevant. */
static const char *get_restart_reason(const struct cache_entry *entry, const struct network *old,
				      const struct network *net,
				      const struct network_change *change)
{
	switch (change->kind) {
	case CHANGE_INTERNAL:
		if (!net->internal && was_started_internal(entry))
			return "it was started without a default route and published ports";
		return NULL;
	case CHANGE_SUBNET:
		return "it has no IPv6 address";
	case CHANGE_IP_RANGE:
		if (has_excluded_address(entry, old, change))
			return "its address is outside the new range";
		return NULL;
	case CHANGE_AUX_ADDRESS:
		if (has_excluded_address(entry, old, change))
			return "it has an address that is now reserved";
		return NULL;
	case CHANGE_OPTION:
		if (strcmp(change->name, "ports") == 0 && cache_entry_is_docker_endpoint(entry) &&
		    json_array_size(cache_entry_port_mappings(entry)) > 0)
			return "its ports were allocated by the previous setting";
		if (strstr(change->name, "host_binding") &&
		    json_array_size(cache_entry_port_mappings(entry)) > 0)
			return "its ports stay published on the previous address";
		return NULL;
	default:
		return NULL;
	}
}

int update_list_restarts(const struct host_conf *host_conf, const struct network *old,
			 const struct network *net, const struct network_changes *changes,
			 json_t *rows, struct err *e)
{
	AUTO(cache_clear) struct cache c = { 0 };
	size_t n_of_egress_list = 0;
	int r = 0;

	for (size_t i = 0; i < changes->count; i++)
		n_of_egress_list += changes->items[i].kind == CHANGE_OPTION &&
				    strcmp(changes->items[i].name, OPTION_ALLOW_EGRESS) == 0;
	if (n_of_egress_list < changes->count)
		r = cache_load_attachments(host_conf, net->name, NULL, &c, e);
	for (const struct cache_entry *entry = c.entries; r == 0 && entry < c.entries + c.count;
	     entry++) {
		char why[256] = "";

		for (size_t i = 0; i < changes->count; i++) {
			const char *reason =
				get_restart_reason(entry, old, net, &changes->items[i]);

			if (reason && !strstr(why, reason))
				text_append(why, sizeof(why), "; ", "%s", reason);
		}
		if (*why && cache_entry_check_liveness(entry, NULL, NULL) != LIVENESS_DEAD)
			r = reconcile_add_report_row(rows, entry, why, e);
	}

	return r;
}
