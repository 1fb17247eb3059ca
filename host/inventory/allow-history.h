/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-history - the connections and lookups that a network's present lists are judged by
 *
 * They are those of its log (lib/firewall/lists/allow-log.h) since the lists or the audit began,
 * without the probes of `heddle why`.  For times that the log does not cover, they come from the
 * kernel's sets of refusals and from the lookup log.  A set knows only addresses, so its refusal is
 * attributed to the container that has the address now.
 */
#ifndef INVENTORY_ALLOW_HISTORY_H
#define INVENTORY_ALLOW_HISTORY_H

#include "lib/base/strlist.h"
#include "lib/firewall/lists/allow-log.h"

struct attachment_inventory;
struct err;
struct network;
struct nl;

struct allow_history {
	struct allow_log_entries events; /* by address, peer, protocol, port, container and name */
	struct strlist gap_descriptions; /* what is missing from @events, as phrases */
};

/**
 * allow_history_read() - read the history of a network that has a list
 * @inventory: names the containers that the log does not; NULL: they get their address as a name
 * @ret: zeroed; the caller clears it in any case
 *
 * Return: 0; or a negative errno, such as -EPERM for a user other than root.
 */
int allow_history_read(struct nl *nft, const struct network *net,
		       const struct attachment_inventory *inventory, struct allow_history *ret,
		       struct err *e);
void allow_history_clear(struct allow_history *h);

#endif
