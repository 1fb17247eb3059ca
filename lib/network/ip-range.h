/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ip-range - the part of a subnet from which containers get their addresses
 *
 * A range is a first and a last address.  Docker and `--ip-range` write it as a CIDR block, Podman as
 * its bounds, and a conflist in either way or in both.  Only these functions set the members
 * @range_first, @range_last and @range of struct network_subnet.  No I/O, and no validation.
 */
#ifndef NETWORK_IP_RANGE_H
#define NETWORK_IP_RANGE_H

#include "lib/base/ip.h"

#define IP_RANGE_STRLEN (2 * IP_STRLEN)

struct network_subnet;

/* Remove the range of @s, so that its whole subnet is allocated. */
void ip_range_clear(struct network_subnet *s);

/* Set the range of @s to @block, or remove it if @block is unset. */
void ip_range_set_block(struct network_subnet *s, struct ip_net block);

/*
 * Set the range of @s to @first..@last, or remove it if that is the whole subnet.  Podman stores
 * 10.1.0.8/29 as 10.1.0.9-10.1.0.15, so a block without its first address is shown as that block.
 */
void ip_range_set_bounds(struct network_subnet *s, struct ip_addr first, struct ip_addr last);

/*
 * Limit the range of @s to @first..@last; a bound that is unset or outside the range is ignored.
 * @s->ip_range_cidr stays, because Docker identifies its pool by it.
 */
void ip_range_narrow(struct network_subnet *s, struct ip_addr first, struct ip_addr last);

void ip_range_copy(struct network_subnet *to, const struct network_subnet *from);

bool ip_range_is_set(const struct network_subnet *s);

/* Whether @ip is in the range of @s or, without a range, in its subnet. */
bool ip_range_contains(const struct network_subnet *s, const struct ip_addr *ip);

/* Whether ip_range_format() gives the same for @a and @b. */
bool ip_range_is_same(const struct network_subnet *a, const struct network_subnet *b);

/* Format the range for the user, as a CIDR block or FIRST-LAST.  Return: @buf; NULL without a range. */
const char *ip_range_format(const struct network_subnet *s, char buf[IP_RANGE_STRLEN]);

/* The same for host-local's key ipRange: a block without its first address becomes FIRST-LAST. */
const char *ip_range_format_exact(const struct network_subnet *s, char buf[IP_RANGE_STRLEN]);

#endif
