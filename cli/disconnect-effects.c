/* SPDX-License-Identifier: GPL-2.0-or-later */
/* disconnect-effects - see disconnect-effects.h */
#include "cli/disconnect-effects.h"

#include <string.h>

#include "host/inventory/container-view.h"
#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"

void disconnect_add_warning(struct disconnect_warnings *list, const struct err *warning)
{
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(list->items[i].msg, warning->msg) == 0)
			return;
	list->items = xreallocarray(list->items, list->count + 1, sizeof(*list->items));
	list->items[list->count++] = *warning;
}

/* Docker publishes the ports again on another network.  Other engines give them to each one. */
static bool takes_over_ports(const struct view_attachment *a, const struct view_attachment *from,
			     bool is_docker)
{
	if (a->is_internal || !a->can_publish_ports)
		return false;

	return is_docker || (a->endpoint && from->endpoint &&
			     json_equal(a->endpoint->ports, from->endpoint->ports));
}

static void list_closed_ports(const struct container_view *view,
			      const struct inventory_endpoint *ep,
			      const struct strlist *networks_to_leave,
			      struct disconnect_warnings *ret)
{
	for (const struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		AUTO_FREE char *ports = NULL;
		struct err warning;
		bool stays_open = false;

		if (!strlist_has(networks_to_leave, a->network) || a->is_internal ||
		    json_array_size(a->ports) == 0)
			continue;
		for (const struct view_attachment *b = view->attachments;
		     b < view->attachments + view->n_attachments; b++)
			stays_open |= !strlist_has(networks_to_leave, b->network) &&
				      takes_over_ports(b, a, ep->engine_container_id);
		if (stays_open)
			continue;
		ports = view_format_ports(a->ports);
		(void)err_msg(&warning, ENOTCONN,
			      "closed %s of container %s, which only network %s published", ports,
			      ep->display_name, a->network);
		disconnect_add_warning(ret, &warning);
	}
}

/* heddle cannot rewrite a file that the engine or a hook has mounted.  Docker has its own resolver. */
static void list_lost_dns(const struct container_view *view, const struct inventory_endpoint *ep,
			  const struct strlist *networks_to_leave, struct disconnect_warnings *ret)
{
	struct err warning;
	bool keeps_a_network = false;

	if (!view->dns_attachment || ep->engine_container_id ||
	    !cache_entry_is_engine_owned(ep->cache_entry))
		return;
	for (const struct view_attachment *a = view->attachments;
	     a < view->attachments + view->n_attachments; a++) {
		if (a->is_container_made_tunnel || strlist_has(networks_to_leave, a->network))
			continue;
		if (a->has_dns)
			return;
		keeps_a_network = true;
	}
	(void)err_msg(&warning, ENOTCONN,
		      "container %s has left its last network with heddle's DNS", ep->display_name);
	(void)err_advise(
		&warning, 0, ": ",
		"if its /etc/resolv.conf lists no other server, connect it to such a network");
	if (keeps_a_network)
		disconnect_add_warning(ret, &warning);
}

void disconnect_list_losses(const struct host_conf *host_conf, const struct store *store,
			    const struct cache *c, const struct strlist *networks,
			    struct disconnect_warnings *ret)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	AUTO(container_view_clear) struct container_view view = { 0 };
	bool can_lose = false;

	/* The inventory reads the whole host. */
	for (size_t i = 0; i < c->count; i++)
		can_lose |= json_array_size(cache_entry_port_mappings(&c->entries[i])) > 0 ||
			    cache_entry_is_engine_owned(&c->entries[i]);
	if (!can_lose || inventory_load_attachments(host_conf, store, &inv, NULL) < 0)
		return;
	for (size_t i = 0; i < inv.n_endpoints; i++) {
		const struct inventory_endpoint *ep = inv.endpoints[i];

		if (ep->cache_entry && strcmp(ep->container_id, c->entries[0].container_id) == 0 &&
		    container_view_load(store, &inv, ep, &view)) {
			list_closed_ports(&view, ep, networks, ret);
			list_lost_dns(&view, ep, networks, ret);
			return;
		}
	}
}
