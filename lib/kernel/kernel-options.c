/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kernel-options - see kernel-options.h */
#include "lib/kernel/kernel-options.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/text.h"

#define NFT(type) (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_##type)
#define RASPI	  "; Ubuntu 22.04 for the Raspberry Pi has it in linux-modules-extra-raspi"

enum object { LINK, QDISC, FILTER, ACTION, EXPRESSION, FAMILY };

static const struct kernel_option {
	enum object object;
	const char *kind;    /* the object's name in a request */
	const char *name;    /* without "CONFIG_" */
	const char *module;  /* NULL: it is no module */
	const char *package; /* where a distribution ships the module apart; NULL: not known */
} options[] = {
	{ LINK, "bridge", "BRIDGE", "bridge" },
	{ LINK, "veth", "VETH", "veth" },
	{ LINK, "vxlan", "VXLAN", "vxlan", RASPI },
	{ LINK, "macvlan", "MACVLAN", "macvlan", RASPI },
	{ LINK, "ipvlan", "IPVLAN", "ipvlan", RASPI },
	{ LINK, "dummy", "DUMMY", "dummy", RASPI },
	{ LINK, "ifb", "IFB", "ifb", RASPI },
	{ LINK, "vlan", "VLAN_8021Q", "8021q" },
	{ LINK, "vrf", "NET_VRF", "vrf" },
	{ QDISC, "tbf", "NET_SCH_TBF", "sch_tbf" },
	{ QDISC, "ingress", "NET_SCH_INGRESS", "sch_ingress" },
	{ QDISC, "clsact", "NET_SCH_INGRESS", "sch_ingress" },
	{ FILTER, "u32", "NET_CLS_U32", "cls_u32" },
	{ FILTER, "bpf", "NET_CLS_BPF", "cls_bpf" },
	{ ACTION, "mirred", "NET_ACT_MIRRED", "act_mirred" },
	{ EXPRESSION, "ct", "NFT_CT", "nft_ct" },
	{ EXPRESSION, "fib", "NFT_FIB_INET", "nft_fib_inet" },
	{ EXPRESSION, "fwd", "NFT_FWD_NETDEV", "nft_fwd_netdev" },
	{ EXPRESSION, "hash", "NFT_HASH", "nft_hash" },
	{ EXPRESSION, "limit", "NFT_LIMIT", "nft_limit" },
	{ EXPRESSION, "masq", "NFT_MASQ", "nft_masq" },
	{ EXPRESSION, "nat", "NFT_NAT", "nft_nat" },
	{ EXPRESSION, "numgen", "NFT_NUMGEN", "nft_numgen" },
	{ EXPRESSION, "reject", "NFT_REJECT_INET", "nft_reject_inet" },
	{ EXPRESSION, "socket", "NFT_SOCKET", "nft_socket" },
	{ EXPRESSION, "tproxy", "NFT_TPROXY", "nft_tproxy" },
	{ FAMILY, "inet", "NF_TABLES_INET" },
	{ FAMILY, "bridge", "NF_TABLES_BRIDGE" },
	{ FAMILY, "netdev", "NF_TABLES_NETDEV" },
};

static const struct kernel_option *find_option(enum object object, const char *kind)
{
	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		if (options[i].object == object && strcmp(options[i].kind, kind) == 0)
			return &options[i];

	return NULL;
}

/*
 * Searches @len bytes of attributes at any depth.  IFLA_INFO_KIND, TCA_KIND, TCA_ACT_KIND and
 * NFTA_EXPR_NAME all have the type 1.  Return: NULL unless exactly one option is used there.
 */
static const struct kernel_option *find_used_option(enum object object, const void *attrs,
						    size_t len)
{
	const struct kernel_option *found = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
		struct {
			struct nlattr head;
			char kind[16];
		} attr = { .head.nla_type = 1 };
		const char *end = stpcpy(attr.kind, options[i].kind) + 1;

		/* NOLINTNEXTLINE(clang-analyzer-security.PointerSub): both point into attr */
		attr.head.nla_len = (uint16_t)(end - (const char *)&attr);
		if (options[i].object != object || !memmem(attrs, len, &attr, attr.head.nla_len))
			continue;
		if (found)
			return NULL;
		found = &options[i];
	}

	return found;
}

