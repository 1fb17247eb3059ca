/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * missing-features - recent kernel features, and the message for a kernel that lacks one
 *
 * Distributions backport features, so no code compares version numbers: it sends the request, or
 * a probe (lib/firewall/nft/nft-probe.h), and looks at the kernel's response.  docs/install.md lists
 * those that a supported kernel commonly lacks.
 */
#ifndef MISSING_FEATURES_H
#define MISSING_FEATURES_H

struct err;

enum feature {
	FEATURE_CHAIN_COMMENTS, /* NFTA_CHAIN_USERDATA; the only one that is not optional */
	FEATURE_TABLE_OWNER,	/* NFT_TABLE_F_OWNER */
	FEATURE_EGRESS_HOOK,	/* NF_NETDEV_EGRESS */
	FEATURE_LOCKED_PORTS,	/* IFLA_BRPORT_LOCKED */
	FEATURE_COMPAT_NSFS,	/* ioctl_ns(2) from a 32-bit program on a 64-bit kernel */
	FEATURE_BRIDGE_FAMILY,	/* CONFIG_NF_TABLES_BRIDGE */
	FEATURE_PAYLOAD_WRITE, /* nftables may rewrite headers; recent kernels refuse that in user namespaces */
};

/**
 * feature_report_kernel_lacks() - name the feature, its first kernel, and what fails without it
 * @e:		filled in, may be NULL
 *
 * Return: -ENOSYS, by which callers tell a missing feature from other failures.
 */
int feature_report_kernel_lacks(enum feature feature, struct err *e);

#endif
