/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kernel-features - report the kernel features that this host lacks (lib/kernel/missing-features.h)
 *
 * The probes run in a temporary network namespace.  The check "features" creates what this host's
 * networks need.  The check "kernel" looks for features that are recent or optional, and ignores a
 * probe that fails for another reason.
 */
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>
#include <string.h>

#include "host/attachments/netns-target.h"
#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/kernel-options.h"
#include "lib/kernel/missing-features.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"
#include "lib/base/memory.h"

/* ---- what the networks need ------------------------------------------------ */

static bool has_overlay_network(const struct doctor *d)
{
	for (size_t i = 0; i < d->store.n_networks; i++)
		if (d->store.networks[i].scope == NETWORK_SWARM)
			return true;

	return false;
}

static bool is_plugin_used(const struct doctor *d, const char *type)
{
	for (size_t i = 0; i < d->store.n_networks; i++)
		if (conflist_find_plugin(d->store.networks[i].conflist, type))
			return true;

	return false;
}

/* @module: suggested unless the error @why names an option. */
static void report_cannot_create(struct doctor *d, const char *what, const char *module,
				 const struct err *why)
{
	if (why->reason == ERR_KERNEL_OPTION_MISSING)
		doctor_report(d, CAUSE_NO_KERNEL_OPTION, what, why->msg);
	else
		doctor_report(d, CAUSE_NO_FEATURE, what, why->msg, module);
}

