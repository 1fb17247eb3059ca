/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * name-lookup - look a name up as a container or this host would
 *
 * A child process enters the container's network namespace, with copies of the container's resolver
 * files in a private /etc. libc therefore behaves as it does in the container: hosts file, search
 * list, ndots and both address families.
 *
 * Source: resolv.conf(5), nsswitch.conf(5), hosts(5).
 */
#ifndef WHY_NAME_LOOKUP_H
#define WHY_NAME_LOOKUP_H

#include "host/why/confined-file-read.h"
#include "host/why/why.h"

struct resolver_result {
	struct ip_addr ips[WHY_MAX_ADDRESSES]; /* in the order in which a program tries them */
	size_t n_ips;
	struct ip_addr servers[CONFINED_SERVERS];
	size_t n_servers;
	struct ip_addr hosts_file_ip; /* from the hosts file; unset: not listed */
};

/*
 * Looks a name up.  @client: a container; NULL: this host.
 *
 * Return: 0, also if there is no such name; -ETIMEDOUT if the files do not answer; another errno.
 */
int lookup_resolve_name(const struct why_end_point *client, const char *name,
			struct resolver_result *ret, struct err *e);

/* Whether @client, as above, finds no address for @name. */
bool lookup_finds_nothing(const struct why_end_point *client, const char *name);

#endif
