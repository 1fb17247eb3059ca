/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * range - address ranges: round-robin allocation and validation of requests
 *
 * A range is a part of one subnet, a set is a list of ranges of one family that
 * form one pool; an attachment gets one address from each set.  No I/O: the caller
 * passes the addresses in use.
 *
 *	10.1.0.0                                                10.1.0.255
 *	   |-- network, never                      broadcast, never --|
 *	   |    |-- start          may be requested          end --|  |
 *	   |    |         |== first   given round robin   last ==| |  |
 *
 * start and end are the members *_requestable, first and last *_dynamic.  Without ipRange first and
 * last are start and end.  With it they are its ends, and the whole subnet outside of ipRange may
 * be requested.  start and end are moved off the network and broadcast address, because Podman
 * names the broadcast address as rangeEnd.
 *
 * Source: the README of upstream host-local; RFC 4291 2.6.1 for the
 * lowest address of an IPv6 subnet.
 */
#ifndef RANGE_H
#define RANGE_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct jnode;

#define RANGES_MAX 1024 /* ranges per set, and subnets per network */

struct range {
	struct ip_net subnet; /* without host bits */
	struct ip_addr first_requestable, last_requestable;
	struct ip_addr first_dynamic, last_dynamic;
	struct ip_addr gateway;
	struct ip_addr ip_range_first, ip_range_last; /* ipRange; family 0: not given */
};

struct range_set {
	struct range *ranges;
	struct ip_addr *gateways_and_excluded;	  /* gateways and exclusions; sorted, unique */
	size_t n_ranges, n_gateways_and_excluded; /* n_ranges is 1 or more */
};

/* Parse an ipRange: "10.1.0.128/25" or "10.1.0.9-10.1.0.15".  Return: false if invalid. */
bool range_parse_ip_range(const char *text, struct ip_addr *first, struct ip_addr *last);

/**
 * range_set_parse_config() - parse a range set from the config
 * @n: an array of range objects, or a single range object
 * @ret: owned by the caller, range_set_clear()
 *
 * Return: 0; -EINVAL with the JSON path and the violated rule.
 */
int range_set_parse_config(const struct jnode *n, struct range_set *ret, struct err *e);
void range_set_clear(struct range_set *set);

static inline uint8_t range_set_family(const struct range_set *set)
{
	return set->ranges[0].subnet.addr.family;
}

/* Whether @ip is a gateway or excluded. */
bool range_set_is_reserved(const struct range_set *set, const struct ip_addr *ip);

/* Whether a range of @a overlaps a range of @b, comparing start to end. */
bool range_set_overlaps(const struct range_set *a, const struct range_set *b);

/* The range from which @ip may be requested, or NULL. */
const struct range *range_set_find_by_ip(const struct range_set *set, const struct ip_addr *ip);

/**
 * range_set_check_requested_ip() - whether a requested address may be given to a container
 * @ip:		an address for which range_set_find_by_ip() gave a range
 *
 * Return: 0; -EINVAL if it is a gateway, excluded, or a network or broadcast
 * address.
 */
int range_set_check_requested_ip(const struct range_set *set, const struct ip_addr *ip,
				 struct err *e);

/* Whether @ip is among the addresses that are allocated round robin. */
bool range_set_is_dynamic(const struct range_set *set, const struct ip_addr *ip);

/* Number of addresses available for round-robin allocation, saturating at UINT64_MAX. */
uint64_t range_set_size(const struct range_set *set);

/**
 * range_set_next_free() - find the next free address, round robin
 * @last: the address allocated last; if unset or outside the set, start at the beginning
 * @taken: @n_taken leased addresses, in any order; may include those of other sets
 * @ret: the address
 * @ret_range: the range that contains it
 *
 * The run time depends on @n_taken and the number of ranges, not on their sizes.
 *
 * Return: 0; -ENOSPC if all are taken.
 */
int range_set_next_free(const struct range_set *set, const struct ip_addr *last,
			const struct ip_addr *taken, size_t n_taken, struct ip_addr *ret,
			const struct range **ret_range);

/**
 * range_set_next_free_from_top() - the next address, where another allocator counts up from the bottom
 *
 * Round robin downwards within the top quarter of a range.  When that is full, the highest free
 * address.  Parameters and return value are those of range_set_next_free().
 */
int range_set_next_free_from_top(const struct range_set *set, const struct ip_addr *last,
				 const struct ip_addr *taken, size_t n_taken, struct ip_addr *ret);

/* Find the lowest free address in the set's ranges of @subnet.  Return: 0; -ENOSPC. */
int range_set_lowest_free(const struct range_set *set, const struct ip_net *subnet,
			  const struct ip_addr *taken, size_t n_taken, struct ip_addr *ret);

/*
 * Format a set as "10.1.0.0/24 (10.1.0.2 to 10.1.0.254)", with its ranges joined by ", ", and cut
 * at @len.  Return: @buf.
 */
const char *range_set_str(const struct range_set *set, char *buf, size_t len);

#endif
