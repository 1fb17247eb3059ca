/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tc - see tc.h. */
#include "lib/kernel/tc.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/tc_act/tc_mirred.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/kernel/nl.h"

#define LATENCY_MS	25
#define ROOT_HANDLE	TC_H_MAKE(1 << 16, 0)
#define INGRESS_HANDLE	TC_H_MAKE(0xffffu << 16, 0)
#define CLSACT_INGRESS	TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS)
#define FILTER_PRIORITY 1
#define MIRROR_PRIORITY 0xfff1u /* after the filters of other tools, which may drop the packet */

#define NS_PER_TICK 64 /* PSCHED_SHIFT of net/pkt_sched.h, unchanged since 2009 */
#define NS_PER_S    1000000000u

/* ---- token buckets ------------------------------------------------------- */

static uint32_t saturate_u32(uint64_t n)
{
	return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

struct tc_tbf tc_tbf_of_bits(uint64_t rate, uint64_t burst)
{
	struct tc_tbf tbf = {
		.rate = rate / 8,
		.burst = saturate_u32(burst / 8),
	};

	tbf.limit = saturate_u32(tbf.rate / (1000 / LATENCY_MS) + tbf.burst);

	return tbf;
}

bool tc_tbf_matches(const struct tc_tbf_state *have, const struct tc_tbf *want)
{
	uint64_t ticks = (uint64_t)want->burst * NS_PER_S / want->rate / NS_PER_TICK;
	uint64_t rounding = 1 + ticks / 1000;

	if (have->rate != want->rate || have->limit != want->limit)
		return false;
	/* The kernel stores the burst as a time, and reports 32 bits of it. */
	if (ticks > UINT32_MAX - rounding)
		return true;

	return have->burst_ticks + rounding >= ticks && have->burst_ticks <= ticks + rounding;
}

bool tc_tbf_has_own_latency(const struct tc_tbf_state *have)
{
	const uint64_t queue = have->rate / (1000 / LATENCY_MS);

	if (have->limit == UINT32_MAX)
		return true;

	return have->rate > 0 && have->limit > queue &&
	       tc_tbf_matches(have, &(struct tc_tbf){ .rate = have->rate,
						      .burst = (uint32_t)(have->limit - queue),
						      .limit = have->limit });
}

/* ---- requests ------------------------------------------------------------ */

static void tc_put_header(struct nlmsghdr *req, int index, uint32_t parent, uint32_t handle)
{
	struct tcmsg *tcm = mnl_nlmsg_put_extra_header(req, sizeof(*tcm));

	tcm->tcm_family = AF_UNSPEC;
	tcm->tcm_ifindex = index;
	tcm->tcm_parent = parent;
	tcm->tcm_handle = handle;
}

void tc_put_tbf(struct nl *nl, int index, const struct tc_tbf *tbf)
{
	struct nlmsghdr *req = nl_put(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL,
				      "limit interface number %d to %llu bytes a second", index,
				      (unsigned long long)tbf->rate);
	const struct tc_tbf_qopt parms = {
		.rate = { .rate = saturate_u32(tbf->rate), .linklayer = TC_LINKLAYER_ETHERNET },
		.limit = tbf->limit,
	};
	struct nlattr *options;

	tc_put_header(req, index, TC_H_ROOT, ROOT_HANDLE);
	mnl_attr_put_strz(req, TCA_KIND, "tbf");
	options = mnl_attr_nest_start(req, TCA_OPTIONS);
	mnl_attr_put(req, TCA_TBF_PARMS, sizeof(parms), &parms);
	mnl_attr_put_u32(req, TCA_TBF_BURST, tbf->burst);
	if (tbf->rate > UINT32_MAX)
		mnl_attr_put_u64(req, TCA_TBF_RATE64, tbf->rate);
	mnl_attr_nest_end(req, options);
}

void tc_put_ingress(struct nl *nl, int index)
{
	struct nlmsghdr *req = nl_put(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL,
				      "add an ingress qdisc to interface number %d", index);

	tc_put_header(req, index, TC_H_INGRESS, INGRESS_HANDLE);
	mnl_attr_put_strz(req, TCA_KIND, "ingress");
}

static void tc_put_filter_header(struct nlmsghdr *req, int index, uint32_t parent, uint32_t handle,
				 const char *kind)
{
	struct tcmsg *tcm;

	tc_put_header(req, index, parent, handle);
	tcm = mnl_nlmsg_get_payload(req);
	tcm->tcm_info = TC_H_MAKE(FILTER_PRIORITY << 16, htons(ETH_P_ALL));
	mnl_attr_put_strz(req, TCA_KIND, kind);
}

static void put_clsact(struct nl *nl, int index)
{
	struct nlmsghdr *req = nl_put(nl, RTM_NEWQDISC, NLM_F_CREATE,
				      "add a clsact qdisc to interface number %d", index);

	tc_put_header(req, index, TC_H_CLSACT, INGRESS_HANDLE);
	mnl_attr_put_strz(req, TCA_KIND, "clsact");
}

void tc_put_drop_all(struct nl *nl, int index)
{
	static const struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, TC_ACT_SHOT);

	put_clsact(nl, index);
	for (uint32_t hook = TC_H_MIN_INGRESS; hook <= TC_H_MIN_EGRESS; hook++) {
		struct nlmsghdr *req = nl_put(nl, RTM_NEWTFILTER, NLM_F_CREATE,
					      "close interface number %d", index);
		struct nlattr *options;

		tc_put_filter_header(req, index, TC_H_MAKE(TC_H_CLSACT, hook), 1, "bpf");
		options = mnl_attr_nest_start(req, TCA_OPTIONS);
		mnl_attr_put_u16(req, TCA_BPF_OPS_LEN, 1);
		mnl_attr_put(req, TCA_BPF_OPS, sizeof(drop), &drop);
		mnl_attr_put_u32(req, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
		mnl_attr_nest_end(req, options);
	}
}

/* Append the attribute @type, a list of one mirred action. */
static void put_mirred_action(struct nlmsghdr *req, uint16_t type, const struct tc_mirred *parms)
{
	struct nlattr *actions = mnl_attr_nest_start(req, type);
	struct nlattr *first = mnl_attr_nest_start(req, 1), *mirred;

	mnl_attr_put_strz(req, TCA_ACT_KIND, "mirred");
	mirred = mnl_attr_nest_start(req, TCA_ACT_OPTIONS);
	mnl_attr_put(req, TCA_MIRRED_PARMS, sizeof(*parms), parms);
	mnl_attr_nest_end(req, mirred);
	mnl_attr_nest_end(req, first);
	mnl_attr_nest_end(req, actions);
}

static struct nlmsghdr *put_mirror_request(struct nl *nl, uint16_t type, uint16_t flags, int index)
{
	struct nlmsghdr *req = nl_put(nl, type, flags, "mirror of interface number %d", index);
	struct tcmsg *tcm = mnl_nlmsg_get_payload(req);

	tc_put_filter_header(req, index, CLSACT_INGRESS, 1, "bpf");
	tcm->tcm_info = TC_H_MAKE(MIRROR_PRIORITY << 16, htons(ETH_P_ALL));

	return req;
}

void tc_put_del_ingress_mirror(struct nl *nl, int index)
{
	(void)put_mirror_request(nl, RTM_DELTFILTER, 0, index);
}

void tc_put_ingress_mirror(struct nl *nl, int index, const struct sock_filter *program, uint16_t n,
			   int target)
{
	const struct tc_mirred parms = { .action = TC_ACT_UNSPEC,
					 .eaction = TCA_INGRESS_MIRROR,
					 .ifindex = (uint32_t)target };
	struct nlattr *options;
	struct nlmsghdr *req;

	put_clsact(nl, index);
	req = put_mirror_request(nl, RTM_NEWTFILTER, NLM_F_CREATE, index);
	options = mnl_attr_nest_start(req, TCA_OPTIONS);
	mnl_attr_put_u16(req, TCA_BPF_OPS_LEN, n);
	mnl_attr_put(req, TCA_BPF_OPS, n * sizeof(*program), program);
	put_mirred_action(req, TCA_BPF_ACT, &parms);
	mnl_attr_nest_end(req, options);
}

static void tc_put_mirred(struct nl *nl, int index, bool has_clsact, int target, int eaction)
{
	/* A selector with one key and an empty mask matches every packet. */
	static const union {
		struct tc_u32_sel sel;
		char bytes[sizeof(struct tc_u32_sel) + sizeof(struct tc_u32_key)];
	} match_all = { .sel = { .flags = TC_U32_TERMINAL, .nkeys = 1 } };
	const struct tc_mirred parms = {
		.action = TC_ACT_STOLEN,
		.eaction = eaction,
		.ifindex = (uint32_t)target,
	};
	struct nlmsghdr *req = nl_put(nl, RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL,
				      "redirect interface number %d to number %d", index, target);
	struct nlattr *options;

	tc_put_filter_header(req, index, has_clsact ? CLSACT_INGRESS : INGRESS_HANDLE, 0, "u32");
	options = mnl_attr_nest_start(req, TCA_OPTIONS);
	mnl_attr_put_u32(req, TCA_U32_CLASSID, TC_H_MAKE(1 << 16, 1));
	mnl_attr_put(req, TCA_U32_SEL, sizeof(match_all.bytes), &match_all);
	put_mirred_action(req, TCA_U32_ACT, &parms);
	mnl_attr_nest_end(req, options);
}

void tc_put_redirect(struct nl *nl, int index, bool has_clsact, int target)
{
	tc_put_mirred(nl, index, has_clsact, target, TCA_EGRESS_REDIR);
}

void tc_put_ingress_redirect(struct nl *nl, int index, int target)
{
	tc_put_mirred(nl, index, false, target, TCA_INGRESS_REDIR);
}

static void put_qdisc_delete(struct nl *nl, int index, uint32_t parent, uint32_t handle,
			     const char *kind)
{
	struct nlmsghdr *req = nl_put(nl, RTM_DELQDISC, 0,
				      "remove the qdisc %s from interface number %d", kind, index);

	tc_put_header(req, index, parent, handle);
	mnl_attr_put_strz(req, TCA_KIND, kind);
}

void tc_put_del_clsact(struct nl *nl, int index)
{
	put_qdisc_delete(nl, index, TC_H_CLSACT, INGRESS_HANDLE, "clsact");
}

void tc_put_del_tbf(struct nl *nl, int index)
{
	put_qdisc_delete(nl, index, TC_H_ROOT, ROOT_HANDLE, "tbf");
}

void tc_put_del_ingress(struct nl *nl, int index)
{
	put_qdisc_delete(nl, index, TC_H_INGRESS, INGRESS_HANDLE, "ingress");
}

void tc_put_del_redirect(struct nl *nl, int index, uint32_t handle)
{
	struct nlmsghdr *req = nl_put(nl, RTM_DELTFILTER, 0,
				      "remove the redirection of interface number %d", index);

	tc_put_filter_header(req, index, CLSACT_INGRESS, handle, "u32");
}

/* ---- queries --------------------------------------------------------------- */

struct tbf_reply {
	struct tc_tbf_state state;
	bool found;
};

/* The payload of an attribute, NULL if it is shorter than @size. */
static const void *attr_payload_checked(const struct nlattr *attr, size_t size)
{
	return mnl_attr_get_payload_len(attr) >= size ? mnl_attr_get_payload(attr) : NULL;
}

static bool attr_equals_string(const struct nlattr *attr, const char *text)
{
	return mnl_attr_get_payload_len(attr) == strlen(text) + 1 &&
	       memcmp(mnl_attr_get_payload(attr), text, strlen(text) + 1) == 0;
}

static const struct nlattr *find_nested_attr(const struct nlattr *nest, uint16_t type)
{
	const struct nlattr *attr;

	mnl_attr_for_each_nested(attr, nest) {
		if (mnl_attr_get_type(attr) == type)
			return attr;
	}

	return NULL;
}

/* The options of a reply if it is of this kind and handle, else NULL; handle 0 is any. */
static const struct nlattr *get_tca_options(const struct nlmsghdr *nlh, const char *kind,
					    uint32_t handle)
{
	const struct tcmsg *tcm = mnl_nlmsg_get_payload(nlh);
	const struct nlattr *attr, *options = NULL;
	bool is_kind = false;

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*tcm) || (handle && tcm->tcm_handle != handle))
		return NULL;
	mnl_attr_for_each(attr, nlh, sizeof(*tcm)) {
		if (mnl_attr_get_type(attr) == TCA_KIND)
			is_kind = attr_equals_string(attr, kind);
		else if (mnl_attr_get_type(attr) == TCA_OPTIONS)
			options = attr;
	}

	return is_kind ? options : NULL;
}

