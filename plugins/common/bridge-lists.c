/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-lists - see bridge-lists.h. */
#include "plugins/common/bridge-lists.h"

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/cni/plugin-env.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/allow-rules.h"
#include "plugins/common/iface-plugin.h"

/* Return: 1 if @ret is ready for use, 0 if there is nothing to do, or a negative errno. */
static int prepare(struct plugin_call *call, bool is_routed, struct allow_lists *lists,
		   struct allow_bridge *ret, struct err *e)
{
	const bool is_add = call->rq->command == CNI_ADD;
	struct jnode firewall;
	int r = 0;

	lists->network = call->rq->network;
	if (jn_get(&call->rq->conf, "firewall", &firewall))
		r = allow_lists_parse(&firewall, call->rq->network, lists, e);
	if (r < 0 || !call->bridge.index || !allow_bridge_may_change(&call->bridge, lists))
		return r;
	r = iface_plugin_open_nft(call, e);
	if (r < 0)
		return allow_lists_have_keywords(lists) || acl_is_set(&lists->plain) ? r : 0;
	*ret = (struct allow_bridge){ .route = call->host,
				      .nft = call->nft,
				      .link = &call->bridge,
				      .lists = lists,
				      .is_routed = is_routed,
				      .is_add = is_add,
				      .prune = is_add || plugin_env_prunes("firewall") };

	return 1;
}

int bridge_lists_apply(struct plugin_call *call, bool is_routed, struct err *e)
{
	AUTO(allow_lists_clear) struct allow_lists lists = { 0 };
	struct allow_bridge a;
	int r = prepare(call, is_routed, &lists, &a, e);

	if (r > 0)
		r = allow_bridge_apply(&a, e);
	call->seals_port = r > 0;

	return r < 0 ? r : 0;
}

int bridge_lists_seal_port(struct plugin_call *call, struct err *e)
{
	return call->seals_port ? allow_bridge_seal_port(call->rq->owner.host_ifname, e) : 0;
}

int bridge_lists_check(struct plugin_call *call, bool is_routed, struct err *e)
{
	AUTO(allow_lists_clear) struct allow_lists lists = { 0 };
	const char *port = call->rq->owner.host_ifname;
	struct err step = { 0 };
	struct allow_bridge a;
	int r = cni_check_is_strict(call->rq) ? prepare(call, is_routed, &lists, &a, &step) : 0;

	if (r > 0)
		r = allow_bridge_check(&a, &step);
	if (r > 0 && !allow_bridge_is_port_sealed(port))
		return cni_check_report_mismatch(
			e, "the port %s accepts IP packets, which bypass the allow-list", port);

	return r < 0 ? cni_check_merge_error(e, r, &step) : 0;
}
