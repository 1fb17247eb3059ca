/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-mtu - see network-mtu.h */
#include "host/repair/network-mtu.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/param.h>

#include "host/attachments/live-settings.h"
#include "host/attachments/reconcile.h"
#include "host/attachments/result-cache.h"
#include "host/networks/bridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/ifb-name.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/bridge-origin.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* An attachment with a link that is to change. */
struct mtu_change {
	const struct cache_entry *entry;
	struct link port, ifb;		     /* on the host; index 0: none */
	int container_ifindex, parent_index; /* the second is a macvlan's, on the host */
	uint32_t container_mtu;
	bool has_failed;
};

struct mtu_plan {
	const struct network *net;
	const json_t *former_mtus;
	struct reconcile_report *report;
	struct nl *host_nl;
	uint32_t wanted_mtu, default_mtu; /* @default_mtu: without the key mtu */
	bool is_macvlan, is_foreign_bridge;
	struct mtu_change *changes;
	size_t n_changes;
};

static void mtu_plan_clear(struct mtu_plan *p)
{
	nl_close(p->host_nl);
	free(p->changes);
}

json_int_t network_mtu_of_conflist(json_t *conf)
{
	return json_int(live_settings_get_interface_plugin(conf), "mtu");
}

/* Whether a config, and not a person, has given a link this MTU.  @entry: may be NULL */
static bool is_configured_mtu(const struct mtu_plan *p, const struct cache_entry *entry,
			      uint32_t mtu)
{
	JSON_EACH(value, p->former_mtus)
		if (mtu == (json_integer_value(value) ?: p->default_mtu))
			return true;

	return mtu == p->wanted_mtu ||
	       (entry && mtu == (network_mtu_of_conflist(entry->add_conflist) ?: p->default_mtu));
}

/* A link that has just been deleted is no error. */
static int set_link_mtu(struct nl *nl, int index, uint32_t mtu, struct err *e)
{
	int r;

	link_put_mtu(nl, index, mtu);
	r = nl_commit(nl, e);

	return r == -ENODEV ? 0 : r;
}

/* ---- containers -------------------------------------------------------------- */

static int open_container_netlink(const struct cache_entry *entry, struct nl **ret, struct err *e)
{
	AUTO_FD int netns = cache_entry_open_netns(entry, e);

	if (netns < 0)
		return netns;
	return netns_nl_open(netns, NETLINK_ROUTE, ret, e);
}

/* A container may have renamed its end of a veth pair. */
static bool find_attachment_links(const struct mtu_plan *p, struct mtu_change *c)
{
	const struct cache_entry *entry = c->entry;
	AUTO(nl_closep) struct nl *nl = NULL;
	char ifb[IFNAMSIZ];
	struct owner owner;
	struct link container_link;

	cache_entry_init_owner(entry, &owner);
	ifb_format_name(&owner, ifb);
	if (!reconcile_can_repair_attachment(entry) || open_container_netlink(entry, &nl, NULL) < 0)
		return false;
	if (p->is_macvlan) {
		if (link_get(nl, cache_entry_container_ifname(entry), &container_link, NULL) < 0 ||
		    !owner_tag_matches(&owner, container_link.alias,
				       strlen(container_link.alias)) ||
		    container_link.peer_netns_id < 0)
			return false;
		c->parent_index = container_link.iflink;
	} else if (link_get(p->host_nl, owner.host_ifname, &c->port, NULL) < 0 ||
		   link_get_by_index(nl, c->port.iflink, &container_link, NULL) < 0 ||
		   container_link.iflink != c->port.index) {
		return false;
	}
	c->container_ifindex = container_link.index;
	c->container_mtu = container_link.mtu;

	return link_find(p->host_nl, ifb, &c->ifb, NULL) >= 0;
}

/* A smaller port would make the kernel lower the MTU of a bridge that is not heddle's. */
static bool must_change_port(const struct mtu_plan *p, const struct link *port)
{
	return port->index &&
	       (port->mtu < p->wanted_mtu || (port->mtu > p->wanted_mtu && !p->is_foreign_bridge));
}

static bool has_ipv6_address(const struct cache_entry *entry)
{
	JSON_EACH(ip, json_object_get(entry->result, "ips"))
		if (strchr(json_text(ip, "address"), ':'))
			return true;

	return false;
}

static void set_fallback_mtu(struct mtu_plan *p, uint32_t mtu)
{
	p->default_mtu = mtu;
	p->wanted_mtu = (uint32_t)network_mtu_of_conflist(p->net->conflist) ?: mtu;
}

