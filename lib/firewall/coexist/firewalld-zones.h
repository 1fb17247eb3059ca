/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * firewalld-zones - decide whether a container's addresses must be sources of the zone "trusted"
 *
 * firewalld 2.0 to 2.4 create dispatch rules for each pair of sources, so each source makes the next one
 * slower to add.  A container needs none if its bridge is in the zone "heddle" (init/firewalld/zone.xml),
 * and firewalld gives packets the same verdicts there as in "trusted".  Whatever this module cannot
 * interpret counts as a difference.
 *
 * Source: firewalld.dbus(5), firewalld.zone(5), firewalld.policies(5).
 */
#ifndef FIREWALLD_ZONES_H
#define FIREWALLD_ZONES_H

#include <jansson.h>
#include <stddef.h>

struct ip_addr;

/*
 * Read firewalld's runtime configuration with `heddle-firewalld dump`.  @helper: that program's path.
 * Return: the configuration, owned by the caller; NULL after any failure.
 */
json_t *firewalld_zones_read(const char *helper);

/**
 * firewalld_zones_find_source_reason() - find out why addresses must be sources of "trusted"
 * @config: from firewalld_zones_read(); may be NULL
 * @ifname: the host's interface on which packets from the @n @addrs arrive
 *
 * Return: the first reason as a clause for a message, owned by the caller; NULL if no source is needed.
 */
char *firewalld_zones_find_source_reason(json_t *config, const char *ifname,
					 const struct ip_addr *addrs, size_t n);

#endif
