/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gwbridge-port - see gwbridge-port.h */
#include "host/attachments/gwbridge-port.h"

#include <net/if.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "host/networks/docker-gwbridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/kernel/link.h"

static const struct link *find_link(const struct link_list *links, const char *name)
{
	for (size_t i = 0; i < links->count; i++)
		if (strcmp(links->list[i].name, name) == 0)
			return &links->list[i];

	return NULL;
}

/* Return: the host's end of the veth of @entry, or NULL. */
static const struct link *find_host_veth(const struct cache_entry *entry,
					 const struct link_list *links)
{
	JSON_EACH(interface, json_object_get(entry->result, "interfaces")) {
		const struct link *link = find_link(links, json_text(interface, "name"));

		if (!*json_text(interface, "sandbox") && link && link->peer_netns_id >= 0)
			return link;
	}

	return NULL;
}

bool attachment_has_gwbridge_port(const struct cache_entry *entry, const struct link_list *links)
{
	const struct link *gwbridge = find_link(links, DOCKER_GWBRIDGE);
	const struct link *host_veth = find_host_veth(entry, links);

	for (size_t i = 0; gwbridge && host_veth && i < links->count; i++)
		if (links->list[i].master == gwbridge->index && (links->list[i].flags & IFF_UP) &&
		    links->list[i].peer_netns_id == host_veth->peer_netns_id)
			return true;

	return false;
}

bool attachment_has_unknown_spare(const struct cache_entry *entry, const struct link_list *links)
{
	AUTO(docker_endpoint_freep) struct docker_endpoint *record = NULL;

	if (find_link(links, DOCKER_GWBRIDGE) || !find_host_veth(entry, links))
		return false;
	record = docker_endpoint_load(entry->container_id);

	/* A pruned docker_gwbridge has no interfaces, and returns with the right device name. */
	return record && docker_endpoint_expects_spare(record) &&
	       !docker_gwbridge_is_reported_missing();
}
