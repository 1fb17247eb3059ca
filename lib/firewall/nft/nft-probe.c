/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-probe - see nft-probe.h. */
#include "lib/firewall/nft/nft-probe.h"

#include <errno.h>

#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"

#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>

#define HOOK_EGRESS 1 /* NF_NETDEV_EGRESS, in the headers since Linux 5.16 */

/* Depending on the release, an unknown flag or hook is answered with either errno. */
static bool is_unsupported_feature_errno(int r)
{
	return r == -EINVAL || r == -EOPNOTSUPP;
}

/* Return: 0 if the kernel accepts the rule @text, or an errno. */
static int try_rule(struct nl *nl, const char *text, struct err *e)
{
	const struct nft_table table = { NFPROTO_INET, PROBE_TABLE };
	const struct nft_chain chain = { .table = &table, .name = "rule" };
	struct nft_batch b;

	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, "probe");
	nft_add_chain(&b, &chain, NULL);
	nft_add_rule(&b, &chain, NULL, "%s", text);
	nft_del_table(&b, &table);

	return nft_commit(&b, e);
}

/* A process without CAP_NET_ADMIN gets EPERM too, but for any rule. */
static int probe_payload_write(struct nl *nl, struct err *e)
{
	const int r = try_rule(nl, "ip saddr set 192.0.2.1", e);

	if (r == -EPERM && try_rule(nl, "accept", NULL) == 0)
		return feature_report_kernel_lacks(FEATURE_PAYLOAD_WRITE, e);
	return r;
}

/* Older kernels accept a table of any family, and answer its first base chain with ENOENT. */
static int probe_bridge_family(struct nl *nl, struct err *e)
{
	const struct nft_table table = { NFPROTO_BRIDGE, PROBE_TABLE };
	const struct nft_chain chain = { &table, "input", "filter", NF_BR_LOCAL_IN };
	struct nft_batch b;
	int r;

	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, "probe");
	nft_add_chain(&b, &chain, NULL);
	nft_del_table(&b, &table);
	r = nft_commit(&b, e);

	if (r == -EOPNOTSUPP || r == -ENOENT)
		return feature_report_kernel_lacks(FEATURE_BRIDGE_FAMILY, e);
	return r;
}

int nft_probe_feature(struct nl *nl, enum feature feature, struct err *e)
{
	const bool egress = feature == FEATURE_EGRESS_HOOK;
	const struct nft_table table = { egress ? NFPROTO_NETDEV : NFPROTO_INET, PROBE_TABLE };
	const struct nft_chain chain = { &table, "egress", "filter", HOOK_EGRESS, .device = "lo" };
	struct nft_batch b;
	int r;

	if (feature == FEATURE_PAYLOAD_WRITE)
		return probe_payload_write(nl, e);
	if (feature == FEATURE_BRIDGE_FAMILY)
		return probe_bridge_family(nl, e);
	nft_begin_batch(&b, nl, 0);
	if (egress) {
		nft_add_table(&b, &table, "probe");
		nft_add_chain(&b, &chain, NULL);
	} else {
		nft_add_owned_table(&b, &table);
	}
	nft_del_table(&b, &table);
	r = nft_commit(&b, e);

	if (is_unsupported_feature_errno(r))
		return feature_report_kernel_lacks(feature, e);
	return r;
}

int nft_explain_missing_feature(struct nl *nl, enum feature feature, int r, struct err *e)
{
	if (is_unsupported_feature_errno(r) && nft_probe_feature(nl, feature, NULL) == -ENOSYS)
		return feature_report_kernel_lacks(feature, e);

	return r;
}
