/* SPDX-License-Identifier: GPL-2.0-or-later */
/* authorize - authorize a user for the host's networks, by the ACL in /etc/heddle/users */
#ifndef USERS_AUTHORIZE_H
#define USERS_AUTHORIZE_H

struct caller;
struct err;
struct network;
struct users_acl_grant;
struct store;

/**
 * authorize_user_for_network() - look up a network and check that the user may use it
 * @grant: the user's limits on that network
 * @ret: borrowed from @store
 *
 * Return: 0; -EPERM with the ACL line to add, also if the network does not exist; or as
 * users_acl_load() and users_acl_find_grant().
 */
int authorize_user_for_network(const struct caller *c, const struct store *store, const char *name,
			       struct users_acl_grant *grant, struct network **ret, struct err *e);

/* Check that the user may use at least one network. Return: 0, or -EPERM with the line to add. */
int authorize_user_for_any_network(const struct caller *c, const struct store *store,
				   struct err *e);

#endif