static int parse_tbf_reply(const struct nlmsghdr *nlh, void *data)
{
	const struct nlattr *options = get_tca_options(nlh, "tbf", ROOT_HANDLE);
	const struct nlattr *parms = options ? find_nested_attr(options, TCA_TBF_PARMS) : NULL;
	const struct nlattr *rate64 = options ? find_nested_attr(options, TCA_TBF_RATE64) : NULL;
	const struct tc_tbf_qopt *qopt = parms ? attr_payload_checked(parms, sizeof(*qopt)) : NULL;
	struct tbf_reply *reply = data;

	if (nlh->nlmsg_type != RTM_NEWQDISC || !qopt)
		return 0;
	reply->found = true;
	reply->state = (struct tc_tbf_state){
		.rate = qopt->rate.rate,
		.limit = qopt->limit,
		.burst_ticks = qopt->buffer,
	};
	if (rate64 && attr_payload_checked(rate64, sizeof(uint64_t)))
		reply->state.rate = mnl_attr_get_u64(rate64);

	return 0;
}

static int parse_ingress_qdisc_reply(const struct nlmsghdr *nlh, void *data)
{
	enum tc_ingress *found = data;
	const struct nlattr *attr;

	if (nlh->nlmsg_type != RTM_NEWQDISC)
		return 0;
	*found = TC_INGRESS;
	mnl_attr_for_each(attr, nlh, sizeof(struct tcmsg))
		if (mnl_attr_get_type(attr) == TCA_KIND && attr_equals_string(attr, "clsact"))
			*found = TC_CLSACT;

	return 0;
}

