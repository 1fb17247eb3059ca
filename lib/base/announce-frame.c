/* SPDX-License-Identifier: GPL-2.0-or-later */
/* announce-frame - see announce-frame.h */
#include "lib/base/announce-frame.h"

#include <arpa/inet.h>
#include <net/ethernet.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <string.h>

struct arp_announcement {
	struct ether_header eth;
	struct arphdr arp;
	uint8_t sender_mac[6], sender_ip[4];
	uint8_t target_mac[6], target_ip[4];
} __attribute__((packed));

struct advert_frame {
	struct ether_header eth;
	struct ip6_hdr ip;
	struct nd_neighbor_advert advert;
	struct nd_opt_hdr option;
	uint8_t mac[6];
} __attribute__((packed));

static size_t build_gratuitous_arp(const struct ip_addr *ip, const uint8_t mac[6], uint8_t *ret)
{
	struct arp_announcement frame = {
		.eth.ether_type = htons(ETHERTYPE_ARP),
		.arp = { .ar_hrd = htons(ARPHRD_ETHER),
			 .ar_pro = htons(ETHERTYPE_IP),
			 .ar_hln = 6,
			 .ar_pln = 4,
			 .ar_op = htons(ARPOP_REQUEST) },
	};

	memset(frame.eth.ether_dhost, 0xff, 6);
	memcpy(frame.eth.ether_shost, mac, 6);
	memcpy(frame.sender_mac, mac, 6);
	memcpy(frame.sender_ip, ip->bytes, 4);
	memcpy(frame.target_ip, ip->bytes, 4);
	memcpy(ret, &frame, sizeof(frame));

	return sizeof(frame);
}

static size_t build_neighbour_advert(const struct ip_addr *ip, const uint8_t mac[6], uint8_t *ret)
{
	/* The all-nodes multicast address and its Ethernet multicast MAC. */
	static const struct in6_addr all_nodes = { .s6_addr = { 0xff, 0x02, [15] = 1 } };
	static const uint8_t all_nodes_mac[6] = { 0x33, 0x33, 0, 0, 0, 1 };
	struct advert_frame frame = {
		.eth.ether_type = htons(ETHERTYPE_IPV6),
		.ip = { .ip6_flow = htonl(6u << 28),
			.ip6_plen = htons(sizeof(frame) - offsetof(struct advert_frame, advert)),
			.ip6_nxt = IPPROTO_ICMPV6,
			.ip6_hlim = 255,
			.ip6_dst = all_nodes },
		.advert.nd_na_hdr.icmp6_type = ND_NEIGHBOR_ADVERT,
		.option = { .nd_opt_type = ND_OPT_TARGET_LINKADDR, .nd_opt_len = 1 },
	};

	memcpy(frame.eth.ether_dhost, all_nodes_mac, 6);
	memcpy(frame.eth.ether_shost, mac, 6);
	memcpy(frame.ip.ip6_src.s6_addr, ip->bytes, 16);
	memcpy(frame.advert.nd_na_target.s6_addr, ip->bytes, 16);
	memcpy(frame.mac, mac, 6);
	frame.advert.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
	/* The checksum covers the pseudo-header and the message: RFC 8200, section 8.1. */
	frame.advert.nd_na_cksum =
		ip_checksum(&frame.ip.ip6_src,
			    sizeof(frame) - offsetof(struct advert_frame, ip.ip6_src),
			    ntohs(frame.ip.ip6_plen) + IPPROTO_ICMPV6);
	memcpy(ret, &frame, sizeof(frame));

	return sizeof(frame);
}

static_assert(sizeof(struct advert_frame) == ANNOUNCE_FRAME, "ANNOUNCE_FRAME");

size_t build_announce_frame(const struct ip_addr *ip, const uint8_t mac[6],
			    uint8_t ret[ANNOUNCE_FRAME])
{
	if (ip->family == AF_INET)
		return build_gratuitous_arp(ip, mac, ret);
	return build_neighbour_advert(ip, mac, ret);
}
