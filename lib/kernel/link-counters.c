/* SPDX-License-Identifier: GPL-2.0-or-later */
/* link-counters - see link-counters.h */
#include "lib/kernel/link-counters.h"

#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/param.h>

#include "lib/kernel/nl.h"

/* The struct grows with the kernel's version. */
static int parse_counters(const struct nlmsghdr *nlh, void *data)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct if_stats_msg))
		if (mnl_attr_get_type(attr) == IFLA_STATS_LINK_64)
			memcpy(data, mnl_attr_get_payload(attr),
			       MIN(mnl_attr_get_payload_len(attr),
				   sizeof(struct rtnl_link_stats64)));

	return 0;
}

int link_counters_get(struct nl *nl, int index, struct rtnl_link_stats64 *ret, struct err *e)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_GETSTATS, 0, "read the counters of interface %d", index);
	struct if_stats_msg *header = mnl_nlmsg_put_extra_header(req, sizeof(*header));

	header->ifindex = (uint32_t)index;
	header->filter_mask = IFLA_STATS_FILTER_BIT(IFLA_STATS_LINK_64);

	return nl_query(nl, parse_counters, ret, e);
}
