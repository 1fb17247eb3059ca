/* SPDX-License-Identifier: GPL-2.0-or-later */
/* veth - see veth.h. */
#include "lib/interface/veth.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/base/mac.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

void veth_put_create_pair(struct nl *host_nl, const struct cni_request *rq, const uint8_t *host_mac,
			  const uint8_t *mac, uint32_t mtu, int master)
{
	const struct link_veth veth = {
		.name = rq->owner.host_ifname,
		.peer_name = rq->ifname,
		.peer_netns = rq->netns_fd,
		.mac = host_mac,
		.peer_mac = mac,
		.mtu = mtu,
		.group = rq->owner.link_group,
		.master = master,
	};

	link_put_veth(host_nl, &veth);
}

/* ---- delete -------------------------------------------------------------- */

void veth_rollback(struct nl *host_nl, const struct owner *owner, const uint8_t *mac)
{
	struct link link;

	if (link_get(host_nl, owner->host_ifname, &link, NULL) == 0 &&
	    memcmp(link.mac, mac, MAC_LEN) == 0)
		(void)link_del_async(host_nl, link.index, NULL);
}

/* ---- repair -------------------------------------------------------------- */

/* Get an interface's MAC from prevResult, or a random one if it is not listed. */
static int get_previous_mac(const struct cni_request *rq, const char *name, bool on_host,
			    uint8_t ret[MAC_LEN], struct err *e)
{
	for (size_t i = 0; i < rq->prev_result->n_ifaces; i++) {
		const struct cni_iface *iface = &rq->prev_result->ifaces[i];

		if (!iface->sandbox == on_host && strcmp(iface->name, name) == 0 && iface->mac &&
		    mac_parse(iface->mac, ret) == 0)
			return 0;
	}

	return link_random_mac(ret, e);
}

/*
 * Recreate a pair whose host end is gone.  If the container's end still exists, another host
 * created it.
 */
static int recreate_veth_pair(struct nl *host_nl, struct nl *container_nl,
			      const struct cni_request *rq, uint32_t mtu, int master, struct err *e)
{
	uint8_t host_mac[MAC_LEN], mac[MAC_LEN];
	struct link container_end;
	int r = link_get(container_nl, rq->ifname, &container_end, e);

	if (r == 0)
		return err_msg(e, EEXIST,
			       "%s is in the container, but its other end %s is not on this host",
			       rq->ifname, rq->owner.host_ifname);
	if (r != -ENODEV)
		return r;
	r = get_previous_mac(rq, rq->owner.host_ifname, true, host_mac, e);
	if (r < 0)
		return r;
	r = get_previous_mac(rq, rq->ifname, false, mac, e);
	if (r < 0)
		return r;
	veth_put_create_pair(host_nl, rq, host_mac, mac, mtu, master);

	return nl_commit(host_nl, e);
}

/* Restore the name of the container's end; it must be down to be renamed. */
static int restore_container_ifname(struct nl *container_nl, const struct cni_request *rq,
				    const struct link *host_end, struct err *e)
{
	struct link container_end;
	int r = link_get(container_nl, rq->ifname, &container_end, NULL);

	if (r == 0 && container_end.index == host_end->iflink)
		return 0;
	if (r == -ENODEV &&
	    link_get_by_index(container_nl, host_end->iflink, &container_end, NULL) == 0 &&
	    container_end.iflink == host_end->index && strcmp(container_end.kind, "veth") == 0) {
		link_put_flags(container_nl, container_end.index, 0, IFF_UP);
		link_put_name(container_nl, container_end.index, rq->ifname);
		return nl_commit(container_nl, e);
	}

	return err_msg(e, EEXIST,
		       "%s on the host and %s in the container are not peers of one veth pair",
		       host_end->name, rq->ifname);
}

int veth_repair(struct nl *host_nl, struct nl *container_nl, const struct cni_request *rq,
		uint32_t mtu, int master, struct link *ret, struct err *e)
{
	const char *name = rq->owner.host_ifname;
	int r = link_get(host_nl, name, ret, e), is_new_bridge_port = r == -ENODEV;
	const bool skips_container_side = rq->env.skips_container_side;

	/* A new pair would stay without addresses.  The caller sees that it is gone, and retries. */
	if (r == -ENODEV && skips_container_side)
		return r;
	if (r == -ENODEV) {
		r = recreate_veth_pair(host_nl, container_nl, rq, mtu, master, e);
		if (r == 0)
			r = link_get(host_nl, name, ret, e);
	}
	if (r < 0)
		return r;
	if (!skips_container_side) {
		r = restore_container_ifname(container_nl, rq, ret, e);
		if (r < 0)
			return r;
	}
	if (ret->master != master) {
		link_put_master(host_nl, ret->index, master);
		is_new_bridge_port = 1;
	} else if (link_is_cut_off_port(ret)) {
		link_put_bridge_port_enable(host_nl, ret);
	}
	if (!(ret->flags & IFF_UP))
		link_put_flags(host_nl, ret->index, IFF_UP, IFF_UP);
	r = nl_commit(host_nl, e);

	return r < 0 ? r : is_new_bridge_port;
}
