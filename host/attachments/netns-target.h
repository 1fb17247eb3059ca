/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netns-target - find the network namespace that the user names
 *
 *	web			`ip netns` name: /run/netns/web
 *	1234			the process with that PID
 *	/run/netns/web		any path to a namespace
 *
 * If `ip netns` has a name for the namespace, that is always the container's
 * name and ID.  Other namespaces have no name.
 */
#ifndef ATTACHMENTS_NETNS_TARGET_H
#define ATTACHMENTS_NETNS_TARGET_H

struct err;
struct target;

struct target {
	char *path; /* its `ip netns` path if it has one, else as given */
	char *name; /* NULL: it has none */
	int fd;	    /* the namespace, open */
};

#define TARGET_NONE ((struct target){ .fd = -1 })

/* Whether @text is a PID.  A longer string of digits may be a prefix of a container ID. */
bool netns_target_is_pid(const char *text);

/**
 * netns_target_open() - find a namespace
 * @text:	as above
 * @ret:	owned by the caller, netns_target_close()
 *
 * Return: 0; -ENOENT if there is none; -EINVAL if the path is no network namespace,
 * or it is the one that this process is in itself.
 */
int netns_target_open(const char *text, struct target *ret, struct err *e);
void netns_target_close(struct target *t);

/* Creates an anonymous network namespace.  Return: the descriptor that holds it, or an errno. */
int netns_create_anonymous(struct err *e);

#endif