static int plan_attachment(struct mtu_plan *p, const struct cache_entry *entry, struct err *e)
{
	struct mtu_change c = { .entry = entry };
	const json_t *plugin = live_settings_get_interface_plugin(entry->add_conflist);
	AUTO_FREE char *text = NULL;
	struct link parent;

	if (!live_settings_can_follow(entry->add_conflist, p->net->conflist) ||
	    json_object_get(conflist_find_plugin(entry->add_conflist, "tuning"), "mtu") ||
	    json_flag(plugin, "pinned") || !find_attachment_links(p, &c) ||
	    (p->is_macvlan && link_get_by_index(p->host_nl, c.parent_index, &parent, NULL) < 0))
		return 0;
	if (p->is_macvlan)
		set_fallback_mtu(p, parent.mtu);
	if (c.container_mtu == p->wanted_mtu && !must_change_port(p, &c.port))
		return 0;
	/* A port of another program's bridge keeps the largest MTU that it was ever given. */
	if (!is_configured_mtu(p, entry, c.container_mtu) ||
	    (c.port.index && (!p->is_foreign_bridge || c.port.mtu < c.container_mtu) &&
	     !is_configured_mtu(p, entry, c.port.mtu))) {
		text = xasprintf("its MTU of %u was set by hand, and the network now has %u",
				 c.container_mtu, p->wanted_mtu);
		/* That is news only when the network's MTU changes. */
		if (json_array_size(p->former_mtus) > 1)
			return reconcile_add_report_row(p->report->left_unrepaired, entry, text, e);
		return 0;
	}
	if (p->wanted_mtu < IPV6_MIN_MTU && has_ipv6_address(entry)) {
		text = xasprintf("an MTU of %u would disable IPv6, which needs %d: raise mtu",
				 p->wanted_mtu, IPV6_MIN_MTU);
		return reconcile_add_report_row(p->report->failed, entry, text, e);
	}
	p->changes[p->n_changes++] = c;

	return 0;
}

static int set_container_ends(struct mtu_plan *p, struct err *e)
{
	int r = 0;

	for (struct mtu_change *c = p->changes; r == 0 && c < p->changes + p->n_changes; c++) {
		AUTO(nl_closep) struct nl *nl = NULL;
		struct err why = { 0 };

		c->has_failed = c->container_mtu != p->wanted_mtu &&
				(open_container_netlink(c->entry, &nl, &why) < 0 ||
				 set_link_mtu(nl, c->container_ifindex, p->wanted_mtu, &why) < 0);
		if (c->has_failed && reconcile_can_repair_attachment(c->entry))
			r = reconcile_add_report_row(p->report->failed, c->entry, why.msg, e);
	}

	return r;
}

int network_mtu_set_port(struct nl *nl, const struct link *port, uint32_t mtu, struct err *e)
{
	const int r = set_link_mtu(nl, port->index, mtu, e);

	/* The kernel gives the port IPv6 again, with default settings. */
	if (port->mtu < IPV6_MIN_MTU && mtu >= IPV6_MIN_MTU)
		(void)sysctl_set("1", NULL, "net/ipv6/conf/%s/disable_ipv6", port->name);

	return r;
}

static int set_host_ends(const struct mtu_plan *p, bool raises, struct err *e)
{
	int r = 0;

	for (const struct mtu_change *c = p->changes; r == 0 && c < p->changes + p->n_changes;
	     c++) {
		if (c->has_failed || !must_change_port(p, &c->port) ||
		    raises != (c->port.mtu < p->wanted_mtu))
			continue;
		if (c->ifb.index)
			r = set_link_mtu(p->host_nl, c->ifb.index, p->wanted_mtu, e);
		if (r == 0)
			r = network_mtu_set_port(p->host_nl, &c->port, p->wanted_mtu, e);
	}

	return r;
}

static int report_changed_containers(const struct mtu_plan *p, struct err *e)
{
	int r = 0;

	for (const struct mtu_change *c = p->changes; r == 0 && c < p->changes + p->n_changes;
	     c++) {
		AUTO_FREE char *text = xasprintf("its MTU is %u, but its network now has %u",
						 c->container_mtu != p->wanted_mtu
							 ? c->container_mtu
							 : c->port.mtu,
						 p->wanted_mtu);

		if (!c->has_failed)
			r = reconcile_add_report_row(p->report->repaired, c->entry, text, e);
	}

	return r;
}

/* ---- the bridge -------------------------------------------------------------- */

