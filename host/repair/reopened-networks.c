/* SPDX-License-Identifier: GPL-2.0-or-later */
/* reopened-networks - see reopened-networks.h */
#include "host/repair/reopened-networks.h"

#include "host/attachments/reconcile.h"
#include "host/networks/store.h"
#include "host/repair/forbidden-connections.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/forward/flush-guard.h"
#include "lib/firewall/lists/allow-bridge.h"

void reopened_networks_finish(const struct host_conf *host_conf, struct reconcile_report *report)
{
	AUTO(store_clear) struct store s = { 0 };

	if (report->mode == REPAIR_DRY_RUN ||
	    store_load_skip_bridge_subnet(host_conf, &s, NULL) < 0)
		return;
	for (const struct network *net = s.networks; net < s.networks + s.n_networks; net++) {
		struct err why = { 0 };
		int r = 0;

		if (allow_bridge_take_reopening(net->name)) {
			r = forbidden_connections_cut(&s, net, &why);
			if (r < 0)
				allow_bridge_record_reopening(net->name);
		}
		if (r >= 0 && net->bridge_or_parent && flush_guard_is_closed(net->bridge_or_parent))
			r = flush_guard_release_idle(net->name, net->bridge_or_parent, "", &why);
		if (r < 0)
			reconcile_add_network_row(report->failed, net, "network", why.msg);
	}
}
