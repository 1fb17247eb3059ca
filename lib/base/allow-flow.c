/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-flow - see allow-flow.h */
#include "lib/base/allow-flow.h"

#include <string.h>

static bool matches_peer(const struct allow_entry *entry, const struct allow_flow *f)
{
	switch (entry->kind) {
	case ALLOW_CIDR:
	case ALLOW_EXCEPT:
		return ip_net_contains(&entry->cidr, &f->peer);
	case ALLOW_ANY:
		return true;
	case ALLOW_INTERNET:
		return f->peer_location == ALLOW_PLACE_INTERNET;
	case ALLOW_LAN:
		return f->peer_location == ALLOW_PLACE_LAN;
	case ALLOW_HOST:
		return f->peer_location == ALLOW_PLACE_HOST;
	case ALLOW_DEV:
		return strcmp(entry->name, f->peer_side_ifname) == 0;
	default:
		return false;
	}
}

static const struct allow_entry *find_match(const struct allow_list *list,
					    const struct allow_flow *f, bool is_exception)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct allow_entry *entry = &list->entries[i];

		if ((entry->kind == ALLOW_EXCEPT) == is_exception && matches_peer(entry, f) &&
		    allow_entry_matches_port(entry, f->protocol, f->port))
			return entry;
	}

	return NULL;
}

const struct allow_entry *allow_list_find_dnat_exception(const struct allow_list *list,
							 const struct allow_flow *f)
{
	const struct allow_flow translated = { f->dnat_ip, f->protocol, f->dnat_port };

	return ip_is_set(&f->dnat_ip) ? find_match(list, &translated, true) : NULL;
}

const struct allow_entry *allow_list_find_exception(const struct allow_list *list,
						    const struct allow_flow *f)
{
	return allow_list_find_dnat_exception(list, f) ?: find_match(list, f, true);
}

bool allow_list_permits(const struct allow_list *list, const struct allow_flow *f)
{
	return !list->restricts_traffic ||
	       (!allow_list_find_exception(list, f) && find_match(list, f, false));
}
