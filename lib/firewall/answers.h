/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * answers - a published port answers by the uplink on which it was asked
 *
 * A host with two providers has a rule for each of its addresses: `from 198.51.100.10 lookup 101`.
 * An answer of a container has the container's address while the kernel looks for its route, so no
 * such rule finds it.  The table `inet heddle_answers` puts the host's address in its place for
 * that moment.  Only hosts with such rules have the table.
 */
#ifndef ANSWERS_H
#define ANSWERS_H

struct err;
struct nl;

/* Not for the fastpath: a flowtable has no route of this kind. */
#define ANSWERS_CT_MARK 0x40000000u

/**
 * answers_ensure() - for an interface that leads to containers with published ports
 * @nft:	open NETLINK_NETFILTER socket of the host's namespace
 *
 * Return: 0, also where the host has no rule for an address; or a negative errno.
 */
int answers_ensure(struct nl *nft, const char *ifname, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if answers_ensure() has something to do; or another errno. */
int answers_check(struct nl *nft, const char *ifname, struct err *e);

/**
 * udp_source_keep() - a container answers UDP with the address that was asked
 * @netns_fd:	the container's namespace
 * @ifname:	an interface without the default route that leads
 *
 * A server that listens on all addresses leaves the source of its answer to the kernel, which takes
 * that of the default route.  With two networks this may be the other one's, and the client drops
 * such an answer.  So the container gets a table that remembers the address that each client asked,
 * and gives its answers this source (docs/kernel.md, "Several networks").
 *
 * The route of an answer follows its source: rules of the routing policy do that (iface.c).
 *
 * Return: 0, also if the kernel has no nf_tables, or no such rules for this namespace; or a
 * negative errno.
 */
int udp_source_keep(int netns_fd, const char *ifname, struct err *e);

#endif
