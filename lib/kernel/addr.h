/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * addr - add, delete and list the IP addresses of interfaces
 *
 * addr_put_*() queue a request on @nl, nl_commit() sends it.
 *
 * Source: rtnetlink(7); linux/if_addr.h.
 */
#ifndef ADDR_H
#define ADDR_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct link;
struct err;
struct nl;

struct addr {
	int ifindex;	   /* interface */
	struct ip_net net; /* the local address and its prefix length */
	uint32_t flags;	   /* IFA_F_* */
	uint8_t scope;	   /* RT_SCOPE_* */
	uint8_t protocol;  /* IFA_PROTO: who added it; 0: unknown */
};

/**
 * addr_put_add() - queue a request that adds an address to an interface
 * @index:	interface
 * @net:	address with its host bits, and the prefix length; IPv4 gets its
 *		broadcast address too
 * @flags:	IFA_F_NODAD for IPv6 without duplicate address detection,
 *		IFA_F_NOPREFIXROUTE for no route to the subnet, or 0
 *
 * nl_commit() returns -EEXIST if the interface has it already.
 */
void addr_put_add(struct nl *nl, int index, const struct ip_net *net, uint32_t flags);
/*
 * As addr_put_add(), and tag the address with @protocol (IFAPROT_*).  Kernels before Linux 5.18
 * ignore the tag.
 */
void addr_put_add_with_proto(struct nl *nl, int index, const struct ip_net *net, uint32_t flags,
			     uint8_t protocol);
/*
 * As addr_put_add_with_proto(), for an anycast address that other hosts have too, and that must not be
 * selected as a source: IPv4 gets link scope, and IPv6 is deprecated.  addr_is_anycast() tests
 * for this.
 */
void addr_put_add_anycast(struct nl *nl, int index, const struct ip_net *net, uint32_t flags,
			  uint8_t protocol);
bool addr_is_anycast(const struct addr *addr);
void addr_put_del(struct nl *nl, int index, const struct ip_net *net);

/* An address that an interface should have. */
struct addr_wanted {
	struct ip_net net;
	bool never_chosen_as_source; /* see addr_put_add_anycast() */
	bool present;		     /* used internally by addr_ensure() */
};

/**
 * addr_ensure() - reconcile an interface's addresses with a desired list
 * @nl: rtnetlink socket with an empty queue
 * @wanted: all addresses of @protocol; added without DAD and without a prefix route
 * @protocol: the caller's IFA_PROTO tag; other addresses with this tag are deleted
 *
 * An existing address that differs in @is_anycast is re-added.  All changes are attempted even if
 * some fail.
 *
 * Return: the number of additions and deletions, or a negative errno.
 */
int addr_ensure(struct nl *nl, int index, struct addr_wanted *wanted, size_t n, uint8_t protocol,
		struct err *e);

/**
 * addr_each() - iterate over the addresses of one or all interfaces
 * @index:	interface, 0 for all of the namespace
 * @fn:		called once for each; a negative errno ends the walk and is returned
 * @data:	for @fn
 */
int addr_each(struct nl *nl, int index, int (*fn)(const struct addr *addr, void *data), void *data,
	      struct err *e);

/* As addr_each(), for all interfaces of the namespace that has the @nsid in that of @nl; -1: that one itself. */
int addr_each_in_netns(struct nl *nl, int nsid, int (*fn)(const struct addr *addr, void *data),
		       void *data, struct err *e);

/* As addr_each(), into a list that addr_list_clear() frees. */
struct addr_list {
	struct addr *list;
	size_t count, capacity;
};
int addr_list_all(struct nl *nl, int index, struct addr_list *ret, struct err *e);
void addr_list_clear(struct addr_list *l);

/* Whether an interface has an address with that prefix length.  Return: 1, 0, or an errno. */
int addr_exists_on_link(struct nl *nl, int index, const struct ip_net *net, struct err *e);

/*
 * ---- the IPv6 link-local address and its fe80::/64 route -------------------
 *
 * The kernel adds both when an interface gets a carrier, and `ip address flush` removes them.
 * Without them it sends no neighbour solicitations for forwarded IPv6 packets. /
 */

/* Return: 1 if both exist or the interface has no carrier yet; 0; or an errno. */
int link_local_exists(struct nl *nl, const struct link *link, struct err *e);

/* Add whichever is missing.  Return: 0 or an errno. */
int link_local_ensure(struct nl *nl, const struct link *link, struct err *e);

#endif
