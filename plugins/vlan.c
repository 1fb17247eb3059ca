/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vlan - CNI plugin: one VLAN of an interface of the host, in the container
 *
 *	container             host
 *	  eth0 ─── vlan 100 ─── master ─── a trunk
 *
 * A master has one interface for each VLAN, so that a second container on the same VLAN
 * needs a macvlan or a bridge.
 *
 * Source: CNI specification; keys and defaults follow the upstream vlan plugin 1.9.
 */
#include <errno.h>

#include "plugins/common/container-only-link.h"

static const struct jn_key conf_keys[] = {
	{ "master", JN_CALL, 0, .parse = container_link_parse_master },
	{ "vlanId", JN_U32, offsetof(struct container_link, mode_or_vlan), 0, 4094 },
	{ "mtu", JN_U32, offsetof(struct iface_plugin_conf, mtu) },
	{ "linkInContainer", JN_BOOL, offsetof(struct container_link, master_in_container) },
	{ 0 },
};

static int vlan_read_conf(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;

	if (!conf->master_name)
		return err_cni(e, CNI_E_CONFIG, "master: a vlan needs a parent interface");
	return 0;
}

static int vlan_create(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	int r = container_link_create_by_netlink(call, e);

	if (r == -EEXIST)
		return err_msg(e, EEXIST,
			       "vlanId: %s has an interface for VLAN %u already, here or in "
			       "another container; a master can have only one per VLAN",
			       conf->master_name, conf->mode_or_vlan);

	return r;
}

int main(void)
{
	static const struct container_link defaults = { .kind = "vlan",
							.create = vlan_create,
							.has_master = true,
							.has_non_ipam_neighbours = true,
							.mode_or_vlan_label = "VLAN" };
	static const struct iface_plugin vlan = {
		.name = "vlan",
		.conf_keys = conf_keys,
		.priv_size = sizeof(defaults),
		.defaults = &defaults,
		.container_link_kind = "vlan",
		.read_conf = vlan_read_conf,
		.prepare = container_link_find_master,
		.gc = container_link_gc,
		.steps = { CONTAINER_LINK_STEPS },
	};

	return iface_plugin_main(&vlan);
}
