/* SPDX-License-Identifier: GPL-2.0-or-later */
/* loopback-link - see loopback-link.h. */
#include "lib/interface/loopback-link.h"

#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

int loopback_set_up_or_down(struct nl *container_nl, bool up, struct err *e)
{
	link_put_flags(container_nl, LO_INDEX, up ? IFF_UP : 0, IFF_UP);

	return nl_commit(container_nl, e);
}

int loopback_bring_down_on_del(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	int r;

	if (rq->netns_fd < 0)
		return 0;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	return loopback_set_up_or_down(container_nl, false, e);
}

int loopback_add_to_result(struct nl *container_nl, const char *netns, struct cni_result *res,
			   struct err *e)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	struct link lo;
	int r = link_get(container_nl, "lo", &lo, e);

	if (r < 0)
		return r;
	(void)cni_result_add_iface(res, "lo", "00:00:00:00:00:00", netns);
	r = addr_list_all(container_nl, lo.index, &addrs, e);
	for (size_t i = 0; i < addrs.count; i++)
		cni_result_add_ip(res, &(struct cni_ip){ .iface_index = 0,
							 .address = addrs.list[i].net });

	return r;
}

int loopback_check_is_up(struct nl *container_nl, struct err *e)
{
	struct link lo;
	int r = link_get(container_nl, "lo", &lo, e);

	if (r < 0 || lo.flags & IFF_UP)
		return r;

	return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "lo in the container is down");
}
