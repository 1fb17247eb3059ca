/* SPDX-License-Identifier: GPL-2.0-or-later */
/* leftovers - remove a network's interfaces, rules and files from this host, without plugins or netd */
#ifndef NETWORKS_LEFTOVERS_H
#define NETWORKS_LEFTOVERS_H

#include "host/networks/store.h"

/* Delete the record of @network's lookups, and mark its log as that of a network without a list. */
void leftovers_remove_lookups(const char *network);

/* Remove @data_dir/@network unless it has leases or foreign files.  Return: 0 or a negative errno. */
int leftovers_remove_lease_dir(const char *data_dir, const char *network, struct err *e);

/* Remove the interfaces with their rules, and then the lease directory.  Return: as above. */
int leftovers_remove(const struct store *s, const struct network *net, struct err *e);

/*
 * All of these, under the lock of a network that is not in @s; call it under store_lock().  A bridge
 * stays if heddle did not create it on this host, or if a config names it.
 *
 * Return: 1; without a change, 0 if it has an attachment or a file of @s is unreadable, or -EBUSY if
 * its bridge has ports or a container is being attached; another negative errno.
 */
int leftovers_release(const struct store *s, const struct network *net, struct err *e);

#endif
