/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * foreign-rules - find the rules that other programs have put into heddle's chains
 *
 * NetBird, for one, inserts an accept for its interface into every filter chain of the hooks forward and
 * input.  heddle leaves such rules alone, because their program would add them again.
 *
 * Every rule that any release has written on the host has a comment, so a rule without one is foreign.
 * So is a rule before an older one, as heddle only appends, and so are the newest rules of a chain that has
 * more than its own comment records (ruleset.h).  The search covers base chains, chains with such a record,
 * and those of allow-lists and ACLs.  That leaves out `admin`, and the chains of one service or NetworkPolicy.
 */
#ifndef FOREIGN_RULES_H
#define FOREIGN_RULES_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

/* The names of ACLs' chains, for fnmatch(); see SHARED_CHAIN_ACLS. */
#define ACL_CHAIN_PATTERN "[" SHARED_CHAIN_ACLS "][0-9a-f][0-9a-f][0-9a-f][0-9a-f]??????????"

struct err;
struct nl;

struct foreign_rule {
	uint8_t family;
	char table[64], chain[64];
	uint64_t handle;
	bool bypasses_heddle_rules; /* a new connection that it matches may miss rules of heddle */
	char iifname[IFNAMSIZ];	    /* the only input interface that it matches; "": not known */
};

struct foreign_rules {
	struct foreign_rule *list;
	size_t count, capacity;
};

/* Appends them to @ret; the caller frees @ret->list, also on failure.  Return: 0 or a negative errno. */
int foreign_rules_find(struct nl *nft, struct foreign_rules *ret, struct err *e);

#endif
