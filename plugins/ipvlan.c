/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ipvlan - CNI plugin: more addresses on an interface of the host, without more MAC addresses
 *
 *	container               host
 *	  eth0 ─── ipvlan ────── master ─── the master's network
 *
 * For networks whose switch or cloud allows only one MAC address.  The kernel passes no
 * packets between it and the host itself.  Without an ipam, it uses the addresses of the
 * previous plugin in the chain; the master is then that plugin's interface.
 *
 * Source: CNI specification; keys and defaults follow the upstream ipvlan plugin 1.9;
 * drivers/net/ipvlan of the kernel.
 */
#include <errno.h>
#include <linux/if_link.h>

#include "ipam/delegate.h"
#include "lib/base/cleanup.h"
#include "plugins/common/container-only-link.h"

static const struct jn_key conf_keys[] = {
	{ "master", JN_CALL, 0, .parse = container_link_parse_master },
	{ "mode", JN_WORD, offsetof(struct container_link, mode_or_vlan), IPVLAN_MODE_L2,
	  .choices = "l2 l3 l3s" },
	{ "mtu", JN_U32, offsetof(struct iface_plugin_conf, mtu) },
	{ "linkInContainer", JN_BOOL, offsetof(struct container_link, master_in_container) },
	{ 0 },
};

static int ipvlan_read_conf(struct plugin_call *call, struct err *e)
{
	const struct cni_result *prev = call->rq->command == CNI_ADD ? call->rq->prev_result : NULL;
	struct container_link *conf = call->priv;
	int r;

	/* In modes l3 and l3s the kernel routes, without ARP. */
	conf->has_non_ipam_neighbours = conf->probes_conflicts_via_master = conf->mode_or_vlan ==
									    IPVLAN_MODE_L2;
	if (conf->master_name || !prev)
		return 0;
	if (prev->n_ifaces != 1) {
		r = err_cni(e, CNI_E_CONFIG,
			    "master: prevResult has %zu interfaces, so the master is ambiguous",
			    prev->n_ifaces);
		return err_advise(e, r, "; ", "set master");
	}
	conf->master_name = prev->ifaces[0].name;

	return 0;
}

static int ipvlan_create(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	int r = container_link_create_by_netlink(call, e);

	if (r == -EBUSY)
		return err_wrap(e, r,
				"master: %s is a port of a bridge, or has macvlans, and so cannot "
				"also have ipvlans",
				conf->master.name);
	if (r == 0 && call->add_result && call->rq->prev_result && !ipam_configured(call->rq))
		cni_result_copy(call->rq->prev_result, call->add_result);

	return r;
}

int main(void)
{
	static const struct container_link defaults = { .kind = "ipvlan",
							.create = ipvlan_create,
							.has_master = true,
							.needs_address = true,
							.mode_or_vlan_label = "mode" };
	static const struct iface_plugin ipvlan = {
		.name = "ipvlan",
		.conf_keys = conf_keys,
		.priv_size = sizeof(defaults),
		.defaults = &defaults,
		.container_link_kind = "ipvlan",
		.may_use_prev_result_ips = true,
		.read_conf = ipvlan_read_conf,
		.prepare = container_link_find_master,
		.gc = container_link_gc,
		.steps = { CONTAINER_LINK_STEPS },
	};

	return iface_plugin_main(&ipvlan);
}
