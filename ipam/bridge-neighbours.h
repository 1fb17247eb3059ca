/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bridge-neighbours - the addresses that other networks' containers have on a network's bridge
 *
 * Leases belong to a network's name, but addresses collide on a bridge: a conflist may be renamed
 * or copied while its containers run.  So a name's first lease on a bridge that has ports reads the
 * records of those ports (lib/cni/attach-record.h).  If one has an address of the ranges, the next
 * ADD reads them too; the lease index remembers that, so other ADDs make no system call for it.
 *
 * The addresses get no leases under the new name: no DEL would release those, and any GC would.
 * Two names share no lock, so their simultaneous ADDs can still get one address.
 */
#ifndef IPAM_BRIDGE_NEIGHBOURS_H
#define IPAM_BRIDGE_NEIGHBOURS_H

#include <stddef.h>

#include "lib/base/strlist.h"

struct err;
struct host_local_conf;
struct ip_addr;
struct ipam_bridge;
struct lease_index;

struct bridge_neighbours {
	struct ip_addr *ips; /* in the network's ranges, and in its VLAN */
	size_t count;
	struct strlist holders, networks; /* of each address: "ID (IFNAME)", and its network */
};

/**
 * bridge_neighbours_find() - find the addresses that an ADD of @network must not give out
 * @index: the network's, complete; updated
 * @ret: zeroed by the caller, who frees it with bridge_neighbours_clear(), also after a failure
 *
 * At a first lease, the other networks lose their indexes, so that they look for this one too.
 *
 * Return: 0 or a negative errno.
 */
int bridge_neighbours_find(const char *network, const struct ipam_bridge *bridge,
			   const struct host_local_conf *conf, struct lease_index *index,
			   struct bridge_neighbours *ret, struct err *e);
void bridge_neighbours_clear(struct bridge_neighbours *neighbours);

/* Return: 0; an error with ERR_ADDRESS_LEASED if a neighbour has @ip, which @network has requested. */
int bridge_neighbours_check_address(const struct bridge_neighbours *neighbours, const char *network,
				    const struct ip_addr *ip, struct err *e);

#endif
