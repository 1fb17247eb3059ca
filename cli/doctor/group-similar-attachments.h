/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * group-similar-attachments - find attachments that are in the same state, so that CHECK runs for one of them
 *
 * CHECK starts a plugin, and costs some milliseconds.  A signature costs a few netlink requests.  It
 * sums up an attachment's config, both ends of its veth pair, its addresses, routes, nftables elements,
 * leases and names, without the values that are the container's own.  An attachment that has lost one
 * of these has another signature than its sound neighbours, and is checked itself.
 */
#ifndef DOCTOR_GROUP_SIMILAR_ATTACHMENTS_H
#define DOCTOR_GROUP_SIMILAR_ATTACHMENTS_H

struct applied_config;
struct dns_zone;
struct network;
struct nl;
struct inventory_endpoint;

/**
 * group_compute_signature() - the signature of an attachment that is alive and has a cached result
 * @host_nl:	rtnetlink socket of the host
 * @applied:	the record of @net
 * @names:	the names of @net; empty if it has none
 *
 * Return: a string, owned by the caller; NULL if the attachment has settings that a signature does not
 * cover, or cannot be read.
 */
char *group_compute_signature(struct nl *host_nl, const struct network *net,
			      const struct applied_config *applied, const struct dns_zone *names,
			      const struct inventory_endpoint *ep);

#endif
