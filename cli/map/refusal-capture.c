/* SPDX-License-Identifier: GPL-2.0-or-later */
/* refusal-capture - see refusal-capture.h */
#include "cli/map/refusal-capture.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <string.h>

#include "lib/base/cleanup.h"

#define BUFFER_BYTES (2 << 20) /* some thousand packets; it bounds the work that a flood causes */

/* The codes of "destination unreachable" that firewalls send; the others tell of a missing route or host. */
#define REJECT_CODES_V4                                                                            \
	(1u << ICMP_PORT_UNREACH | 1u << ICMP_NET_ANO | 1u << ICMP_HOST_ANO |                      \
	 1u << ICMP_PKT_FILTERED)
#define REJECT_CODES_V6 (1u << ICMP6_DST_UNREACH_ADMIN | 1u << ICMP6_DST_UNREACH_NOPORT)

/*
 * Accepts "destination unreachable", and RST+ACK with sequence number 0, which only a refused SYN gets.
 * A SYN-ACK reaches the end, with its tag in the accumulator.
 */
static const struct sock_filter reply_filter[] = {
	/* M[0] gets the destination's last four bytes, X the IP header's length, and A the protocol. */
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
	BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 4),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 6, 5, 0),
	BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct iphdr, daddr)),
	BPF_STMT(BPF_ST, 0),
	BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct iphdr, protocol)),
	BPF_STMT(BPF_JMP | BPF_JA, 4),
	BPF_STMT(BPF_LD | BPF_W | BPF_ABS, sizeof(struct ip6_hdr) - 4),
	BPF_STMT(BPF_ST, 0),
	BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct ip6_hdr, ip6_nxt)),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 5, 0),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMP, 1, 0),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 10),
	/* ICMP */
	BPF_STMT(BPF_LD | BPF_B | BPF_IND, 0),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_DEST_UNREACH, 7, 0),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP6_DST_UNREACH, 6, 7),
	/* TCP */
	BPF_STMT(BPF_LD | BPF_B | BPF_IND, offsetof(struct tcphdr, th_flags)),
	BPF_STMT(BPF_ALU | BPF_AND | BPF_K, TH_SYN | TH_RST | TH_ACK),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TH_SYN | TH_ACK, 5, 0),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TH_RST | TH_ACK, 0, 3),
	BPF_STMT(BPF_LD | BPF_W | BPF_IND, offsetof(struct tcphdr, th_seq)),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
	BPF_STMT(BPF_RET | BPF_K, CAPTURE_BYTES),
	BPF_STMT(BPF_RET | BPF_K, 0),
	/* SYN-ACK */
	BPF_STMT(BPF_LD | BPF_H | BPF_IND, offsetof(struct tcphdr, th_sport)),
	BPF_STMT(BPF_ALU | BPF_LSH | BPF_K, 16),
	BPF_STMT(BPF_LDX | BPF_MEM, 0),
	BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
};

static uint32_t read_be32(const uint8_t *at)
{
	return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

uint32_t capture_get_tag(const struct syn_reply *reply)
{
	return read_be32(reply->client.bytes + ip_size(reply->client.family) - 4) +
	       ((uint32_t)reply->port << 16);
}

int capture_await_accepts(int fd, const uint32_t *tags, size_t n)
{
	struct sock_filter
		code[ARRAY_SIZE(reply_filter) + CAPTURE_MAX_AWAITED + 1 + CAPTURE_MAX_AWAITED];
	struct sock_fprog program = { ARRAY_SIZE(reply_filter), code };

	memcpy(code, reply_filter, sizeof(reply_filter));
	for (size_t i = 0; i < n; i++) {
		code[program.len++] =
			(struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, tags[i], 0, 1);
		code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, CAPTURE_BYTES);
	}
	code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) ? -errno : 0;
}

int capture_open(void)
{
	const struct sockaddr_ll all = { .sll_family = AF_PACKET,
					 .sll_protocol = htons(ETH_P_ALL) };
	const int size = BUFFER_BYTES;
	AUTO_FD int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || capture_await_accepts(fd, NULL, 0) < 0 ||
	    bind(fd, (const void *)&all, sizeof(all)) < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));

	return MOVE_FD(fd);
}

/* Advances *@packet past its IP header, which 8 more bytes must follow.  Return: the protocol, or -1. */
static int parse_ip_header(const uint8_t **packet, const uint8_t *end, struct ip_addr *from,
			   struct ip_addr *to)
{
	const uint8_t *header = *packet, first_byte = header < end ? header[0] : 0;
	const bool v6 = first_byte >> 4 == 6;
	const size_t len = v6 ? sizeof(struct ip6_hdr) : 4u * (first_byte & 15u);

	if ((!v6 && first_byte >> 4 != 4) || len < sizeof(struct iphdr) ||
	    (size_t)(end - header) < len + 8)
		return -1;
	*from = *to = (struct ip_addr){ .family = v6 ? AF_INET6 : AF_INET };
	memcpy(from->bytes, header + (v6 ? 8 : 12), ip_size(from->family));
	memcpy(to->bytes, header + (v6 ? 24 : 16), ip_size(to->family));
	*packet += len;

	return header[v6 ? offsetof(struct ip6_hdr, ip6_nxt) : offsetof(struct iphdr, protocol)];
}

static bool is_icmp_reject(int protocol, uint8_t type, uint8_t code)
{
	if (protocol == IPPROTO_ICMP)
		return type == ICMP_DEST_UNREACH && code < 32 && REJECT_CODES_V4 >> code & 1;

	return protocol == IPPROTO_ICMPV6 && type == ICMP6_DST_UNREACH && code < 32 &&
	       REJECT_CODES_V6 >> code & 1;
}

bool capture_parse_reply(const uint8_t *packet, size_t len, struct syn_reply *ret)
{
	const uint8_t *const end = packet + len;
	struct syn_reply reply = { 0 };
	const int protocol = parse_ip_header(&packet, end, &reply.server, &reply.client);

	if (protocol == IPPROTO_TCP && (size_t)(end - packet) > offsetof(struct tcphdr, th_flags)) {
		reply.port = (uint16_t)(read_be32(packet) >> 16);
		reply.ack = read_be32(packet + offsetof(struct tcphdr, th_ack));
		reply.is_accepted = packet[offsetof(struct tcphdr, th_flags)] & TH_SYN;
	} else if (protocol >= 0 && is_icmp_reject(protocol, packet[0], packet[1])) {
		packet += ICMP_MINLEN; /* to the client's packet, which the error quotes */
		if (parse_ip_header(&packet, end, &reply.client, &reply.server) != IPPROTO_TCP)
			return false;
		reply.port = (uint16_t)read_be32(packet);
		reply.ack = read_be32(packet + offsetof(struct tcphdr, th_seq)) + 1;
	} else {
		return false;
	}
	*ret = reply;

	return true;
}
