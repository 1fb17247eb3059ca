/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dad - duplicate address detection (DAD) with ARP probes and neighbour solicitations
 *
 * For interfaces on an external network, where a lease does not prove that an address is free.  One
 * probe is sent per address; it does not change neighbour caches.  A host that probes for the same
 * address at the same time counts as a conflict.
 *
 * RFC 5227 waits up to 9 seconds, which is too long for a container start.  Hosts on the same LAN
 * reply within a few milliseconds; one that is asleep or behind a slow link is missed.  Replies
 * with the interface's own MAC are ignored, because access points send them on behalf of their
 * clients.
 *
 * Source: RFC 5227, section 2.1.1; RFC 4862, section 5.4; packet(7).
 */
#ifndef DAD_H
#define DAD_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct link_list;

#define DAD_TRIES   3
#define DAD_WAIT_MS 30 /* ms after each try */

struct dad_probe {
	int ifindex;		      /* interface, up and operational, without these addresses */
	const uint8_t *mac;	      /* its MAC address */
	const uint8_t *proxy_mac;     /* MAC of an ARP or NDP proxy to ignore; NULL: none */
	const uint8_t *only_from_mac; /* MAC of the only host whose answer counts; NULL: any */
	struct ip_addr *addrs;	      /* borrowed */
	size_t n_addrs;
	/* interfaces whose answers are ignored; NULL: none */
	const struct link_list *ignored_responders;
	size_t conflict_index;	 /* out: index of the conflicting address */
	uint8_t conflict_mac[6]; /* out: MAC of the host that uses it */
};

/**
 * dad_probe_run() - probe the addresses, in the namespace of the calling thread
 *
 * Return: 1 if one is taken, 0 after DAD_TRIES times DAD_WAIT_MS, or a negative errno.
 */
int dad_probe_run(struct dad_probe *p, struct err *e);

#endif
