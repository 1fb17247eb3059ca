/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cache-rebuild - cached results that were deleted under running containers
 *
 * People delete /var/lib/cni/results to get rid of errors.  Engines then detach without the result
 * of ADD, and CHECK has nothing to compare with.  The kernel still has most data of a result: owner
 * tags name the attachment, and its interface has the addresses and routes.  The DNS names are in the
 * zone file, and heddle-docker has a record of each of Docker's endpoints.
 *
 * The result may also be missing because the runtime keeps none.  Its DEL then leaves the rebuilt
 * one behind, so a rebuilt result is never evidence that an attachment is alive (lib/cni/attachment-liveness.h).
 */
#ifndef REPAIR_CACHE_REBUILD_H
#define REPAIR_CACHE_REBUILD_H

#include <stdbool.h>

struct attachment_inventory;
struct cache;
struct host_paths;
struct err;
struct store;
struct inventory_endpoint;

#define REBUILD_REASON "its cached result was deleted" /* for reports */

/* Whether the cached result of an attachment was deleted, and can be written again. */
bool cache_rebuild_is_needed(const struct inventory_endpoint *ep);

/* Whether Multus attaches the container of @ep.  It caches its delegates' results in a directory of its own. */
bool cache_rebuild_is_behind_multus(const struct attachment_inventory *inv,
				    const struct inventory_endpoint *ep);

/**
 * cache_rebuild_results() - rebuild the missing cached results from kernel state
 * @dry_run: change nothing
 * @ret: the entries that were or would be written; owned by the caller, cache_clear()
 *
 * Takes each container's lock, and skips containers that are busy.  Also removes results that it
 * rebuilt earlier for attachments that have been detached since.  Skips a pod behind Multus
 * unless the network has "disableGC": libcni's GC would find the result, and detach the pod.
 *
 * Return: 0 or a negative errno.
 */
int cache_rebuild_results(const struct host_paths *env, bool dry_run, struct cache *ret,
			  struct err *e);

/**
 * container_find_uncached_locked() - container_find_locked() by all records
 * @ref:	as for container_find_attachments()
 * @network:	the container must be attached to this one, NULL: to any
 * @ret:	owned by the caller, cache_clear(); entries that are recovered have neither
 *		config nor result
 *
 * The cached results are searched first, and the other records only if that fails.
 *
 * Return: a descriptor that unlocks the container when it is closed; -ENOENT "No such
 * container: X"; -ENOTUNIQ if @ref is of several; or another negative errno.
 */
int container_find_uncached_locked(const struct host_paths *env, const struct store *store,
				   const char *ref, const char *network, struct cache *ret,
				   struct err *e);

#endif
