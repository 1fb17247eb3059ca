/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * interface - the WireGuard interface of a cluster with a tunnel
 *
 *	heddle-wg-all	address: tunnel_address() of the node	route: tunnel_prefix()
 *			tunnel_by() of each relay and the node	tunnel_by_relay() of it
 *
 * Its key follows from the node's identity, so it may be made again at any time.  It stays when
 * netd ends, and packets go on.
 */
#ifndef NETD_TUNNEL_INTERFACE_H
#define NETD_TUNNEL_INTERFACE_H

#include <stdint.h>

#include "netd/base/tunnel-address.h"
#include "netd/base/underlay.h"
#include "netd/tunnel/card.h"

struct err;
struct nl;

#define TUNNEL_ALL TUNNEL_DEVICE_PREFIX "-all"

#define TUNNEL_RELAYS 8 /* members by whose way this node can be reached */

struct tunnel_interface {
	struct node_id self;
	struct node_id relays[TUNNEL_RELAYS];
	size_t n_relays;
	bool forwards; /* this node is a relay, too */
	bool renew;    /* make it again, also if it does not say what it has */
	uint8_t secret[CARD_KEY_LEN];
	uint16_t port;
};

/* Whether this host can have it.  Return: as wg_check(). */
int tunnel_interface_check(struct err *e);

/**
 * tunnel_interface_ensure() - have it, with all that belongs to it
 * @nl:		open rtnetlink socket with an empty queue
 * @index:	its index
 *
 * Return: 1: it was made, and has no peers; 0: it was there, though it may have been mended;
 * -EINVAL: this host cannot do it, and @e says what is missing; -EADDRINUSE: the port; others of
 * the kernel.
 */
int tunnel_interface_ensure(struct nl *nl, const struct tunnel_interface *want, int *index,
			    struct err *e);

/*
 * Limit packets to node @id to a size that passes any line, also by way of a member; or not any
 * more.  Return: 0, or an errno.
 */
int tunnel_interface_cut(struct nl *nl, const struct node_id *self, const struct node_id *id,
			 bool cut, struct err *e);

/*
 * Send what is for an address outside by another line than the host's best default route, or not any
 * more.  tunnel_line_clear() ends all.  Return: 0, or an errno.
 */
int tunnel_line_put(struct nl *nl, const struct ip_addr *to, const struct underlay_line *line,
		    bool on, struct err *e);
void tunnel_line_clear(struct nl *nl);

/* Also without an interface: other nodes' addresses lead nowhere any more. */
void tunnel_interface_delete(struct nl *nl);

#endif
