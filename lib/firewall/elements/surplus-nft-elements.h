/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * surplus-nft-elements - an attachment's elements that its config no longer wants
 *
 * The keys that an attachment can have under any config follow from its CNI result, and DEL lists
 * them already.  Looking those up costs the same on a host of any size, which a dump would not.
 */
#ifndef SURPLUS_NFT_ELEMENTS_H
#define SURPLUS_NFT_ELEMENTS_H

#include "lib/firewall/elements/owned-nft-elements.h"

/* Removes from @possible each key that @wanted has in the same set.  Sorts @wanted. */
void surplus_elements_subtract(struct owned_elements *possible, struct owned_elements *wanted);

/**
 * surplus_elements_check() - verify that none of a list's elements exists
 * @filter: elements that it does not match are another owner's, and no difference
 *
 * Return: 0; -ESTALE with CNI_E_CHECK and a line of details for each; or another errno.
 */
int surplus_elements_check(struct nl *nl, struct owned_elements *unwanted,
			   struct element_filter filter, struct err *e);

/* Deletes them, and sends no transaction if there are none.  Return: 0 or a negative errno. */
int surplus_elements_remove(struct nl *nl, struct owned_elements *unwanted,
			    struct element_filter filter, struct err *e);

#endif
