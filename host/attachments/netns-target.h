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

#include <stdbool.h>

struct err;
struct target;

struct target {
	char *path; /* its `ip netns` path if it has one, else as given */
	char *name; /* NULL: it has none */
	char *id;   /* the engine's container ID; NULL: the same as @name */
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

/* engine-target - find the network namespace of an engine's container by name or ID */

/**
 * netns_target_open_container() - as netns_target_open(), and the name or ID of a container of Podman, Docker or
 * nerdctl
 * @ret:	with the engine's ID and name of such a container
 *
 * Return: as netns_target_open(); -EINVAL for a container that does not run, or is on the host's network.
 */
int netns_target_open_container(const char *text, struct target *ret, struct err *e);
/* The same, but it runs Podman only @with_podman, as a first run creates Podman's storage. */
int netns_target_ask_engines(const char *text, bool with_podman, struct target *ret, struct err *e);

#endif
