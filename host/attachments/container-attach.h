/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-attach - attach a container to its networks atomically, detach it, and find it by name
 *
 * Shared by attach, connect and the hooks.  Changes need the container's lock (cache_lock_container()).
 */
#ifndef ATTACHMENTS_ATTACH_DETACH_H
#define ATTACHMENTS_ATTACH_DETACH_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct cache;
struct cache_entry;
struct host_paths;
struct endpoint_specs;
struct err;
struct network;
struct port_spec;
struct reconcile_pass;
struct store;

struct container {
	const char *id;	   /* CNI_CONTAINERID */
	const char *name;  /* for display */
	const char *netns; /* path */
	uid_t user;	   /* the rootless user (heddle-users), 0: none */
	int nsid;	   /* with @user: the namespace's nsid, netns_assign_nsid() */
	json_t *ports;	   /* with @user: ports for heddle-users to publish, or NULL; borrowed */
};

/* The requested attachments; all borrowed. */
struct container_request {
	const struct endpoint_specs *networks;
	const struct port_spec *ports; /* n_ports; published on the last network that can */
	size_t n_ports;
	bool refuse_used_ports; /* refuse ports on which a host process listens */
	bool engine;		/* requested by the container's engine, which will detach it */
	bool hook;		/* requested by a hook (hook-attached-containers.h) */
	bool starts;		/* it is starting: attachments in another namespace are stale */
	const char *ifprefix;	/* "net": interfaces without a name are net0, net1 …; NULL: the
			       * network's (driver-options.h), or "eth" */
};

/**
 * container_attach() - attach to all networks or to none
 * @ret:	array of the new attachments, owned by the caller; may be NULL:
 *		{"Network", "Container", "Interface", "IPAddress", "MacAddress",
 *		"Ports"}, texts for people, and "Result" as the last plugin gave it
 *
 * Brings lo up.  Invalid options are reported before the first plugin runs.
 *
 * Return: 0; -ENOENT for a network that is not there; -EOPNOTSUPP for host, which is no
 * network to attach to; -EEXIST if it is attached already; -EINVAL; the error of a
 * plugin.
 */
int container_attach(const struct host_paths *env, const struct store *store,
		     const struct container *c, const struct container_request *request,
		     json_t **ret, struct err *e);

/**
 * container_detach() - remove one attachment
 * @entry:	of it
 *
 * The network may be gone, and so may the namespace.
 *
 * Return: 0, or the first failure of a plugin; then it can be repeated.
 */
int container_detach(const struct host_paths *env, const struct store *store,
		     const struct cache_entry *entry, struct err *e);

/*
 * As container_detach(), but removes the cached result even if plugins fail.  @failed: their error;
 * its message is empty if none failed.
 */
int container_detach_by_force(const struct host_paths *env, const struct store *store,
			      const struct cache_entry *entry, struct err *failed, struct err *e);

/**
 * container_republish_ports() - publish ports again after one of a container's networks was detached
 * @id:		the container's; the caller has its cache_lock_container()
 * @pass:	of the repair that calls this (reconcile.h), or NULL
 *
 * A host port that a container publishes on two networks is forwarded through the first.  A failure
 * is only a warning, as the container is detached.
 */
void container_republish_ports(const struct host_paths *env, const char *id,
			       struct reconcile_pass *pass);

/* Detaches all @entries.  Continues after a failure, and reports the first. */
int container_detach_all(const struct host_paths *env, const struct store *store,
			 const struct cache *entries, struct err *e);

/*
 * Detaches the container @id from all networks that heddle attached it to; having none is not an
 * error.  Attachments that the engine made itself are kept.
 */
int container_detach_by_id(const struct host_paths *env, const struct store *store, const char *id,
			   struct err *e);

/* Compares an attachment with its cached result.  Return: as plugin_chain_run_check(). */
int container_check_attachment(const struct host_paths *env, const struct store *store,
			       const struct cache_entry *entry, struct err *e);

/**
 * container_find_attachments() - find the attachments of a container
 * @ref:	full ID, else name, else its namespace (netns-target.h), else a prefix of an ID
 * @ret:	owned by the caller, cache_clear(); of one container, one or more
 *
 * Return: 0; -ENOENT "No such container: X"; -ENOTUNIQ if @ref is of several.
 */
int container_find_attachments(const struct host_paths *env, const char *ref, struct cache *ret,
			       struct err *e);

/* As container_find_attachments(), but searches @all.  @ret: the engine's ID, borrowed from @all */
int container_resolve_ref(const struct cache *all, const char *ref, const char **ret,
			  struct err *e);
/* Sets the error for a container that has no attachments or does not exist.  Return: -ENOENT. */
int container_not_found_error(const char *ref, struct err *e);

/* As container_find_attachments().  Return: a descriptor that holds cache_lock_container(), or a negative errno. */
int container_find_locked(const struct host_paths *env, const char *ref, struct cache *ret,
			  struct err *e);

/*
 * Call it after a failed DEL.  If that has removed the interface, the attachment counts as dead from now
 * on: gc finishes the DEL, and no repair attaches the container again.
 */
void container_mark_if_half_detached(const struct cache_entry *entry);

#endif
