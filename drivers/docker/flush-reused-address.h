/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * flush-reused-address - flush the host's state about the previous user of an address
 *
 * Docker's containers get the lowest free address, so addresses are reused at once.  The previous
 * DEL removed its names and published ports before it freed the lease.  Conntrack and neighbour
 * entries outlive the DEL: they would send the old container's traffic to the new one, or to the
 * old MAC.
 */
#ifndef DOCKER_FLUSH_REUSED_ADDRESS_H
#define DOCKER_FLUSH_REUSED_ADDRESS_H

struct docker_endpoint;
struct driver;
struct err;
struct network;

/**
 * address_reuse_flush_and_announce() - delete conntrack and neighbour entries, and announce the new MAC
 * @endpoint:	of the new container, for which its addresses are held
 *
 * Does nothing on a macvlan, whose packets bypass the host, and on a network of the cluster, which
 * delays reuse.  The conntrack entries are deleted in the background: one of the next two functions
 * must follow.
 *
 * Return: 0, or a negative errno if conntrack entries may be left.
 */
int address_reuse_flush_and_announce(const struct driver *d, const struct network *net,
				     const struct docker_endpoint *endpoint, struct err *e);

/*
 * Wait until the conntrack entries are gone, and repeat a flush that has failed or was killed.  Call
 * it before the response to Join, which hands dockerd the interface.  Return: as above.
 */
int address_reuse_finish_flush(const struct docker_endpoint *endpoint, struct err *e);

/* Wait for the flush of endpoint @id to end, lest it delete the flows of its addresses' next user. */
void address_reuse_abandon_flush(const char *id);

/* Whether neighbours miss that announcement, as on a macvlan or in a VLAN. */
bool address_reuse_needs_container_announcement(const struct network *net);

/* Announce the endpoint's addresses from the interface @ifname in the container's @netns. */
void address_reuse_announce_from_container(int netns, const char *ifname,
					   const struct docker_endpoint *endpoint);

#endif