/* Before an interface's MTU rises to IPv6's minimum, it has no IPv6 settings to keep. */
int network_mtu_set_gateway(struct nl *nl, const struct link *link, uint32_t mtu, struct err *e)
{
	int r = 0;

	if (link->mtu != mtu)
		r = set_link_mtu(nl, link->index, mtu, e);
	if (r == 0 && link->mtu < IPV6_MIN_MTU && mtu >= IPV6_MIN_MTU) {
		(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/accept_ra", link->name);
		(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/accept_dad", link->name);
	}

	if (r < 0)
		return err_wrap(e, r, "%s", link->name);
	return 0;
}

/* The gateway of a VLAN is a vlan device on the bridge, or a veth pair whose other end is a port. */
static int set_vlan_gateway_mtu(const struct mtu_plan *p, uint32_t bridge_mtu, struct err *e)
{
	char name[IFNAMSIZ];
	struct link gateway;
	int r;

	if (!network_get_vlan_id(p->net) ||
	    link_find(p->host_nl, network_gateway_ifname(p->net, name), &gateway, NULL) <= 0)
		return 0;
	if (strcmp(gateway.kind, "veth") != 0)
		return network_mtu_set_gateway(p->host_nl, &gateway, MIN(p->wanted_mtu, bridge_mtu),
					       e);
	r = set_link_mtu(p->host_nl, gateway.iflink, p->wanted_mtu, e);
	if (r < 0)
		return r;

	return network_mtu_set_gateway(p->host_nl, &gateway, p->wanted_mtu, e);
}

/* Whether the bridge's MTU is heddle's to set.  A hand edit of the plugin's key claims no bridge. */
static bool may_set_bridge_mtu(const struct network *net)
{
	struct bridge_evidence bridge = { .name = net->bridge_or_parent,
					  .predates_network = net->has_preexisting_bridge };
	struct driver_options o;

	if (driver_options_parse(net, &o, NULL) < 0)
		return false;
	bridge.is_claimed_by_heddle = o.bridge && strcmp(o.bridge, net->bridge_or_parent) == 0;

	return bridge_origin_is_heddle(&bridge);
}

/*
 * A bridge has the MTU of its smallest port until its own is changed.  Its ports accept four bytes
 * more than their MTU, so one more byte for a moment loses nothing.
 */
static int pin_bridge_mtu(struct nl *nl, const struct link *bridge, struct err *e)
{
	const int r = set_link_mtu(nl, bridge->index, bridge->mtu + 1, e);

	if (r < 0)
		return r;
	return set_link_mtu(nl, bridge->index, bridge->mtu, e);
}

/*
 * The MTU for heddle's bridge: the config's, or that of a smaller port that stays as it is.
 * Return: that; the present one if it is not for this network to change; or a negative errno.
 */
static int choose_bridge_mtu(const struct mtu_plan *p, const struct link *bridge, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	struct link gateway = { 0 };
	uint32_t mtu = p->wanted_mtu;
	bool has_ports = false;
	char name[IFNAMSIZ];
	struct owner network_owner;
	int r;

	if (p->is_foreign_bridge || (bridge->mtu == p->wanted_mtu && p->n_changes == 0) ||
	    (p->wanted_mtu < IPV6_MIN_MTU && p->net->ipv6))
		return (int)bridge->mtu;
	r = link_list_all(p->host_nl, &all, e);
	if (r < 0)
		return r;
	owner_init_attachment_tags(&network_owner, p->net->name, "", "");
	r = link_find(p->host_nl, network_gateway_ifname(p->net, name), &gateway, e);
	if (r < 0)
		return r;
	for (const struct link *port = all.list; port < all.list + all.count; port++) {
		if (port->master != bridge->index || port->index == gateway.iflink)
			continue;
		has_ports = true;
		if (port->group != network_owner.link_group && port->mtu < mtu)
			mtu = port->mtu;
	}

	/* The kernel may have reset an empty bridge's MTU.  One former value: the key is unchanged. */
	if (p->n_changes > 0 || is_configured_mtu(p, NULL, bridge->mtu) ||
	    (!has_ports && json_array_size(p->former_mtus) != 1))
		return (int)mtu;
	return (int)bridge->mtu;
}

static int apply_to_bridge_network(struct mtu_plan *p, struct err *e)
{
	struct link bridge, after;
	int r = link_find(p->host_nl, p->net->bridge_or_parent, &bridge, e);
	uint32_t mtu;

	if (r <= 0)
		return r;
	if (strcmp(bridge.kind, "bridge") != 0)
		return 0;
	r = choose_bridge_mtu(p, &bridge, e);
	if (r < 0)
		return r;
	mtu = (uint32_t)r;
	if (mtu != bridge.mtu && p->n_changes == 0 && json_array_size(p->former_mtus) > 0) {
		AUTO_FREE char *text =
			xasprintf("its MTU is %u, but its network now has %u", bridge.mtu, mtu);

		reconcile_add_network_row(p->report->repaired, p->net, "bridge", text);
	}
	if (p->report->mode == REPAIR_DRY_RUN || (mtu == bridge.mtu && p->n_changes == 0))
		return 0;
	if (mtu < bridge.mtu)
		r = network_mtu_set_gateway(p->host_nl, &bridge, mtu, e);
	else if (mtu > bridge.mtu)
		r = pin_bridge_mtu(p->host_nl, &bridge, e);
	else
		r = 0;
	if (r < 0)
		return r;
	if (mtu < bridge.mtu) {
		r = set_vlan_gateway_mtu(p, mtu, e);
		if (r < 0)
			return r;
	}
	r = set_host_ends(p, true, e);
	if (r < 0)
		return r;
	r = set_container_ends(p, e);
	if (r < 0)
		return r;
	r = set_host_ends(p, false, e);
	if (r < 0)
		return r;
	r = link_get_by_index(p->host_nl, bridge.index, &after, e);
	if (r < 0)
		return r;
	/* This also puts back another program's bridge, if the kernel has raised it with its ports. */
	r = network_mtu_set_gateway(p->host_nl, &after, mtu, e);
	if (r < 0)
		return r;

	return set_vlan_gateway_mtu(p, mtu, e);
}

/* ---- overlay networks ---------------------------------------------------------- */

/* A container that has kept a larger MTU still needs large devices. */
static int lower_overlay_devices(const struct mtu_plan *p, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	const struct link *vxlan = NULL;
	const struct driver_options o = driver_options_get(p->net);
	struct link bridge;
	int r;

	if (p->report->mode == REPAIR_DRY_RUN || o.mtu == 0 ||
	    (o.mtu < IPV6_MIN_MTU && p->net->ipv6) ||
	    link_find(p->host_nl, p->net->bridge_or_parent, &bridge, NULL) <= 0 ||
	    bridge.mtu <= o.mtu)
		return 0;
	r = link_list_all(p->host_nl, &all, e);
	if (r < 0)
		return r;
	for (const struct link *port = all.list; port < all.list + all.count; port++) {
		if (port->master == bridge.index && strcmp(port->kind, "vxlan") == 0)
			vxlan = port;
		else if (port->master == bridge.index && port->mtu > o.mtu)
			return 0;
	}
	if (vxlan) {
		r = set_link_mtu(p->host_nl, vxlan->index, o.mtu, e);
		if (r < 0)
			return r;
	}
	return set_link_mtu(p->host_nl, bridge.index, o.mtu, e);
}

/* ---- macvlan networks ---------------------------------------------------------- */

/* One at a time: without the key master, each has the parent that had the default route at its ADD. */
static int apply_to_macvlans(struct mtu_plan *p, const struct cache *attachments, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < attachments->count; i++) {
		p->n_changes = 0;
		r = plan_attachment(p, &attachments->entries[i], e);
		if (r == 0 && p->report->mode != REPAIR_DRY_RUN)
			r = set_container_ends(p, e);
		if (r == 0)
			r = report_changed_containers(p, e);
	}

	return r;
}

int network_mtu_reconcile(const struct network *net, const struct cache *attachments,
			  const json_t *former_mtus, struct reconcile_report *report, struct err *e)
{
	const char *type = json_text(live_settings_get_interface_plugin(net->conflist), "type");
	AUTO(mtu_plan_clear)
	struct mtu_plan p = { .net = net,
			      .former_mtus = former_mtus,
			      .report = report,
			      .is_macvlan = strcmp(type, "macvlan") == 0 };
	int r;

	if ((!net->bridge_or_parent && !p.is_macvlan) || !json_object_get(net->conflist, "heddle"))
		return 0;
	r = nl_open(NETLINK_ROUTE, &p.host_nl, e);
	if (r < 0)
		return r;
	if (strcmp(type, "overlay") == 0)
		return lower_overlay_devices(&p, e);
	p.changes = xcalloc(attachments->count + 1, sizeof(*p.changes));
	if (p.is_macvlan)
		return apply_to_macvlans(&p, attachments, e);
	if (strcmp(type, "bridge") != 0)
		return 0;
	p.is_foreign_bridge = !may_set_bridge_mtu(net);
	set_fallback_mtu(&p, ETH_DATA_LEN);
	for (size_t i = 0; r == 0 && i < attachments->count; i++)
		r = plan_attachment(&p, &attachments->entries[i], e);
	if (r == 0)
		r = apply_to_bridge_network(&p, e);
	if (r < 0)
		return err_wrap(e, r, "set the MTU");
	return report_changed_containers(&p, e);
}
