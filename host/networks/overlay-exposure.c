/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-exposure - see overlay-exposure.h */
#include "host/networks/overlay-exposure.h"

#include "host/base/progress-and-warnings.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

bool overlay_has_open_udp(const struct network *net)
{
	struct driver_options o;

	return net->scope == NETWORK_SWARM && !net->internal &&
	       driver_options_parse(net, &o, NULL) >= 0 && !o.masquerade;
}

void overlay_warn_of_exposure(const struct network *net, const struct network *before)
{
	if (overlay_has_open_udp(net) && !(before && overlay_has_open_udp(before)))
		notice_warn(
			"network %s is not masqueraded: a machine that routes to it through one "
			"node reaches all UDP ports of the containers on other nodes",
			net->name);
}