/*
 * Kernels before 6.6 reply to a get only with NLM_F_ECHO.  For a built-in qdisc every kernel sends
 * only the ACK.
 */
static int tc_get_qdisc(struct nl *nl, int index, uint32_t parent,
			int (*cb)(const struct nlmsghdr *nlh, void *data), void *data,
			struct err *e)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETQDISC, NLM_F_ECHO | NLM_F_ACK,
				      "look up a qdisc of interface number %d", index);
	int r;

	tc_put_header(req, index, parent, 0);
	r = nl_query(nl, cb, data, e);

	return r == -ENOENT ? 0 : r;
}

int tc_get_tbf(struct nl *nl, int index, struct tc_tbf_state *ret, struct err *e)
{
	struct tbf_reply reply = { 0 };
	int r = tc_get_qdisc(nl, index, TC_H_ROOT, parse_tbf_reply, &reply, e);

	if (r < 0)
		return r;
	if (reply.found)
		*ret = reply.state;

	return reply.found;
}

int tc_get_ingress(struct nl *nl, int index, struct err *e)
{
	enum tc_ingress found = TC_NO_INGRESS;
	int r = tc_get_qdisc(nl, index, TC_H_INGRESS, parse_ingress_qdisc_reply, &found, e);

	return r < 0 ? r : (int)found;
}

