/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changed-lists - see changed-lists.h */
#include "drivers/docker/changed-lists.h"

#include "host/networks/store.h"
#include "lib/docker/endpoint-record.h"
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
