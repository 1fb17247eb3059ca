/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * name-addresses - keep the addresses of a network's listed names across flushes and updates
 *
 * Connections renew addresses in the kernel's sets, where a flush would lose that.  So the sets are
 * saved to the address record (lib/names/address-record.h), and refilled from it.
 */
#ifndef REPAIR_NAME_ADDRESSES_H
#define REPAIR_NAME_ADDRESSES_H

#include <jansson.h>

struct err;
struct network;

#define NAME_ADDRESSES_SYNC_MS                                                                     \
	(5 * 60 * 1000) /* how often the watcher calls name_addresses_sync() */

/* Whether the conflist @conf, which may be NULL, has an egress list with names. */
bool name_addresses_are_listed(const json_t *conf);

/* Save the sets of @conf's names, before a change deletes them.  Return: 0 or a negative errno. */
int name_addresses_save(const char *network, const json_t *conf, struct err *e);

/*
 * Save @net's sets, renew each recorded address with an open or recently audited connection that its
 * name allows, and refill the sets.  Does nothing without names.  Return: 0 or a negative errno.
 */
int name_addresses_sync(const struct network *net, struct err *e);

#endif
