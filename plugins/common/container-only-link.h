/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-only-link - common code of plugins whose interface exists only in the container
 *
 * A macvlan, vlan, ipvlan, dummy or tap leaves no trace on the host, so the interface itself must
 * identify its owner.  It is created under the temporary name from lib/cni/owner-tag.h; one netlink
 * batch then sets the owner's alias and CNI_IFNAME.  Linux before 6.15 would also refuse to create
 * it as CNI_IFNAME if the host has an interface of that name.
 */
#ifndef CONTAINER_ONLY_LINK_H
#define CONTAINER_ONLY_LINK_H

#include "plugins/common/iface-plugin.h"

/* The first member of each such plugin's own struct. */
struct container_link {
	struct iface_plugin_conf common;
	const char *kind;		  /* IFLA_INFO_KIND */
	plugin_step_fn *create;		  /* creates it in the container, as owner.host_ifname */
	bool has_master;		  /* it is stacked on a parent interface */
	bool needs_address;		  /* an interface without one is useless */
	bool has_non_ipam_neighbours;	  /* its LAN has hosts and routers unknown to IPAM */
	bool probes_conflicts_via_master; /* probe for address conflicts through the master */
	bool master_in_container;	  /* the key linkInContainer */
	const char *master_name;	  /* the key master; NULL: the default route's interface */
	const char *mode_or_vlan_label;	  /* what @mode_or_vlan means, for messages; NULL: unused */
	uint32_t mode_or_vlan;		  /* see struct link_child */
	plugin_step_fn *after_ipam;	  /* optional; runs after IPAM, before addresses are set */
	struct link master, link;	  /* link: the interface itself */
};

/* The standard steps of such a plugin. */
/* clang-format off */
#define CONTAINER_LINK_STEPS \
	{ .add = container_link_create, .repair = container_link_repair }, \
	{ .add = container_link_run_ipam }, \
	{ .add = iface_plugin_configure_link, \
	  .check = iface_plugin_check_link, \
	  .repair = iface_plugin_repair_link }, \
	{ .add = container_link_announce_addresses, .check = container_link_check }
/* clang-format on */
int container_link_create(struct plugin_call *call, struct err *e);
int container_link_repair(struct plugin_call *call, struct err *e);
int container_link_run_ipam(struct plugin_call *call, struct err *e);
int container_link_announce_addresses(struct plugin_call *call, struct err *e);
int container_link_check(struct plugin_call *call, struct err *e); /* kind, mode and master */

int container_link_parse_master(const struct jnode *n, void *data,
				struct err *e); /* "" counts as absent */

/* Fill in @master.  ADD and REPAIR create a VLAN such as "eth0.50".  Return: 0 or an errno. */
int container_link_find_master(struct plugin_call *call, struct err *e);

/* Create the interface with RTM_NEWLINK; a callback for @create. */
int container_link_create_by_netlink(struct plugin_call *call, struct err *e);

/*
 * Delete the attachment's interface in the container, whichever plugin created it; a host device is
 * moved back instead.  An interface created by an upstream plugin must be of @kind.
 * Return: 0, even if there is none; or an errno.
 */
int container_link_delete(struct plugin_call *call, const char *kind, struct err *e);

int container_link_gc(struct plugin_call *call, struct err *e);

/* ---- lan-addresses.c: addresses on an external LAN ---------------------------------- */

/*
 * Get addresses from IPAM that no other host on the LAN uses.  An IPAM that needs the interface
 * (dhcp) detects conflicts itself.  Return: 0; -EADDRINUSE naming the holder; or another errno.  On
 * failure no lease remains.
 */
int lan_allocate_unused_addresses(struct plugin_call *call, struct err *e);

/* Probe the addresses that IPAM has already returned, and replace them if they are in use. */
int lan_replace_conflicting_addresses(struct plugin_call *call, struct err *e);

/*
 * Turn off accept_ra in a container whose result has only IPv4 addresses, so that the LAN's routers
 * cannot give it IPv6 addresses and routes.  Return: 0 or an errno.
 */
int lan_disable_ra_if_ipv4_only(const struct cni_request *rq, const struct cni_result *res,
				struct err *e);

#endif
