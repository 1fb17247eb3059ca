/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stale-networks - removes an earlier process's devices of networks that are no longer served here */
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/link.h"
#include "netd/plane/private.h"

#define LOG_AREA "plane"
#include "netd/loop/log.h"

/* Find the network's first link of @kind, or of any kind if NULL. */
static const struct link *find_network_link(const struct link_list *l, const struct network_id *id,
					    const char *kind)
{
	struct network_id link_network;

	for (size_t i = 0; i < l->count; i++)
		if (plane_is_overlay_device(&l->list[i], &link_network) &&
		    network_id_equal(&link_network, id) &&
		    (!kind || strcmp(l->list[i].kind, kind) == 0))
			return &l->list[i];

	return NULL;
}

/* Whether the network's bridge has a port besides its VXLAN device. */
static bool has_containers(const struct link_list *links, const struct network_id *id)
{
	const struct link *bridge = find_network_link(links, id, "bridge");
	struct network_id link_network;

	for (size_t i = 0; bridge && i < links->count; i++)
		if (links->list[i].master == bridge->index &&
		    !plane_is_overlay_device(&links->list[i], &link_network))
			return true;

	return false;
}

/* Remove a network's devices and restrictions.  Its name is not known. */
static int remove_stale_network(struct plane *p, const struct network_id *id, struct err *e)
{
	char bridge[IFNAMSIZ];
	int r = plane_remove_devices_and_isolation(p, id, e);

	if (r < 0)
		return r;
	plane_bridge_name(id, bridge);
	log_info("%s: removed, because its network has no containers here", bridge);

	return 0;
}

/*
 * Keep the device @vxlan, which may be NULL, of the network @id in the filter.  If a flush has removed
 * its members, it accepts packets from no VTEP.
 */
static void keep_network(struct plane *p, const struct network_id *id, const struct link *vxlan)
{
	struct plane_net *net = plane_find_or_create_network(p, id);

	if (!vxlan)
		return;
	net->is_unserved_with_containers = true;
	plane_bridge_name(id, net->bridge);
	net->conf.vni = vxlan->vxlan.vni;
	net->conf.vxlan_port = vxlan->vxlan.udp_port;
	/* Only an encrypted network's device leaves its source address to the route. */
	net->conf.encrypted = !ip_is_set(&vxlan->vxlan.local);
}

/*
 * A bridge with containers is kept even if its network is unknown: a restored disk can predate the
 * network, whose definition then arrives from other nodes. Return: the number of such bridges, or
 * an errno.
 */
static int remove_stale_overlay_devices(struct plane *p, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	int n_unknown_bridges = 0, r = link_list_all(p->rtnl, &links, e);
	struct network_id id;
	char bridge[IFNAMSIZ];
	struct err step_error;

	p->stale_networks_collected = r == 0;
	for (struct plane_net *n = p->nets; p->stale_networks_collected && n; n = n->next)
		n->is_unserved_with_containers = false;
	for (size_t i = 0; p->stale_networks_collected && i < links.count; i++) {
		/* Handle each network once, although it has two devices. */
		if (!plane_is_overlay_device(&links.list[i], &id) ||
		    plane_find_served_network(p, &id) ||
		    find_network_link(&links, &id, NULL) != &links.list[i])
			continue;
		plane_bridge_name(&id, bridge);
		if (has_containers(&links, &id)) {
			log_warning("bridge %s has containers but belongs to an unknown network: "
				    "keeping it until the definition arrives from another node",
				    bridge);
			keep_network(p, &id, find_network_link(&links, &id, "vxlan"));
			n_unknown_bridges++;
			continue;
		}
		r = err_keep_first(r, e, remove_stale_network(p, &id, &step_error), &step_error);
	}

	return r < 0 ? r : n_unknown_bridges;
}

int plane_gc_stale_networks(struct plane *p, struct err *e)
{
	int r = remove_stale_overlay_devices(p, e);
	struct err step_error;

	for (const struct plane_net *n = p->nets; n; n = n->next)
		if (n->is_served_here)
			r = err_keep_first(r, e, plane_gc_nft_elements(p, n, &step_error),
					   &step_error);
	p->vxlan_filter_dirty = p->has_unflushed_changes = true;

	return r;
}

int plane_gc_orphaned_networks(struct plane *p, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	int r = link_list_all(p->rtnl, &links, e);

	for (struct plane_net *n = p->nets; r == 0 && n; n = n->next) {
		if (!n->is_unserved_with_containers || has_containers(&links, &n->id))
			continue;
		r = remove_stale_network(p, &n->id, e);
		n->is_unserved_with_containers = r < 0;
		p->vxlan_filter_dirty = p->has_unflushed_changes = true;
	}

	return r;
}
