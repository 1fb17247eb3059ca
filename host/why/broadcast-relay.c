/* SPDX-License-Identifier: GPL-2.0-or-later */
/* broadcast-relay - see broadcast-relay.h */
#include "host/why/broadcast-relay.h"

#include <errno.h>
#include <linux/netlink.h>
#include <netinet/in.h>

#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/coexist/forward-drop-search.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/kernel/nl.h"

/* Whether only a forward rule keeps the relay from serving them.  @ret_chain: receives its chain. */
static bool find_broadcast_filter(uint16_t port, char ret_chain[FORWARD_FILTER_STRLEN])
{
	const struct relay_client client = {
		.proto = IPPROTO_UDP,
		.dst = { .family = AF_INET, .bytes = { 255, 255, 255, 255 } },
		.published_port = port,
		.is_from_outside_host = true,
	};
	AUTO(nl_closep) struct nl *nft = NULL, *route_nl = NULL;
	struct relay_target target;

	if (nl_open(NETLINK_NETFILTER, &nft, NULL) < 0 ||
	    nl_open(NETLINK_ROUTE, &route_nl, NULL) < 0)
		return false;

	return forward_filter_find_drop(nft, ret_chain, NULL) > 0 &&
	       relay_find_container_target(nft, route_nl, &client, true, &target) == -EPERM;
}

void note_filtered_broadcasts(struct why *w)
{
	char chain[FORWARD_FILTER_STRLEN];

	if (w->outcome != WHY_CONNECTS || !w->is_client_outside || !w->is_target_this_host ||
	    w->proto != IPPROTO_UDP || w->target_ip.family != AF_INET ||
	    !find_broadcast_filter(w->target_port, chain))
		return;
	/* An earlier note and its fix are kept. */
	(void)why_blame_as(w, w->fix_traits, CAUSE_BROADCASTS_FILTERED, w->fix, w->cause,
			   *w->cause ? ". " : "", chain);
	w->outcome = WHY_CONNECTS;
}
