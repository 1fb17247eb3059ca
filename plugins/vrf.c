/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vrf - CNI plugin: puts a container's interface into a VRF, with its own routing table
 *
 * Chained after the plugin that created the interface.  The VRF device, inside the container,
 * is created for its first port and deleted with its last.
 *
 * An interface that becomes a port goes down and up: the kernel moves the routes to its own
 * subnets to the VRF's table, and removes the others, and IPv6 addresses unless the sysctl
 * keep_addr_on_down is on.  The plugin restores both.
 *
 * Source: CNI specification; keys and defaults follow the upstream vrf plugin 1.9;
 * Documentation/networking/vrf.rst and drivers/net/vrf.c of the kernel.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/attachment.h"
#include "lib/cni/cni.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

struct vrf_conf {
	const char *name;
	uint32_t table; /* 0: the lowest table that no VRF uses */
};

static const struct jn_key conf_keys[] = {
	{ "vrfname", JN_CALL, offsetof(struct vrf_conf, name), .parse = attachment_read_ifname },
	{ "table", JN_U32, offsetof(struct vrf_conf, table) },
	{ 0 },
};

static int vrf_conf_read(const struct cni_request *rq, struct vrf_conf *ret, struct err *e)
{
	int r = jn_read_object_keys(&rq->conf, conf_keys, ret, e);

	if (r == 0 && !ret->name)
		return err_cni(e, CNI_E_CONFIG, "vrfname: the VRF needs a name");

	return r;
}

/* ---- the device ---------------------------------------------------------- */

/* Return: 1 with the VRF, 0 if there is none of that name, a negative errno. */
static int vrf_find(struct nl *nl, const char *name, struct link *ret, struct err *e)
{
	int r = link_get(nl, name, ret, e);

	if (r < 0)
		return r == -ENODEV ? 0 : r;
	if (strcmp(ret->kind, "vrf") != 0)
		return err_cni(e, CNI_E_CONFIG, "vrfname: %s in the container is not a VRF", name);

	return 1;
}

static int vrf_create(struct nl *nl, const struct vrf_conf *conf, struct link *ret, struct err *e)
{
	struct link_child vrf = { .kind = "vrf", .name = conf->name, .netns = -1 };
	AUTO(link_list_clear) struct link_list all = { 0 };
	int r;

	if (!conf->table) {
		r = link_list_all(nl, &all, e);
		if (r < 0)
			return r;
	}
	vrf.vid_mode_or_table = conf->table ? conf->table : 1;
	/* Find the lowest table that no VRF uses. */
	for (size_t i = 0; !conf->table && i < all.count; i++)
		if (strcmp(all.list[i].kind, "vrf") == 0 &&
		    all.list[i].vid_mode_or_table == vrf.vid_mode_or_table) {
			vrf.vid_mode_or_table++;
			i = SIZE_MAX;
		}
	link_put_create_by_kind(nl, &vrf);
	r = nl_commit(nl, e);
	if (r == 0)
		r = link_get(nl, conf->name, ret, e);
	if (r < 0)
		return r;
	link_put_flags(nl, ret->index, IFF_UP, IFF_UP);

	return nl_commit(nl, e);
}

/* Call only after removing a port: a VRF that someone else created may never have had one. */
static int vrf_remove_empty(struct nl *nl, const struct link *vrf, struct err *e)
{
	size_t ports;
	int r = bridge_count_ports(nl, vrf->index, &ports, e);

	if (r < 0 || ports > 0)
		return r;
	link_put_del(nl, vrf->index);

	return nl_commit(nl, e);
}

/* ---- ADD ----------------------------------------------------------------- */

static int add_route_to_table(struct nl *nl, struct route *route, uint32_t table, struct err *e)
{
	int r;

	route->table = table;
	route_put_add(nl, route);
	r = nl_commit(nl, e);

	return r == -EEXIST ? 0 : r;
}

/*
 * Enslave @port to @vrf, and restore the routes and IPv6 addresses that it loses.  The kernel moves
 * the routes that it created itself.
 */
static int move_link_into_vrf(struct nl *nl, const struct link *port, const struct link *vrf,
			      struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	int r;

	r = route_list_all(nl, 0, &routes, e);
	if (r < 0)
		return r;
	r = addr_list_all(nl, port->index, &addrs, e);
	if (r < 0)
		return r;
	if (!(vrf->flags & IFF_UP))
		link_put_flags(nl, vrf->index, IFF_UP, IFF_UP);
	if (port->master != vrf->index)
		link_put_master(nl, port->index, vrf->index);
	r = nl_commit(nl, e);
	for (size_t i = 0; i < addrs.count && r == 0; i++) {
		const struct addr *addr = &addrs.list[i];

		if (addr->net.addr.family != AF_INET6 || addr->scope != RT_SCOPE_UNIVERSE ||
		    !(addr->flags & IFA_F_PERMANENT))
			continue;
		addr_put_add(nl, port->index, &addr->net,
			     IFA_F_NODAD | (addr->flags & IFA_F_NOPREFIXROUTE));
		r = nl_commit(nl, e);
		r = r == -EEXIST ? 0 : r;
	}
	/* Routes to gateways come first, as routes through gateways need them. */
	for (int via_gateway = 0; via_gateway < 2; via_gateway++)
		for (size_t i = 0; i < routes.count && r == 0; i++) {
			struct route *route = &routes.list[i];

			if (route->ifindex == port->index && route->table == RT_TABLE_MAIN &&
			    route->protocol != RTPROT_KERNEL &&
			    ip_is_set(&route->gw) == via_gateway)
				r = add_route_to_table(nl, route, vrf->vid_mode_or_table, e);
		}

	return r;
}

