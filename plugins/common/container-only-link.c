/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-only-link - see container-only-link.h */
#include "plugins/common/container-only-link.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "ipam/delegate.h"
#include "lib/base/cleanup.h"
#include "lib/cni/attachment.h"
#include "lib/cni/gc.h"
#include "lib/cni/plugin-env.h"
#include "lib/interface/host-device-move.h"
#include "lib/interface/vlan-parent.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

/* ---- the master ---------------------------------------------------------- */

int container_link_parse_master(const struct jnode *n, void *data, struct err *e)
{
	if (json_is_string(n->json) && json_string_length(n->json) == 0)
		return 0;
	return attachment_read_existing_ifname(n, &((struct container_link *)data)->master_name, e);
}

/* The default route of the main table with the best metric. */
static int find_best_default_route(struct nl *nl, uint8_t family, struct route *best, struct err *e)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	int r = route_list_all(nl, family, &routes, e);

	for (size_t i = 0; i < routes.count; i++) {
		const struct route *route = &routes.list[i];

		if (route->dst.len == 0 && route->table == RT_TABLE_MAIN && route->ifindex &&
		    (!best->ifindex || route->priority < best->priority))
			*best = *route;
	}

	return r;
}

/* Resolve a master such as "eth0.50": ADD and REPAIR create it; others need only its parent. */
static int find_or_create_vlan_master(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	struct link trunk;
	int id = 0;

	if (strlen(conf->master_name) < IFNAMSIZ)
		id = vlan_find_parent(call->host_nl, conf->master_name, &trunk, e);
	if (id < 0)
		return id;
	if (id == 0)
		return err_cni(e, CNI_E_CONFIG, "master: there is no interface %s on this host",
			       conf->master_name);
	if (call->rq->command == CNI_ADD || call->rq->command == CNI_REPAIR)
		return vlan_create_subinterface(call->host_nl, conf->master_name, &trunk, id,
						&conf->master, e);
	conf->master = trunk;

	return 0;
}

int container_link_find_master(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	struct nl *nl = conf->master_in_container ? call->container_nl : call->host_nl;
	struct route best = { 0 };
	int r;

	if (!conf->has_master)
		return 0;
	if (conf->master_name) {
		r = link_get(nl, conf->master_name, &conf->master, e);
		if (r == -ENODEV && conf->master_in_container)
			return err_cni(e, CNI_E_CONFIG,
				       "master: there is no interface %s in the container",
				       conf->master_name);
		if (r == -ENODEV)
			r = find_or_create_vlan_master(call, e);
	} else {
		/* IPv4 first, as upstream does. */
		r = find_best_default_route(nl, AF_INET, &best, e);
		if (r == 0 && !best.ifindex)
			r = find_best_default_route(nl, AF_INET6, &best, e);
		if (r == 0 && !best.ifindex) {
			r = err_cni(e, CNI_E_CONFIG,
				    "master is not set, and there is no default route to derive it "
				    "from");
			return err_advise(e, r, ": ", "set master");
		}
		if (r == 0)
			r = link_get_by_index(nl, best.ifindex, &conf->master, e);
	}
	if (r == 0 && conf->common.mtu > conf->master.mtu)
		return err_cni(e, CNI_E_CONFIG, "mtu: %u exceeds the MTU %u of the master %s",
			       conf->common.mtu, conf->master.mtu, conf->master.name);

	return r;
}

/* ---- step: the interface ----------------------------------------------------- */

int container_link_create_by_netlink(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	bool on_host = conf->master.index && !conf->master_in_container;
	struct nl *nl = on_host ? call->host_nl : call->container_nl;
	const struct link_child child = {
		.kind = conf->kind,
		.name = call->rq->owner.host_ifname,
		.parent_ifindex = conf->master.index,
		.netns = on_host ? call->rq->netns_fd : -1,
		.mtu = conf->common.mtu,
		.group = call->rq->owner.link_group,
		.vid_mode_or_table = conf->mode_or_vlan,
	};

	link_put_create_by_kind(nl, &child);

	return nl_commit(nl, e);
}

int container_link_create(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	int r;

	r = conf->create(call, e);
	if (r < 0)
		return r;
	r = link_get(call->container_nl, call->rq->owner.host_ifname, &conf->link, e);
	if (r < 0)
		return r;
	link_put_alias(call->container_nl, conf->link.index, call->rq->owner.tag);
	link_put_name(call->container_nl, conf->link.index, call->rq->ifname);

	return nl_commit(call->container_nl, e);
}

