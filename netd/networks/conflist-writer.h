/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-writer - the cluster's networks as CNI files for the engines of this node
 *
 *	CNI-CONF-DIR/zz-heddle-NAME.conflist
 *
 * As `heddle network create` writes them, with the definition's id as "netd" in the object
 * "heddle".  Files without that key are networks of this host, and are not changed, even with the
 * same name.  If another program removes or changes a file of netd, it is written again: networks
 * of the cluster are removed by network.remove only.
 */
#ifndef NETD_NETWORKS_CONFLIST_WRITER_H
#define NETD_NETWORKS_CONFLIST_WRITER_H

#include <jansson.h>
#include <stdint.h>

struct conflists;
struct err;
struct ev_loop;

/**
 * conflist_writer_new() - maintain the conflists in a directory, which is created if it is missing
 * @dir: its path, copied
 * @wanted: returns a new reference to {NAME: conflist} for all networks that need a file
 *
 * Return: 0; the errno of file_watch_open().
 */
int conflist_writer_new(struct ev_loop *loop, const char *dir, json_t *(*wanted)(void *ctx),
			void *ctx, struct conflists **ret, struct err *e);
void conflist_writer_free(struct conflists *c);

/* Write missing or changed files and remove netd's stale ones. Errors are logged and retried. */
void conflists_sync_to_disk(struct conflists *c);

/* {SUBNET: NAME} of this host's own bridge networks at the last sync; borrowed, may be NULL. */
json_t *conflists_get_local_subnets(const struct conflists *c);
/* Return: whether those have changed since the last call. */
bool conflists_take_local_change(struct conflists *c);

/* Whether a local network's file hid the cluster network @name at the last sync. */
bool conflists_is_name_taken(const struct conflists *c, const char *name);

/* Whether the last sync has succeeded. */
bool conflists_are_synced(const struct conflists *c);

struct conflist_counters {
	uint64_t written;
	uint64_t restored; /* of those, files that another program had removed or changed */
	uint64_t removed;
	uint64_t local_name_conflicts; /* names taken by host-local networks at the last sync */
	uint64_t failed;	       /* attempts */
};

const struct conflist_counters *conflists_counters(const struct conflists *c);

#endif