static int vrf_enslave(struct nl *nl, const struct cni_request *rq, const struct vrf_conf *conf,
		       struct err *e)
{
	struct link port, vrf;
	int r = link_get(nl, rq->ifname, &port, e), is_created = 0;

	if (r < 0)
		return r;
	r = vrf_find(nl, conf->name, &vrf, e);
	if (r > 0 && conf->table && vrf.vid_mode_or_table != conf->table)
		return err_cni(e, CNI_E_CONFIG,
			       "table: the VRF %s in the container has table %u, not %u",
			       conf->name, vrf.vid_mode_or_table, conf->table);
	if (r >= 0 && port.master && (r == 0 || port.master != vrf.index))
		return err_cni(e, CNI_E_CONFIG, "%s is already enslaved to another device",
			       rq->ifname);
	if (r == 0) {
		r = vrf_create(nl, conf, &vrf, e);
		is_created = r == 0;
	}
	if (r < 0)
		return r;
	r = move_link_into_vrf(nl, &port, &vrf, e);
	if (r < 0) {
		link_put_master(nl, port.index, 0);
		(void)nl_commit(nl, NULL);
		if (is_created)
			(void)vrf_remove_empty(nl, &vrf, NULL);
	}

	return r;
}

static int vrf_add(const struct cni_request *rq, struct cni_result *, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct vrf_conf conf = { .table = 0 };
	int r;

	r = vrf_conf_read(rq, &conf, e);
	if (r < 0)
		return r;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;

	return vrf_enslave(container_nl, rq, &conf, e);
}

/* ---- DEL, CHECK ---------------------------------------------------------- */

static int vrf_del(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct vrf_conf conf = { .table = 0 };
	struct link vrf, port;
	int r;

	/* Without a namespace or a valid config there is nothing to remove. */
	if (rq->netns_fd < 0 || vrf_conf_read(rq, &conf, NULL) < 0)
		return 0;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	r = link_get(container_nl, conf.name, &vrf, e);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	/* ADD has refused a device of another kind. */
	if (strcmp(vrf.kind, "vrf") != 0)
		return 0;
	if (link_get(container_nl, rq->ifname, &port, NULL) == 0) {
		/* The interface is in another VRF, which stays. */
		if (port.master != vrf.index)
			return 0;
		link_put_master(container_nl, port.index, 0);
		r = nl_commit(container_nl, e);
	}

	if (r < 0)
		return r;
	return vrf_remove_empty(container_nl, &vrf, e);
}

static int vrf_check(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct vrf_conf conf = { .table = 0 };
	struct link vrf, port;
	int r;

	r = vrf_conf_read(rq, &conf, e);
	if (r < 0)
		return r;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	r = attachment_check_link(container_nl, rq->ifname, SIDE_CONTAINER, &port, e);
	if (r < 0)
		return r;
	r = attachment_check_link(container_nl, conf.name, SIDE_CONTAINER, &vrf, e);
	if (r < 0)
		return r;
	if (port.master != vrf.index)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "%s in the container is not in the VRF %s",
						 port.name, vrf.name);
	if (!(vrf.flags & IFF_UP))
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "the VRF %s in the container is down", vrf.name);
	if (conf.table && vrf.vid_mode_or_table != conf.table)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "the VRF %s has table %u, not %u", vrf.name,
						 vrf.vid_mode_or_table, conf.table);
	if (strcmp(vrf.kind, "vrf") != 0)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "%s in the container is not a VRF", vrf.name);

	return 0;
}

static int vrf_repair(const struct cni_request *rq, struct err *e)
{
	return vrf_add(rq, NULL, e);
}

static int vrf_status(const struct cni_request *rq, struct err *e)
{
	struct vrf_conf conf = { .table = 0 };

	return vrf_conf_read(rq, &conf, e);
}

int main(void)
{
	static const struct cni_plugin vrf = {
		.name = "vrf",
		.has_no_host_state = true,
		.chained = true,
		.min_version = CNI_0_3_0,
		.add = vrf_add,
		.del = vrf_del,
		.check = vrf_check,
		.status = vrf_status,
		.repair = vrf_repair,
	};

	return cni_main(&vrf);
}
