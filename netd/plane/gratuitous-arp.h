/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gratuitous-arp - announce an address's new MAC to the containers of a bridge
 *
 * A gratuitous ARP request (RFC 5227, section 3) or an unsolicited neighbour advertisement (RFC
 * 4861, section 7.2.6) with the address and MAC of an endpoint, sent from the bridge itself.  It
 * goes to all local ports except those with neigh_suppress, so it never leaves the host.
 */
#ifndef NETD_GRATUITOUS_ARP_H
#define NETD_GRATUITOUS_ARP_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/announce-frame.h"
#include "lib/base/ip.h"

struct err;

/* Open a send-only packet socket. Return: a descriptor, or -EPERM without CAP_NET_RAW. */
int gratuitous_arp_open_socket(struct err *e);

/* Send the announcement. Return: 0 or a negative errno: -ENETDOWN, -ENODEV, -ENOBUFS. */
int gratuitous_arp_send(int fd, int bridge, const struct ip_addr *ip, const uint8_t mac[6]);

#endif
