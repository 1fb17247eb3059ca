/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dead-endpoint-reclaim - release the endpoints of containers that ended without a DEL
 *
 * The kernel deletes a container's port along with its network namespace. The endpoint is withdrawn
 * at once, and its addresses are released a minute later, or sooner if the pool is exhausted. Until
 * then the engine may call DEL or restart the container under the same ID.
 *
 * A container may also outlive its port, if that was deleted or renamed. Its namespace then still
 * exists, and it keeps its addresses for `heddle repair`.
 */
#include "lib/base/clock.h"
#include "lib/cni/attachment-liveness.h"
#include "netd/networks/private.h"

#define LOG_AREA "endpoints"
#include "netd/loop/log.h"

#define VANISHED_MS	 60000
#define VANISHED_FULL_MS 5000 /* in a network without a free address */
#define VANISHED_SCAN_S	 10.

/* Release dead endpoints whose port has been missing for @ms. Return: whether there were any. */
static bool release_dead_endpoints(struct networks *nets, const struct cluster_network *only,
				   int ms)
{
	bool found = false;

	for (struct endpoint *ep = nets->endpoints, *next; ep; ep = next) {
		next = ep->next;
		if (!ep->bridge_port_is_missing || (only && ep->network != only) ||
		    clock_ms() - ep->bridge_port_missing_since < ms || !endpoint_is_dead(ep))
			continue;
		log_info("network %s: container %.12s ended without being detached: its addresses "
			 "are free again",
			 ep->network->def.net.name, ep->container_id);
		nets->counters.ended_without_del++;
		endpoints_release(ep);
		found = true;
	}

	return found;
}

bool endpoints_reclaim_dead(const struct cluster_network *n)
{
	return release_dead_endpoints(n->nets, n, VANISHED_FULL_MS);
}

void endpoints_reclaim_for_removal(struct networks *nets, const struct network_id *id)
{
	const struct cluster_network *n = networks_find_by_id(nets, id);

	if (n)
		(void)release_dead_endpoints(nets, n, 0);
}

static void on_dead_endpoint_scan_timer(struct ev_loop *loop, struct ev_timer *timer, int)
{
	struct networks *nets = timer->data;
	const struct endpoint *ep;

	if (nets->is_cluster_up)
		(void)release_dead_endpoints(nets, NULL, VANISHED_MS);
	for (ep = nets->endpoints; ep && !ep->bridge_port_is_missing; ep = ep->next)
		;
	if (!ep)
		ev_timer_stop(loop, timer);
}

void endpoints_init_dead_scan_timer(struct networks *nets)
{
	ev_timer_init(&nets->missing_port_timer, on_dead_endpoint_scan_timer, VANISHED_SCAN_S,
		      VANISHED_SCAN_S);
	nets->missing_port_timer.data = nets;
}

void endpoints_on_port_change(void *ctx, const struct owner *owner, bool gone)
{
	struct networks *nets = ctx;
	struct endpoint *ep = endpoints_find_by_key(nets, owner->tag);

	/* A port that merely leaves its bridge is also reported as gone, so verify it. */
	if (ep && ep->add_is_committed && ep->bridge_port_is_missing != gone &&
	    endpoint_port_is_missing(ep) == gone && nets->is_cluster_up)
		endpoint_set_port_missing(ep, gone);
}
