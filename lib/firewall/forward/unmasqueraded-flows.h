/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * unmasqueraded-flows - flush the conntrack entries of flows that began before their masquerading
 *
 * NAT is decided by a flow's first packet.  A repair or an update restores masquerading one container
 * at a time, and a flow that begins meanwhile keeps its private source address for as long as it
 * sends.  Without its entry, its next packet counts as a first one.
 *
 * An entry is deleted only if it has seen no reply, keeps its source address, and would be masqueraded
 * by the chain `postrouting` now.  An answered flow works as it is, as on a routed network that is then
 * given masquerading, and another source address would break it.
 *
 * Each call walks the kernel's whole table, so call it once after all containers, not for each.
 */
#ifndef UNMASQUERADED_FLOWS_H
#define UNMASQUERADED_FLOWS_H

struct err;
struct owned_elements;

/**
 * unmasqueraded_flows_flush() - delete those entries, in all conntrack zones of this namespace
 * @elements: the masqueraded addresses, from masq_list_elements(); NULL: all that are in the kernel's sets
 *
 * Return: 0, also without conntrack or nftables; or a negative errno.
 */
int unmasqueraded_flows_flush(const struct owned_elements *elements, struct err *e);

#endif
