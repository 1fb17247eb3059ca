/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-trace - see nft-trace.h */
#include "lib/firewall/nft/nft-trace.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/trace.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "lib/base/err.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"

#define TRACED " meta nftrace set 1"

/*
 * The kernel queues an event for each chain and matching rule before the reader runs, and drops what
 * does not fit.  With Docker's rules, a probe and its reply through a tunnel overflow the default.
 */
#define EVENT_BUFFER_BYTES (4 << 20)

/* Offsets of the sequence and acknowledgment numbers in a TCP header. */
#define TRACE_SEQ 4
#define TRACE_ACK 8

static uint32_t expected_ack_number(const struct trace_packet *p)
{
	return htonl(ntohl(p->seq) + 1);
}

int trace_generate_table_name(char ret[TRACE_TABLE], struct err *e)
{
	uint32_t number;

	if (getrandom(&number, sizeof(number), 0) < 0)
		return err_sys(e, errno, "choose a name for a table");
	snprintf(ret, TRACE_TABLE, WHY_TABLE_PREFIX "%08x", number);

	return 0;
}

/* A UDP probe is matched by its source port only, because DNAT may change the destination port. */
void trace_add_nftrace_rules(struct nft_batch *b, const struct nft_chain *chain,
			     const struct trace_packet *p)
{
	const bool v4 = p->family == AF_INET;
	const uint32_t seq = ntohl(p->seq);

	if (p->proto == IPPROTO_TCP) {
		nft_add_rule(b, chain, NULL, "meta l4proto tcp @th,32,32 %u" TRACED, seq);
		nft_add_rule(b, chain, NULL, "meta l4proto tcp @th,64,32 %u" TRACED, seq + 1);
		/* An ICMP error quotes the start of the probe. */
		nft_add_rule(b, chain, NULL, "meta l4proto %s @th,%d,32 %u" TRACED,
			     v4 ? "icmp" : "icmpv6", v4 ? 256 : 416, seq);
		return;
	}
	nft_add_rule(b, chain, NULL, "meta l4proto %d th sport %d" TRACED, p->proto,
		     ntohs(p->sport));
	nft_add_rule(b, chain, NULL, "meta l4proto %d th sport %d th dport %d" TRACED, p->proto,
		     ntohs(p->dport), ntohs(p->sport));
	nft_add_rule(b, chain, NULL, TRACE_EMPTY_REPLY TRACED, ntohs(p->sport));
}

void trace_add_tunnel_rules(struct nft_batch *b, const struct nft_chain *chain,
			    const struct trace_packet *p)
{
	/* After the UDP, VXLAN, Ethernet and IP headers, match TCP's numbers or both UDP ports. */
	const bool tcp = p->proto == IPPROTO_TCP;
	const int inner = 8 * (8 + 8 + 14 + (p->family == AF_INET ? 20 : 40));
	const uint32_t sport = ntohs(p->sport), dport = ntohs(p->dport);
	const uint32_t probe_value = tcp ? ntohl(p->seq) : sport << 16 | dport;
	const uint32_t reply_value = tcp ? ntohl(p->seq) + 1 : dport << 16 | sport;

	nft_add_rule(b, chain, NULL, "udp dport %d @th,%d,32 %u" TRACED, p->vxlan_port,
		     inner + (tcp ? 8 * TRACE_SEQ : 0), probe_value);
	nft_add_rule(b, chain, NULL, "udp dport %d @th,%d,32 %u" TRACED, p->vxlan_port,
		     inner + (tcp ? 8 * TRACE_ACK : 0), reply_value);
}

