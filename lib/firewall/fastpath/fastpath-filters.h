/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-filters - find rules that may need to see every packet, and so keep the fast path off */
#ifndef FASTPATH_FILTERS_H
#define FASTPATH_FILTERS_H

struct err;
struct nl;
struct nlmsghdr;

struct fastpath_filters {
	enum {
		FILTER_OWN = 1,	    /* the chain admin, or NetworkPolicies */
		FILTER_FORWARD = 2, /* another tool's, for forwarded packets or on an interface */
		FILTER_BRIDGE = 4,  /* another tool's, for bridged frames */
		FILTER_LOCAL = 8,   /* another tool's, for the host's own packets, such as VXLAN */
	} kinds;
	char chain_name[128]; /* of a chain of FILTERS_NEIGHBOURS */
};
#define FILTERS_FLOWTABLE  (FILTER_OWN | FILTER_FORWARD)
#define FILTERS_NEIGHBOURS (FILTERS_FLOWTABLE | FILTER_BRIDGE)

/* Return: 0 or a negative errno. */
int fastpath_find_packet_filters(struct nl *nl, struct fastpath_filters *ret, struct err *e);

/* Whether a notification of nftables or tc may change where the fast path is allowed. */
bool fastpath_is_filter_event(const struct nlmsghdr *nlh);

#endif
