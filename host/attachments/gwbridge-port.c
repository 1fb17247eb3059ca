/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gwbridge-port - see gwbridge-port.h */
#include "host/attachments/gwbridge-port.h"

#include <net/if.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/docker/dockerd-client.h"
#include "lib/kernel/link.h"

static const struct link *find_link(const struct link_list *all, const char *name)
{
	for (size_t i = 0; i < all->n; i++)
		if (strcmp(all->list[i].name, name) == 0)
			return &all->list[i];

	return NULL;
}

bool attachment_has_gwbridge_port(const struct cache_entry *entry, const struct link_list *all)
{
	const struct link *gwbridge = find_link(all, DOCKER_GWBRIDGE);
	const json_t *interface;
	size_t i;

	if (!gwbridge)
		return false;
	json_array_foreach(json_object_get(entry->result, "interfaces"), i, interface) {
		const struct link *own = *json_text(interface, "sandbox")
						 ? NULL
						 : find_link(all, json_text(interface, "name"));

		for (size_t k = 0; own && own->peer_netns_id >= 0 && k < all->n; k++)
			if (all->list[k].master == gwbridge->index &&
			    (all->list[k].flags & IFF_UP) &&
			    all->list[k].peer_netns_id == own->peer_netns_id)
				return true;
	}

	return false;
}
