/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-exposure - see overlay-exposure.h */
#include "host/networks/overlay-exposure.h"

#include "host/base/progress-and-warnings.h"
#include "lib/base/memory.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

enum overlay_exposure overlay_get_exposure(const struct network *net)
{
	struct driver_options o;

	if (net->scope != NETWORK_SWARM || net->internal ||
	    driver_options_parse(net, &o, NULL) < 0 || o.masquerade)
		return OVERLAY_CLOSED;

	return o.block_unpublished_tcp ? OVERLAY_UDP_OPEN : OVERLAY_ALL_OPEN;
}

void overlay_warn_of_exposure(const struct network *net, const struct network *before)
{
	const enum overlay_exposure exposure = overlay_get_exposure(net);

	if (before && overlay_get_exposure(before) == exposure)
		return;
	if (exposure == OVERLAY_ALL_OPEN)
		notice_advise(xasprintf("network %s is not masqueraded: a machine that routes to "
					"it through one node reaches all TCP and UDP ports of the "
					"containers on other nodes",
					net->name),
			      "; ",
			      "`heddle network update -o " DRIVER_OPTION_BLOCK_TCP
			      "=true %s` closes the unpublished TCP ports",
			      net->name);
	else if (exposure == OVERLAY_UDP_OPEN)
		notice_warn(
			"network %s is not masqueraded: a machine that routes to it through one "
			"node reaches all UDP ports of the containers on other nodes",
			net->name);
}
