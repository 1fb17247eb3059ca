/* SPDX-License-Identifier: GPL-2.0-or-later */
/* other-networks - see other-networks.h */
#include "host/why/other-networks.h"

#include <string.h>

#include "host/inventory/container-view.h"
#include "host/why/address-owner.h"
#include "host/why/fix-text.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/container-name.h"

/* Podman has this name for its namespaces with both. */
bool is_podman_endpoint(const struct inventory_endpoint *ep)
{
	return ep->cache_entry && cache_entry_is_engine_owned(ep->cache_entry) &&
	       strstr(ep->netns_path, "/netns/netns-");
}

char *why_format_restart_command(const struct inventory_endpoint *ep)
{
	AUTO_FREE char *id = xstrndup(ep->container_id, CONTAINER_SHORT_ID);

	if (ep->engine_container_id)
		return fix_format("docker restart {1}", ep->display_name);
	/* In a pod of Podman the name is the pod's, and only the ID is the container's. */
	if (is_podman_endpoint(ep))
		return fix_format("podman restart {1}", id);

	return xstrdup("Start the container again.");
}

/* Returns the traits of that function's result. */
static struct fix_traits get_restart_traits(const struct inventory_endpoint *ep)
{
	const bool is_command = ep->engine_container_id || is_podman_endpoint(ep);

	return (struct fix_traits){ is_command ? FIX_COMMAND : FIX_ADVICE, STOPS_CONTAINER };
}

/* Return: an attachment of the container; NULL if it has none of heddle's, or no view. */
static const struct inventory_endpoint *
load_view(const struct why *w, const struct why_end_point *point, struct container_view *ret)
{
	const struct inventory_endpoint *ep =
		point->is_container ? next_container_attachment(w, point->name, &(size_t){ 0 })
				    : NULL;

	return ep && container_view_load(&w->store, &w->inventory, ep, ret) ? ep : NULL;
}

bool diagnose_route_on_internal_network(struct why *w)
{
	AUTO(container_view_clear) struct container_view view = { 0 };
	const struct inventory_endpoint *ep = load_view(w, &w->client, &view);
	const enum view_family f = view_family_of(w->target_ip.family);
	const struct view_attachment *egress = view.egress_attachment[f], *fallback;
	AUTO_FREE char *restart = NULL;

	if (!ep || !egress || !egress->endpoint || !egress->is_internal)
		return false;
	fallback = container_view_find_next_route(&view, f);
	if (!fallback)
		return false;
	restart = why_format_restart_command(ep);

	return why_blame_as(w, get_restart_traits(ep), CAUSE_ROUTE_ON_INTERNAL, restart,
			    ep->display_name, egress->network, fallback->display_name);
}

bool diagnose_port_on_internal_network(struct why *w)
{
	AUTO(container_view_clear) struct container_view view = { 0 };
	const struct inventory_endpoint *ep =
		w->is_published_port ? find_attachment_by_ip(w, &w->dnat_ip) : NULL;
	const struct view_attachment *fallback;

	if (!ep || !container_view_load(&w->store, &w->inventory, ep, &view))
		return false;
	fallback = container_view_find_next_ports(&view);
	if (!fallback)
		return false;
	for (const struct view_attachment *a = view.attachments;
	     a < view.attachments + view.n_attachments; a++)
		if (a->endpoint == ep && a->is_internal &&
		    json_array_size(a->ports_lost_if_closed) > 0) {
			AUTO_FREE char *restart = why_format_restart_command(ep);
			AUTO_FREE char *ports = view_format_ports(a->ports_lost_if_closed);

			return why_blame_as(w, get_restart_traits(ep), CAUSE_PORTS_ON_INTERNAL,
					    restart, ep->display_name, a->network,
					    fallback->display_name, ports);
		}

	return false;
}

void note_list_bypass(struct why *w)
{
	AUTO(container_view_clear) struct container_view view = { 0 };
	const struct view_attachment *unfiltered, *with_egress_list;

	if (load_view(w, &w->client, &view)) {
		unfiltered = container_view_find_list_bypass(&view, &with_egress_list);
		if (unfiltered)
			text_append(w->cause, sizeof(w->cause), "; ",
				    "%s can bypass the list through %s, which enforces none",
				    w->client.name, unfiltered->display_name);
	}
}
