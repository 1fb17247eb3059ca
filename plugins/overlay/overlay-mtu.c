/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-mtu - see overlay-mtu.h */
#include "plugins/overlay/overlay-mtu.h"

#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/interface/ifb.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "plugins/common/iface-plugin.h"

#define MTU_ROUTE_PROTOCOL 104 /* the protocol number of netd's routes */

uint32_t overlay_mtu_for_interface(const struct cni_result *res, uint32_t mtu)
{
	if (mtu > 0 && mtu < IPV6_MIN_MTU && cni_result_find_ip(res, AF_INET6))
		return IPV6_MIN_MTU;
	return mtu;
}

/* Find the MTU-limiting route to add (@want) and to delete (@old); index 0: none. */
static int diff_mtu_route(const struct plugin_call *call, uint32_t mtu, int index,
			  struct route *want, struct route *old, struct err *e)
{
	const struct cni_ip *ip = cni_result_find_ip(call->result, AF_INET);
	AUTO(route_list_clear) struct route_list all = { 0 };
	int r = route_list_all(call->container_nl, AF_INET, &all, e);

	*want = *old = (struct route){ 0 };
	if (ip && overlay_mtu_for_interface(call->result, mtu) > mtu)
		*want = (struct route){ .dst = { ip_net_first(&ip->address), ip->address.len },
					.src = ip->address.addr,
					.ifindex = index,
					.mtu = mtu,
					.scope = RT_SCOPE_LINK,
					.protocol = MTU_ROUTE_PROTOCOL };
	for (const struct route *route = all.list; route < all.list + all.count; route++) {
		if (route->ifindex != index || route->protocol != MTU_ROUTE_PROTOCOL)
			continue;
		if (want->ifindex && route->mtu == want->mtu)
			want->ifindex = 0;
		else
			*old = *route;
	}

	return r;
}

int overlay_mtu_check(const struct plugin_call *call, uint32_t mtu, struct err *e)
{
	const char *name = call->rq->ifname;
	struct route want, old;
	struct link link;
	int r;

	if (mtu == 0)
		return 0;
	r = link_get(call->container_nl, name, &link, e);
	if (r < 0)
		return r;
	r = diff_mtu_route(call, mtu, link.index, &want, &old, e);
	if (r < 0)
		return r;
	if (link.mtu != call->host_veth.mtu ||
	    (link.mtu == overlay_mtu_for_interface(call->result, mtu) && !want.ifindex &&
	     !old.ifindex))
		return 0;

	return cni_check_report_mismatch(
		e, ERR_CHECK_ATTACHMENT,
		"%s in the container has an MTU of %u, but its network now has %u", name, link.mtu,
		mtu);
}

int overlay_mtu_set(const struct plugin_call *call, uint32_t mtu, struct err *e)
{
	const uint32_t link_mtu = overlay_mtu_for_interface(call->result, mtu);
	struct route want, old;
	struct link link, ifb;
	int r;

	if (overlay_mtu_check(call, mtu, NULL) == 0)
		return 0;
	r = link_get(call->container_nl, call->rq->ifname, &link, e);
	if (r < 0)
		return r;
	r = diff_mtu_route(call, mtu, link.index, &want, &old, e);
	if (r < 0)
		return r;
	/* Each end drops packets above its own MTU, so the container's must never be the larger. */
	if (link_mtu > link.mtu)
		link_put_mtu(call->host_nl, call->host_veth.index, link_mtu);
	r = nl_commit(call->host_nl, e);
	if (r < 0)
		return r;
	link_put_mtu(call->container_nl, link.index, link_mtu);
	if (old.ifindex)
		route_put_del(call->container_nl, &old);
	if (want.ifindex)
		route_put_add(call->container_nl, &want);
	r = nl_commit(call->container_nl, e);
	if (r < 0)
		return r;
	if (ifb_find(call->host_nl, call->rq, &ifb, NULL) > 0)
		link_put_mtu(call->host_nl, ifb.index, link_mtu);
	link_put_mtu(call->host_nl, call->host_veth.index, link_mtu);

	return nl_commit(call->host_nl, e);
}
