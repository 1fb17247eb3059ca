/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-find - resolve what a user has typed to a container, its namespace and its attachments
 *
 * The first kind of match that applies gives the answer:
 *
 *	1. a full ID
 *	2. a name
 *	3. a network namespace (netns-target.h)
 *	4. a Compose service of a Docker container
 *	5. a derived name (lib/cni/container-name.h)
 *	6. a prefix of an ID, as container_id_has_prefix() allows it
 *
 * Within one of the first five kinds, a running container wins over a dead one.  The engines are asked
 * only if neither a live attachment with that ID or name nor a namespace is found, and before a container
 * gets a network by a cached name, which may be another's by now.
 *
 * A *member* is a container in the network namespace of another, its *owner*: one in a Podman pod, or with
 * `--network container:`.  It has all attachments of that namespace, and gets new ones under the owner's
 * ID, by which the name server tells which networks a client is on.
 */
#ifndef ATTACHMENTS_CONTAINER_FIND_H
#define ATTACHMENTS_CONTAINER_FIND_H

#include <stddef.h>

#include "host/attachments/netns-target.h"
#include "host/attachments/result-cache.h"

struct container;

enum container_purpose {
	CONTAINER_TO_INSPECT,
	CONTAINER_TO_DETACH,  /* a dead container wins over a running one without attachments */
	CONTAINER_TO_CONNECT, /* a running engine may know a newer namespace than the attachments */
	CONTAINER_TO_ATTACH, /* likewise, but a namespace comes first, and is a container by itself */
};

struct container_query {
	const char *ref;
	enum container_purpose purpose;
	bool asks_no_engine; /* for a caller within an engine's own call, or with a container's lock */
	bool skips_result_cache; /* for a user who cannot read it */
	/* attachments whose results were deleted; may be NULL */
	const struct cache *uncached_attachments;
};

/* Initialise it with FOUND_CONTAINER_NONE.  It owns all members but @engine_command. */
struct found_container {
	char *id, *name; /* NULL for a namespace without a name or attachments */
	char *netns_owner_id, *netns_owner_name; /* NULL unless it is a member */
	const char *engine_command; /* "docker", "podman" or "nerdctl"; NULL: none, or not known */
	struct target netns;	    /* fd is negative if it cannot be opened */
	struct cache attachments;   /* not loaded for a namespace with CONTAINER_TO_ATTACH */
	bool is_bare_netns;	    /* only its namespace is known */
	bool is_stopped;	    /* its engine says so */
	bool is_named_by_engine;    /* @name is the engine's, and not only a cached one */
	bool has_network_mode_none; /* its engine says so */
	int *lock_fds;
	size_t n_locks;
};

#define FOUND_CONTAINER_NONE ((struct found_container){ .netns.fd = -1 })

/* Also releases its locks. */
void found_container_clear(struct found_container *found);

/**
 * container_find() - find a container, which need not have attachments or run
 * @ret:	found_container_clear() frees it, also after a failure
 *
 * The caller holds no container's lock, unless @query skips the engines.  To connect or attach, the
 * container has an open namespace, or else is Docker's and has an endpoint on a network of heddle's.
 *
 * Return: 0; -ENOENT "No such container: X"; -ENOTUNIQ if several match; to connect or attach, as
 * netns_target_open(), and -EINVAL for a container that does not run.
 */
int container_find(const struct host_conf *host_conf, const struct container_query *query,
		   struct found_container *ret, struct err *e);

/*
 * The attachments of @ref, without a question to any engine.  @ret: one or more; cache_clear() frees them.
 * Return: as container_find(); -ENOENT also if it has none.
 */
int container_find_attachments(const struct host_conf *host_conf, const char *ref,
			       struct cache *ret, struct err *e);

/* As container_find() and container_lock().  Return: -ENOENT also for a container without attachments. */
int container_find_locked(const struct host_conf *host_conf, const char *ref,
			  struct found_container *ret, struct err *e);

/*
 * Takes cache_lock_container() for each ID among the attachments, and reads them again: none may be left.
 * Return: 0 or a negative errno.
 */
int container_lock(const struct host_conf *host_conf, struct found_container *found, struct err *e);
void container_unlock(struct found_container *found);

/* Says why @found, which the user has called @ref, has no attachments.  Return: -ENOENT. */
int container_unattached_error(const struct found_container *found, const char *ref, struct err *e);

/* Return: one of the endpoints that dockerd has made in its namespace, borrowed; NULL: there is none. */
const struct cache_entry *container_find_docker_endpoint(const struct found_container *found);

/* The arguments for container_attach() of a container with an open namespace.  @ret: borrows from @found */
void container_prepare_attach(const struct found_container *found, struct container *ret);

#endif
