/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-detach - remove a container's attachments on this host
 *
 * Nothing here calls an engine.  The caller holds the container's lock (cache_lock_container()).
 */
#ifndef ATTACHMENTS_CONTAINER_DETACH_H
#define ATTACHMENTS_CONTAINER_DETACH_H

struct cache;
struct cache_entry;
struct err;
struct host_conf;
struct reconcile_pass;
struct store;
struct strlist;

/* What to do with the attachments that the container's engine has requested. */
enum detach_engine_policy {
	DETACH_ENGINES_TOO,
	DETACH_ENGINES_IF_GONE,	       /* only if their namespace is gone */
	DETACH_ENGINES_THROUGH_HEDDLE, /* only those that heddle's hooks and drivers have cached */
	DETACH_ENGINES_NEVER, /* nor those without a cached result, which may be the engine's */
};

struct detach_request {
	const struct strlist *networks; /* names; NULL or empty: all */
	const char *ifname;		/* NULL: any */
	/* only those of this ID, or made for this member; NULL: any */
	const char *only_for_container_id;
	enum detach_engine_policy engine_owned_policy;
	bool force;		  /* a plugin's failure is a warning, and the cached result goes */
	bool removes_resolv_conf; /* with the last attachment; otherwise it waits for the next one */
};

/* Whether container_detach_selected() would remove @entry. */
bool detach_selects_entry(const struct detach_request *request, const struct cache_entry *entry);

/**
 * container_detach_selected() - remove some or all attachments of a container
 * @attachments: all of them
 *
 * It continues after a failure.  The remaining attachments then get their published ports back, and
 * heddle's resolv.conf of the namespace (resolv-conf.h) loses the servers that have left.
 *
 * Return: 0, also if none is selected; or the first failure of a plugin, and then it can be repeated.
 */
int container_detach_selected(const struct host_conf *host_conf, const struct store *store,
			      const struct cache *attachments, const struct detach_request *request,
			      struct err *e);

/* For hooks and drivers: the same with DETACH_ENGINES_THROUGH_HEDDLE, for all networks of the container @id. */
int container_detach_by_id(const struct host_conf *host_conf, const struct store *store,
			   const char *id, struct err *e);

/*
 * Runs DEL for one attachment, whose network and namespace may be gone.
 * Return: 0, or the first failure of a plugin; then it can be repeated.
 */
int container_detach(const struct host_conf *host_conf, const struct store *store,
		     const struct cache_entry *entry, struct err *e);

/**
 * container_republish_ports() - publish ports again after one of a container's networks was detached
 * @id:		the container's
 * @pass:	of the repair that calls this (reconcile.h), or NULL
 *
 * A host port that a container publishes on two networks is forwarded through the first.  A failure
 * is only a warning, as the container is detached.
 */
void container_republish_ports(const struct host_conf *host_conf, const char *id,
			       struct reconcile_pass *pass);

/*
 * Call it after a failed DEL.  If that has removed the interface, the attachment counts as dead from now
 * on: gc finishes the DEL, and no repair attaches the container again.
 */
void container_mark_if_half_detached(const struct cache_entry *entry);

#endif
