/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fix-kind - see fix-kind.h */
#include "host/why/fix-kind.h"

#define POD_OF_NODE "heddle's pod on that node: kubectl -n heddle delete pod NAME"

static const struct {
	const char *on_daemonset;
	enum interruption interruption_on_daemonset;
	bool needs_root, is_repair;
} kinds[N_FIX_KINDS] = {
	[FIX_COMMAND] = { .needs_root = true },
	[FIX_REPAIR] = { .needs_root = true, .is_repair = true },
	[FIX_REPAIR_NAMED] = { .needs_root = true, .is_repair = true },
	[FIX_REPAIR_ADVICE] = { .is_repair = true },
	[FIX_WATCHER_START] = { .is_repair = true,
				.on_daemonset =
					"Set the forwarding sysctl to 1 if the node may route "
					"between them, or run `heddle repair --watch`." },
	[FIX_NETD_LOG] = { .needs_root = true,
			   .on_daemonset = "Read netd's log in heddle's pod on this node: kubectl "
					   "-n heddle logs NAME -c netd" },
	[FIX_NETD_START] = { .needs_root = true, .on_daemonset = "Restart " POD_OF_NODE },
	[FIX_NETD_START_ADVICE] = { .on_daemonset = "Restart " POD_OF_NODE },
	[FIX_NETD_STOP] = { .needs_root = true,
			    .on_daemonset = "Shut this node down.",
			    .interruption_on_daemonset = CUTS_OFF_HOST },
	[FIX_NETD_RESET] = { .needs_root = true,
			     .on_daemonset =
				     "Remove /var/lib/heddle/netd, and restart " POD_OF_NODE,
			     .interruption_on_daemonset = LEAVES_CLUSTER },
	/* The ConfigMap's netd.conf is the same for all nodes, so it cannot name an address. */
	[FIX_NETD_ADVERTISE] = { .needs_root = true,
				 .on_daemonset = "heddle's pod advertises the Node's own address: "
						 "give the nodes addresses at which they reach "
						 "each other, as in a VPN." },
	[FIX_UPGRADE] = { .on_daemonset = "Upgrade heddle's DaemonSet, and wait for its pods: "
					  "kubectl -n heddle rollout status ds/heddle" },
};

bool fix_kind_needs_root(enum fix_kind kind)
{
	return kinds[kind].needs_root;
}

bool fix_kind_is_repair(enum fix_kind kind)
{
	return kinds[kind].is_repair;
}

const char *fix_kind_get_daemonset_text(enum fix_kind kind)
{
	return kinds[kind].on_daemonset;
}

enum interruption fix_kind_get_daemonset_interruption(enum fix_kind kind)
{
	return kinds[kind].interruption_on_daemonset;
}
