/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnet-overlap - a container network that hides a LAN from this host; see why.h */
#ifndef WHY_SUBNET_OVERLAP_H
#define WHY_SUBNET_OVERLAP_H

#include <stdbool.h>

struct ip_addr;
struct why;

/* @ip is on a LAN of this host, which routes it to a container bridge instead. */
bool diagnose_lan_overlap(struct why *w, const struct ip_addr *ip);
/* A container bridge has the address of the router that leads to the target. */
bool diagnose_gateway_overlap(struct why *w);

#endif
