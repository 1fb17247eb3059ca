/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vxlan-probe-frame - see vxlan-probe-frame.h */
#include "netd/plane/vxlan-probe-frame.h"

#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <string.h>
#include <sys/socket.h>

#include "netd/plane/packet-socket.h"

#define PROBE_TYPE  0x88b5
#define HEADER_SIZE 10 /* bytes after the MACs, without the zeros */

static const uint8_t probe_magic[] = {
	PROBE_TYPE >> 8, PROBE_TYPE & 0xff, 'h', 'd', 'l', 'p', 1 /* version */
};

static void build_tunnel_probe_frame(const struct probe *p, size_t len, uint8_t *ret)
{
	memset(ret, 0, len);
	memcpy(ret, p->dst_mac, 6);
	memcpy(ret + 6, p->src_mac, 6);
	ret += 12;
	memcpy(ret, probe_magic, sizeof(probe_magic));
	ret[7] = p->flags;
	ret[8] = (uint8_t)(p->period_s >> 8);
	ret[9] = (uint8_t)p->period_s;
}

static bool parse_tunnel_probe_frame(const uint8_t *frame, size_t len, struct probe *ret)
{
	const uint8_t *header = frame + 12;

	if (len < 12 + HEADER_SIZE || memcmp(header, probe_magic, sizeof(probe_magic)) != 0)
		return false;
	*ret = (struct probe){ .flags = header[7],
			       .period_s = (uint16_t)(header[8] << 8 | header[9]) };
	memcpy(ret->dst_mac, frame, 6);
	memcpy(ret->src_mac, frame + 6, 6);

	return true;
}

int tunnel_probe_open_socket(struct err *e)
{
	return packet_socket_open(PROBE_TYPE, e);
}

int tunnel_probe_send_frame(int fd, int vxlan_ifindex, const struct probe *p, size_t len)
{
	uint8_t frame[PROBE_FRAME_MAX];

	len += ETH_HLEN;
	if (len < PROBE_FRAME_MIN)
		len = PROBE_FRAME_MIN;
	else if (len > sizeof(frame))
		len = sizeof(frame);
	build_tunnel_probe_frame(p, len, frame);

	return packet_socket_send(fd, vxlan_ifindex, frame, len);
}

/* A large probe is truncated: only its header is read. */
int tunnel_probe_receive_frame(int fd, struct probe *ret)
{
	uint8_t frame[PROBE_FRAME_MIN];
	struct sockaddr_ll from = { 0 };
	socklen_t len = sizeof(from);
	ssize_t n = recvfrom(fd, frame, sizeof(frame), 0, (struct sockaddr *)&from, &len);

	if (n < 0)
		return errno == EINTR ? 0 : -EAGAIN;
	if (!parse_tunnel_probe_frame(frame, (size_t)n, ret))
		return 0;
	ret->ifindex = from.sll_ifindex;

	return 1;
}
