/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dead-owner - leases of attachments whose container is gone
 *
 * After a runtime crash or a power failure, an attachment loses its namespace without a DEL.  Its
 * leases stay, and so may its nftables elements.
 */
#ifndef DEAD_OWNER_H
#define DEAD_OWNER_H

#include <stddef.h>

struct cni_request;
struct err;
struct ip_addr;
struct lease_owner;
struct lease_store;
struct range_set;

/*
 * Whether the @n addresses @leased_ips, which the attachment of the ADD @rq holds already, were
 * left by an earlier run of its container that is gone.
 *
 * Only plugins that call host-local in-process tag their interfaces, so this is false for all
 * others.  If the upstream plugins made the attachment, its interface has no tag and is recognised
 * by one of the addresses.
 */
bool dead_owner_is_predecessor(const struct cni_request *rq, const struct ip_addr *leased_ips,
			       size_t n);

/*
 * Delete such a predecessor's nftables elements, as far as possible, and release its leases.  @s
 * must be locked.  Return: 0, or the errno of the first lease that could not be released.
 */
int dead_owner_release(const struct cni_request *rq, struct lease_store *s,
		       const struct lease_owner *owner, const struct ip_addr *leased_ips, size_t n,
		       struct err *e);

/* Whether @set has a lease of a container that is gone.  Only for advice: it may miss one. */
bool dead_owner_has_lease_in_set(const char *network, struct lease_store *s,
				 const struct range_set *set);

#endif