struct redirect_reply {
	struct tc_redirect found; /* .target_ifindex is -1 until one is found */
	bool has_filters;	  /* at least one filter exists */
};

static int parse_redirect_filter(const struct nlmsghdr *nlh, void *data)
{
	const struct nlattr *options = get_tca_options(nlh, "u32", 0);
	const struct nlattr *actions = options ? find_nested_attr(options, TCA_U32_ACT) : NULL;
	const struct tcmsg *tcm = mnl_nlmsg_get_payload(nlh);
	struct redirect_reply *reply = data;
	const struct nlattr *action;

	if (nlh->nlmsg_type != RTM_NEWTFILTER)
		return 0;
	reply->has_filters = true;
	if (!actions)
		return 0;
	mnl_attr_for_each_nested(action, actions) {
		const struct nlattr *kind = find_nested_attr(action, TCA_ACT_KIND);
		const struct nlattr *act_options = find_nested_attr(action, TCA_ACT_OPTIONS);
		const struct nlattr *parms =
			act_options ? find_nested_attr(act_options, TCA_MIRRED_PARMS) : NULL;
		const struct tc_mirred *mirred =
			parms ? attr_payload_checked(parms, sizeof(*mirred)) : NULL;

		if (reply->found.target_ifindex < 0 && mirred && kind &&
		    attr_equals_string(kind, "mirred") && mirred->eaction == TCA_EGRESS_REDIR)
			reply->found =
				(struct tc_redirect){ (int)mirred->ifindex, tcm->tcm_handle };
	}

	return 0;
}

int tc_get_redirect(struct nl *nl, int index, struct tc_redirect *ret, struct err *e)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETTFILTER, NLM_F_DUMP,
				      "list the ingress filters of interface number %d", index);
	struct redirect_reply reply = { .found.target_ifindex = -1 };
	int r;

	tc_put_header(req, index, CLSACT_INGRESS, 0); /* also matches an ingress qdisc */
	r = nl_query(nl, parse_redirect_filter, &reply, e);
	if (r < 0)
		return r;
	if (reply.has_filters)
		*ret = reply.found;

	return reply.has_filters;
}
