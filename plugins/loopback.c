/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * loopback - CNI plugin: brings up a container's lo
 *
 * containerd calls it in addition to every network, with CNI_IFNAME "lo".  The plugin acts on lo
 * whatever name is given.
 */
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/interface/loopback-link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

static int loopback_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);

	if (r == 0)
		r = loopback_set_up_or_down(container_nl, true, e);
	if (r < 0)
		return r;

	if (!rq->prev_result)
		return loopback_add_to_result(container_nl, rq->netns_path, res, e);
	cni_result_copy(rq->prev_result, res);

	return 0;
}

static int loopback_check(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);

	if (r < 0)
		return r;
	return loopback_check_is_up(container_nl, e);
}

static int loopback_repair(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);

	if (r < 0)
		return r;
	return loopback_set_up_or_down(container_nl, true, e);
}

int main(void)
{
	static const struct cni_plugin loopback = {
		.name = "loopback",
		.has_no_host_state = true,
		.add = loopback_add,
		.del = loopback_bring_down_on_del,
		.check = loopback_check,
		.repair = loopback_repair,
	};

	return cni_main(&loopback);
}