int container_link_check(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	const char *name = call->rq->ifname;
	struct link master;
	int r = 0;

	/* iface_plugin_check_link() has reported a missing interface. */
	if (call->rq->env.skips_container_side ||
	    link_get(call->container_nl, name, &conf->link, NULL) < 0)
		return 0;
	if (strcmp(conf->link.kind, conf->kind) != 0)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "%s in the container is not a %s interface", name,
						 conf->kind);
	if (conf->mode_or_vlan_label && conf->link.vid_mode_or_table != conf->mode_or_vlan)
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "%s in the container has the %s %u, not %u", name,
					      conf->mode_or_vlan_label,
					      conf->link.vid_mode_or_table, conf->mode_or_vlan);
	/*
	 * Without the key "master", the default route may have moved to another interface.  A
	 * pinned macvlan is on the host, and is checked separately (rootless-macvlan-relay.h).
	 */
	if (!conf->master_name || strcmp(conf->kind, "veth") == 0)
		return r;
	CNI_CHECK_STEP(r,
		       attachment_check_link(conf->master_in_container ? call->container_nl
								       : call->host_nl,
					     conf->master_name,
					     conf->master_in_container ? SIDE_CONTAINER : SIDE_HOST,
					     &master, e));
	if (r == 0 && conf->link.iflink != master.index)
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "%s in the container is not attached to %s", name,
					      master.name);

	return r;
}

/* Recreate the interface if it is missing, has the wrong kind, or is on the wrong master. */
int container_link_repair(struct plugin_call *call, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	const struct owner *owner = &call->rq->owner;
	struct container_link *conf = call->priv;
	int r = link_find(call->container_nl, call->rq->ifname, &conf->link, e), index = 0;

	if (r < 0 || call->rq->env.skips_container_side)
		return r < 0 ? r : 0;
	if (r > 0 && (!owner_tag_matches(owner, conf->link.alias, strlen(conf->link.alias)) ||
		      container_link_check(call, NULL) != -ESTALE))
		return 0;
	if (r > 0)
		r = container_link_delete(call, conf->kind, e);
	else
		r = link_list_all(call->container_nl, &all, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < all.count; i++)
		if (owner_tag_matches(owner, all.list[i].alias, strlen(all.list[i].alias)))
			index = all.list[i].index;
	if (index) {
		/* The interface was renamed, and must be down to be renamed back. */
		link_put_flags(call->container_nl, index, 0, IFF_UP);
		link_put_name(call->container_nl, index, call->rq->ifname);
		return nl_commit(call->container_nl, e);
	}
	r = container_link_find_master(call, e);
	if (r == 0)
		r = container_link_create(call, e);
	if (r == 0 && conf->has_non_ipam_neighbours)
		r = lan_disable_ra_if_ipv4_only(call->rq, call->result, e);
	if (r < 0)
		(void)container_link_delete(call, conf->kind, NULL);

	return r;
}

/* ---- step: the addresses ------------------------------------------------------ */

/* Report only this interface, dropping any that were copied from prevResult. */
static void add_interface_to_result(struct plugin_call *call)
{
	const struct container_link *conf = call->priv;
	const struct link *link = &conf->link;
	struct cni_result others = { .ifaces = call->add_result->ifaces,
				     .n_ifaces = call->add_result->n_ifaces };

	cni_result_clear(&others);
	call->add_result->ifaces = NULL;
	call->add_result->n_ifaces = 0;
	(void)attachment_add_to_result(call->add_result, call->rq->ifname,
				       link->has_mac ? link->mac : NULL, call->rq->netns_path);
}

/*
 * Get the addresses from IPAM, and complete the result.  This runs after the interface is created,
 * as the IPAM plugin may need it.
 */
int container_link_run_ipam(struct plugin_call *call, struct err *e)
{
	struct container_link *conf = call->priv;
	int r = 0;

	if (ipam_configured(call->rq)) {
		if (conf->has_non_ipam_neighbours)
			r = lan_allocate_unused_addresses(call, e);
		else
			r = ipam_add(call->rq, NULL, call->add_result, 0, e);
	} else if (call->add_result->n_ips == 0 && conf->needs_address) {
		r = err_cni(e, CNI_E_CONFIG, "ipam: a %s needs an address", conf->kind);
		r = err_advise(e, r, ": ", "configure an IPAM plugin");
	}
	for (size_t i = 0; i < call->add_result->n_ips; i++)
		call->add_result->ips[i].iface_index = 0;
	if (r < 0)
		return r;
	add_interface_to_result(call);
	if (conf->after_ipam) {
		r = conf->after_ipam(call, e);
		if (r < 0)
			return r;
	}

	return attachment_set_dns(call->rq, call->add_result, e);
}

/*
 * Send gratuitous ARP and unsolicited NA, and ignore a failure.  That is done by setting the MAC
 * address, which not every driver allows.
 */
int container_link_announce_addresses(struct plugin_call *call, struct err *)
{
	const struct container_link *conf = call->priv;
	const struct link *link = &conf->link;

	if (call->add_result->n_ips > 0 && link->has_mac)
		(void)iface_announce_addresses(call->container_nl, link->index, link->mac, NULL);

	return 0;
}

