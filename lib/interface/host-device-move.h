/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-device-move - move a host device into a container, and back
 *
 * Its alias moves with it from namespace to namespace, and contains two things:
 * the attachment that has it, and its name on the host:
 *
 *	h1:<16 hex>:<32 hex> was ens3 for lows-network 0a1b2c3d4e5f eth0
 *
 * The alias is written before the interface moves, and cleared after it is back
 * under its own name.  So it can be found and brought back at any moment, also
 * after the container's namespace is gone: the kernel then returns hardware to
 * the initial namespace, under the name that it had in the container.
 *
 * A container that may configure its interfaces can write aliases too.  GC visits all
 * containers, and therefore takes only interfaces that no container can create: hardware,
 * and those with their other end, or their parent, on the host.
 */
#ifndef HOST_DEVICE_MOVE_H
#define HOST_DEVICE_MOVE_H

struct cni_request;
struct err;
struct link;
struct nl;

/**
 * hostdev_move_into_container() - move a host device into a container
 * @host_nl:	rtnetlink socket of the host's namespace
 * @device:	the interface
 * @rq:		an ADD; it gets the name CNI_IFNAME in CNI_NETNS
 *
 * Return: 0; on failure it may be in either namespace, under either name:
 * hostdev_move_back_to_host() finds it.
 */
int hostdev_move_into_container(struct nl *host_nl, const struct link *device,
				const struct cni_request *rq, struct err *e);

/**
 * hostdev_move_back_to_host() - bring back the attachment's interface, if it has one
 * @host_nl:	rtnetlink socket of the host's namespace
 * @rq:	an ADD that failed, or a DEL; without a namespace, an interface that
 *		the kernel brought back is only renamed
 *
 * The device ends up down.  If its name is taken, it keeps another one, which is reported as an
 * error, once.  Interfaces that the upstream plugin moved are brought back, too, see
 * attachment_matches_prev_mac().
 *
 * Return: 0, also if there is no such device; -EEXIST if it is back under another name;
 * or another errno.
 */
int hostdev_move_back_to_host(struct nl *host_nl, const struct cni_request *rq, struct err *e);

/* Bring back interfaces that are not on GC's list of attachments.  Return: as hostdev_move_back_to_host(). */
int hostdev_gc(struct nl *host_nl, const struct cni_request *rq, struct err *e);

/* Whether an interface in a container is one that hostdev_move_back_to_host() would bring back. */
bool hostdev_is_moved(const struct cni_request *rq, const struct link *link);

#endif
