/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * device - the host access device: the host's own macvlan on the parent of a macvlan network
 *
 *	container ── macvlan ──┬── parent ── LAN
 *	     host ── hv-ID ────┘
 *
 * The kernel passes nothing between a macvlan and its parent, but does between two macvlans in
 * bridge mode.  The device has no route to the subnet, only one for each container's address
 * (routes.h), so the host's other traffic stays on the parent.  filter.h keeps the LAN out.
 *
 * A network's first ADD creates the device, and it stays when the last container leaves.  It is
 * named like an overlay's VXLAN device, which network managers are already told to leave alone.
 * If another machine or a container has one of its addresses, it is withdrawn: deleted, with a record
 * of the reason (withdrawal.h).
 */
#ifndef HOST_ACCESS_DEVICE_H
#define HOST_ACCESS_DEVICE_H

#include <net/if.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct jnode;
struct link;
struct nl;

#define HOST_ACCESS_KEY		"hostAccess" /* of the macvlan plugin */
#define HOST_ACCESS_FORWARD_KEY "hostAccessForward"

struct host_access {
	const char *network;
	struct ip_addr addrs[2];       /* IPv4, IPv6; unset: none */
	uint32_t mtu;		       /* 0: the parent's */
	const char *lease_dir;	       /* host-local's dataDir; NULL: leases are not compared */
	bool allows_forwarded_traffic; /* for published ports and bridge containers (filter.h) */
};

static inline bool host_access_is_enabled(const struct host_access *a)
{
	return ip_is_set(&a->addrs[0]) || ip_is_set(&a->addrs[1]);
}

/* JN_CALL parser for HOST_ACCESS_KEY, into a struct host_access. */
int host_access_parse_key(const struct jnode *node, void *access, struct err *e);

void host_access_format_ifname(const char *network, char ret[IFNAMSIZ]);

/* Whether @link is the host access device of any network. */
bool is_host_access_device(const struct link *link);

/* Whether @ip is leased in @network.  That also covers a container that does not answer ARP yet. */
bool host_access_is_leased(const char *lease_dir, const char *network, const struct ip_addr *ip);

/* Look up the device of @network.  Return: 1, 0 if there is none, or an errno. */
int host_access_find_device(struct nl *nl, const char *network, struct link *ret, struct err *e);

/**
 * host_access_validate() - check that the device could be created, and leave the host as it was
 * @parent: index 0 if it does not exist yet; then only the host's own addresses are compared
 *
 * Addresses that the network's device has already are not probed, nor is any without privileges.
 * Callers exclude each other, as store_lock() does.
 *
 * Return: 0; -EADDRINUSE naming the holder; -ENOTSUP for an unsuitable parent; or another errno.
 */
int host_access_validate(struct nl *nl, const struct host_access *a, const struct link *parent,
			 struct err *e);

/**
 * host_access_ensure() - create or repair the device, with its addresses and filter
 * @parent: used if the device must be created
 * @ret: the device
 * @e: must not be NULL
 *
 * A device with other addresses is replaced, and loses its routes.
 *
 * Return: 0, or an errno as host_access_validate().  After -EADDRINUSE the device is withdrawn.
 */
int host_access_ensure(struct nl *nl, const struct host_access *a, const struct link *parent,
		       struct link *ret, struct err *e);

/*
 * Compare the kernel with @a.  @ret: the device, with index 0 if it is missing.
 * Return: 0; -ESTALE with CNI_E_CHECK; or another errno.
 */
int host_access_check(struct nl *nl, const struct host_access *a, struct link *ret, struct err *e);

/*
 * Whether a device exists although @a is disabled, or has an address that @a lacks.
 * Return: 1, 0 or an errno.
 */
int host_access_is_outdated(struct nl *nl, const struct host_access *a, struct err *e);

/*
 * Restore the filter of an existing device, and with it the sysctls, which no plugin does while the
 * network has no container.
 * Return: 1 if it was missing or differed; 0, also without a device; or an errno.
 */
int host_access_repair_filter(const struct host_access *a, bool dry_run, struct err *e);

/*
 * Withdraw an existing device if one of its addresses is leased, or another machine answers for it.
 * Return: -EADDRINUSE naming the holder if it is, or would be without @dry_run; 0; or another errno.
 * @e must not be NULL.
 */
int host_access_withdraw_if_taken(const struct host_access *a, bool dry_run, struct err *e);

/* Delete the device of @network with its routes and filter.  Return: 0, also without one; or an errno. */
int host_access_remove(const char *network, struct err *e);

/* The same by the device's name. */
int host_access_remove_device(const char *ifname, struct err *e);

/* The same for all networks, also those whose config is gone. */
int host_access_remove_all(struct err *e);

#endif