/* ---- DEL ------------------------------------------------------------------- */

struct link_deletion {
	const struct cni_request *rq;
	const char *kind;
	bool is_host_device;
};

/*
 * Delete the attachment's interface, unless it is a host device; runs in the container.  The
 * interface is recognised by its temporary name, its alias, or prevResult.  CNI_IFNAME by itself
 * proves nothing: if ADD failed because the name was taken, it belongs to another interface.
 */
static int delete_owned_link(void *data, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct link_deletion *d = data;
	const struct cni_request *rq = d->rq;
	struct link link;
	int r = nl_open(NETLINK_ROUTE, &container_nl, e);

	if (r < 0)
		return r;
	r = link_find(container_nl, rq->owner.host_ifname, &link, e);
	if (r < 0)
		return r;
	if (r == 0) {
		r = link_find(container_nl, rq->ifname, &link, e);
		if (r <= 0)
			return r;
	}
	d->is_host_device = hostdev_is_moved(rq, &link);
	if (d->is_host_device ||
	    (strcmp(link.name, rq->owner.host_ifname) != 0 &&
	     !owner_tag_matches(&rq->owner, link.alias, strlen(link.alias)) &&
	     (strcmp(link.kind, d->kind) != 0 || !attachment_matches_prev_mac(rq, &link))))
		return 0;

	return link_del_async(container_nl, link.index, e);
}

int container_link_delete(struct plugin_call *call, const char *kind, struct err *e)
{
	struct link_deletion d = { .rq = call->rq, .kind = kind };
	AUTO(nl_closep) struct nl *host_nl = NULL;
	int r;

	/* In a namespace that is gone there is nothing to delete. */
	if (call->rq->netns_fd < 0)
		return 0;
	r = netns_run_inside(call->rq->netns_fd, delete_owned_link, &d, e);
	if (r < 0 || !d.is_host_device)
		return r;
	call->has_userspace_driver = true;
	r = nl_open(NETLINK_ROUTE, &host_nl, e);
	if (r < 0)
		return r;
	return hostdev_move_back_to_host(host_nl, call->rq, e);
}

/* ---- GC ------------------------------------------------------------------ */

struct link_gc_state {
	struct gc gc;
	const char *kind;
	int host_netns_fd;
};

/*
 * Whether @link has the temporary name of an attachment of this network that is not valid.  Until
 * an interface has its alias, its name and group identify the owner.
 */
static bool is_untagged_orphan_link(const struct gc *gc, const struct link *link)
{
	struct owner owner;

	if (strncmp(link->name, OWNER_LINK_PREFIX, strlen(OWNER_LINK_PREFIX)) != 0 ||
	    link->group != gc->owner.link_group)
		return false;
	for (size_t i = 0; i < gc->n_valid; i++) {
		owner_init_attachment_tags(&owner, gc->network,
					   gc->valid_attachments[i].container_id,
					   gc->valid_attachments[i].ifname);
		if (strcmp(link->name, owner.host_ifname) == 0)
			return false;
	}

	return true;
}

/* Delete orphaned interfaces whose master is on this host, in the same namespace, or absent. */
static int gc_links_in_netns(int fd, const char *path, void *data, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link_gc_state *state = data;
	int r, host_id; /* nsid of the host, as seen from the container */

	r = netns_nl_open(fd, NETLINK_ROUTE, &nl, e);
	if (r >= 0)
		r = netns_get_nsid(nl, state->host_netns_fd, &host_id, e);
	if (r < 0)
		return err_wrap(e, r, "%s", path);
	r = link_list_all(nl, &all, e);
	for (const struct link *link = all.list; r == 0 && link < all.list + all.count; link++)
		if (strcmp(link->kind, state->kind) == 0 &&
		    (link->peer_netns_id < 0 || link->peer_netns_id == host_id) &&
		    (gc_is_garbage_tag(&state->gc, link->alias, strlen(link->alias)) ||
		     is_untagged_orphan_link(&state->gc, link)))
			link_put_del(nl, link->index);
	if (r == 0)
		r = nl_commit(nl, e);
	if (r < 0 && r != -ENODEV)
		return err_wrap(e, r, "%s", path);
	return 0;
}

int container_link_gc(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	AUTO_FD int self = netns_open_self(e);
	struct link_gc_state state = { .host_netns_fd = self, .kind = conf->kind };
	int r;

	if (self < 0)
		return self;
	gc_init_valid_attachments(&state.gc, call->rq->network, call->rq->valid_attachments,
				  call->rq->n_valid_attachments);
	r = netns_each(gc_links_in_netns, &state, e);
	gc_clear_valid_attachments(&state.gc);

	return r;
}
