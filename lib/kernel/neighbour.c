/* SPDX-License-Identifier: GPL-2.0-or-later */
/* neighbour - see neighbour.h. */
#include "lib/kernel/neighbour.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

#include "lib/base/ip.h"
#include "lib/kernel/nl.h"

static void put_request(struct nl *nl, uint16_t type, int index, const struct ip_addr *ip)
{
	struct nlmsghdr *req = nl_put(nl, type, 0, "a neighbour of interface number %d", index);
	struct ndmsg *ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));

	ndm->ndm_family = ip->family;
	ndm->ndm_ifindex = index;
	mnl_attr_put(req, NDA_DST, ip_size(ip->family), ip->bytes);
}

/* Sets the uint16_t @state to the entry's NUD_* flags. */
static int read_state(const struct nlmsghdr *nlh, void *state)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);

	if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(*ndm))
		*(uint16_t *)state = ndm->ndm_state;

	return 0;
}

bool neighbour_is_unresolved(struct nl *nl, int index, const struct ip_addr *ip)
{
	uint16_t state = 0;

	put_request(nl, RTM_GETNEIGH, index, ip);

	return nl_query(nl, read_state, &state, NULL) == 0 && state & NUD_INCOMPLETE;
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
