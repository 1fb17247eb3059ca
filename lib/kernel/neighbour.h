/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * neighbour - entries of the ARP and NDP tables
 *
 * While an address is unresolved, the kernel queues the packets for it, which have already passed
 * netfilter, and repeats its request once a second.
 *
 * Source: rtnetlink(7), arp(7).
 */
#ifndef NEIGHBOUR_H
#define NEIGHBOUR_H

#include <linux/neighbour.h>

#include "lib/base/ip.h"

struct err;
struct nl;

struct neighbour {
	struct ip_addr ip;
	int ifindex;
	uint16_t state;	    /* NUD_* */
	uint8_t flags;	    /* NTF_* */
	const uint8_t *mac; /* NULL if it is unresolved; valid during the callback */
};

/* Call @fn for each entry of the interface @index, or of all if that is 0.  Return: as nl_query(), which may repeat entries. */
int neighbour_each(struct nl *nl, int index, void (*fn)(const struct neighbour *n, void *data),
		   void *data, struct err *e);

/* Whether this host waits for @ip to answer on the interface @index.  False after an error. */
bool neighbour_is_unresolved(struct nl *nl, int index, const struct ip_addr *ip);

/* Drop the packets that wait for @ip on the interface @index, without an error to their senders.  Best effort. */
void neighbour_drop_queued_packets(struct nl *nl, int index, const struct ip_addr *ip);

/*
 * Raise the limits of both tables to the values in host-settings.inc, where they are lower.  All network
 * namespaces share them, and outside the initial one this does nothing.  Return: 0 or the kernel's error.
 */
int neighbour_raise_table_limits(struct err *e);

/* Undo that.  Return: as host_setting_restore(). */
int neighbour_restore_table_limits(struct err *e);

#endif
