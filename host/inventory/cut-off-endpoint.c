/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cut-off-endpoint - see cut-off-endpoint.h */
#include "host/inventory/cut-off-endpoint.h"

#include "host/inventory/inventory.h"
#include "lib/kernel/link.h"
#include "lib/network/conflist.h"

bool inventory_is_endpoint_cut_off(struct nl *route_nl, const struct inventory_endpoint *ep)
{
	struct link port;

	return ep->state == INVENTORY_ALIVE && ep->origin != ORIGIN_OTHER && ep->cache_entry &&
	       *ep->host_ifname && conflist_find_plugin(ep->cache_entry->add_conflist, "overlay") &&
	       link_find(route_nl, ep->host_ifname, &port, NULL) > 0 && !port.master;
}
