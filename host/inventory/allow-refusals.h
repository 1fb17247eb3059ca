/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-refusals - what a network's allow-lists have refused on this host, and the lists that would allow it */
#ifndef INVENTORY_ALLOW_REFUSALS_H
#define INVENTORY_ALLOW_REFUSALS_H

#include <jansson.h>

struct allow_flow;
struct attachment_inventory;
struct err;
struct inventory_endpoint;
struct network;

/* Whether the egress list of @net has except=, which can refuse other networks' published ports. */
bool allow_refusals_need_all_attachments(const struct network *net);

/*
 * Set @flow->dnat_ip and @flow->dnat_port if a container outside @net publishes the dialled port now.
 * The log has only what was dialled.  @flow: completed by allow_flow_locate()
 */
void allow_refusals_find_dnat_target(const struct network *net,
				     const struct attachment_inventory *inventory,
				     struct allow_flow *flow);

/**
 * allow_refusals_add_to_inspect() - add the member "AllowLists" (heddle-network-create(8)) to @doc
 * @inventory: of @net, or of all networks if allow_refusals_need_all_attachments()
 *
 * Does nothing for a network without a list.  What the present list allows is left out.
 *
 * Return: 0; or a negative errno, such as -EPERM for a user other than root.
 */
int allow_refusals_add_to_inspect(const struct network *net,
				  const struct attachment_inventory *inventory, json_t *doc,
				  struct err *e);

/* The members Mode, Egress and Ingress of "AllowLists".  Return: owned by the caller; NULL without a list. */
json_t *allow_refusals_format_lists(const struct network *net);

/**
 * allow_refusals_find_expired() - whether a container still dials an expired address of a listed name
 * @client: its attachment to @net
 * @name: in lower case, without a final dot
 * @flow: has the protocol, and the port or 0 for any; gets the address as its peer
 *
 * Return: true if the address was refused since the container's last lookup of @name, and no set has
 * it now.  False also if that cannot be read.
 */
bool allow_refusals_find_expired(const struct network *net, const struct inventory_endpoint *client,
				 const char *name, struct allow_flow *flow);

#endif
