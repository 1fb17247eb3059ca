/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-failover - failover of a published port between the networks of its container
 *
 * Engines pass a container's ports to each of its networks, in any order.  The attachments of
 * one container are siblings.  A port is mapped to the one whose address most clients can reach,
 * or among equals to the first.  The others keep it as a standby in the maps spare4, spare6 and
 * spare64, which no rule reads:
 *
 *	host address . protocol . port . container address : container port
 *
 * When the holder is detached from a running container, the next best gets the port.  A port with
 * conditions has no standby, as it must never open without them.
 */
#ifndef PORT_FAILOVER_H
#define PORT_FAILOVER_H

#include <stddef.h>

#include "lib/base/ip.h"

struct owned_element;
struct owned_elements;
struct err;
struct nl;
struct publish;

/*
 * Whether a tag belongs to a sibling: a callback for struct element_filter, with a struct publish as
 * its data.
 */
bool tag_is_sibling_attachment(const char *tag, size_t len, const void *p);

/* Whether an element is an active port mapping. */
bool element_is_port_mapping(const struct owned_element *element);

/* Convert a port mapping's element into its standby element. */
void port_make_standby(struct owned_element *port);

/**
 * port_take_over_from_siblings() - free the ports whose siblings' addresses rank below ours
 * @owned: the keys that @p wants
 *
 * They become standby ports of their holders.  Nothing is freed if another container has one of the
 * keys, since the ADD fails then.
 *
 * Return: the number of ports, or an errno.
 */
int port_take_over_from_siblings(struct nl *nl, const struct owned_elements *owned,
				 const struct publish *p, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if port_take_over_from_siblings() would free a port; or an errno. */
int port_check_take_over(struct nl *nl, const struct owned_elements *owned, const struct publish *p,
			 struct err *e);

/**
 * port_fail_over_to_siblings() - activate siblings' standby ports after those of @p were deleted
 *
 * Also deletes the standby ports of @p itself.
 *
 * Return: 1 if the container had standby ports, 0, or a negative errno.
 */
int port_fail_over_to_siblings(struct nl *nl, const struct publish *p, struct err *e);

/**
 * address_is_more_reachable() - rank two addresses as the destination of a published port
 * @netns_fd: the container's network namespace
 * @ip, @other: of one family; the container need not have either of them any more
 *
 * An address whose interface has a default route can reply to every client, one without only to the
 * networks that it has routes to, and an unassigned one to none.
 *
 * Return: 1 if @ip ranks above @other, 0, or a negative errno.
 */
int address_is_more_reachable(int netns_fd, const struct ip_addr *ip, const struct ip_addr *other,
			      struct err *e);

#endif
