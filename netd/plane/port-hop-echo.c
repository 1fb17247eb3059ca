/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-hop-echo - see port-hop-echo.h */
#include "netd/plane/port-hop-echo.h"

#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>

#include <linux/filter.h>
#include <linux/if_packet.h>

#include "lib/base/cleanup.h"
#include "netd/model/mesh-devices.h"
#include "netd/plane/packet-socket.h"
#include "netd/plane/plane.h"

/* Source: RFC 4861, section 4.3. */
struct solicitation {
	struct ip6_hdr ip;
	struct nd_neighbor_solicit ns;
	uint8_t option[2], reply_to[6];
};

int hop_echo_open_socket(struct err *e)
{
	/* The bridge also carries the ports' traffic, which must not be copied. */
	static struct sock_filter only_advertisements[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + offsetof(struct ip6_hdr, ip6_nxt)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 3),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + sizeof(struct ip6_hdr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_ADVERT, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, ETH_HLEN),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog program = { ARRAY_SIZE(only_advertisements), only_advertisements };
	const int fd = packet_socket_open(0, e);

	/* Without the filter the socket takes any IPv6 packet from the node for an answer. */
	if (fd >= 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));

	return fd;
}

static void send_solicitation(int fd, const struct node_id *self, const struct node_id *to,
			      bool is_encrypted)
{
	struct solicitation s = {
		.ip = { .ip6_flow = htonl(6 << 28),
			.ip6_plen = htons(sizeof(s) - sizeof(s.ip)),
			.ip6_nxt = IPPROTO_ICMPV6,
			.ip6_hlim = 255 },
		.ns.nd_ns_type = ND_NEIGHBOR_SOLICIT,
		.option = { ND_OPT_SOURCE_LINKADDR, 1 },
	};
	const size_t summed = sizeof(s) - offsetof(struct ip6_hdr, ip6_src);
	uint8_t frame[ETH_HLEN + sizeof(s)] = { [12] = ETH_P_IPV6 >> 8, ETH_P_IPV6 & 0xff };
	char vxlan[IFNAMSIZ];

	derive_mesh_mac(to, frame);
	derive_mesh_mac(self, frame + 6);
	memcpy(&s.ip.ip6_dst, ip_link_local_from_mac(frame).bytes, sizeof(s.ip.ip6_dst));
	memcpy(&s.ip.ip6_src, ip_link_local_from_mac(frame + 6).bytes, sizeof(s.ip.ip6_src));
	s.ns.nd_ns_target = s.ip.ip6_dst;
	if (is_encrypted) {
		derive_encrypted_mesh_mac(to, frame);
		derive_encrypted_mesh_mac(self, frame + 6);
	}
	memcpy(s.reply_to, frame + 6, sizeof(s.reply_to));
	s.ns.nd_ns_cksum = ip_checksum((uint8_t *)&s + sizeof(s) - summed, summed,
				       sizeof(s) - sizeof(s.ip) + IPPROTO_ICMPV6);
	memcpy(frame + ETH_HLEN, &s, sizeof(s));
	plane_vxlan_name(is_encrypted ? &encrypted_mesh_id : &mesh_id, vxlan);
	(void)packet_socket_send(fd, (int)if_nametoindex(vxlan), frame, sizeof(frame));
}

void hop_echo_send_request(int fd, const struct node_id *self, const struct node_id *to,
			   bool is_encrypted)
{
	struct sockaddr_ll addr = { .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_IPV6) };
	char bridge[IFNAMSIZ];

	plane_bridge_name(&mesh_id, bridge);
	addr.sll_ifindex = (int)if_nametoindex(bridge);
	if (!addr.sll_ifindex || bind(fd, (struct sockaddr *)&addr, sizeof(addr)) < 0)
		return;
	send_solicitation(fd, self, to, is_encrypted);
}

bool hop_echo_receive(int fd, uint8_t ret_mac[6], bool *ret_is_encrypted)
{
	struct ether_header header;

	if (recv(fd, &header, sizeof(header), 0) != (ssize_t)sizeof(header))
		return false;
	memcpy(ret_mac, header.ether_shost, ETH_ALEN);
	/* The MACs of a node's two devices differ in the first byte. */
	*ret_is_encrypted = header.ether_dhost[0] != header.ether_shost[0];

	return true;
}
