/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * transit-filter - keep the host from routing between its other networks after heddle enables forwarding
 *
 * Containers need IP forwarding, which the kernel then does for every interface.  If it was off
 * before, the sysctl gets the value FORWARDING_BY_HEDDLE, and the tables `ip heddle_transit` and
 * `ip6 heddle_transit` drop packets between two interfaces without containers.  The value 1 means
 * that the administrator or another program wants forwarding, and removes the tables.
 *
 * Interfaces inherit the global value.  Those of containers get a 1 (forwarding_enable()), and
 * anybody can exempt another interface that way.  One that had a 1 before heddle enabled forwarding
 * behaves as it did: packets from it pass, and those from a blocked interface to it do not.
 *
 * The block does not outlive the process that watches the sysctl: the set elements expire after a
 * minute unless they are refreshed, also in a saved ruleset.
 */
#ifndef TRANSIT_FILTER_H
#define TRANSIT_FILTER_H

#include <stdint.h>

struct err;
struct nl;
struct transit_filter;

#define TRANSIT_FILTER_SYNC_MS 1000

/*
 * Create a filter for this network namespace; transit_filter_sync() installs its rules.  Interfaces that
 * an earlier process has blocked stay blocked.
 * Return: 0, or a negative errno.
 */
int transit_filter_open(struct transit_filter **ret, struct err *e);
void transit_filter_closep(struct transit_filter **filter);

/**
 * transit_filter_sync() - reconcile the tables with the forwarding sysctls
 *
 * Call it every TRANSIT_FILTER_SYNC_MS.  An interface is blocked only by the second call that finds it,
 * since one that is being created for a container gets its sysctl a moment later.
 *
 * Return: 0, or a negative errno.
 */
int transit_filter_sync(struct transit_filter *filter, struct err *e);

/**
 * transit_filter_prepare() - install the filter for a family whose forwarding is about to be enabled
 * @ifname:	the interface towards containers
 *
 * Blocks the host's interfaces at once, except @ifname and bridges that heddle has set up.  Does
 * nothing if forwarding is on.  The next sync removes the filter if forwarding is still off.
 *
 * Return: 0, or a negative errno.
 */
int transit_filter_prepare(struct transit_filter *filter, uint8_t family, const char *ifname,
			   struct err *e);

/**
 * transit_filter_count_drops() - packets that were dropped
 * @nft:	open NETLINK_NETFILTER socket
 * @family:	AF_INET or AF_INET6
 *
 * transit_filter_sync() resets the count about a minute after the last drop.
 *
 * Return: 0, or a negative errno.
 */
int transit_filter_count_drops(struct nl *nft, uint8_t family, uint64_t *ret, struct err *e);

#endif
