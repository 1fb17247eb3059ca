/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cut-off - see cut-off.h */
#include "plugins/chained/cut-off.h"

#include <linux/netlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/cni/cni.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

/* Open @nl and look up the host's end of the veth pair.  Return: whether it was found. */
static bool find_port(const struct cni_request *rq, struct nl **nl, struct link *ret)
{
	return nl_open(NETLINK_ROUTE, nl, NULL) == 0 &&
	       link_find(*nl, rq->owner.host_ifname, ret, NULL) > 0;
}

void cut_off_container(const struct cni_request *rq)
{
	const char *ipam = json_text(json_object_get(rq->conf.json, "ipam"), "type");
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link port;

	if (strcmp(ipam, "dhcp") == 0 || !find_port(rq, &nl, &port))
		return;
	if (port.master) {
		link_put_bridge_port_cut_off(nl, port.index);
		if (nl_commit(nl, NULL) == 0)
			return;
	}
	link_put_flags(nl, port.index, 0, IFF_UP);
	(void)nl_commit(nl, NULL);
}

bool cut_off_is_in_effect(const struct cni_request *rq)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link port;

	if (!find_port(rq, &nl, &port))
		return false;

	return link_is_cut_off_port(&port) || !(port.flags & IFF_UP);
}
