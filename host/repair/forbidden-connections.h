/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forbidden-connections - end the open connections that a network's new config forbids
 *
 * Most rules see only a connection's first packet, and a flowtable bypasses all of them.  Without its
 * conntrack entry, a connection's next packet counts as a first one.  A permitted connection does not
 * survive that if its server sends next, so only those are deleted that the former config permitted
 * and the new one forbids.
 */
#ifndef REPAIR_FORBIDDEN_CONNECTIONS_H
#define REPAIR_FORBIDDEN_CONNECTIONS_H

#include <jansson.h>

struct err;
struct network;
struct store;

/**
 * forbidden_connections_cut() - delete their conntrack entries; call it once the rules are in place
 * @net: one of @s, with the new config
 * @former: the conflist that was in effect before
 *
 * Dumps the table only if the firewall's config differs.
 *
 * Return: the number of connections, or a negative errno.
 */
int forbidden_connections_cut(const struct store *s, const struct network *net,
			      const json_t *former, struct err *e);

#endif
