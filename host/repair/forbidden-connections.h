/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forbidden-connections - end the open connections that a network's config forbids
 *
 * Most rules see only a connection's first packet, and a flowtable bypasses all of them.  Without its
 * conntrack entry, a connection's next packet counts as a first one.  A permitted connection does not
 * survive that if its server sends next, so only the forbidden ones are deleted.  What an earlier
 * config allowed plays no part.
 */
#ifndef REPAIR_FORBIDDEN_CONNECTIONS_H
#define REPAIR_FORBIDDEN_CONNECTIONS_H

#include <jansson.h>

struct err;
struct network;
struct store;

/* Whether the conflists @a and @b differ in a key of "firewall" that can forbid a connection. */
bool forbidden_connections_may_differ(const json_t *a, const json_t *b);

/**
 * forbidden_connections_cut() - delete their conntrack entries, with one dump of the table
 * @nets: @n networks of @s; their rules are in place, and the sets of their names are refilled
 *
 * An error in reading one network's lists does not keep the others' connections open.
 *
 * Return: the number of connections, without those that had already closed; or a negative errno.
 */
int forbidden_connections_cut(const struct store *s, const struct network *const *nets, size_t n,
			      struct err *e);

#endif
