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

static const struct link *find_link(const struct link_list *links, const char *name)
{
	for (size_t i = 0; i < links->count; i++)
		if (strcmp(links->list[i].name, name) == 0)
			return &links->list[i];

	return NULL;
}

bool attachment_has_gwbridge_port(const struct cache_entry *entry, const struct link_list *links)
{
	const struct link *gwbridge = find_link(links, DOCKER_GWBRIDGE);
	const json_t *interface;
	size_t i;

	if (!gwbridge)
		return false;
	json_array_foreach(json_object_get(entry->result, "interfaces"), i, interface) {
		const struct link *host_veth =
			*json_text(interface, "sandbox")
				? NULL
				: find_link(links, json_text(interface, "name"));

		for (size_t k = 0; host_veth && host_veth->peer_netns_id >= 0 && k < links->count;
		     k++)
			if (links->list[k].master == gwbridge->index &&
			    (links->list[k].flags & IFF_UP) &&
			    links->list[k].peer_netns_id == host_veth->peer_netns_id)
				return true;
	}

	return false;
}
