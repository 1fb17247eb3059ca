/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * neighbour - single entries of the ARP and NDP tables
 *
 * While an address is unresolved, the kernel queues the packets for it, which have already passed
 * netfilter, and repeats its request once a second.
 *
 * Source: rtnetlink(7), arp(7).
 */
#ifndef NEIGHBOUR_H
#define NEIGHBOUR_H

#include <stdbool.h>

struct ip_addr;
struct nl;

/* Whether this host waits for @ip to answer on the interface @index.  False after an error. */
bool neighbour_is_unresolved(struct nl *nl, int index, const struct ip_addr *ip);

/* Drop the packets that wait for @ip on the interface @index, without an error to their senders.  Best effort. */
void neighbour_drop_queued_packets(struct nl *nl, int index, const struct ip_addr *ip);

#endif
