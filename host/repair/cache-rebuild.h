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

struct attachment_inventory;
struct cache;
struct container_query;
struct found_container;
struct host_conf;
struct err;
struct store;
struct inventory_endpoint;

#define REBUILD_REASON "it has no cached result" /* for reports */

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
int cache_rebuild_results(const struct host_conf *host_conf, bool dry_run, struct cache *ret,
			  struct err *e);

/**
 * container_find_with_uncached() - container_find() by all records
 * @network:	the one that the container is expected on, NULL: any
 * @ret:	as there; an attachment that is recovered is cache_entry_is_uncached()
 *
 * The cached results are searched first, and the other records only if that finds no such attachment.
 *
 * Return: as container_find().
 */
int container_find_with_uncached(const struct host_conf *host_conf, const struct store *store,
				 const struct container_query *query, const char *network,
				 struct found_container *ret, struct err *e);

#endif
