/* SPDX-License-Identifier: GPL-2.0-or-later */
/* end-points - the namespace, the attachments and the kind of a connection's client or server; see why.h */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/why/why.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/pod-registry.h"
#include "lib/kernel/netns.h"
#include "lib/names/zone-file.h"

bool why_open_netns(struct why_end_point *point, const char *netns)
{
	const char *name = netns ? strstr(netns, NAMED_NETNS_DIR "/") : NULL;

	if (name && (name == netns || strncmp(netns, "/var", (size_t)(name - netns)) == 0))
		snprintf(point->netns_name, sizeof(point->netns_name), "%s",
			 name + strlen(NAMED_NETNS_DIR "/"));
	if (netns && *netns)
		point->netns = netns_open(netns, NULL);
	else
		point->netns = -1;

	return point->netns >= 0;
}

const struct inventory_endpoint *next_container_attachment(const struct why *w, const char *name,
							   size_t *cursor)
{
	while (*cursor < w->inventory.n_endpoints) {
		const struct inventory_endpoint *ep = w->inventory.endpoints[(*cursor)++];

		if (ep->state == INVENTORY_ALIVE &&
		    (strcmp(ep->display_name, name) == 0 ||
		     strcmp(inventory_get_engine_id(ep), name) == 0))
			return ep;
	}

	return NULL;
}

bool why_is_heddle_dns_target(const struct why *w)
{
	return w->client.is_container && w->target_port == 53 &&
	       dns_is_server_address(&w->target_ip);
}

bool why_client_is_pod(const struct why *w)
{
	const char *slash = w->client_arg ? strchr(w->client_arg, '/') : NULL;

	return slash && slash > w->client_arg && slash[1] && !strchr(slash + 1, '/') &&
	       access(POLICY_SOCKET, F_OK) == 0;
}
