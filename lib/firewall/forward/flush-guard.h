/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * flush-guard - keep an isolated or internal bridge closed from `nft flush ruleset` until its rules are back
 *
 * The bridge has a tc filter (tc-mark-filter.h), which drops what it passes to the host without a mark.
 * Two elements of table bridge heddle set the mark.  Their transaction is bound to a generation that has the
 * bridge's isolation, both elements and chains, so after a flush between the two the bridge stays closed:
 *
 *	reopened_groups		the link group of the network's containers
 *	reopened_macs		the bridge's MAC, for all other ports, which come and go without a call of heddle
 *
 * nftables can match a frame's bridge only with a module that many kernels lack.  No element matches the
 * other ports' broadcasts, so the filter is the lenient one.  An enforced allow-list has the strict one in
 * its place, and sets the mark itself (allow-bridge.h).
 *
 * Isolation does not separate a container from its host, so the filter passes what is sent to the bridge's
 * own addresses, unless the network is internal, has an ACL, or is an overlay.
 *
 * An overlay's bridge reopens only once netd has restored its rules too.  Without them, an encrypted one's
 * replies to the routing mesh's clients would follow the default route in clear text.
 *
 * The bridge's link group survives a flush too.  By it, the chain `forward` keeps the networks that have been
 * reopened out of those that have not, so they can be repaired in any order.
 */
#ifndef FLUSH_GUARD_H
#define FLUSH_GUARD_H

struct element_filter;
struct err;
struct forward_policy;
struct link;
struct nft_set;
struct nl;
struct owned_elements;

#define FLUSH_GUARD_GROUP 6841452

/**
 * flush_guard_apply() - guard and reopen an attachment's bridge, or remove a guard that it no longer needs
 * @policy: its elements are in the kernel
 * @seen: the bridge as this ADD found it, which saves reading it and its filter; or NULL
 *
 * A bridge gets no filter if heddle did not create it, if another filter would run first, or if the kernel
 * refuses.  It would cut off a foreign bridge's other machines, and does not cover a gateway in a VLAN.
 *
 * Return: 0 or a negative errno.
 */
int flush_guard_apply(struct nl *nft, const struct forward_policy *policy, const struct link *seen,
		      struct err *e);

/*
 * Replace the strict filter of an allow-list that is about to go, if @policy isolates the bridge.  No packet is
 * lost, and a flush finds one of the two filters.  Return: 0 or a negative errno.
 */
int flush_guard_take_over(struct nl *nft, const struct forward_policy *policy, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if flush_guard_apply() would change something; or another errno. */
int flush_guard_check(struct nl *nft, const struct forward_policy *policy, struct err *e);

/*
 * Reopen the guarded @bridge of an overlay, if the elements of @isolation exist.  It loads no eBPF.
 * Return: 0 or a negative errno.
 */
int flush_guard_reopen(struct nl *nft, const char *network, const char *bridge,
		       const struct owned_elements *isolation, struct err *e);

/* Remove the guard of @bridge, which may be gone, and @network's elements.  Return: 0 or a negative errno. */
int flush_guard_remove(const char *network, const char *bridge, struct err *e);

/* Remove the elements of the deleted @bridge, whose network is unknown.  Return: 0 or a negative errno. */
int flush_guard_forget(struct nl *nft, const struct link *bridge, struct err *e);

/* Return: a set by which @bridge is isolated, or may be after an error; NULL if there is none. */
const struct nft_set *flush_guard_find_isolation(struct nl *nft, const char *bridge);

/*
 * Whether a container relies on the isolation of the guarded @bridge.  After a flush it has no elements until its
 * own repair, so this reads the ports.  @leaving: matches the aliases of those that do not count.
 * Return: 1, 0 or a negative errno.
 */
int flush_guard_has_container(const char *bridge, const struct element_filter *leaving,
			      struct err *e);

/* Whether @bridge has not been reopened since a flush.  False after an error. */
bool flush_guard_is_closed(const char *bridge);

/*
 * Remove the guard of a bridge without containers: no plugin would reopen it for other ports.  It stays
 * while an ADD runs.  @leaving: the port of a container that does not count, or "".  Return: 0 or an errno.
 */
int flush_guard_release_idle(const char *network, const char *bridge, const char *leaving,
			     struct err *e);

#endif
