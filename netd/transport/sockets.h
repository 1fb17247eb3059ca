/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sockets - netd's listening sockets: UDP and TCP on the same port number
 *
 * There is one pair of sockets per listen address.  On a wildcard address the kernel reports each
 * datagram's destination, so that the reply can be sent from it.  Nothing is authenticated here.
 * Datagrams are read in limited batches, so that a flood cannot starve the event loop.
 */
#ifndef NETD_SOCKETS_H
#define NETD_SOCKETS_H

#include "overlay/base/node-id.h"

struct err;
struct ev_loop;
struct sockets;

/* The addresses of a received message.  The reply uses the same ones. */
struct packet_addrs {
	struct node_addr from; /* of the sender */
	struct ip_addr local;  /* the destination address; unset: unknown */
	int ifindex;	       /* the interface on which a datagram arrived; 0: unknown */
};

struct sockets_ops {
	/* A datagram of 1 to DATAGRAM_MAX bytes; @data is borrowed. */
	void (*datagram)(void *ctx, const struct packet_addrs *path, const uint8_t *data,
			 size_t len);
	/* A new connection.  The callee owns @fd, which is non-blocking. */
	void (*accepted)(void *ctx, int fd, const struct packet_addrs *path);
};

/**
 * sockets_listen() - bind and listen
 * @addrs:	@n addresses of any family.  A wildcard covers only its own family, even "::".  An
 *		address that the host does not have yet starts working once it is assigned
 * @ops:	borrowed
 * @ctx:	first argument of every callback
 *
 * Return: 0, or the errno of the socket call, with the address in @e.
 */
int sockets_listen(struct ev_loop *loop, const struct node_addr *addrs, size_t n,
		   const struct sockets_ops *ops, void *ctx, struct sockets **ret, struct err *e);
void sockets_free(struct sockets *socks); /* accepts NULL */

/* Listen on one more address, unless it is already covered.  Return: as sockets_listen(). */
int sockets_add_listener(struct sockets *socks, const struct node_addr *addr, struct err *e);

/* Deliver the queued datagrams.  Call after a stall, before running timers that they may cancel. */
void sockets_drain_datagrams(struct sockets *socks);

/**
 * sockets_send_datagram() - send one datagram
 * @from:	source address; unset: the kernel chooses
 *
 * Return: 0, or a negative errno; failures are counted.
 */
int sockets_send_datagram(struct sockets *socks, const struct node_addr *to,
			  const struct ip_addr *from, const uint8_t *data, size_t len);

/**
 * source_address_for_destination() - look up the source address that the kernel would use for @to
 *
 * Return: 0, or the errno of the route lookup.
 */
int source_address_for_destination(const struct node_addr *to, struct ip_addr *ret);

/* Likewise, but prefer a stable IPv6 address to a temporary one. */
int sockets_find_stable_source(const struct node_addr *to, struct ip_addr *ret);

struct sockets_counters {
	uint64_t datagrams_in, datagrams_out;
	uint64_t bytes_in, bytes_out;
	uint64_t oversized;	   /* longer than DATAGRAM_MAX: dropped unread */
	uint64_t empty;		   /* of length 0 */
	uint64_t kernel_dropped;   /* the receive buffer was full */
	uint64_t send_buffer_full; /* dropped because the send buffer was full */
	uint64_t send_failed;	   /* no route, no such local address, … */
	uint64_t accepted;
};

const struct sockets_counters *sockets_counters(const struct sockets *socks);

#endif
