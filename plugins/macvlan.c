/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * macvlan - CNI plugin: a second MAC address on an interface of the host
 *
 *	container               host
 *	  eth0 ─── macvlan ───── master ─── the master's network
 *
 * The container is connected directly to the master's network.  The kernel passes
 * no packets between it and the host through the master; the key hostAccess gives
 * the host a macvlan of its own (lib/host-access/device.h).
 *
 * Source: CNI specification; keys and defaults follow the upstream macvlan
 * plugin 1.9; drivers/net/macvlan.c of the kernel.
 */
#include <errno.h>
#include <linux/if_link.h>
#include <stdio.h>
#include <string.h>

#include "ipam/delegate.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/plugin-env.h"
#include "lib/host-access/device.h"
#include "lib/host-access/routes.h"
#include "lib/host-access/withdrawal.h"
#include "lib/kernel/nl.h"
#include "plugins/common/container-only-link.h"
#include "plugins/common/rootless-macvlan-relay.h"

/* ---- config -------------------------------------------------------------- */

struct macvlan {
	struct container_link container_link;
	uint32_t mode; /* MACVLAN_MODE_* */
	uint32_t bc_queue_len;
	bool stays_on_host;
	struct host_access host_access;
};

static const struct mode {
	const char *name;
	uint32_t mode;
} modes[] = {
	{ "bridge", MACVLAN_MODE_BRIDGE },
	{ "private", MACVLAN_MODE_PRIVATE },
	{ "vepa", MACVLAN_MODE_VEPA },
	{ "passthru", MACVLAN_MODE_PASSTHRU },
};

static const char *macvlan_mode_name(uint32_t mode)
{
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		if (modes[i].mode == mode)
			return modes[i].name;
	}

	return "unknown";
}

static int macvlan_read_mode(const struct jnode *n, void *data, struct err *e)
{
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0 || !*text)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		if (strcmp(text, modes[i].name) == 0) {
			((struct macvlan *)data)->mode = modes[i].mode;
			return 0;
		}
	}

	return jn_error(n, e, "\"%s\" is not bridge, private, vepa or passthru", text);
}

static const struct jn_key conf_keys[] = {
	{ "master", JN_CALL, 0, .parse = container_link_parse_master },
	{ "mode", JN_CALL, 0, .parse = macvlan_read_mode },
	{ "mtu", JN_U32, offsetof(struct iface_plugin_conf, mtu) },
	{ "mac", JN_CALL, 0, .parse = iface_plugin_parse_mac_key },
	{ "bcqueuelen", JN_U32, offsetof(struct macvlan, bc_queue_len) },
	{ "linkInContainer", JN_BOOL, offsetof(struct container_link, master_in_container) },
	{ "pinned", JN_BOOL, offsetof(struct macvlan, stays_on_host) },
	{ HOST_ACCESS_KEY, JN_CALL, offsetof(struct macvlan, host_access),
	  .parse = host_access_parse_key },
	{ HOST_ACCESS_FORWARD_KEY, JN_BOOL,
	  offsetof(struct macvlan, host_access.allows_forwarded_traffic) },
	{ 0 },
};

static int enable_pinned_forwarding(struct plugin_call *call, struct err *e)
{
	return macvlan_relay_enable_forwarding(call->rq, call->container_mac, call->result, e);
}

static int macvlan_read_conf(struct plugin_call *call, struct err *e)
{
	const char *lease_dir = json_text(json_object_get(call->rq->conf.json, "ipam"), "dataDir");
	struct macvlan *macvlan = call->priv;
	int r = iface_plugin_read_runtime_mac(call, e);

	if (r < 0)
		return r;
	if (call->conf->has_mac && macvlan->mode == MACVLAN_MODE_PASSTHRU) {
		r = err_cni(
			e, CNI_E_CONFIG,
			"mac: with mode passthru the interface has the MAC address of its master");
		return err_advise(e, r, "; ", "ask for none, or choose another mode");
	}
	if (macvlan->stays_on_host &&
	    (macvlan->mode == MACVLAN_MODE_PASSTHRU || macvlan->container_link.master_in_container))
		return err_cni(e, CNI_E_CONFIG,
			       "pinned: the macvlan stays on the host, so the mode cannot be "
			       "passthru, and linkInContainer has to be false");
	if (macvlan->stays_on_host &&
	    (!ipam_configured(call->rq) || ipam_needs_interface(call->rq)))
		return err_cni(e, CNI_E_CONFIG,
			       "pinned: the container is restricted to its assigned addresses, so "
			       "it needs an ipam type other than dhcp");
	if (host_access_is_enabled(&macvlan->host_access) &&
	    (macvlan->mode != MACVLAN_MODE_BRIDGE || macvlan->container_link.master_in_container ||
	     call->ipam_needs_link))
		return err_cni(e, CNI_E_CONFIG,
			       HOST_ACCESS_KEY ": it needs the mode bridge, a master on the host, "
					       "and an ipam type other than dhcp");
	macvlan->host_access.network = call->rq->network;
	macvlan->host_access.mtu = call->conf->mtu;
	macvlan->host_access.lease_dir = *lease_dir ? lease_dir : DEFAULT_LEASE_DIR;
	if (macvlan->stays_on_host) {
		macvlan->container_link.kind = "veth";
		macvlan->container_link.after_ipam = enable_pinned_forwarding;
	}

	return 0;
}

