/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table - the nftables tables of NetworkPolicies
 *
 *	inet heddle_policy
 *		forward		answers; then each packet of an isolated pod goes to the pod's chain
 *		postrouting	the same for packets that the other table has marked
 *		output		the same for packets to a Service that IPVS sends on
 *		i1f…, e90…	what a pod may accept, and what it may ask for: one line a rule
 *		pods-…, …	the sets that these lines name (set.h)
 *	bridge heddle_policy
 *		forward, from, postrouting
 *
 * The first one knows a pod by its addresses.  Between two pods on a bridge there are packets of
 * other addresses, too: link-local ones, broadcasts, multicast, and forged ones.  A bridge knows
 * the port to which it gives each of them.  So the second table gives such packets the number of
 *the pod's chain as their priority, and the first one, to which the bridge passes them next, looks
 *the chain up.  A packet loses its priority as it enters a container.
 *
 * docs/kernel.md explains the tables.  What an earlier process left is adopted: names are hashes of
 * what they stand for.  The rest of it is removed together with the first change.
 */
#ifndef POLICY_TABLE_H
#define POLICY_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/firewall/nft.h"

struct err;
struct nl;
struct policy;

#define POLICY_TABLE "heddle_policy"

/* Of IPv4, each followed by its twin for IPv6. */
enum policy_map {
	POLICY_MAP_IN,				/* address of a pod : its chain */
	POLICY_MAP_OUT = POLICY_MAP_IN + 2,	/* the same for outgoing connections */
	POLICY_MAP_SELF = POLICY_MAP_OUT + 2,	/* an isolated pod's address . the same */
	POLICY_MAP_PLACE = POLICY_MAP_SELF + 2, /* bridge port of a pod . its address */
	/* Each of incoming connections, followed by its twin for outgoing ones. */
	POLICY_MAP_NUMBER = POLICY_MAP_PLACE + 2, /* bridge port of a pod : number of its chain */
	POLICY_MAP_CHAIN = POLICY_MAP_NUMBER + 2, /* number : chain */
	POLICY_MAP_PORT = POLICY_MAP_CHAIN + 2,	  /* bridge port of a pod with policies */
	POLICY_MAPS,
	POLICY_SETS = (POLICY_MAPS + 1) & ~1, /* even: from here on elements are of sets (set.h) */
};

extern const struct nft_table policy_table;
extern const struct nft_set *const policy_maps[POLICY_SETS];

/**
 * policy_kernel_compare() - see what the kernel has
 * @nl:		open NETLINK_NETFILTER socket
 * @p:		complete
 *
 * Differences are in @p's work list then; the missing base chain is made at once.
 *
 * Return: how many things were not as wanted, or a negative errno.
 */
int policy_kernel_compare(struct policy *p, struct nl *nl, struct err *e);

/*
 * Write the differences.  A change of a policy, with its new chain, sets and elements, is one
 * transaction.  Return: 0, or a negative errno: compare, and try again.
 */
int policy_kernel_send(struct policy *p, struct nl *nl, struct err *e);

/* ---- bridges -------------------------------------------------------------------------------- */

/**
 * policy_find_ports() - bridge ports of pods of which the plugin `policy` has not told
 * @nl:		open NETLINK_NETFILTER socket
 *
 * An earlier release has started them.  Their addresses are in the tables of heddle's other
 * plugins, with the mark of the attachment, and that names the port.  Each is sought once.
 *
 * Return: 0 or a negative errno.
 */
int policy_find_ports(struct policy *p, struct nl *nl, struct err *e);

/**
 * policy_tell_bridges() - let policies hold between pods on one bridge
 * @nl:		open NETLINK_ROUTE socket
 *
 * A bridge forwards between its ports without the host's IP rules, unless it is told to pass
 * packets to them, for which the kernel needs the module br_netfilter.  The sysctls for all bridges
 * stay as they are, and so do other bridges: a pod's address of before a reboot may lead to the
 * host's gateway by now.
 *
 * The bridge is told before the first policy: connections have to be tracked from their beginning,
 * or an answer may be taken for the first packet.  That of each pod is asked for once.
 *
 * Return: 0; -EOPNOTSUPP: the module is missing; or another errno.
 */
int policy_tell_bridges(struct policy *p, struct nl *nl, struct err *e);

/* Do both again for each pod: a bridge may have been made anew. */
void policy_forget_bridges(struct policy *p);

#endif
