/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * refusal-capture - capture the packets that refuse a TCP connection, on all interfaces of this host
 *
 * A refused connection is over before a look at the sockets can find it.  The capture includes outgoing
 * packets: only those show the host's own refusals, and the container behind a masqueraded address.
 */
#ifndef MAP_REFUSAL_CAPTURE_H
#define MAP_REFUSAL_CAPTURE_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

#define CAPTURE_BYTES	    128 /* of each packet */
#define CAPTURE_MAX_AWAITED 256

/* A server's or a firewall's reply to a SYN. */
struct syn_reply {
	struct ip_addr client, server;
	uint16_t port;
	uint32_t ack; /* identifies the attempt, also across NAT */
	bool is_accepted;
};

/* Return: a non-blocking packet socket, owned by the caller; or a negative errno, -EPERM without root. */
int capture_open(void);

/* Returns the number by which the filter knows the client and port of @reply. */
uint32_t capture_get_tag(const struct syn_reply *reply);

/*
 * Captures also the SYN-ACKs that have one of @n @tags, which may be CAPTURE_MAX_AWAITED.  All others stay
 * in the kernel, so connections that work cost this process nothing.  Return: 0 or a negative errno.
 */
int capture_await_accepts(int fd, const uint32_t *tags, size_t n);

/*
 * Parses an IP packet with a TCP reset, a SYN-ACK, or the ICMP error by which a firewall rejects TCP.
 * Return: false for any other, and if it is truncated.
 */
bool capture_parse_reply(const uint8_t *packet, size_t len, struct syn_reply *ret);

#endif
