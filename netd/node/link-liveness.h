/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * link-liveness - tell from the neighbour table whether this host's link works
 *
 * Source: arp(7); linux/neighbour.h; net/core/neighbour.c for NTF_USE.
 */
#ifndef NETD_LINK_LIVENESS_H
#define NETD_LINK_LIVENESS_H

#include "lib/base/ip.h"

/**
 * link_has_live_neighbour() - check link liveness: whether any neighbour is reachable
 *
 * If none is, this probes the gateways, so that a later call can see their replies.
 * @own:	this host's address, which selects the interface
 *
 * On a bridge only a gateway counts, because the others may be guests of this host.
 *
 * Return: whether the kernel has confirmed reachability within the last half minute or so.
 */
bool link_has_live_neighbour(const struct ip_addr *own);

#endif
