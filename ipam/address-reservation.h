/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-reservation - preallocate an address before its container is attached
 *
 * Docker requests addresses first and attaches the container afterwards.  In between, the lease
 * belongs to the placeholder owner "held-ADDRESS", and an ADD that requests the address takes it
 * over.
 */
#ifndef ADDRESS_RESERVATION_H
#define ADDRESS_RESERVATION_H

#include <stddef.h>

#include "lib/base/ip.h"

struct err;
struct lease_store;
struct network;

/* Format the placeholder's container ID.  @buf: PREALLOC_ID_LEN bytes */
#define PREALLOC_ID_LEN (IP_STRLEN + 8)
#define PREALLOC_IFNAME "eth0"
const char *reservation_owner_id(const struct ip_addr *ip, char buf[PREALLOC_ID_LEN]);

/* Preallocate @ip; idempotent.  Return: 0; -EEXIST if it is leased to a container. */
int reservation_add(const struct network *net, const struct ip_addr *ip, struct err *e);

/**
 * reservation_add_lowest() - preallocate the network's lowest free address, as Docker's IPAM does
 * @subnet: one of the network's subnets
 * @avoid: @n_avoid addresses that are chosen only if no other one is free
 *
 * A restarted container thus gets its address back.  On a cluster network netd chooses the address,
 * and observes its quarantine before reusing one.
 *
 * Return: 0; -ENOSPC; -EINVAL if the network's ranges are invalid.
 */
int reservation_add_lowest(const struct network *net, const struct ip_net *subnet,
			   const struct ip_addr *avoid, size_t n_avoid, struct ip_addr *ret,
			   struct err *e);

/* Release a preallocated address, unless a container has taken it over. */
void reservation_release(const struct network *net, const struct ip_addr *ip);

/*
 * Release a preallocation so that the ADD holding the lock of @s can lease @ip.  Return: whether
 * @ip was preallocated and is now free.
 */
bool reservation_consume_lease(struct lease_store *s, const struct ip_addr *ip);

#endif