/* The kernel looks for the driver before it misses the attributes that the kind requires. */
static void check_link_drivers(struct doctor *d, struct nl *route_nl)
{
	const struct {
		const char *kind, *module, *what;
		bool is_needed;
		bool is_note; /* such a config may be another program's, and unused */
	} drivers[] = {
		{ "bridge", "bridge", "a bridge", true },
		{ "veth", "veth", "a veth pair", true },
		{ "vxlan", "vxlan", "a VXLAN device", has_overlay_network(d) },
		{ "macvlan", "macvlan", "a macvlan interface", is_plugin_used(d, "macvlan") },
		{ "ipvlan", "ipvlan", "an ipvlan interface", is_plugin_used(d, "ipvlan"), true },
		{ "vlan", "8021q", "a VLAN interface", is_plugin_used(d, "vlan"), true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(drivers); i++) {
		const char *kind = drivers[i].kind;
		struct err why;
		int r;

		if (!drivers[i].is_needed)
			continue;
		link_put_create_by_kind(route_nl, &(struct link_child){ .kind = kind,
									.name = kind,
									.netns = -1 });
		r = nl_commit(route_nl, &why);
		if (r == 0 || r == -EINVAL)
			continue;
		if (drivers[i].is_note)
			doctor_report(d, CAUSE_NO_OPTIONAL_KERNEL_OPTION, drivers[i].what, why.msg);
		else
			report_cannot_create(d, drivers[i].what, drivers[i].module, &why);
	}
}

static void check_ruleset(struct doctor *d, struct nl *nft, const struct ruleset *rs,
			  const char *what)
{
	struct ruleset_state view;
	struct nft_batch batch;
	struct err why;
	int r = ruleset_probe_installed(nft, rs, &view, &why);

	if (r >= 0) {
		nft_begin_batch(&batch, nft, 0);
		ruleset_build(&batch, rs, &view);
		r = nft_commit(&batch, &why);
	}
	if (r < 0)
		report_cannot_create(d, what, "nf_tables", &why);
}

int doctor_check_kernel_features(struct doctor *d, struct err *e)
{
	AUTO_FD int scratch = netns_create_anonymous(e);
	AUTO(nl_closep) struct nl *route_nl = NULL;
	AUTO(nl_closep) struct nl *nft = NULL;
	int r;

	if (scratch < 0)
		return scratch;
	r = netns_nl_open(scratch, NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = netns_nl_open(scratch, NETLINK_NETFILTER, &nft, e);
	if (r < 0)
		return r;
	check_link_drivers(d, route_nl);
	check_ruleset(d, nft, &ruleset_inet, "table inet heddle");
	check_ruleset(d, nft, &ruleset_bridge, "table bridge heddle");

	return 0;
}

/* ---- recent and optional features ------------------------------------------ */

static void note_missing_nft_options(struct doctor *d, struct nl *nft)
{
	static const struct {
		uint8_t family;
		const char *rule, *users;
	} probes[] = {
		{ NFPROTO_INET, "reject", "allow-lists and services" },
		{ NFPROTO_INET, "socket transparent 0", "relayed ports and services" },
		{ NFPROTO_INET, "meta l4proto udp tproxy ip to 127.0.0.1 : 1", "relayed ports" },
		{ NFPROTO_INET, "jhash ip saddr mod 2 0", "services" },
		{ NFPROTO_NETDEV, "accept", "services and heddle-users" },
		{ NFPROTO_INET, "limit rate over 1/second", "rootless containers" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(probes); i++) {
		const struct nft_table table = { probes[i].family, PROBE_TABLE };
		const struct nft_chain chain = { &table, "options" };
		AUTO_FREE char *lack = NULL;
		struct nft_batch b;
		struct err why;

		nft_begin_batch(&b, nft, 0);
		nft_add_table(&b, &table, "probe");
		nft_ensure_chain(&b, &chain, NULL);
		nft_add_rule(&b, &chain, NULL, "%s", probes[i].rule);
		if (nft_commit(&b, &why) >= 0 || why.reason != ERR_KERNEL_OPTION_MISSING)
			continue;
		lack = xasprintf("this kernel lacks CONFIG_%s: %s", why.subject,
				 err_get_advice(&why));
		doctor_report(d, CAUSE_NO_OPTIONAL_KERNEL_OPTION, probes[i].users, lack);
	}
}

/* Return: 0, -ENOSYS if the kernel ignores a chain's comment, or another negative errno. */
static int probe_nft_chain_comments(struct nl *nft, struct err *e)
{
	const struct nft_table table = { NFPROTO_INET, COMMENT_PROBE_TABLE };
	const struct nft_chain chain = { &table, "probe" };
	struct nft_chain_state state;
	struct nft_batch b;
	int r;

	nft_begin_batch(&b, nft, 0);
	nft_add_table(&b, &table, "probe");
	nft_add_chain(&b, &chain, "probe");
	r = nft_commit(&b, e);
	if (r < 0)
		return r;
	r = nft_get_chain(nft, &chain, &state, e);
	if (r <= 0)
		return r;

	if (!*state.comment)
		return feature_report_kernel_lacks(FEATURE_CHAIN_COMMENTS, e);
	return 0;
}

/* Return: 0, -ENOSYS if bridge ports cannot be locked, or another negative errno. */
static int probe_locked_bridge_ports(int netns, struct err *e)
{
	static const uint8_t macs[][MAC_LEN] = { { 2, 0, 0, 0, 0, 1 },
						 { 2, 0, 0, 0, 0, 2 },
						 { 2, 0, 0, 0, 0, 3 } };
	const struct link_bridge bridge = { .name = "bridge0" };
	const struct link_veth veth = { .name = "veth0",
					.peer_name = "veth1",
					.mac = macs[1],
					.peer_mac = macs[2],
					.peer_netns = netns };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link master, port;
	int r = netns_nl_open(netns, NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	link_put_bridge(nl, &bridge, macs[0]);
	link_put_veth(nl, &veth);
	r = nl_commit(nl, e);
	if (r < 0)
		return r;
	r = link_get(nl, bridge.name, &master, e);
	if (r < 0)
		return r;
	r = link_get(nl, veth.name, &port, e);
	if (r < 0)
		return r;
	link_put_master(nl, port.index, master.index);
	r = nl_commit(nl, e);
	if (r < 0)
		return r;
	r = link_get(nl, veth.name, &port, e);
	if (r < 0)
		return r;

	if (port.unsupported_port_flags & LINK_PORT_LOCKED)
		return feature_report_kernel_lacks(FEATURE_LOCKED_PORTS, e);
	return 0;
}

int doctor_check_kernel(struct doctor *d, struct err *e)
{
	AUTO_FD int scratch = netns_create_anonymous(e);
	AUTO(nl_closep) struct nl *nft = NULL;
	struct err missing;
	int r;

	if (scratch < 0)
		return scratch;
	r = netns_nl_open(scratch, NETLINK_NETFILTER, &nft, e);
	if (r < 0)
		return r;
	if (probe_nft_chain_comments(nft, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_UNSUPPORTED_KERNEL, missing.msg);
	if (nft_probe_feature(nft, FEATURE_TABLE_OWNER, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_OLD_KERNEL, missing.msg);
	note_missing_nft_options(d, nft);
	if (!has_overlay_network(d))
		return 0;
	if (nft_probe_feature(nft, FEATURE_EGRESS_HOOK, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_OLD_KERNEL, missing.msg);
	if (nft_probe_feature(nft, FEATURE_PAYLOAD_WRITE, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_NO_PAYLOAD_WRITE, missing.msg);
	if (probe_locked_bridge_ports(scratch, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_OLD_KERNEL, missing.msg);

	return 0;
}