/*
 * ENOENT for a rule points at what is missing: its table, its chain, or an expression.  Linux 5.10
 * points at nothing if it lacks an expression.  Source: nf_tables_newrule() in nf_tables_api.c.
 */
static const struct kernel_option *find_nft_option(const struct nlmsghdr *request, int errnum,
						   size_t offset)
{
	const struct nlattr *bad_attr = (const void *)((const char *)request + offset);
	const struct nfgenmsg *nfg = mnl_nlmsg_get_payload(request);
	const uint16_t type = request->nlmsg_type;

	if (offset >= request->nlmsg_len ||
	    (offset && !mnl_attr_ok(bad_attr, (int)(request->nlmsg_len - offset))))
		return NULL;
	if (errnum == ENOENT && type == NFT(NEWRULE))
		return find_used_option(EXPRESSION, bad_attr,
					offset ? bad_attr->nla_len : request->nlmsg_len);
	/* CONFIG_NFT_NAT also builds the chain type. */
	if (errnum == ENOENT && type == NFT(NEWCHAIN) && offset &&
	    bad_attr->nla_type == NFTA_CHAIN_TYPE &&
	    bad_attr->nla_len == NLA_HDRLEN + sizeof("nat"))
		return find_option(EXPRESSION, "nat");
	/* Older kernels accept any table.  In the other families, a chain may lack only its hook. */
	if (errnum != EOPNOTSUPP ||
	    (type != NFT(NEWTABLE) &&
	     (type != NFT(NEWCHAIN) || nfg->nfgen_family != NFPROTO_BRIDGE)))
		return NULL;

	switch (nfg->nfgen_family) {
	case NFPROTO_INET:
		return find_option(FAMILY, "inet");
	case NFPROTO_BRIDGE:
		return find_option(FAMILY, "bridge");
	case NFPROTO_NETDEV:
		return find_option(FAMILY, "netdev");
	default:
		return find_option(FAMILY, "");
	}
}

static const struct kernel_option *find_missing_option(const struct kernel_refusal *refusal)
{
	static const char *const unknown[] = {
		[LINK] = "Unknown device type",
		[QDISC] = "Specified qdisc ", /* "kind is unknown", formerly "not found" */
		[FILTER] = "TC classifier not found",
		[ACTION] = "Failed to load TC action module",
	};

	if (refusal->errnum != ENOENT && refusal->errnum != EOPNOTSUPP)
		return NULL;
	if (NFNL_SUBSYS_ID(refusal->request->nlmsg_type) == NFNL_SUBSYS_NFTABLES)
		return find_nft_option(refusal->request, refusal->errnum, refusal->bad_attr_offset);
	for (enum object object = LINK; refusal->ext_ack && object <= ACTION; object++)
		if (strncmp(refusal->ext_ack, unknown[object], strlen(unknown[object])) == 0)
			return find_used_option(object, refusal->request,
						refusal->request->nlmsg_len);

	return NULL;
}

bool kernel_option_report_missing(const struct kernel_refusal *refusal, const char *description,
				  struct err *e)
{
	const struct kernel_option *option = find_missing_option(refusal);
	char module_advice[160] = "";
	int r;

	if (!option)
		return false;
	if (option->module)
		text_append(module_advice, sizeof(module_advice), "",
			    "install its module (modprobe %s%s), or ", option->module,
			    option->package ?: "");
	r = err_msg(e, refusal->errnum, "%s: this kernel lacks CONFIG_%s", description,
		    option->name);
	r = err_advise(e, r, ": ", "%sboot a kernel that has it", module_advice);
	(void)err_set_reason_about(e, r, ERR_KERNEL_OPTION_MISSING, option->name);

	return true;
}
