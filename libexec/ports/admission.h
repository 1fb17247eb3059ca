/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * admission - decide where a new flow goes, and keep the answer for the port's next clients
 *
 * The decision takes up to 18 netlink round trips, and depends on the client only by the interfaces that lead to it.
 * So a new flow costs one route lookup while the answer is kept: until nftables' next transaction, and for a second
 * at most, since interfaces, addresses and the timeouts of elements change without one.  Refusals are not kept.
 */
#ifndef ADMISSION_H
#define ADMISSION_H

#include <stddef.h>
#include <stdint.h>

#include "lib/firewall/ports/port-relay-policy.h"
#include "libexec/ports/client-address.h"

struct nl;
struct rules;

/* All that an answer depends on.  It is compared by bytes, and has no padding. */
struct admission_key {
	uint8_t dst[16];
	int32_t ingress_ifindex;
	int32_t client_link; /* as route_find_connected_link() returns it */
	uint16_t published_port;
	uint8_t proto, family;
	bool is_from_outside_host, is_link_local, is_redirected, container_refused_ipv6;
};

struct admission {
	struct admission_key key;
	uint64_t generation;   /* of struct admissions */
	int64_t expires_at_ms; /* clock_ms() */
	struct relay_target target;
	struct hidden_clients hidden;
};

/* Zero-initialized, it is empty.  An answer replaces the one whose key has the same hash. */
struct admissions {
	uint64_t generation;
	struct admission slots[256];
};

/* Call it when the ruleset or @rules->is_filtered has changed. */
static inline void admissions_forget(struct admissions *admissions)
{
	admissions->generation++;
}

/*
 * Find the container for the client @c.  The caller has just read nftables' notifications.
 * @is_hidden: the container's replies to the client's address would not arrive, or the port shows no clients.
 * Return: as relay_find_container_target().
 */
int admissions_decide(struct admissions *admissions, const struct rules *rules, struct nl *route_nl,
		      const struct relay_client *c, struct relay_target *target, bool *is_hidden);

#endif
