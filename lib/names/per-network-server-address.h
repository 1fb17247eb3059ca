/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * per-network-server-address - a separate DNS server address for each network of a Podman container
 *
 * When a container leaves a network, Podman removes from its resolv.conf every server address that
 * this network had returned.  An address that only one network returns survives the disconnection of
 * the others.  Such addresses come from NAMES_BLOCK and NAMES_BLOCK6, which the host translates to
 * the server's common address.
 */
#ifndef NAMES_PER_NETWORK_SERVER_ADDRESS_H
#define NAMES_PER_NETWORK_SERVER_ADDRESS_H

#include <stddef.h>

#include "lib/base/ip.h"

struct err;

#define BLOCK_LIBC_SERVERS 3 /* libc ignores further servers in resolv.conf */

struct block_request {
	int netns;		      /* the container's, open */
	const char *network, *ifname; /* of the attachment */
	int family;		      /* of the server's addresses */
};

/* The name servers that an attachment puts first in resolv.conf. */
struct block_servers {
	struct ip_addr list[1 + BLOCK_LIBC_SERVERS];
	size_t count;
};

/* Whether @ip is in NAMES_BLOCK or NAMES_BLOCK6. */
bool is_per_network_dns_address(const struct ip_addr *ip);

/**
 * per_network_dns_assign() - choose the address of an attachment's network, and route it in the container
 * @ret:	the common address, which also works without nftables, and then the network's three
 *		times, so that musl queries no other server in parallel after a disconnection
 *
 * A hash of the network's name selects the address.  If another network of the container has that
 * one, the next free one is taken.
 *
 * The common address is left out if another attachment has no address of its own, as one of
 * `heddle attach`: Podman would remove that attachment's only server together with this network.
 *
 * Return: 0 or an errno.
 */
int per_network_dns_assign(const struct block_request *rq, struct block_servers *ret,
			   struct err *e);

/*
 * Restore the route to @server, which per_network_dns_assign() has chosen.  Return: 0 or an errno.
 */
int per_network_dns_repair(const struct block_request *rq, const struct ip_addr *server,
			   struct err *e);

#endif
