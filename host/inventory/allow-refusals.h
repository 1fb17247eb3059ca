/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-refusals - what a network's allow-lists have refused on this host, and the lists that would allow it */
#ifndef INVENTORY_ALLOW_REFUSALS_H
#define INVENTORY_ALLOW_REFUSALS_H

#include <jansson.h>

struct attachment_inventory;
struct err;
struct network;

/**
 * allow_refusals_add_to_inspect() - add the member "AllowLists" (heddle-network(8)) to @doc
 *
 * Does nothing for a network without a list.  What the present list allows is left out.
 *
 * Return: 0; or a negative errno, such as -EPERM for a user other than root.
 */
int allow_refusals_add_to_inspect(const struct network *net,
				  const struct attachment_inventory *inventory, json_t *doc,
				  struct err *e);

#endif
