/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kernel-features - report the kernel features that this host lacks (lib/kernel/missing-features.h)
 *
 * The probes run in a temporary network namespace.  A probe that fails for another reason, such
 * as a missing module, is left to the check "features".
 */
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netlink.h>

#include "host/attachments/netns-target.h"
#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/missing-features.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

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
	if ((r = nft_commit(&b, e)) < 0 || (r = nft_get_chain(nft, &chain, &state, e)) <= 0)
		return r;

	return *state.comment ? 0 : feature_report_kernel_lacks(FEATURE_CHAIN_COMMENTS, e);
}

/* Return: 0, -ENOSYS if bridge ports cannot be locked, or another negative errno. */
static int probe_locked_bridge_ports(int netns, struct err *e)
{
	static const uint8_t macs[][MAC_LEN] = { { 2, 0, 0, 0, 0, 1 },
						 { 2, 0, 0, 0, 0, 2 },
						 { 2, 0, 0, 0, 0, 3 } };
	const struct link_bridge bridge = { .name = "bridge0" };
	const struct link_veth veth = { .name = "veth0",
					.peer = "veth1",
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
	if ((r = nl_commit(nl, e)) < 0 || (r = link_get(nl, bridge.name, &master, e)) < 0 ||
	    (r = link_get(nl, veth.name, &port, e)) < 0)
		return r;
	link_put_master(nl, port.index, master.index);
	if ((r = nl_commit(nl, e)) < 0 || (r = link_get(nl, veth.name, &port, e)) < 0)
		return r;

	return port.port_unsupported & LINK_PORT_LOCKED
		       ? feature_report_kernel_lacks(FEATURE_LOCKED_PORTS, e)
		       : 0;
}

static bool has_overlay_network(const struct doctor *d)
{
	for (size_t i = 0; i < d->store.n; i++)
		if (d->store.networks[i].scope == NETWORK_SWARM)
			return true;

	return false;
}

int doctor_check_kernel(struct doctor *d, struct err *e)
{
	AUTO_FD int scratch = netns_create_anonymous(e);
	AUTO(nl_closep) struct nl *nft = NULL;
	struct err missing;
	int r = scratch < 0 ? scratch : netns_nl_open(scratch, NETLINK_NETFILTER, &nft, e);

	if (r < 0)
		return r;
	if (probe_nft_chain_comments(nft, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_UNSUPPORTED_KERNEL, missing.msg);
	if (nft_probe_feature(nft, FEATURE_TABLE_OWNER, &missing) == -ENOSYS)
		doctor_report(d, CAUSE_OLD_KERNEL, missing.msg);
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
