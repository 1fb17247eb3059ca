/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unreachable-routes - see unreachable-routes.h */
#include "netd/networks/unreachable-routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "netd/networks/private.h"

/* The longer prefix would win, whatever its metric, and cut the host off from a part of that link. */
static int refuse_wider_link(const struct route *route, void *data)
{
	const struct ip_net *subnet = data;
	const bool is_wider = route->dst.len > 1 && route->dst.len < subnet->len &&
			      ip_net_overlaps(&route->dst, subnet);

	return is_wider && !ip_is_set(&route->gw) && route->table == RT_TABLE_MAIN ? -EEXIST : 0;
}

void unreachable_routes_set(const struct cluster_network *n, bool wanted)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	if (!network_has_wireguard(n) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return;
	for (size_t i = 0; i < n->def.net.n_subnets; i++) {
		struct route route = { .dst = n->def.net.subnets[i].subnet,
				       .priority = UINT32_MAX,
				       .protocol = PLANE_PROTOCOL,
				       .unreachable = true };

		if (wanted && route_each(nl, route.dst.addr.family, refuse_wider_link, &route.dst,
					 NULL) != -EEXIST)
			route_put_add(nl, &route);
		else
			route_put_del(nl, &route);
		(void)nl_commit(nl, NULL);
	}
}
