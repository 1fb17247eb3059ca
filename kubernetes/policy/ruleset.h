/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ruleset - the nftables tables that enforce NetworkPolicies
 *
 *	inet heddle_policy
 *	    forward      accepts replies; sends an isolated pod's other packets to its chain
 *	    postrouting  the same for packets that the bridge table has tagged
 *	    output       the same for Service traffic that IPVS forwards
 *	    i1f…, e90…   ingress and egress chains of pods, with their allow rules
 *	    pods-…, …    the sets that those rules refer to (selectors-and-ip-sets.h)
 *	bridge heddle_policy
 *	    forward, from, postrouting
 *
 * The inet table identifies a pod by its addresses. Pods on one bridge also exchange packets with
 * other addresses: link-local, broadcast, multicast and spoofed ones. Only the bridge knows their
 * ports. So the bridge table stores the number of the pod's chain in the packet's priority, and the
 * inet table, which br_netfilter calls next, looks up the chain. The priority is reset when the
 * packet enters a container.
 *
 * docs/internals/kernel.md explains the tables. Chains and sets left by a previous process are adopted, since
 * their names are hashes of their contents. Unneeded ones are deleted in the first transaction.
 */
#ifndef POLICY_RULESET_H
#define POLICY_RULESET_H

#include <stdint.h>

#include "lib/firewall/nft/nft.h"

struct err;
struct nl;
struct policy;

/* Map IDs. Each IPv4 map is followed by its IPv6 counterpart. */
enum policy_map {
	POLICY_MAP_IN,				  /* pod address : ingress chain */
	POLICY_MAP_OUT = POLICY_MAP_IN + 2,	  /* pod address : egress chain */
	POLICY_MAP_SELF = POLICY_MAP_OUT + 2,	  /* isolated pod's address, twice */
	POLICY_MAP_PORT_IP = POLICY_MAP_SELF + 2, /* bridge port . pod address */
	/* Each ingress map is followed by its egress counterpart. */
	POLICY_MAP_NUMBER = POLICY_MAP_PORT_IP + 2, /* bridge port : chain number */
	POLICY_MAP_CHAIN = POLICY_MAP_NUMBER + 2,   /* chain number : chain */
	POLICY_MAP_PORT = POLICY_MAP_CHAIN + 2,	    /* bridge ports of isolated pods */
	POLICY_MAPS,
	POLICY_SETS = (POLICY_MAPS + 1) &
		      ~1, /* first ID of a set (selectors-and-ip-sets.h); even */
};

/* maps.c */
extern const struct nft_table policy_table, bridge_table;
extern const struct nft_set *const policy_maps[POLICY_SETS];
extern const struct nft_set *const inet_maps[], *const bridge_maps[]; /* each ends with NULL */

/**
 * policy_nft_diff_with_kernel() - compare the kernel's tables with the desired state
 * @nl: open NETLINK_NETFILTER socket
 * @p: after policy_finish_initial_sync()
 *
 * Differences are queued in @p for policy_nft_commit(). Missing base chains are created at once.
 *
 * Return: the number of differences, or a negative errno.
 */
int policy_nft_diff_with_kernel(struct policy *p, struct nl *nl, struct err *e);

/*
 * Write the queued differences. Pods switch to their new chains in one transaction, after which
 * those chains and their sets are complete.
 *
 * Return: 0, or a negative errno; then call policy_nft_diff_with_kernel() and retry.
 */
int policy_nft_commit(struct policy *p, struct nl *nl, struct err *e);

/* ---- bridges -------------------------------------------------------------------------------- */

/**
 * policy_find_bridge_ports() - find the bridge ports of pods that the plugin `policy` has not reported
 * @nl: open NETLINK_NETFILTER socket
 *
 * Such pods started before the conflist had that plugin. Their addresses are in the sets of heddle's other
 * plugins, with an owner tag that names the port. Each pod is searched for once.
 *
 * Return: 0 or a negative errno.
 */
int policy_find_bridge_ports(struct policy *p, struct nl *nl, struct err *e);

/**
 * policy_enable_br_netfilter() - enable br_netfilter on the bridges of local pods
 * @nl: open NETLINK_ROUTE socket
 *
 * Without it, traffic between two bridge ports bypasses the host's IP rules. The global sysctls and
 * other bridges are left alone: after a reboot, a pod's stale address may route to the host's
 * gateway.
 *
 * It is enabled before any policy exists, because conntrack must see a connection from its start or
 * it may take a reply for the first packet. Each pod's bridge is looked up once.
 *
 * Return: 0; -EOPNOTSUPP if the module is not loaded; or another errno.
 */
int policy_enable_br_netfilter(struct policy *p, struct nl *nl, struct err *e);

/* Make the two functions above check every pod again: a bridge may have been recreated. */
void policy_invalidate_bridge_cache(struct policy *p);

#endif
