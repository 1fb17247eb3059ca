/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ifname-ruleset - a small nftables table whose rules apply to the interfaces named in its first set */
#ifndef IFNAME_RULESET_H
#define IFNAME_RULESET_H

#include "lib/firewall/ruleset/ruleset.h"

struct err;
struct nl;

/* A set of interface names. */
#define IFNAME_SET(table_, comment_)                                                               \
	{                                                                                          \
		.table = &(table_),                                                                \
		.name = "ways",                                                                    \
		.comment = (comment_),                                                             \
		.key = { NFT_TYPE_IFNAME },                                                        \
	}

/*
 * Read which chains exist into @exists.  Return: 1 if all exist and have rules, 0, or a negative
 * errno.
 */
int ifname_ruleset_is_complete(struct nl *nft, const struct ruleset *rs,
			       bool exists[RULESET_CHAINS], struct err *e);

/*
 * Add an interface to the ruleset's first set, and recreate missing or flushed chains.  Return: 0 or
 * a negative errno.
 */
int ifname_ruleset_add(struct nl *nft, const struct ruleset *rs, const char *ifname, struct err *e);

#endif
