/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * shadowed-services - find the published ports of cluster services that a container's ports shadow
 *
 * A container's DNAT precedes that of services.  This module reads the maps that
 * netd/plane/services/ruleset.c defines, so it also works while netd is stopped.
 */
#ifndef FIREWALL_SHADOWED_SERVICES_H
#define FIREWALL_SHADOWED_SERVICES_H

#include <stddef.h>

struct nl;
struct publish;
struct port_mapping;

/**
 * shadowed_services_find_ports() - list the mappings of @p that take connections from a service
 * @ret: one mapping for each protocol and host port; the caller frees the array
 *
 * Return: their number.  A map that cannot be read counts as empty.
 */
size_t shadowed_services_find_ports(struct nl *nft, const struct publish *p,
				    struct port_mapping **ret);

#endif
