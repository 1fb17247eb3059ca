/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sockaddr - convert node addresses to and from sockaddr, IP_PKTINFO and strings */
#ifndef NETD_SOCKADDR_H
#define NETD_SOCKADDR_H

#include <sys/socket.h>

#include "overlay/base/node-id.h"

#define ADDRESS_STRLEN (IP_STRLEN + 8) /* "[", any address, "]:65535" */

/* Return: the length of the socket address stored in @ret. */
static inline socklen_t node_addr_to_sockaddr(const struct node_addr *a,
					      struct sockaddr_storage *ret)
{
	return ip_to_sockaddr(&a->ip, a->port, ret);
}

/* Return: false if the family is neither IPv4 nor IPv6; @ret is then unchanged. */
bool node_addr_from_sockaddr(const struct sockaddr_storage *s, struct node_addr *ret);

/*
 * Set an outgoing message's source address.  @h->msg_control must be zeroed and large enough for
 * IPV6_PKTINFO.
 */
void pktinfo_set_source(struct msghdr *h, const struct ip_addr *from);

/*
 * Get a received message's destination address.  Return: false if @c is neither IP_PKTINFO nor
 * IPV6_PKTINFO.
 */
bool pktinfo_get_destination(struct cmsghdr *c, struct ip_addr *ret);

/* Return the interface on which a message arrived, from a @c that pktinfo_get_destination() took. */
int pktinfo_get_ifindex(struct cmsghdr *c);

/* "10.0.0.1:4794" or "[fd00::1]:4794" in @buf.  Return: @buf. */
const char *format_ip_and_port(const struct node_addr *a, char buf[ADDRESS_STRLEN]);

#endif
