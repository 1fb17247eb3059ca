/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-steps - see icc-steps.h */
#include "host/why/icc-steps.h"

#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/err.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/icc-except.h"
#include "lib/network/network.h"

static bool is_exempt(const struct why *w, const struct network *net, const char *container)
{
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);
	size_t cursor = 0;

	for (const struct inventory_endpoint *ep = next_container_attachment(w, container, &cursor);
	     ep; ep = next_container_attachment(w, container, &cursor))
		for (size_t i = 0; i < ep->n_ips; i++)
			if (firewall_conf_is_icc_exempt(&firewall, &ep->ips[i].addr))
				return true;

	return false;
}

bool diagnose_icc_isolation(struct why *w, const struct network *net)
{
	const char *exempt = network_pairs_get(&net->options, DRIVER_OPTION_ICC_EXCEPT);
	const struct driver_options o = driver_options_get(net);
	struct err why = { 0 };

	if (!exempt)
		return why_blame(w, CAUSE_ICC_OFF, net->name);
	if (icc_except_check_addresses(net, &o, &why) < 0)
		return why_blame(w, CAUSE_ICC_EXCEPT_IGNORED, net->name, why.msg);
	if (is_exempt(w, net, w->client.name) || is_exempt(w, net, w->server.name))
		return false;

	return why_blame(w, CAUSE_ICC_NOT_EXEMPT, net->name, exempt);
}
