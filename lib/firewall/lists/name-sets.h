/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * name-sets - copy addresses between the sets of a list's names and the network's address record
 *
 * An address keeps the time that it had left, so copying never makes it last longer.
 */
#ifndef ALLOW_NAME_SETS_H
#define ALLOW_NAME_SETS_H

#include "lib/firewall/lists/allow-rules.h"

struct address_record;
struct err;
struct nl;

/* Append the unexpired addresses that @record has for @set, which is of a name and is empty. */
void name_set_put_recorded(struct nft_batch *b, const struct allow_set *set,
			   const struct address_record *record);

/*
 * Add the elements of @list's sets to the record.  @fd: from address_record_open().
 * Return: 0, also if sets are missing; or a negative errno.
 */
int name_sets_save(struct nl *nft, const char *network, const struct allow_list *list, int fd,
		   struct err *e);

/*
 * Give @list's sets the unexpired addresses of @record that they lack, as far as they have room, and
 * renew those that @record has for longer.  Return: 0, also if sets are missing; or a negative errno.
 */
int name_sets_refill(struct nl *nft, const char *network, const struct allow_list *list,
		     const struct address_record *record, struct err *e);

#endif
