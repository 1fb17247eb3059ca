/* SPDX-License-Identifier: GPL-2.0-or-later */
/* missing-features - see missing-features.h. */
#include "lib/kernel/missing-features.h"

#include <errno.h>

#include "lib/base/err.h"

static const struct {
	const char *name, *since, *consequence;
} features[] = {
	[FEATURE_CHAIN_COMMENTS] = { "comments on nftables chains", "5.10",
				     "heddle cannot recognise its own rules, and is not "
				     "supported" },
	[FEATURE_TABLE_OWNER] = { "nftables tables with an owner", "5.13",
				  "heddle why and heddle doctor cannot trace packets" },
	[FEATURE_EGRESS_HOOK] = { "the netdev egress hook of nftables", "5.16",
				  "published ports of services do not reach tasks on other nodes" },
	[FEATURE_LOCKED_PORTS] = { "locked bridge ports", "5.18",
				   "containers can forge MAC addresses on an overlay network "
				   "with the option pin=false" },
	[FEATURE_COMPAT_NSFS] = { "namespace ioctls for 32-bit programs", "6.3",
				  "a 32-bit heddle-users cannot verify who owns a namespace" },
	[FEATURE_BRIDGE_FAMILY] = { "the option CONFIG_NF_TABLES_BRIDGE", "3.13",
				    "a network on a bridge that has other machines restricts "
				    "those too" },
};

int feature_report_kernel_lacks(enum feature feature, struct err *e)
{
	if (feature == FEATURE_PAYLOAD_WRITE)
		return err_msg(
			e, ENOSYS,
			"this host is an unprivileged container, where the kernel does not let "
			"nftables rewrite packets, so its services' published ports reach only "
			"its own tasks, and other hosts' ports do not reach these");

	return err_msg(e, ENOSYS, "this kernel lacks %s (Linux %s), so %s", features[feature].name,
		       features[feature].since, features[feature].consequence);
}
