/* SPDX-License-Identifier: GPL-2.0-or-later */
/* reopened-networks - see reopened-networks.h */
#include "host/repair/reopened-networks.h"

#include "host/attachments/reconcile.h"
#include "host/networks/store.h"
#include "host/repair/forbidden-connections.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/forward/flush-guard.h"
#include "lib/firewall/lists/allow-bridge.h"

void reopened_networks_finish(const struct host_conf *host_conf, struct reconcile_report *report)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO_FREE const struct network **reopened = nullptr;
	struct err why = { 0 };
	size_t n = 0;

	if (report->mode == REPAIR_DRY_RUN ||
	    store_load_skip_bridge_subnet(host_conf, &s, NULL) < 0)
		return;
	reopened = xcalloc(s.n_networks, sizeof(const struct network *));
	for (const struct network *net = s.networks; net < s.networks + s.n_networks; net++)
		if (allow_bridge_take_reopening(net->name))
			reopened[n++] = net;
	if (forbidden_connections_cut(&s, reopened, n, &why) < 0) {
		for (size_t i = 0; i < n; i++) {
			allow_bridge_record_reopening(reopened[i]->name);
			reconcile_add_network_row(report->failed, reopened[i], "network", why.msg);
		}
	}
	for (const struct network *net = s.networks; net < s.networks + s.n_networks; net++)
		if (net->bridge_or_parent && flush_guard_is_closed(net->bridge_or_parent) &&
		    flush_guard_release_idle(net->name, net->bridge_or_parent, "", &why) < 0)
			reconcile_add_network_row(report->failed, net, "network", why.msg);
}
