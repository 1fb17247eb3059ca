/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft-probe - find out whether the kernel has an optional feature of nftables
 *
 * A probe adds a table and deletes it in the same transaction, so no packet ever meets it.
 */
#ifndef NFT_PROBE_H
#define NFT_PROBE_H

#include "lib/kernel/missing-features.h"

struct nl;

/**
 * nft_probe_feature() - try a feature
 * @nl:		a NETLINK_NETFILTER socket with no request pending
 * @feature:	FEATURE_TABLE_OWNER, FEATURE_EGRESS_HOOK, FEATURE_BRIDGE_FAMILY or FEATURE_PAYLOAD_WRITE
 *
 * Return: 0; -ENOSYS with the message of feature_report_kernel_lacks(); another negative errno if the
 * probe itself failed.
 */
int nft_probe_feature(struct nl *nl, enum feature feature, struct err *e);

/**
 * nft_explain_missing_feature() - replace the kernel's "Invalid argument" if a missing feature caused it
 * @r:		the result of a transaction that used @feature
 * @e:		that transaction's error
 *
 * Return: -ENOSYS as nft_probe_feature(), or @r with @e unchanged.
 */
int nft_explain_missing_feature(struct nl *nl, enum feature feature, int r, struct err *e);

#endif
