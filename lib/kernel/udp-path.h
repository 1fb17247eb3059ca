/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udp-path - the source address and path MTU that the kernel would give a UDP datagram */
#ifndef UDP_PATH_H
#define UDP_PATH_H

#include <stdint.h>

#include "lib/base/ip.h"

struct udp_path {
	struct ip_addr source;
	/* bytes; unlike a route's, it allows for IPsec and ICMP errors.  0: unknown */
	uint32_t mtu;
};

/*
 * Look up the path from the local address @from (NULL: any) to @port of @to, without sending.
 * Return: 0; -EADDRNOTAVAIL if @from is not local; the errno of socket() or connect().
 */
int udp_path_find(const struct ip_addr *from, const struct ip_addr *to, uint16_t port,
		  struct udp_path *ret);

#endif
