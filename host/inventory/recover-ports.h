/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recover-ports - the published ports of an attachment without a cached result, from its nftables elements */
#ifndef INVENTORY_RECOVER_PORTS_H
#define INVENTORY_RECOVER_PORTS_H

#include <jansson.h>

struct owned_elements;

/**
 * recover_port_mappings() - list the mappings for which portmap has added an attachment's @elements
 *
 * A repair publishes these mappings, so none covers more addresses than its elements do: a mapping lacks a
 * host address only if it is open in both families.  The kernel has no ranges, so ports are listed one by one.
 *
 * Return: CNI's "portMappings", sorted and owned by the caller; NULL if there are none.
 */
json_t *recover_port_mappings(const struct owned_elements *elements);

#endif
