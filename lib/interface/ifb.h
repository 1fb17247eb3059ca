/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ifb - the ifb device that shapes a container's egress traffic
 *
 * Each attachment has one, in the host's namespace.  It has the name of the host-side veth with a
 * different prefix, and the same group and owner tag (owner-tag.h), so DEL and GC find it without a
 * record.
 *
 * Source: drivers/net/ifb.c of the kernel.
 */
#ifndef IFB_H
#define IFB_H

#include <net/if.h>
#include <stdint.h>

#include "lib/cni/ifb-name.h"

struct cni_request;
struct err;
struct link;
struct nl;
struct owner;

/**
 * ifb_add() - create an attachment's ifb device
 * @mtu:	of the interface whose packets will pass it
 * @ret:	the new interface, up
 *
 * Return: 0; -EEXIST if it exists, as after a container ended without a DEL.  On failure nothing is
 * left behind.
 */
int ifb_add(struct nl *nl, const struct owner *owner, uint32_t mtu, struct link *ret,
	    struct err *e);

/**
 * ifb_find() - find an attachment's ifb device
 * @nl:		rtnetlink socket of the host's namespace
 * @ret:	the interface: ours, or one that the upstream plugin created before
 *		this host switched to heddle
 *
 * Return: 1, 0 if there is none, or a negative errno.
 */
int ifb_find(struct nl *nl, const struct cni_request *rq, struct link *ret, struct err *e);

/* Delete the network's ifb devices that are not on GC's list.  Return: 0 or a negative errno. */
int ifb_gc(const struct cni_request *rq, struct err *e);

#endif
