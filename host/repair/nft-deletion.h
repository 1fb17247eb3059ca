/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft-deletion - tell the cleanup of an unused chain or set of the tables `heddle` from damage
 *
 * heddle deletes many shared chains together with their last user.  The ruleset shows whether a user is
 * left, so it does not matter which program has made the deletion.  If the users' own elements or chains
 * were deleted too, the kernel reports each of those.
 */
#ifndef REPAIR_NFT_DELETION_H
#define REPAIR_NFT_DELETION_H

struct nl;

/*
 * Whether no attachment needs a repair after the chain or set @name, or a rule of that chain, was
 * deleted.  False for an unknown name, and if the ruleset cannot be read.
 * @is_inet_chain: it is a chain of table inet heddle; sets and the chains of table bridge heddle reuse their names
 */
bool nft_deletion_is_harmless(struct nl *nft, const char *name, bool is_inet_chain);

#endif
