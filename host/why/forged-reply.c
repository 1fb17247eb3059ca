/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forged-reply - see forged-reply.h */
#include "host/why/forged-reply.h"

#include <netinet/in.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/udp.h>
#include <stddef.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-trace.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define CONNTRACK_TIMEOUT_S 10

static void put_conntrack_tuple(struct nlmsghdr *req, uint16_t type,
				const struct trace_headers *tuple)
{
	const bool v4 = tuple->dst.family == AF_INET;
	const size_t size = ip_size(tuple->dst.family);
	struct nlattr *whole = mnl_attr_nest_start(req, type);
	struct nlattr *part = mnl_attr_nest_start(req, CTA_TUPLE_IP);

	mnl_attr_put(req, v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, size, tuple->src.bytes);
	mnl_attr_put(req, v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, size, tuple->dst.bytes);
	mnl_attr_nest_end(req, part);
	part = mnl_attr_nest_start(req, CTA_TUPLE_PROTO);
	mnl_attr_put_u8(req, CTA_PROTO_NUM, IPPROTO_UDP);
	mnl_attr_put_u16(req, CTA_PROTO_SRC_PORT, htons(tuple->sport));
	mnl_attr_put_u16(req, CTA_PROTO_DST_PORT, htons(tuple->dport));
	mnl_attr_nest_end(req, part);
	mnl_attr_nest_end(req, whole);
}

/*
 * Adds the conntrack entry that a delivered request would have left.  The probe is dropped before the
 * kernel confirms its entry, so a firewall would take the reply for a new connection.
 */
static int add_conntrack_entry(int netns, const struct trace_headers *request,
			       const struct trace_headers *reply, uint32_t mark)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct nfgenmsg *header;
	struct nlmsghdr *req;
	int r = netns_nl_open(netns, NETLINK_NETFILTER, &nl, NULL);

	if (r < 0)
		return r;
	req = nl_put(nl, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL,
		     "add a conntrack entry");
	header = mnl_nlmsg_put_extra_header(req, sizeof(*header));
	header->nfgen_family = request->dst.family;
	put_conntrack_tuple(req, CTA_TUPLE_ORIG, request);
	put_conntrack_tuple(req, CTA_TUPLE_REPLY, reply);
	mnl_attr_put_u32(req, CTA_TIMEOUT, htonl(CONNTRACK_TIMEOUT_S));
	mnl_attr_put_u32(req, CTA_MARK, htonl(mark));
	r = nl_commit(nl, NULL);

	return r == -EEXIST ? 0 : r;
}

/* Sends by a raw socket, because the server has the port.  Only IPv6 requires a checksum. */
static int send_empty_datagram(void *data, struct err *)
{
	const struct trace_headers *tuple = data;
	const struct udphdr header = { .source = htons(tuple->sport),
				       .dest = htons(tuple->dport),
				       .len = htons(sizeof(header)) };
	const int checksum = offsetof(struct udphdr, check);
	AUTO_FD int fd = socket(tuple->dst.family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_UDP);
	struct sockaddr_storage addr;
	socklen_t len = ip_to_sockaddr(&tuple->src, 0, &addr);

	if (fd < 0 || bind(fd, (struct sockaddr *)&addr, len) < 0)
		return -errno;
	if (tuple->dst.family == AF_INET6 &&
	    setsockopt(fd, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum, sizeof(checksum)) < 0)
		return -errno;
	len = ip_to_sockaddr(&tuple->dst, 0, &addr);
	(void)sendto(fd, &header, sizeof(header), 0, (struct sockaddr *)&addr, len);

	return 0;
}

int forged_reply_send(int netns, const struct trace_headers *request, uint32_t ct_mark)
{
	struct trace_headers reply = { .src = request->dst,
				       .dst = request->src,
				       .sport = request->dport,
				       .dport = request->sport };
	const int r = add_conntrack_entry(netns, request, &reply, ct_mark);

	if (r < 0)
		return r;
	return netns_run_inside(netns, send_empty_datagram, &reply, NULL);
}
