/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rootless-macvlan-relay - the pinned macvlan: it stays on the host, and is relayed to the container over a veth
 *
 *	container        host
 *	  eth0 ─── veth pair ─── nftables ─── macvlan ─── master ─── the master's network
 *
 * A rootless user has full privileges in the container, and could give a macvlan there any address
 * of the LAN.  Both ends have the same MAC address, so the LAN sees one host.
 */
#ifndef ROOTLESS_MACVLAN_RELAY_H
#define ROOTLESS_MACVLAN_RELAY_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct nl;
struct cni_request;
struct cni_result;
struct err;
struct plugin_call;
struct link_macvlan;

/**
 * macvlan_relay_create() - create the macvlan and the veth pair
 * @call: its master is the macvlan's parent, and is replaced by the macvlan for conflict probes
 * @wanted: the macvlan's settings, except name and namespace
 *
 * No traffic passes before macvlan_relay_enable_forwarding().  Return: 0 or a negative errno; macvlan_relay_delete() undoes it.
 */
int macvlan_relay_create(struct plugin_call *call, const struct link_macvlan *wanted,
			 struct err *e);

/* Start forwarding the frames with @mac and the addresses in @res.  Return: 0 or an errno. */
int macvlan_relay_enable_forwarding(const struct cni_request *rq, const uint8_t *mac,
				    const struct cni_result *res, struct err *e);

/*
 * Delete the relay's chains, veth pair and macvlan; for GC, the macvlans and chains of stale
 * attachments.  Return: 0, also if there is none; or a negative errno.
 */
int macvlan_relay_delete(const struct cni_request *rq, struct err *e);
int macvlan_relay_gc(const struct cni_request *rq, struct err *e);

/*
 * CHECK the macvlan's flags, @mode and @mac, and the number of rules in the chains.
 * Return: 0; -ESTALE with the differences; another errno.
 */
int macvlan_relay_check(const struct cni_request *rq, const uint8_t *mac, uint32_t mode,
			struct err *e);

/* ---- nftables forwarding --------------------------------------------------- */

#define RELAY_ADDRESSES 16

struct relay_end {
	const char *name;
	int ifindex;
};

struct relay {
	struct relay_end veth;	  /* the host's end of the veth pair */
	struct relay_end macvlan; /* the macvlan, with the container's MAC address */
	const uint8_t *mac;	  /* six bytes */
	const struct ip_addr *addrs;
	size_t n_addrs; /* at most RELAY_ADDRESSES; 0: forward nothing, the host uses @macvlan */
};

/**
 * macvlan_relay_install_chains() - create or replace the chains of both interfaces
 * @nft: open NETLINK_NETFILTER socket
 *
 * Return: 0; -EOPNOTSUPP for a kernel without "fwd"; -E2BIG; or another errno.
 */
int macvlan_relay_install_chains(struct nl *nft, const struct relay *relay, struct err *e);

#endif
