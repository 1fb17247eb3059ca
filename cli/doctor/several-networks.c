/* SPDX-License-Identifier: GPL-2.0-or-later */
/* several-networks - the check "several-networks": a restricted network beside one that is open */
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/gwbridge-port.h"
#include "host/inventory/container-view.h"
#include "host/why/other-networks.h"
#include "lib/base/cleanup.h"
#include "lib/kernel/link.h"
#include "lib/network/conflist.h"

/* What @net would let pass if it were not internal.  What its lists close is not lost by that. */
static struct view_network_access get_access_if_external(const struct network *net)
{
	struct network external = *net;

	external.internal = false;

	return view_get_network_access(&external);
}

/* An update moves neither to another network (host/update/cut-off.h). */
static void check_route_and_ports(struct doctor *d, const struct container_view *view,
				  const struct network *net, const struct view_attachment *a)
{
	const struct view_network_access access_if_external = get_access_if_external(net);
	AUTO_FREE char *restart = why_format_restart_command(a->endpoint);
	AUTO_FREE char *ports = view_format_ports(a->ports_lost_if_closed);
	const struct view_attachment *alternative;

	for (enum view_family f = 0; f < VIEW_FAMILIES; f++) {
		if (view->egress_attachment[f] == a && access_if_external.egress != VIEW_CLOSED) {
			alternative = container_view_find_next_route(view, f);
			if (alternative)
				doctor_report(d, CAUSE_ROUTE_ON_INTERNAL, restart,
					      a->endpoint->display_name, a->network,
					      alternative->display_name);
		}
	}
	if (json_array_size(a->ports_lost_if_closed) > 0 &&
	    access_if_external.ingress != VIEW_CLOSED) {
		alternative = container_view_find_next_ports(view);
		if (alternative)
			doctor_report(d, CAUSE_PORTS_ON_INTERNAL, restart,
				      a->endpoint->display_name, a->network,
				      alternative->display_name, ports);
	}
}

/* The check "allow-lists" reports such a container, with the fix that applies to a spare. */
static bool has_unknown_spare(const struct doctor *d, const struct inventory_endpoint *ep)
{
	AUTO(link_list_clear) struct link_list links = { 0 };

	return ep && ep->cache_entry && link_list_all(d->route_nl, &links, NULL) >= 0 &&
	       attachment_has_unknown_spare(ep->cache_entry, &links);
}

static void check_attachment(struct doctor *d, const struct network *net,
			     const struct inventory_endpoint *ep)
{
	AUTO(container_view_clear) struct container_view view = { 0 };
	const struct view_attachment *unrestricted, *restricted;

	if (!container_view_load(&d->store, &d->inventory, ep, &view))
		return;
	for (const struct view_attachment *a = view.attachments;
	     a < view.attachments + view.n_attachments; a++)
		if (a->endpoint == ep && a->is_internal)
			check_route_and_ports(d, &view, net, a);
	unrestricted = container_view_find_list_bypass(&view, &restricted);
	if (unrestricted && !has_unknown_spare(d, restricted->endpoint))
		doctor_report(d, CAUSE_ALLOW_LIST_BYPASS, ep->display_name, restricted->network,
			      unrestricted->display_name);
}

/* An attachment that was made on an internal network has neither a default route nor ports. */
static bool has_become_internal(const struct network *net, const struct inventory_endpoint *ep)
{
	return net->internal && ep->cache_entry &&
	       !conflist_get_firewall(ep->cache_entry->add_conflist).is_internal;
}

int doctor_check_several_networks(struct doctor *d, struct err *)
{
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++) {
		const bool enforces_egress_list =
			!net->internal &&
			conflist_get_firewall(net->conflist).egress.drops_unlisted;
		size_t n;
		struct inventory_endpoint *const *endpoints =
			inventory_network_endpoints(&d->inventory, net->name, &n);

		for (size_t i = 0; i < n; i++)
			if (enforces_egress_list || has_become_internal(net, endpoints[i]))
				check_attachment(d, net, endpoints[i]);
	}

	return 0;
}
