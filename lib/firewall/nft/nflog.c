/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nflog - see nflog.h */
#include "lib/firewall/nft/nflog.h"

#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <linux/sock_diag.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip-protocol.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"

#define COPY_BYTES  256
#define QUEUE_BYTES (1 << 20)

/* ---- the socket ------------------------------------------------------------ */

bool nflog_is_supported(struct nl *nft)
{
	const struct nft_table table = { NFPROTO_INET, "heddle_probe" };
	const struct nft_chain chain = { &table, "log" };
	struct nft_batch b;

	nft_begin_batch(&b, nft, 0);
	nft_add_table(&b, &table, "probe");
	nft_add_chain(&b, &chain, NULL);
	nft_add_rule(&b, &chain, NULL, "log prefix probe group 1");
	nft_del_table(&b, &table);

	return nft_commit(&b, NULL) == 0;
}

/* The kernel answers before send() returns.  A rule may have logged first; that packet is skipped. */
static int read_ack(int fd)
{
	struct {
		struct nlmsghdr header;
		int error;
	} ack;

	do {
		if (recv(fd, &ack, sizeof(ack), 0) < (ssize_t)sizeof(ack))
			return -EIO;
	} while (ack.header.nlmsg_type != NLMSG_ERROR);

	return ack.error;
}

int nflog_bind(uint16_t group)
{
	const struct nfulnl_msg_config_cmd bind = { NFULNL_CFG_CMD_BIND };
	const struct nfulnl_msg_config_mode mode = { htonl(COPY_BYTES), NFULNL_COPY_PACKET };
	AUTO_FD int fd =
		socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
	alignas(struct nlmsghdr) char buf[128] = { 0 };
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buf);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(nlh, sizeof(*head));
	const int yes = 1, queue_bytes = QUEUE_BYTES;

	if (fd < 0 || setsockopt(fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, &yes, sizeof(yes)) < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &queue_bytes, sizeof(queue_bytes)) < 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &queue_bytes, sizeof(queue_bytes));
	nlh->nlmsg_type = NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG;
	nlh->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
	head->res_id = htons(group);
	mnl_attr_put(nlh, NFULA_CFG_CMD, sizeof(bind), &bind);
	mnl_attr_put(nlh, NFULA_CFG_MODE, sizeof(mode), &mode);
	mnl_attr_put_u32(nlh, NFULA_CFG_QTHRESH, htonl(1));
	if (send(fd, nlh, nlh->nlmsg_len, 0) < 0)
		return -errno;

	return read_ack(fd) ?: MOVE_FD(fd);
}

uint32_t nflog_count_drops(int fd)
{
	uint32_t info[SK_MEMINFO_VARS] = { 0 };
	socklen_t len = sizeof(info);

	(void)getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &len);

	return info[SK_MEMINFO_DROPS];
}

/* ---- messages -------------------------------------------------------------- */

static uint16_t get_be16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

/* Return: the offset of the transport header; at least @len if the packet has none. */
static size_t skip_ipv6_extensions(const uint8_t *ip, size_t len, uint8_t *protocol)
{
	size_t offset = sizeof(struct ip6_hdr);

	*protocol = ip[offsetof(struct ip6_hdr, ip6_nxt)];
	while (offset + 8 <= len &&
	       (*protocol == IPPROTO_HOPOPTS || *protocol == IPPROTO_ROUTING ||
		*protocol == IPPROTO_DSTOPTS || *protocol == IPPROTO_FRAGMENT)) {
		const bool is_fragment = *protocol == IPPROTO_FRAGMENT;

		*protocol = ip[offset];
		if (is_fragment && get_be16(ip + offset + 2) >> 3)
			return len;
		offset += is_fragment ? 8 : 8 + 8 * (size_t)ip[offset + 1];
	}

	return offset;
}

static bool parse_ip_packet(const uint8_t *ip, size_t len, struct nflog_packet *ret)
{
	const uint8_t *addresses;
	size_t offset;

	if (len >= sizeof(struct iphdr) && ip[0] >> 4 == 4 && (ip[0] & 15) >= 5) {
		ret->source.family = AF_INET;
		ret->protocol = ip[offsetof(struct iphdr, protocol)];
		addresses = ip + offsetof(struct iphdr, saddr);
		offset = (get_be16(ip + offsetof(struct iphdr, frag_off)) & IP_OFFMASK)
				 ? len
				 : 4 * (size_t)(ip[0] & 15);
	} else if (len >= sizeof(struct ip6_hdr) && ip[0] >> 4 == 6) {
		ret->source.family = AF_INET6;
		addresses = ip + offsetof(struct ip6_hdr, ip6_src);
		offset = skip_ipv6_extensions(ip, len, &ret->protocol);
	} else {
		return false;
	}
	ret->destination.family = ret->source.family;
	memcpy(ret->source.bytes, addresses, ip_size(ret->source.family));
	memcpy(ret->destination.bytes, addresses + ip_size(ret->source.family),
	       ip_size(ret->source.family));
	if (ip_protocol_has_ports(ret->protocol) && offset + 4 <= len) {
		ret->source_port = get_be16(ip + offset);
		ret->destination_port = get_be16(ip + offset + 2);
	}

	return true;
}

static int64_t parse_timestamp(const uint8_t *data)
{
	struct nfulnl_msg_packet_timestamp t;

	memcpy(&t, data, sizeof(t));

	return (int64_t)((be64toh(t.sec) * 1000000 + be64toh(t.usec)) & INT64_MAX);
}

bool nflog_parse(const uint8_t *message, size_t len, struct nflog_packet *ret)
{
	struct nflog_packet p = { .time_us = 0 };
	struct nlmsghdr header;
	struct nlattr attr;
	bool has_packet = false;

	if (len < sizeof(header))
		return false;
	memcpy(&header, message, sizeof(header));
	if (header.nlmsg_type != (NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET) ||
	    header.nlmsg_len > len)
		return false;
	for (size_t offset = sizeof(header) + sizeof(struct nfgenmsg);
	     offset + sizeof(attr) <= header.nlmsg_len; offset += NLA_ALIGN(attr.nla_len)) {
		const uint8_t *data = message + offset + sizeof(attr);
		size_t size;

		memcpy(&attr, message + offset, sizeof(attr));
		if (attr.nla_len < sizeof(attr) || offset + attr.nla_len > header.nlmsg_len)
			return false;
		size = attr.nla_len - sizeof(attr);
		if (attr.nla_type == NFULA_PREFIX && size < sizeof(p.prefix))
			memcpy(p.prefix, data, size);
		else if (attr.nla_type == NFULA_TIMESTAMP &&
			 size == sizeof(struct nfulnl_msg_packet_timestamp))
			p.time_us = parse_timestamp(data);
		else if (attr.nla_type == NFULA_PAYLOAD && !has_packet)
			has_packet = parse_ip_packet(data, size, &p);
	}
	if (has_packet)
		*ret = p;

	return has_packet;
}
