/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dad - see dad.h. */
#include "lib/interface/dad.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/ip6.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/kernel/link.h"

struct arp_frame {
	struct ether_header ether;
	struct ether_arp arp;
};

struct nd_frame {
	struct ether_header ether;
	struct ip6_hdr ip6;
	struct nd_neighbor_solicit nd; /* an advertisement has the same layout */
} __attribute__((packed));

union probe_frame {
	struct arp_frame arp;
	struct nd_frame nd;
	uint8_t bytes[2048];
};

/* ---- sending probes -------------------------------------------------------- */

static size_t build_arp_probe(union probe_frame *f, const uint8_t *mac, const struct ip_addr *addr)
{
	struct ether_arp *arp = &f->arp.arp;

	memset(f->arp.ether.ether_dhost, 0xff, ETH_ALEN);
	f->arp.ether.ether_type = htons(ETHERTYPE_ARP);
	arp->arp_hrd = htons(ARPHRD_ETHER);
	arp->arp_pro = htons(ETHERTYPE_IP);
	arp->arp_hln = ETH_ALEN;
	arp->arp_pln = 4;
	arp->arp_op = htons(ARPOP_REQUEST);
	memcpy(arp->arp_sha, mac, ETH_ALEN);
	memcpy(arp->arp_tpa, addr->bytes, 4);

	return sizeof(f->arp);
}

/* A DAD solicitation: from the unspecified address to the solicited-node multicast group. */
static size_t build_dad_solicitation(union probe_frame *f, const struct ip_addr *addr)
{
	static const uint8_t group[13] = { 0xff, 0x02, [11] = 1, [12] = 0xff };
	struct nd_frame *nd = &f->nd;
	uint8_t *to = nd->ip6.ip6_dst.s6_addr;

	memcpy(to, group, sizeof(group));
	memcpy(to + 13, addr->bytes + 13, 3);
	memset(nd->ether.ether_dhost, 0x33, 2);
	memcpy(nd->ether.ether_dhost + 2, to + 12, 4);
	nd->ether.ether_type = htons(ETHERTYPE_IPV6);
	nd->ip6.ip6_vfc = 6 << 4;
	nd->ip6.ip6_plen = htons(sizeof(nd->nd));
	nd->ip6.ip6_nxt = IPPROTO_ICMPV6;
	nd->ip6.ip6_hlim = 255;
	nd->nd.nd_ns_type = ND_NEIGHBOR_SOLICIT;
	memcpy(&nd->nd.nd_ns_target, addr->bytes, 16);
	/* The checksum covers the pseudo-header and the message: RFC 8200, section 8.1. */
	nd->nd.nd_ns_cksum = ip_checksum(&nd->ip6.ip6_src,
					 2 * sizeof(struct in6_addr) + sizeof(nd->nd),
					 sizeof(nd->nd) + IPPROTO_ICMPV6);

	return sizeof(*nd);
}

static int send_dad_probes(int fd, const struct dad_probe *p, struct err *e)
{
	for (size_t i = 0; i < p->n_addrs; i++) {
		union probe_frame f = { 0 };
		size_t len;

		if (p->addrs[i].family == AF_INET)
			len = build_arp_probe(&f, p->mac, &p->addrs[i]);
		else
			len = build_dad_solicitation(&f, &p->addrs[i]);
		memcpy(f.arp.ether.ether_shost, p->mac, ETH_ALEN);
		if (send(fd, &f, len, 0) < 0 && errno != ENOBUFS)
			return err_sys(e, errno, "probe for an address");
	}

	return 0;
}

/* ---- receiving replies ----------------------------------------------------- */

