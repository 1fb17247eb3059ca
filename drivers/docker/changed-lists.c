/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changed-lists - see changed-lists.h */
#include "drivers/docker/changed-lists.h"

#include "drivers/docker/driver.h"
#include "drivers/docker/sandbox.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/network/conflist.h"

bool changed_lists_apply(const struct store *store, struct docker_endpoint_list *endpoints)
{
	bool has_list = false;

	for (size_t i = 0; i < endpoints->count; i++) {
		struct docker_endpoint *endpoint = endpoints->items[i];
		const struct network *net = store_network_by_name(store, endpoint->network);

		endpoint->has_enforced_list |= net && conflist_has_enforced_list(net->conflist);
		has_list |= endpoint->has_enforced_list;
	}

	return has_list;
}

void changed_lists_refresh_guards(const struct driver *d)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(store_clear) struct store store = { 0 };

	docker_endpoint_list_load(&all);
	if (all.count == 0 || store_load_skip_bridge_subnet(d->host_conf, &store, NULL) < 0 ||
	    !changed_lists_apply(&store, &all))
		return;
	for (size_t i = 0; i < all.count; i++) {
		const struct docker_endpoint *endpoint = all.items[i];

		if (endpoint->has_enforced_list && docker_endpoint_expects_spare(endpoint) &&
		    driver_prepare_gwbridge(d))
			(void)sandbox_reconcile(d, endpoint->sandbox_key, SANDBOX_JOINING, NULL,
						NULL);
	}
}
