/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nflog - receive the packets of a rule with "log group N"
 *
 * Source: linux/netfilter/nfnetlink_log.h; RFC 791; RFC 8200, section 4.
 */
#ifndef NFLOG_H
#define NFLOG_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct nl;

#define NFLOG_MESSAGE_SIZE 2048 /* any message of a socket from nflog_bind() */

struct nflog_packet {
	int64_t time_us; /* since 1970; 0: the kernel gave none */
	char prefix[32];
	struct ip_addr source, destination;
	uint8_t protocol; /* behind IPv6's extension headers, if they were all copied */
	uint16_t source_port, destination_port; /* 0: none */
};

/* Whether the kernel accepts a rule that logs.  @nft: has no request pending. */
bool nflog_is_supported(struct nl *nft);

/**
 * nflog_bind() - become the receiver of a group, until the socket is closed
 *
 * Each packet is a message of its own.  When the socket is full, further ones are dropped.
 *
 * Return: a non-blocking socket; -EPERM if another socket has the group; or another negative errno.
 */
int nflog_bind(uint16_t group);

/* How many packets @fd has dropped so far, modulo 2^32. */
uint32_t nflog_count_drops(int fd);

/*
 * Parse a message of @len bytes, at any alignment.  It has a container's bytes, so the caller must be
 * confined.  Return: whether it has an IP packet.
 */
bool nflog_parse(const uint8_t *message, size_t len, struct nflog_packet *ret);

#endif