/* ---- the interface --------------------------------------------------------- */

/* Older kernels ignore attributes that they do not support. */
static int check_bcqueuelen_supported(struct plugin_call *call, uint32_t wanted, struct err *e)
{
	struct link link;
	int r = link_get(call->container_nl, call->rq->owner.host_ifname, &link, e);

	if (r < 0 || link.bc_queue_len)
		return r;

	r = err_cni(e, CNI_E_FIELD, "bcqueuelen: %u cannot be set, it needs Linux 5.11 or later",
		    wanted);

	return err_advise(e, r, "; ", "remove the key");
}

/* A deleted interface comes back with its MAC address. */
static int macvlan_create(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;
	const struct link_macvlan wanted = {
		.name = call->rq->owner.host_ifname,
		.parent_ifindex = macvlan->container_link.master.index,
		.netns = macvlan->container_link.master_in_container ? -1 : call->rq->netns_fd,
		.mode = macvlan->mode,
		.mac = macvlan->mode == MACVLAN_MODE_PASSTHRU ? NULL : call->container_mac,
		.mtu = call->conf->mtu,
		.group = call->rq->owner.link_group,
		.bc_queue_len = macvlan->bc_queue_len,
	};
	struct nl *nl = macvlan->container_link.master_in_container ? call->container_nl
								    : call->host_nl;
	int r;

	if (macvlan->stays_on_host && !call->container_mac)
		return err_cni(e, CNI_E_CONFIG, "prevResult: it has no MAC address for %s",
			       call->rq->ifname);
	if (macvlan->stays_on_host)
		return macvlan_relay_create(call, &wanted, e);
	link_put_macvlan(nl, &wanted);
	r = nl_commit(nl, e);
	if (r < 0)
		return err_wrap(e, r, "attach to the master %s",
				macvlan->container_link.master.name);

	if (!macvlan->bc_queue_len)
		return 0;
	return check_bcqueuelen_supported(call, macvlan->bc_queue_len, e);
}

static int macvlan_check_mode(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;
	struct link link;

	/* An earlier step has reported a missing interface. */
	if (link_get(call->container_nl, call->rq->ifname, &link, NULL) < 0)
		return 0;
	if (macvlan->stays_on_host)
		return macvlan_relay_check(call->rq, link.mac, macvlan->mode, e);

	if (link.macvlan_mode == macvlan->mode || call->rq->env.skips_container_side ||
	    !cni_check_is_strict(call->rq))
		return 0;
	return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					 "%s in the container has the mode %s, not %s", link.name,
					 macvlan_mode_name(link.macvlan_mode),
					 macvlan_mode_name(macvlan->mode));
}

/* Delete an incomplete relay, or a macvlan with the wrong mode; the next step recreates it. */
static int delete_mismatched_macvlan(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;

	if (!macvlan->stays_on_host) {
		if (macvlan_check_mode(call, NULL) == -ESTALE)
			return container_link_delete(call, "macvlan", e);
		return 0;
	}

	if (call->container_mac &&
	    macvlan_relay_check(call->rq, call->container_mac, macvlan->mode, NULL) == -ESTALE &&
	    enable_pinned_forwarding(call, NULL) < 0)
		return macvlan_relay_delete(call->rq, e);
	return 0;
}

static int repair_pinned_forwarding(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;

	if (macvlan->stays_on_host && call->container_mac)
		return enable_pinned_forwarding(call, e);
	return 0;
}

static int roll_back_pinned_macvlan(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;

	if (call->add_result && macvlan->stays_on_host)
		return macvlan_relay_delete(call->rq, e);
	return 0;
}

/* ---- host access ------------------------------------------------------------ */

