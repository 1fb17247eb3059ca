/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cut-off - see cut-off.h */
#include "host/update/cut-off.h"

#include <string.h>

#include "host/attachments/reconcile.h"
#include "host/inventory/container-view.h"
#include "host/inventory/inventory.h"
#include "host/networks/foreign-bridge.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/network/network.h"

#define WHY_SIZE 2048

struct loss {
	bool outbound[VIEW_FAMILIES];
	bool is_partial;   /* it keeps its outbound connectivity in the other family */
	bool needs_router; /* only masquerading ends, which a router can make up for */
	json_t *ports;
	bool is_by_allow_list; /* an empty ingress list closes @ports, and not --internal */
	/* What takes over at a restart; NULL: nothing. */
	const struct view_attachment *route_after_restart, *ports_after_restart;
};

static void loss_clear(struct loss *loss)
{
	json_decref(loss->ports);
}

static bool loses_outbound(const struct loss *loss)
{
	return loss->outbound[VIEW_IPV4] || loss->outbound[VIEW_IPV6];
}

/* Makes @view that after the update.  @ret: zeroed by the caller. */
static void find_loss(struct container_view *view, const struct network *net, struct loss *ret)
{
	AUTO_FREE bool *was_reachable = xcalloc(view->n_attachments + 1, sizeof(*was_reachable));
	bool had_outbound[VIEW_FAMILIES], was_masqueraded[VIEW_FAMILIES];

	for (enum view_family f = 0; f < VIEW_FAMILIES; f++) {
		had_outbound[f] = container_view_has_outbound(view, f);
		was_masqueraded[f] = had_outbound[f] && view->egress_attachment[f]->masquerades;
	}
	for (size_t i = 0; i < view->n_attachments; i++)
		was_reachable[i] = view->attachments[i].ingress != VIEW_CLOSED;
	container_view_set_network(view, net);
	for (enum view_family f = 0; f < VIEW_FAMILIES; f++) {
		if (had_outbound[f] && !container_view_has_outbound(view, f)) {
			ret->outbound[f] = true;
			ret->route_after_restart =
				ret->route_after_restart ?: container_view_find_next_route(view, f);
		} else if (was_masqueraded[f] && !view->egress_attachment[f]->masquerades) {
			ret->outbound[f] = ret->needs_router = true;
		} else {
			ret->is_partial |= had_outbound[f];
		}
	}
	ret->ports = json_array();
	ret->is_by_allow_list = !net->internal;
	for (size_t i = 0; i < view->n_attachments; i++)
		if (was_reachable[i] && view->attachments[i].ingress == VIEW_CLOSED)
			json_array_extend(ret->ports, view->attachments[i].ports_lost_if_closed);
	if (json_array_size(ret->ports) > 0)
		ret->ports_after_restart = container_view_find_next_ports(view);
}

/*
 * A rootless container's ports move to an open network at once, unless they are under an ingress list.
 * Without an open network or a list, a restart gives them to the proxy.
 */
static void adjust_rootless_loss(const struct container_view *view, const struct network *net,
				 struct loss *loss)
{
	struct network without_internal = *net; /* a shallow copy */
	bool has_list;

	without_internal.internal = false;
	has_list = view_get_network_access(&without_internal).ingress != VIEW_OPEN;
	if (loss->ports_after_restart && loss->ports_after_restart->endpoint) {
		if (!has_list)
			json_array_clear(loss->ports);
		return;
	}
	loss->ports_after_restart = NULL;
	if (json_array_size(loss->ports) == 0 || has_list)
		return;
	for (size_t i = 0; i < view->n_attachments; i++)
		if (view->attachments[i].endpoint &&
		    strcmp(view->attachments[i].network, net->name) == 0)
			loss->ports_after_restart = &view->attachments[i];
}

static void append_clause(char why[WHY_SIZE], const char *what, const struct view_attachment *next)
{
	text_append(why, WHY_SIZE, ", and ", "%s%s (a restart %s%s)", *why ? "" : "it loses ", what,
		    next ? "restores that, through " : "does not restore that",
		    next ? next->display_name : "");
}

