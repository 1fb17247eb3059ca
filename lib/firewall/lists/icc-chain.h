/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * icc-chain - the chain of an isolated bridge on which one container, a proxy, is exempt ("iccExcept")
 *
 * Table bridge heddle drops the frames between two isolated ports, and the proxy's port is not one of them.
 * With br_netfilter, the set `isolated` of table inet heddle would still drop the proxy's packets, so such a
 * bridge is not in that set.  The base chain icc_BRIDGE does the set's other job: it drops what the host
 * routes from the bridge back into it.  No rule grants anything by a container's address or MAC.
 *
 * The chain stays without containers, so that no DEL can take it from a concurrent ADD.  It is removed with
 * the option or the bridge.
 */
#ifndef ICC_CHAIN_H
#define ICC_CHAIN_H

struct err;
struct nl;

/* The next two functions require that ifname_is_plain() holds for @bridge. */

/* Create or restore the chain.  @nft: a NETLINK_NETFILTER socket.  Return: 0 or a negative errno. */
int icc_chain_add(struct nl *nft, const char *bridge, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if the chain is missing or lacks rules; or another errno. */
int icc_chain_check(struct nl *nft, const char *bridge, struct err *e);

/* Whether @bridge has the chain, and so is isolated.  Return: 1, 0 or a negative errno. */
int icc_chain_exists(struct nl *nft, const char *bridge);

/* Delete the chain if it exists.  Return: 0 or a negative errno. */
int icc_chain_remove(const char *bridge, struct err *e);

#endif