/* The master is looked up again: REPAIR has not, and for a pinned macvlan ADD has replaced it. */
static int ensure_host_access(struct plugin_call *call, struct err *e)
{
	struct macvlan *macvlan = call->priv;
	struct link dev;
	int r;

	if (!host_access_is_enabled(&macvlan->host_access))
		return 0;
	r = container_link_find_master(call, e);
	if (r >= 0)
		r = host_access_ensure(call->host_nl, &macvlan->host_access,
				       &macvlan->container_link.master, &dev, e);
	if (r >= 0)
		r = host_access_routes_ensure(call->host_nl, &macvlan->host_access, &dev, call->rq,
					      call->result, e);
	if (r < 0)
		return err_wrap(e, r, "set up host access");

	return 0;
}

/* Only warns of a failure: the container's own network works without host access. */
static int add_host_access(struct plugin_call *call, struct err *)
{
	struct err why = { 0 };

	if (ensure_host_access(call, &why) < 0)
		fprintf(stderr, "macvlan: this host does not reach container %s: %s\n",
			call->rq->container_id, why.msg);

	return 0;
}

/* A withdrawal is no failure of this attachment. */
static int repair_host_access(struct plugin_call *call, struct err *e)
{
	struct err why = { 0 };
	const int r = ensure_host_access(call, &why);

	if (r == -EADDRINUSE)
		return 0;
	return err_keep_first(0, e, r, &why);
}

/* An engine's config may be from before an update, and the container's own network works without. */
static int check_host_access(struct plugin_call *call, struct err *e)
{
	const struct macvlan *macvlan = call->priv;
	char reason[WITHDRAWAL_REASON_SIZE];
	struct link dev;
	int r = 0;

	if (!host_access_is_enabled(&macvlan->host_access) || !cni_check_is_strict(call->rq) ||
	    withdrawal_find(&macvlan->host_access, reason))
		return 0;
	CNI_CHECK_STEP(r, host_access_check(call->host_nl, &macvlan->host_access, &dev, e));
	if (dev.index)
		CNI_CHECK_STEP(r, host_access_routes_check(call->host_nl, &macvlan->host_access,
							   &dev, call->rq, call->result, e));

	return r;
}

/* ---- DEL, GC, STATUS -------------------------------------------------------- */

/* The routes go whatever the config says: an update may have added hostAccess since the ADD. */
static int macvlan_release(struct plugin_call *call, struct err *e)
{
	struct err step_error = { 0 };
	int r = roll_back_pinned_macvlan(call, e);

	return err_keep_first(r, e, host_access_routes_delete(call->rq, &step_error), &step_error);
}

static int macvlan_gc(struct plugin_call *call, struct err *e)
{
	struct err step_error = { 0 };
	int r = container_link_gc(call, e);

	r = err_keep_first(r, e, host_access_routes_delete(call->rq, &step_error), &step_error);

	return err_keep_first(r, e, macvlan_relay_gc(call->rq, &step_error), &step_error);
}

/* STATUS.  With linkInContainer each container has its own master, so there is nothing to check. */
static int macvlan_status(struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	int r;

	if (conf->master_in_container)
		return 0;
	r = nl_open(NETLINK_ROUTE, &call->host_nl, e);
	if (r < 0)
		return r;
	r = container_link_find_master(call, e);
	if (r == 0 && !(conf->master.flags & IFF_UP)) {
		r = err_cni(e, CNI_E_UNAVAILABLE, "master: %s is down", conf->master.name);
		r = err_advise(e, r, ": ", "bring it up");
	}
	if (r < 0 && e)
		e->cni_code = CNI_E_UNAVAILABLE;

	return r;
}

int main(void)
{
	static const struct macvlan defaults = {
		.container_link = { .kind = "macvlan",
				    .create = macvlan_create,
				    .has_master = true,
				    .has_non_ipam_neighbours = true },
		.mode = MACVLAN_MODE_BRIDGE,
	};
	static const struct iface_plugin macvlan = {
		.name = "macvlan",
		.host_ops = &iface_plugin_host_ops,
		.conf_keys = conf_keys,
		.priv_size = sizeof(struct macvlan),
		.defaults = &defaults,
		.container_link_kind = "macvlan",
		.read_conf = macvlan_read_conf,
		.prepare = container_link_find_master,
		.clean_up_on_del = macvlan_release,
		.status = macvlan_status,
		.gc = macvlan_gc,
		.steps = {
			{ .repair = delete_mismatched_macvlan },
			CONTAINER_LINK_STEPS,
			{ .check = macvlan_check_mode, .repair = repair_pinned_forwarding },
			{ .add = add_host_access,
			  .check = check_host_access,
			  .repair = repair_host_access },
		},
	};

	return iface_plugin_main(&macvlan);
}