int trace_subscribe_nft_events(struct mnl_socket **ret, struct err *e)
{
	struct mnl_socket *s = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
	const int size = EVENT_BUFFER_BYTES;
	int group = NFNLGRP_NFTRACE, r;

	if (!s || mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) < 0 ||
	    mnl_socket_setsockopt(s, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0) {
		r = err_sys(e, errno, "subscribe to nftables trace events");
		if (s)
			mnl_socket_close(s);
		return r;
	}
	/* In a user namespace, only net.core.rmem_max is available. */
	if (setsockopt(mnl_socket_get_fd(s), SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) < 0)
		(void)setsockopt(mnl_socket_get_fd(s), SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	*ret = s;

	return 0;
}

/* @ip, @th: the event's network and transport headers, at most 40 and 20 bytes. */
static bool headers_match_probe(const struct trace_packet *p, const uint8_t *ip, const uint8_t *th)
{
	const uint8_t proto = ip[0] >> 4 == 4 ? ip[9] : ip[6];
	const uint16_t tunnel_port = htons(p->vxlan_port);
	const uint32_t ack = expected_ack_number(p);

	if (proto == IPPROTO_ICMP || proto == IPPROTO_ICMPV6 ||
	    (proto == IPPROTO_UDP && memcmp(th + 2, &tunnel_port, 2) == 0))
		return true;
	if (proto != p->proto)
		return false;
	if (proto == IPPROTO_UDP)
		return memcmp(th, &p->sport, 2) == 0 || memcmp(th + 2, &p->sport, 2) == 0;

	return memcmp(th + TRACE_SEQ, &p->seq, 4) == 0 || memcmp(th + TRACE_ACK, &ack, 4) == 0;
}

static struct trace_headers parse_headers(const uint8_t *ip, size_t ip_len, const uint8_t *th)
{
	const bool v4 = ip[0] >> 4 == 4;
	const uint8_t family = v4 ? AF_INET : AF_INET6;
	const size_t size = ip_size(family), source_offset = v4 ? 12 : 8;
	struct trace_headers headers = { .src.family = family,
					 .dst.family = family,
					 .proto = v4 ? ip[9] : ip[6],
					 .sport = (uint16_t)(th[0] << 8 | th[1]),
					 .dport = (uint16_t)(th[2] << 8 | th[3]) };

	if (ip_len < source_offset + 2 * size)
		return (struct trace_headers){ 0 };
	memcpy(headers.src.bytes, ip + source_offset, size);
	memcpy(headers.dst.bytes, ip + source_offset + size, size);

	return headers;
}

/*
 * Finds the latest headers of the event's packet.  They need not be the latest of all: the event of
 * a reject rule follows those of the error that it sends.  Return: NULL for an unknown packet.
 */
static const struct trace_headers *find_headers(const struct nftnl_trace *t,
						const struct trace_view *v)
{
	for (unsigned int age = 1; age <= v->n_ids_seen && age <= TRACE_IDS; age++)
		if (v->trace_ids[(v->n_ids_seen - age) % TRACE_IDS] ==
		    nftnl_trace_get_u32(t, NFTNL_TRACE_ID))
			return &v->headers[(v->n_ids_seen - age) % TRACE_IDS];

	return NULL;
}

/* Only the first event of a chain has the packet's headers; later ones have just its trace ID. */
bool trace_matches_probe(const struct nftnl_trace *t, const struct trace_packet *p,
			 struct trace_view *v)
{
	const uint32_t id = nftnl_trace_get_u32(t, NFTNL_TRACE_ID);
	uint32_t ip_len = 0, len = 0;
	const uint8_t *ip = nftnl_trace_get_data(t, NFTNL_TRACE_NETWORK_HEADER, &ip_len);
	const uint8_t *th = nftnl_trace_get_data(t, NFTNL_TRACE_TRANSPORT_HEADER, &len);

	if (ip && th) {
		if (ip_len < 20 || len < (p->proto == IPPROTO_TCP ? 12 : 8) ||
		    !headers_match_probe(p, ip, th))
			return false;
		/* One slot per packet: a reset passes all its chains before the event of its reject rule. */
		if (!find_headers(t, v))
			v->trace_ids[v->n_ids_seen++ % TRACE_IDS] = id;
		v->headers[find_headers(t, v) - v->headers] = parse_headers(ip, ip_len, th);
		return true;
	}

	return find_headers(t, v) != NULL;
}

/* Whether the transport header @th acknowledges the SYN, or is that of an empty datagram to the sender. */
static bool is_reply_header(const struct trace_packet *p, const uint8_t *th, uint32_t len)
{
	const uint16_t port_and_length[] = { p->sport, htons(8) };
	const uint32_t ack = expected_ack_number(p);

	if (p->proto == IPPROTO_TCP)
		return len >= 12 && memcmp(th + TRACE_ACK, &ack, 4) == 0;

	return memcmp(th, &p->sport, 2) != 0 && memcmp(th + 2, port_and_length, 4) == 0;
}

bool trace_parse_drop_event(const struct nftnl_trace *t, const struct trace_packet *p,
			    struct trace_view *v, struct trace_drop *ret)
{
	const uint32_t type = nftnl_trace_get_u32(t, NFTNL_TRACE_TYPE);
	const bool by_policy = type == NFT_TRACETYPE_POLICY;
	const char *table = nftnl_trace_get_str(t, NFTNL_TRACE_TABLE);
	const char *chain = nftnl_trace_get_str(t, NFTNL_TRACE_CHAIN);
	const uint16_t tunnel_port = htons(p->vxlan_port);
	const struct trace_headers *headers = find_headers(t, v);
	uint32_t len;
	const uint8_t *th = nftnl_trace_get_data(t, NFTNL_TRACE_TRANSPORT_HEADER, &len);

	if (th && len >= 8) {
		v->is_inside_vxlan = p->dport != tunnel_port &&
				     memcmp(th + 2, &tunnel_port, 2) == 0;
		v->is_reply = is_reply_header(p, th, len);
		v->is_locally_generated = !nftnl_trace_is_set(t, NFTNL_TRACE_IIF);
		v->in_ifindex = nftnl_trace_get_u32(t, NFTNL_TRACE_IIF);
	}

	*ret = (struct trace_drop){
		.found = nftnl_trace_get_u32(t, by_policy ? NFTNL_TRACE_POLICY
							  : NFTNL_TRACE_VERDICT) == NF_DROP,
		.by_chain_policy = by_policy,
		.is_reply = v->is_reply,
		.is_inside_vxlan = v->is_inside_vxlan,
		.is_locally_generated = v->is_locally_generated,
		.in_ifindex = v->in_ifindex,
		.family = (uint8_t)nftnl_trace_get_u32(t, NFTNL_TRACE_FAMILY),
		.handle = nftnl_trace_is_set(t, NFTNL_TRACE_RULE_HANDLE)
				  ? nftnl_trace_get_u64(t, NFTNL_TRACE_RULE_HANDLE)
				  : 0,
		.mark = nftnl_trace_get_u32(t, NFTNL_TRACE_MARK),
	};
	if (headers)
		ret->headers = *headers;
	snprintf(ret->table, sizeof(ret->table), "%s", table ? table : "");
	snprintf(ret->chain, sizeof(ret->chain), "%s", chain ? chain : "");

	return ret->found;
}
