/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gratuitous-arp - see gratuitous-arp.h */
#include "netd/plane/gratuitous-arp.h"

#include "netd/plane/packet-socket.h"

int gratuitous_arp_open_socket(struct err *e)
{
	return packet_socket_open(0, e); /* receives nothing */
}

int gratuitous_arp_send(int fd, int bridge, const struct ip_addr *ip, const uint8_t mac[6])
{
	uint8_t frame[ANNOUNCE_FRAME];
	size_t len = build_announce_frame(ip, mac, frame);

	return packet_socket_send(fd, bridge, frame, len);
}
