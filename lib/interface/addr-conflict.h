/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * addr-conflict - detect address conflicts on an external LAN
 *
 * Containers on the host's LAN share it with a router, a DHCP server and other hosts.  The
 * addresses of this host and its router are read from the kernel, since a macvlan cannot reach its
 * parent; all others are probed (dad.h).  A host that also replies for random addresses is doing
 * proxy ARP or NDP, and is ignored; routers of hosting providers, clouds and wireless LANs do this.
 */
#ifndef ADDR_CONFLICT_H
#define ADDR_CONFLICT_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct cni_result;
struct err;
struct link;
struct link_list;
struct nl;

struct addr_conflict_search {
	int ifindex;		   /* interface, up and operational, without these addresses */
	const uint8_t *mac;	   /* its MAC address */
	const struct ip_net *nets; /* the addresses, each with its subnet's length */
	size_t n_nets;
	const struct link_list *ignored_responders; /* as in struct dad_probe */
	const struct ip_net *conflict;		    /* out: the conflicting entry of @nets */
	uint8_t holder_mac[6];			    /* out: MAC of the host that uses it */
};

/**
 * addr_conflict_probe() - probe for address conflicts, in the calling thread's namespace
 *
 * Return: 1 if one is taken, 0, or an errno.
 */
int addr_conflict_probe(struct addr_conflict_search *s, struct err *e);

struct addr_conflict_link {
	struct nl *host_nl;	   /* socket in @master's namespace */
	const struct link *master; /* the parent interface on the LAN */
	struct nl *container_nl;   /* socket in the container's namespace */
	int netns_fd;
	int ifindex; /* the container's interface, up and without addresses */
	const uint8_t *mac;
};

/**
 * addr_conflict_check() - check that no address of a result is in use
 *
 * If the parent has no carrier, only this host's and its router's addresses are checked.
 *
 * Return: 0; -EADDRINUSE naming address and holder; or another errno.
 */
int addr_conflict_check(const struct addr_conflict_link *link, const struct cni_result *res,
			struct err *e);

#endif
