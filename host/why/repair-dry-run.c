/* SPDX-License-Identifier: GPL-2.0-or-later */
/* repair-dry-run - see repair-dry-run.h */
#include "host/why/repair-dry-run.h"

#include <string.h>

#include "host/attachments/reconcile.h"
#include "host/attachments/result-cache.h"
#include "host/repair/cache-rebuild.h"
#include "host/repair/changed-settings.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ports/dnat.h"

static bool is_attachment_of(const struct inventory_endpoint *ep, const struct why_end_point *point)
{
	return strcmp(ep->display_name, point->name) == 0 ||
	       strcmp(inventory_get_engine_id(ep), point->name) == 0;
}

/* Whether @ep belongs to the client or the server.  Early steps know the latter only by address or port. */
static bool is_used_by_connection(const struct why *w, const struct inventory_endpoint *ep)
{
	size_t n_ports = 0;
	AUTO_FREE struct port_mapping *ports = inventory_published_ports(ep, &n_ports);

	for (size_t i = 0; i < ep->n_ips; i++)
		if (ip_equal(&ep->ips[i].addr, &w->dnat_ip) ||
		    ip_equal(&ep->ips[i].addr, &w->probe_packet.src))
			return true;
	for (size_t i = 0; i < n_ports; i++)
		if (ports[i].host_port == w->target_port && ports[i].proto == w->proto)
			return true;

	return is_attachment_of(ep, &w->client) || is_attachment_of(ep, &w->server);
}

bool repair_would_change_path(const struct why *w, enum fix_kind kind)
{
	AUTO(reconcile_report_clear) struct reconcile_report report = { 0 };
	AUTO(cache_clear) struct cache used = { 0 };
	const struct trace_drop *drop = &w->probe_packet.drop;
	struct err ignored = { 0 };

	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = w->inventory.endpoints[i];

		if (!is_used_by_connection(w, ep))
			continue;
		if (ep->cache_entry)
			cache_add_copy(&used, ep->cache_entry);
		else if (cache_rebuild_is_needed(ep))
			return true;
	}
	reconcile_report_init(&report, REPAIR_DRY_RUN);
	if (kind == FIX_REPAIR_NAMED)
		report.scope = REPAIR_SCOPE_NAMED;
	if (reconcile_cached_attachments(w->host_conf, &used, &report, &ignored) < 0 ||
	    json_array_size(report.failed) > 0)
		return true;
	(void)changed_settings_reconcile(&w->store, &used, &report, true, &ignored);
	/* Some of heddle's rules belong to no attachment. */
	if (drop->found && is_heddle_table(drop->table) && !w->is_caller_unprivileged)
		(void)reconcile_host(w->host_conf, &report, &ignored);
	JSON_EACH(row, report.repaired)
		if (!json_object_get(row, "harmless"))
			return true;

	return false;
}
