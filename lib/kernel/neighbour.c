/* SPDX-License-Identifier: GPL-2.0-or-later */
/* neighbour - see neighbour.h. */
#include "lib/kernel/neighbour.h"

#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

static void put_request(struct nl *nl, uint16_t type, int index, const struct ip_addr *ip)
{
	struct nlmsghdr *req = nl_put(nl, type, 0, "a neighbour of interface number %d", index);
	struct ndmsg *ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));

	ndm->ndm_family = ip->family;
	ndm->ndm_ifindex = index;
	mnl_attr_put(req, NDA_DST, ip_size(ip->family), ip->bytes);
}

struct visitor {
	void (*fn)(const struct neighbour *n, void *data);
	void *data;
};

static int visit_entry(const struct nlmsghdr *nlh, void *data)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);
	const struct visitor *v = data;
	const struct nlattr *attr;
	struct neighbour n;

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*ndm))
		return 0;
	n = (struct neighbour){ .ifindex = ndm->ndm_ifindex,
				.state = ndm->ndm_state,
				.flags = ndm->ndm_flags };
	mnl_attr_for_each(attr, nlh, sizeof(*ndm))
		if (mnl_attr_get_type(attr) == NDA_DST)
			nl_attr_ip(attr, ndm->ndm_family, &n.ip);
		else if (mnl_attr_get_type(attr) == NDA_LLADDR &&
			 mnl_attr_get_payload_len(attr) == MAC_LEN)
			n.mac = mnl_attr_get_payload(attr);
	if (ip_is_set(&n.ip))
		v->fn(&n, v->data);

	return 0;
}

int neighbour_each(struct nl *nl, int index, void (*fn)(const struct neighbour *n, void *data),
		   void *data, struct err *e)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETNEIGH, NLM_F_DUMP, "list the neighbours");

	(void)mnl_nlmsg_put_extra_header(req, sizeof(struct ndmsg));
	if (index)
		mnl_attr_put_u32(req, NDA_IFINDEX, (uint32_t)index);

	return nl_query(nl, visit_entry, &(struct visitor){ fn, data }, e);
}

static void read_state(const struct neighbour *n, void *state)
{
	*(uint16_t *)state = n->state;
}

bool neighbour_is_unresolved(struct nl *nl, int index, const struct ip_addr *ip)
{
	uint16_t state = 0;
	struct visitor v = { read_state, &state };

	put_request(nl, RTM_GETNEIGH, index, ip);

	return nl_query(nl, visit_entry, &v, NULL) == 0 && state & NUD_INCOMPLETE;
}

void neighbour_drop_queued_packets(struct nl *nl, int index, const struct ip_addr *ip)
{
	if (!neighbour_is_unresolved(nl, index, ip))
		return;
	/* Set NUD_NONE first: deleting an incomplete entry sends "host unreachable" for each packet. */
	put_request(nl, RTM_NEWNEIGH, index, ip);
	put_request(nl, RTM_DELNEIGH, index, ip);
	(void)nl_commit(nl, NULL);
}

static const struct table_limit {
	enum host_setting setting;
	uint16_t attribute;
	const char *table, *sysctl, *value;
} table_limits[] = {
	{ SETTING_NEIGHBOURS_HARD, NDTA_THRESH3, "arp_cache", "ipv4/neigh/default/gc_thresh3",
	  "16384" },
	{ SETTING_NEIGHBOURS_SOFT, NDTA_THRESH2, "arp_cache", "ipv4/neigh/default/gc_thresh2",
	  "8192" },
	{ SETTING_NEIGHBOURS_HARD6, NDTA_THRESH3, "ndisc_cache", "ipv6/neigh/default/gc_thresh3",
	  "16384" },
	{ SETTING_NEIGHBOURS_SOFT6, NDTA_THRESH2, "ndisc_cache", "ipv6/neigh/default/gc_thresh2",
	  "8192" },
};

/* By netlink, because /proc/sys is read-only in a pod. */
int neighbour_raise_table_limits(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = nullptr;
	const int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(table_limits); i++) {
		const struct table_limit *l = &table_limits[i];
		const int64_t wanted = decimal_parse(l->value, 0, INT32_MAX);
		struct nlmsghdr *req;
		char now[32];

		if (sysctl_get(now, sizeof(now), "net/%s", l->sysctl) < 0 ||
		    decimal_parse(now, 0, INT32_MAX) >= wanted)
			continue;
		host_setting_record(l->setting, nullptr, l->value);
		req = nl_put(nl, RTM_SETNEIGHTBL, 0, "raise net/%s to %s", l->sysctl, l->value);
		(void)mnl_nlmsg_put_extra_header(req, sizeof(struct ndtmsg));
		mnl_attr_put_strz(req, NDTA_NAME, l->table);
		mnl_attr_put_u32(req, l->attribute, (uint32_t)wanted);
	}

	return nl_commit(nl, e);
}

int neighbour_restore_table_limits(struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(table_limits); i++)
		r = host_setting_restore(table_limits[i].setting, e);

	return r;
}