static bool frame_claims_address(const union probe_frame *f, size_t len, const uint8_t *own_mac,
				 const struct ip_addr *addr)
{
	static const uint8_t none[16], option[2] = { ND_OPT_TARGET_LINKADDR, 1 };
	const uint16_t type = ntohs(f->arp.ether.ether_type);
	const struct ether_arp *arp = &f->arp.arp;
	const uint8_t *options = f->bytes + sizeof(f->nd);
	bool is_probe;

	if (addr->family == AF_INET) {
		if (type != ETHERTYPE_ARP || len < sizeof(f->arp))
			return false;
		is_probe = arp->arp_op == htons(ARPOP_REQUEST) &&
			   memcmp(arp->arp_spa, none, 4) == 0;
		return memcmp(arp->arp_sha, own_mac, ETH_ALEN) != 0 &&
		       memcmp(is_probe ? arp->arp_tpa : arp->arp_spa, addr->bytes, 4) == 0;
	}

	if (type != ETHERTYPE_IPV6 || len < sizeof(f->nd) || f->nd.ip6.ip6_nxt != IPPROTO_ICMPV6 ||
	    memcmp(&f->nd.nd.nd_ns_target, addr->bytes, 16) != 0)
		return false;
	if (f->nd.nd.nd_ns_type == ND_NEIGHBOR_SOLICIT)
		return memcmp(&f->nd.ip6.ip6_src, none, sizeof(none)) == 0;

	/* Ignore an advertisement whose target link-layer address option holds our own MAC. */
	return f->nd.nd.nd_ns_type == ND_NEIGHBOR_ADVERT &&
	       (len < sizeof(f->nd) + sizeof(option) + ETH_ALEN ||
		memcmp(options, option, sizeof(option)) != 0 ||
		memcmp(options + sizeof(option), own_mac, ETH_ALEN) != 0);
}

static bool is_ignored_sender(const struct dad_probe *p, const uint8_t *sender_mac)
{
	if (p->only_from_mac)
		return memcmp(sender_mac, p->only_from_mac, ETH_ALEN) != 0;
	for (size_t i = 0; p->ignored_responders && i < p->ignored_responders->count; i++)
		if (memcmp(sender_mac, p->ignored_responders->list[i].mac, ETH_ALEN) == 0)
			return true;

	return memcmp(sender_mac, p->mac, ETH_ALEN) == 0 ||
	       (p->proxy_mac && memcmp(sender_mac, p->proxy_mac, ETH_ALEN) == 0);
}

static bool check_frame_for_ip_conflict(struct dad_probe *p, const union probe_frame *f, size_t len)
{
	const uint8_t *sender_mac = f->arp.ether.ether_shost;

	if (len < sizeof(f->arp.ether) || is_ignored_sender(p, sender_mac))
		return false;
	for (size_t i = 0; i < p->n_addrs; i++) {
		if (!frame_claims_address(f, len, p->mac, &p->addrs[i]))
			continue;
		p->conflict_index = i;
		memcpy(p->conflict_mac, sender_mac, ETH_ALEN);
		return true;
	}

	return false;
}

/* Return: 1 if another host uses one of the addresses, 0 after DAD_WAIT_MS, or a negative errno. */
static int wait_for_dad_reply(int fd, struct dad_probe *p, struct err *e)
{
	const int64_t deadline = clock_ms() + DAD_WAIT_MS;
	struct pollfd pfd = { .fd = fd, .events = POLLIN };

	for (int64_t remaining_ms = DAD_WAIT_MS; remaining_ms > 0;
	     remaining_ms = deadline - clock_ms()) {
		union probe_frame f;
		ssize_t n;

		if (poll(&pfd, 1, (int)remaining_ms) <= 0)
			continue;
		n = recv(fd, &f, sizeof(f), MSG_DONTWAIT);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return err_sys(e, errno, "read the replies to an address probe");
		if (n > 0 && check_frame_for_ip_conflict(p, &f, (size_t)n))
			return 1;
	}

	return 0;
}

int dad_probe_run(struct dad_probe *p, struct err *e)
{
	const struct sockaddr_ll addr = { .sll_family = AF_PACKET,
					  .sll_protocol = htons(ETH_P_ALL),
					  .sll_ifindex = p->ifindex };
	/* Advertisements go to multicast groups that the interface may not have joined yet. */
	const struct packet_mreq allmulti = { .mr_ifindex = p->ifindex,
					      .mr_type = PACKET_MR_ALLMULTI };
	AUTO_FD int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	int r = 0;

	if (fd < 0 || bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0 ||
	    setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &allmulti, sizeof(allmulti)) < 0)
		return err_sys(e, errno, "open a packet socket");
	for (int i = 0; r == 0 && i < DAD_TRIES; i++) {
		r = send_dad_probes(fd, p, e);
		if (r == 0)
			r = wait_for_dad_reply(fd, p, e);
	}

	return r;
}
