/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * link-counters - read an interface's counters of bytes, packets and drops
 *
 * Source: RTM_GETSTATS in the kernel's Documentation/networking/statistics.rst.
 */
#ifndef LINK_COUNTERS_H
#define LINK_COUNTERS_H

#include <linux/if_link.h>

struct err;
struct nl;

/* Return: 0, or a negative errno: -ENODEV if no interface has @index. */
int link_counters_get(struct nl *nl, int index, struct rtnl_link_stats64 *ret, struct err *e);

#endif
