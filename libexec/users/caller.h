/* SPDX-License-Identifier: GPL-2.0-or-later */
/* caller - peer credentials of a heddle-users client, and ownership of network namespaces */
#ifndef USERS_PEER_CRED_H
#define USERS_PEER_CRED_H

#include <sys/types.h>

struct err;

struct caller {
	uid_t uid; /* host UID, even for root in a user namespace */
	char *name;
	gid_t *groups; /* from the user database, not the process */
	int n_groups;
};

/**
 * caller_from_socket() - identify the peer of a connection with SO_PEERCRED
 * @fd: a connected AF_UNIX socket
 * @ret: for caller_clear()
 *
 * Return: 0; -EPERM for root, and for a UID without a passwd entry, such as a subordinate UID.
 */
int caller_from_socket(int fd, struct caller *ret, struct err *e);
void caller_clear(struct caller *c);

/* Whether a struct caller is in @group, a name or GID; for users_acl_user.is_in_group. */
bool caller_is_in_group(const char *group, const void *caller);

/*
 * The DNS label for the user's containers: the user name, or the UID if that is not a valid label.
 */
void caller_get_dns_label(const struct caller *c, char ret[64]);

/**
 * caller_check_owns_netns() - check that @fd is a network namespace that the caller owns
 * @fd: any descriptor; untrusted
 *
 * The creator of a user namespace has all capabilities in it and in its descendants.
 *
 * Return: 0; -EINVAL if it is not a network namespace; -EPERM if it is not the caller's.
 */
int caller_check_owns_netns(const struct caller *c, int fd, struct err *e);

#endif