static char *describe_loss(const struct loss *loss)
{
	char why[WHY_SIZE] = "";

	if (loses_outbound(loss)) {
		const char *family = loss->outbound[VIEW_IPV4] ? "IPv4 " : "IPv6 ";
		AUTO_FREE char *what =
			xasprintf("its %soutbound connectivity%s", loss->is_partial ? family : "",
				  loss->needs_router
					  ? ", unless the LAN routes its subnet to this host"
					  : "");

		append_clause(why, what, loss->route_after_restart);
	}
	if (json_array_size(loss->ports) > 0) {
		AUTO_FREE char *ports = view_format_ports(loss->ports);
		AUTO_FREE char *what = xasprintf("its published %s", ports);

		if (loss->is_by_allow_list && !loss->ports_after_restart)
			text_append(why, WHY_SIZE, ", and ",
				    "only this host can reach %s (to undo that, set "
				    "--allow-ingress to a list of clients, or to all)",
				    what);
		else
			append_clause(why, what, loss->ports_after_restart);
	}

	return xstrdup(why);
}

static int add_row(const struct cache_entry *entry, const struct loss *loss, json_t *rows,
		   json_t *restart_rows, struct err *e)
{
	AUTO_FREE char *why = describe_loss(loss);
	const bool is_restored = (!loses_outbound(loss) || loss->route_after_restart) &&
				 (json_array_size(loss->ports) == 0 || loss->ports_after_restart);
	const int r = reconcile_add_report_row(rows, entry, why, e);

	if (r < 0)
		return r;
	json_object_update_new(json_array_get(rows, json_array_size(rows) - 1),
			       json_pack("{s:b, s:O, s:b}", "outbound", loses_outbound(loss),
					 "ports", loss->ports, "restartRestores", is_restored));

	if (loss->route_after_restart || loss->ports_after_restart)
		return reconcile_add_report_row(restart_rows, entry, why, e);
	return 0;
}

/* Checked first, so that other updates read no namespace. */
static bool can_cut_off(const struct network *old, const struct network *net)
{
	const struct view_network_access before = view_get_network_access(old);
	const struct view_network_access after = view_get_network_access(net);

	return (after.egress == VIEW_CLOSED && before.egress != VIEW_CLOSED) ||
	       (after.ingress == VIEW_CLOSED && before.ingress != VIEW_CLOSED) ||
	       (before.masquerades && !after.masquerades);
}

int update_list_cut_off(const struct host_conf *host_conf, const struct store *s,
			const struct network *net, json_t *rows, json_t *restart_rows,
			struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	const struct network *old = store_network_by_name(s, net->name);
	struct inventory_endpoint *const *endpoints;
	size_t n;
	int r;

	/* Nothing changes for containers that have a router on their bridge. */
	if (!old || !can_cut_off(old, net) || (net->internal && foreign_bridge_has_router(net)))
		return 0;
	r = cache_has_network_entries(host_conf, net->name, e);
	if (r <= 0)
		return r;
	r = inventory_load_attachments(host_conf, s, &inv, e);
	if (r < 0)
		return r;
	endpoints = inventory_network_endpoints(&inv, net->name, &n);
	for (size_t i = 0; r >= 0 && i < n; i++) {
		AUTO(container_view_clear) struct container_view view = { 0 };
		AUTO(loss_clear) struct loss loss = { 0 };

		/* The interfaces of one container on the network are adjacent. */
		if (!endpoints[i]->cache_entry ||
		    (i > 0 &&
		     strcmp(endpoints[i]->netns_path, endpoints[i - 1]->netns_path) == 0) ||
		    !container_view_load(s, &inv, endpoints[i], &view))
			continue;
		find_loss(&view, net, &loss);
		if (net->internal && cache_entry_owner_uid(endpoints[i]->cache_entry) != 0)
			adjust_rootless_loss(&view, net, &loss);
		if (loses_outbound(&loss) || json_array_size(loss.ports) > 0)
			r = add_row(endpoints[i]->cache_entry, &loss, rows, restart_rows, e);
	}

	return r;
}
