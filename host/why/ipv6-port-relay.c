/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ipv6-port-relay - see ipv6-port-relay.h */
#include "host/why/ipv6-port-relay.h"

#include <errno.h>
#include <linux/netlink.h>

#include "host/inventory/inventory.h"
#include "host/networks/ownership.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/helper-daemon.h"
#include "lib/firewall/coexist/forward-drop-search.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/firewall/ports/rootless-rules.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

static bool blame_relay_default(struct why *w, const struct inventory_endpoint *ep)
{
	const struct network *net = store_network_by_name(&w->store, ep->network);

	if (net &&
	    (net->origin == NETWORK_OURS || ownership_get_network_creator(net) == CREATOR_PODMAN))
		return why_blame(w, CAUSE_RELAY_NOT_ENABLED, ep->display_name, net->name);
	return why_blame(w, CAUSE_RELAY_NOT_IN_CONFLIST, ep->display_name, ep->network);
}

bool diagnose_ipv6_relay(struct why *w, const struct inventory_endpoint *ep, struct ip_addr *ret_ip,
			 uint16_t *ret_port)
{
	struct relay_client client = { .proto = w->proto,
				       .src = w->probe_packet.src,
				       .dst = w->target_ip,
				       .published_port = w->target_port,
				       .is_from_outside_host =
					       !netns_same(w->client.netns, w->host_netns) };
	AUTO(nl_closep) struct nl *nft = NULL, *route_nl = NULL;
	char chain[FORWARD_FILTER_STRLEN];
	struct relay_target target;
	bool is_filtered;
	int r;

	*ret_ip = (struct ip_addr){ 0 };
	if (nl_open(NETLINK_NETFILTER, &nft, NULL) < 0)
		return false;
	w->obeys_input_rules |= client.is_from_outside_host &&
				rootless_find_port(nft, &client.dst, client.proto,
						   client.published_port, false,
						   &(struct nft_elem){ 0 }) > 0;
	if ((w->target_ip.family != AF_INET6 && !w->obeys_input_rules) ||
	    nl_open(NETLINK_ROUTE, &route_nl, NULL) < 0)
		return false;
	is_filtered = forward_filter_find_drop(nft, chain, NULL) > 0;
	r = relay_find_container_target(nft, route_nl, &client, is_filtered, &target);
	if (r == -EACCES && ep) {
		client.assumes_relay_auto = true;
		r = relay_find_container_target(nft, route_nl, &client, is_filtered, &target);
	}
	if (w->obeys_input_rules && client.assumes_relay_auto &&
	    (r == -EACCES || r == -EPERM || (r == 0 && target.ip.family == w->target_ip.family)))
		return why_blame(w, CAUSE_PORT_HOST_ONLY, ep->display_name, ep->network);
	if (r == -EPERM)
		return why_blame(w, CAUSE_RELAY_FILTERED,
				 w->is_caller_unprivileged ? "the host's firewall" : chain);
	if (r < 0 || (target.ip.family != AF_INET && !w->obeys_input_rules))
		return false;
	if (client.assumes_relay_auto)
		return blame_relay_default(w, ep);
	if (!helper_is_running(PUBLISH_RELAYS))
		return why_blame(w, CAUSE_RELAY_STOPPED);
	why_print_verbose(w, "heddle-ports relays it to IPv%d",
			  target.ip.family == AF_INET ? 4 : 6);
	*ret_ip = target.ip;
	*ret_port = target.port;

	return false;
}
