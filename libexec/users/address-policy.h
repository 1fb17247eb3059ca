/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-policy - which IP addresses a rootless container may request, and reuse of its recent ones */
#ifndef USERS_ADDRESS_POLICY_H
#define USERS_ADDRESS_POLICY_H

#include <sys/types.h>

struct cache_entry;
struct cni_result;
struct host_conf;
struct endpoint_spec;
struct err;
struct ip_addr;
struct network;
struct users_acl_grant;

struct address_rules {
	uid_t uid;
	const char *container_id; /* its ID in cache_entry */
	const struct network *net;
	const struct users_acl_grant *acl_grant;
};

/**
 * address_authorize_for_user() - check that the user may request an address
 *
 * The address must be listed in the user's ACL line, or have belonged to the container recently. If
 * it is outside the network's IP range, the line must list a subnet that is wholly outside that
 * range. It must be neither the gateway nor an auxiliary address.
 *
 * Return: 0; -EPERM.
 */
int address_authorize_for_user(const struct address_rules *rules, const struct ip_addr *ip,
			       struct err *e);

/* Parse an attachment's cached CNI result. @ret: empty on error; for cni_result_clear(). */
void parse_cached_result(const struct cache_entry *entry, struct cni_result *ret);

/*
 * Check that no other attachment has the requested addresses. IPAM checks its leases, but a lease
 * may be lost while the attachment remains.
 *
 * Return: 0; -EEXIST with the container's ID; or another errno.
 */
int address_check_unused(const struct host_conf *host_conf, const char *container,
			 const struct endpoint_spec *spec, struct err *e);

/*
 * Set in @spec the free addresses that the user's containers had recently, except those that another
 * container may have as its fixed address. Return: true if any.
 */
bool address_reuse_recent(const struct host_conf *host_conf, const struct address_rules *rules,
			  struct endpoint_spec *spec);

/* Record the addresses of @entry for reuse; call it before the detach. Return: 0 or an errno. */
int address_record_recent(uid_t uid, const struct cache_entry *entry, struct err *e);

#endif
