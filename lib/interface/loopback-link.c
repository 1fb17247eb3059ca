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

int loopback_set_up_or_down(struct nl *inside, bool up, struct err *e)
{
	link_put_flags(inside, LO_INDEX, up ? IFF_UP : 0, IFF_UP);

	return nl_commit(inside, e);
}

int loopback_bring_down_on_del(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *inside = NULL;
	int r;

	if (rq->netns_fd < 0)
		return 0;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &inside, e);

	return r < 0 ? r : loopback_set_up_or_down(inside, false, e);
}

int loopback_add_to_result(struct nl *inside, const char *netns, struct cni_result *res,
			   struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct link lo;
	int r = link_get(inside, "lo", &lo, e);

	if (r < 0)
		return r;
	(void)cni_result_add_iface(res, "lo", "00:00:00:00:00:00", netns);
	r = addr_list_all(inside, lo.index, &all, e);
	for (size_t i = 0; i < all.n; i++)
		cni_result_add_ip(res, &(struct cni_ip){ .iface = 0, .address = all.list[i].net });

	return r;
}

int loopback_check_is_up(struct nl *inside, struct err *e)
{
	struct link lo;
	int r = link_get(inside, "lo", &lo, e);

	if (r < 0 || lo.flags & IFF_UP)
		return r;

	return cni_check_report_mismatch(e, "lo in the container is down");
}
