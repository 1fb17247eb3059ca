/* SPDX-License-Identifier: GPL-2.0-or-later */
/* hidden-gateway - see hidden-gateway.h */
#include "drivers/docker/hidden-gateway.h"

#include <sys/param.h>

#include "drivers/docker/sandbox.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/engine-container.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"

/* What @net needs if it is a container's only network, and there is no guard. */
static enum gateway_hiding get_need(const struct network *net)
{
	const struct firewall_list egress = conflist_get_firewall(net->conflist).egress;
	const bool has_servers = json_array_size(allow_conf_get_dns_servers(net->conflist)) > 0;
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	if (network_is_macvlan(net))
		return HIDE_NEVER;
	/* Without dockerd's process, the driver may be unable to enter the namespace, and to set the route. */
	if (!egress.drops_unlisted || !egress.governs_dns)
		return has_servers && dockerd_process_exists() ? HIDE_WITHOUT_SPARE : HIDE_NEVER;
	(void)allow_list_from_json(egress.rules, ALLOW_EGRESS, &list, NULL);

	if (has_servers || !allow_list_resolves_all(&list) || allow_list_has_only_devices(&list))
		return HIDE_ALWAYS;
	return HIDE_NEVER;
}

enum gateway_hiding hidden_gateway_choose(const struct host_conf *host_conf,
					  const struct store *store, const struct network *net,
					  const char *sandbox,
					  const struct docker_endpoint_list *siblings,
					  bool has_netns)
{
	AUTO(engine_container_freep) struct engine_container *container = NULL;
	AUTO(engine_network_list_freep) struct engine_network_list *networks = NULL;
	enum gateway_hiding need = net->internal ? HIDE_NEVER : get_need(net);
	bool has_guard = has_netns && net->has_dns;

	for (size_t i = 0; i < siblings->count; i++) {
		if (siblings->items[i]->hides_gateway)
			return HIDE_ALWAYS;
		if (sandbox_endpoint_is_external(siblings->items[i]))
			need = HIDE_NEVER;
	}
	if (need == HIDE_NEVER)
		return need;
	container = dockerd_store_read_sandbox_container(sandbox);
	networks = dockerd_store_read_networks();
	engine_endpoint_foreach(container, endpoint) {
		const struct engine_network *entry =
			engine_network_list_find(networks, endpoint->network_id);
		AUTO_FREE char *name = docker_ids_resolve_nowait(host_conf, endpoint->network_id);
		const struct network *other = name ? store_network_by_name(store, name) : NULL;

		if (!entry || entry->is_internal || (other && other->internal))
			continue;
		if (!other)
			return HIDE_NEVER;
		need = MIN(need, get_need(other));
		has_guard &= other->has_dns;
	}

	return has_guard ? HIDE_NEVER : need;
}
