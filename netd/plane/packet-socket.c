/* SPDX-License-Identifier: GPL-2.0-or-later */
/* packet-socket - see packet-socket.h */
#include "netd/plane/packet-socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <sys/socket.h>

#include "lib/base/err.h"

int packet_socket_open(uint16_t protocol, struct err *e)
{
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(protocol));

	if (fd < 0)
		return err_sys(e, errno, "open a packet socket (CAP_NET_RAW)");
	return fd;
}

int packet_socket_send(int fd, int ifindex, const uint8_t *frame, size_t len)
{
	const struct sockaddr_ll to = { .sll_family = AF_PACKET, .sll_ifindex = ifindex };
	ssize_t n = sendto(fd, frame, len, 0, (const struct sockaddr *)&to, sizeof(to));

	return n < 0 ? -errno : 0;
}
