/* SPDX-License-Identifier: GPL-2.0-or-later */
/* router-conflict - see router-conflict.h */
#include "host/networks/router-conflict.h"

#include <linux/netlink.h>
#include <net/if.h>

#include "host/base/progress-and-warnings.h"
#include "host/networks/bridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

static bool is_bridge_the_gateway(const struct network *net)
{
	const json_t *plugin = conflist_find_plugin(net->conflist, "bridge");

	return net->bridge_or_parent &&
	       (json_flag(plugin, "isGateway") || json_flag(plugin, "isDefaultGateway"));
}

const struct route *router_conflict_find(const struct network *net,
					 const struct network_subnet *subnet,
					 const struct route_list *routes)
{
	struct ip_addr gateway = subnet->gateway;
	char ifname[IFNAMSIZ];

	if (!is_bridge_the_gateway(net))
		return NULL;
	if (!ip_is_set(&gateway))
		gateway = ip_net_first_host(&subnet->subnet);
	for (const struct route *route = routes->list; route < routes->list + routes->count;
	     route++)
		if (route->ifindex > 0 && ip_equal(&route->gw, &gateway) &&
		    (unsigned int)route->ifindex !=
			    if_nametoindex(network_gateway_ifname(net, ifname)))
			return route;

	return NULL;
}

int router_conflict_check(const struct network *net, bool is_refused, struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct err warning;

	if (!is_bridge_the_gateway(net) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    route_list_all(nl, 0, &routes, NULL) < 0)
		return 0;
	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct route *route = router_conflict_find(net, &net->subnets[i], &routes);
		char router[IP_STRLEN], ifname[IF_NAMESIZE] = "?";
		int r;

		if (!route)
			continue;
		if_indextoname((unsigned int)route->ifindex, ifname);
		r = err_msg(is_refused ? e : &warning, EINVAL,
			    "the gateway %s of network %s is this host's router on %s: the host "
			    "takes the router's address for the bridge, loses the router, and "
			    "answers for it on the LAN",
			    ip_str(&route->gw, router), net->name, ifname);
		if (is_refused)
			return err_advise(e, r, "; ",
					  "choose another subnet or, for containers on that LAN, "
					  "add -o parent=%s",
					  ifname);
		(void)err_advise_interrupting(&warning, 0, RECREATES_NETWORK, "; ",
					      "remove the network, and choose another subnet");
		notice_warn_error(&warning);
	}

	return 0;
}
