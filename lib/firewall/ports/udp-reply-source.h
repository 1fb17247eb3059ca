/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udp-reply-source - correct the source address of UDP replies in a container with several networks */
#ifndef UDP_REPLY_SOURCE_H
#define UDP_REPLY_SOURCE_H

struct err;

/**
 * udp_reply_source_ensure() - make a container's UDP replies come from the request's destination address
 * @netns_fd: the container's namespace
 * @ifname: an interface that does not have the preferred default route
 *
 * For a server on the wildcard address, the kernel takes a reply's source from the default route.
 * With two networks that may be the other network's address, and the client drops the reply.  So
 * the container gets a table that records each client's destination address and rewrites the source
 * of replies (docs/internals/kernel.md, "Several networks").  Policy routing then routes them by that source
 * (default-route-order.h).
 *
 * Return: 0, also if the kernel has no nf_tables or refuses such rules in this namespace; or a
 * negative errno.
 */
int udp_reply_source_ensure(int netns_fd, const char *ifname, struct err *e);

#endif
