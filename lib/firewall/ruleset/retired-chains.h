/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * retired-chains - the chains of an older layout that today's layout no longer has
 *
 * A saved ruleset brings them back at each boot, whichever release runs then.  The rebuild of `inet heddle`
 * or `bridge heddle` deletes them.  A chain without a layout in its comment, such as `admin`, is never retired.
 */
#ifndef RETIRED_CHAINS_H
#define RETIRED_CHAINS_H

#include <stddef.h>

/* The comment of each chain of a struct ruleset begins with this, and the number of its layout. */
#define LAYOUT_COMMENT_PREFIX "heddle layout "

#define RETIRED_CHAINS_MAX	16
#define RETIRED_CHAIN_NAME_SIZE 32

struct err;
struct nft_chain;
struct nl;
struct ruleset;

struct retired_chains {
	char names[RETIRED_CHAINS_MAX][RETIRED_CHAIN_NAME_SIZE];
	size_t count;
};

/* Whether today's layout has @chain.  True for any chain of another table than those two. */
bool retired_chains_is_in_layout(const struct nft_chain *chain);

/**
 * retired_chains_find() - the retired chains that can be deleted together with the chains of @rs
 * @nl: open NETLINK_NETFILTER socket
 * @ret: valid only while the ruleset's generation stays the same
 *
 * A chain to which another ruleset still jumps is left out, and stays in force until that one is rebuilt.
 *
 * Return: 0 or a negative errno.
 */
int retired_chains_find(struct nl *nl, const struct ruleset *rs, struct retired_chains *ret,
			struct err *e);

#endif
