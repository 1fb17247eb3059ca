/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Choose the subnets and gateways that the user left unspecified for a new network. */
#ifndef NETWORK_SUBNETS_H
#define NETWORK_SUBNETS_H

#include <stddef.h>

struct err;
struct network;

/* A subnet allocator. @i is the subnet's index in the network. */
struct network_subnets_source {
	/* Allocate a subnet of the family and prefix length set at @i; length 0: any. */
	int (*choose)(void *ctx, size_t i, struct err *e);
	/* Check a subnet that the user specified; may be NULL. */
	int (*check)(void *ctx, size_t i, struct err *e);
	void *ctx;
};

/**
 * network_choose_subnets() - complete the subnets of a network
 *
 * Each enabled family without a subnet gets one, and 0.0.0.0/LENGTH or ::/LENGTH becomes a free
 * subnet of that length. Every subnet gets a gateway, except a macvlan subnet allocated here. The
 * call may be repeated on a partly completed network.
 *
 * Return: 0; the allocator's error; -ENOSPC if no address is free for a gateway.
 */
int network_choose_subnets(struct network *net, const struct network_subnets_source *source,
			   struct err *e);

#endif
