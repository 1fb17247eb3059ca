/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * users-acl - parse /etc/heddle/users, the ACL of which users may use which networks
 *
 *	# WHO NETWORK [interfaces=N] [addresses=SUBNET]...
 *	alice        web  interfaces=8  addresses=10.90.0.64/26
 *	@developers  lab
 *
 * WHO is a user, or '@' and a group, by name or ID. The first line that matches the user and the
 * network wins. Only users_acl_load() does I/O.
 */
#ifndef USERS_ACL_H
#define USERS_ACL_H

#include <stddef.h>

#include "lib/base/ip.h"

struct err;

#define USERS_ACL_FILE		     "/etc/heddle/users"
#define USERS_ACL_DEFAULT_INTERFACES 8 /* default for interfaces= */
#define USERS_ACL_MAX_ADDRESSES	     8 /* maximum number of addresses= in a line */

struct users_acl_user {
	const char *name;
	unsigned int uid;
	bool (*is_in_group)(const char *group, const void *data);
	const void *data; /* for is_in_group() */
};

struct users_acl_grant {
	unsigned int max_interfaces; /* quota of interfaces on the network */
	/* requestable; unused entries are unset */
	struct ip_net allowed_addresses[USERS_ACL_MAX_ADDRESSES];
};

/* A parsed line; its strings point into the file's text. */
struct users_acl_line {
	unsigned int line_number;
	const char *user_or_group, *network;
	struct users_acl_grant grant;
};

/**
 * users_acl_parse_next_line() - parse the next entry, skipping blank lines and comments
 * @text: the rest of the file; modified in place
 * @ret: zeroed at first, then as the previous call left it
 *
 * Return: 1; 0 at the end; -EINVAL for an invalid value or an unknown option, perhaps of a later
 * release. @ret->user_or_group and @ret->network are then still set if the line has them.
 */
int users_acl_parse_next_line(char **text, struct users_acl_line *ret, struct err *e);

/**
 * users_acl_find_grant() - look up a user's limits on a network
 * @text: the file's contents
 * @ret: unchanged if no line matches
 *
 * Return: 1; 0 if no line matches; -EINVAL if the matching line is invalid, which denies access.
 */
int users_acl_find_grant(const char *text, const struct users_acl_user *user, const char *network,
			 struct users_acl_grant *ret, struct err *e);

/**
 * users_acl_load() - read the ACL file
 * @ret: owned by the caller; "" if there is no file
 *
 * Return: 0; -EPERM if anyone but root can write to it; -EINVAL if it contains a NUL; or another
 * errno.
 */
int users_acl_load(const char *path, char **ret, struct err *e);

#endif
