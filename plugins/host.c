/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host - CNI plugin: the container shares the host's network namespace
 *
 * Docker's `--network host` as a CNI network.  The runtime passes the host's
 * namespace as CNI_NETNS.  The plugin changes nothing; its result lists the
 * host's interfaces, addresses and default routes.  A plugin cannot move a
 * container from its own namespace into the host's: the engine must be
 * configured for that, and the error says so.
 */
#include <linux/rtnetlink.h>

#include "lib/kernel/addr.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

static int require_host_netns(const struct cni_request *rq, struct err *e)
{
	AUTO_FD int self = netns_open_self(e);
	int r;

	if (self < 0)
		return self;
	if (netns_same(self, rq->netns_fd))
		return 0;

	r = err_cni(
		e, CNI_E_NETNS,
		"CNI_NETNS: %s is not the host's namespace, but the network \"%s\" is the host's",
		rq->netns_path, rq->network);

	return err_advise(
		e, r, "; ",
		"start the container in the host's namespace (Docker and Podman: --network host; "
		"Kubernetes: hostNetwork: true; runc: no network namespace in config.json)");
}

static int host_network_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	char mac[MAC_STRLEN];
	int r;

	r = require_host_netns(rq, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = link_list_all(nl, &links, e);
	if (r < 0)
		return r;
	r = addr_list_all(nl, 0, &addrs, e);
	if (r < 0)
		return r;
	r = route_list_all(nl, 0, &routes, e);
	if (r < 0)
		return r;
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		int index = cni_result_add_iface(res, link->name,
						 link->has_mac ? mac_str(link->mac, mac) : NULL,
						 rq->netns_path);

		res->ifaces[index].mtu = link->mtu;
	}
	for (size_t i = 0; i < addrs.count; i++) {
		struct cni_ip ip = { .iface_index = -1, .address = addrs.list[i].net };

		for (size_t k = 0; k < links.count; k++)
			if (links.list[k].index == addrs.list[i].ifindex)
				ip.iface_index = (int)k;
		cni_result_add_ip(res, &ip);
	}
	for (const struct route *route = routes.list; route < routes.list + routes.count; route++) {
		const struct cni_route entry = { .dst = { .addr.family = route->dst.addr.family },
						 .gw = route->gw,
						 .mtu = route->mtu,
						 .advmss = route->advmss,
						 .priority = route->priority,
						 .scope = -1 };

		if (route->dst.len == 0 && route->table == RT_TABLE_MAIN)
			cni_result_add_route(res, &entry);
	}

	return 0;
}

static int host_network_del(const struct cni_request *, struct err *)
{
	return 0;
}

static int host_network_check(const struct cni_request *rq, struct err *e)
{
	return require_host_netns(rq, e);
}

int main(void)
{
	static const struct cni_plugin host = {
		.name = "host",
		.allows_host_netns = true,
		.add = host_network_add,
		.del = host_network_del,
		.check = host_network_check,
	};

	return cni_main(&host);
}
