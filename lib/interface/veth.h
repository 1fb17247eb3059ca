/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * veth - create, roll back and repair the veth pair of an attachment
 *
 * The host end's name is a hash of the attachment, and its group is the network's from creation
 * (owner-tag.h), so no record is needed to find it.
 */
#ifndef VETH_H
#define VETH_H

#include <stdint.h>

struct cni_request;
struct err;
struct link;
struct nl;
struct owner;

/**
 * veth_put_create_pair() - queue the request that creates the attachment's pair
 * @host_nl:	rtnetlink socket of the host's namespace
 * @rq:		an ADD or REPAIR: the container's end is CNI_IFNAME in CNI_NETNS
 * @host_mac:	MAC address of the host's end, six bytes; it comes up
 * @mac:	of the container's end, which stays down
 * @mtu:	of both, 0: the kernel's default
 * @master:	bridge to attach the host's end to, 0: none
 */
void veth_put_create_pair(struct nl *host_nl, const struct cni_request *rq, const uint8_t *host_mac,
			  const uint8_t *mac, uint32_t mtu, int master);

/**
 * veth_rollback() - delete the pair that an ADD may have created
 * @host_nl:	rtnetlink socket of the host's namespace
 * @owner:	the attachment
 * @mac:	the MAC address that this ADD chose for the host's end, six bytes
 *
 * The kernel's reply can be lost, so the pair may exist after a failure.  A pair of that name with
 * another MAC address is not this ADD's.
 */
void veth_rollback(struct nl *host_nl, const struct owner *owner, const uint8_t *mac);

/**
 * veth_repair() - ensure that an attachment's pair exists, is attached and has the right names
 * @host_nl:	rtnetlink socket of the host's namespace
 * @container_nl:	… of the container's
 * @rq:		a REPAIR; a missing pair is recreated with the MAC addresses of prevResult
 * @mtu:	of a new pair, 0: the kernel's default
 * @master:	bridge to attach the host's end to, 0: none
 * @ret:	the host's end, which is up afterwards, and enabled if an interrupted DEL had cut it off
 *
 * Return: 1 if this call created or attached it, 0 if not; -EEXIST if one of the names is
 * another interface's; or another negative errno.
 */
int veth_repair(struct nl *host_nl, struct nl *container_nl, const struct cni_request *rq,
		uint32_t mtu, int master, struct link *ret, struct err *e);

#endif
