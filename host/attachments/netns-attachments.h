/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netns-attachments - find the attachments of a network namespace by its interfaces
 *
 * The owner tags of the interfaces (owner-tag.h) mostly make it unnecessary to read the whole cache.
 */
#ifndef ATTACHMENTS_NETNS_ATTACHMENTS_H
#define ATTACHMENTS_NETNS_ATTACHMENTS_H

struct cache;
struct err;
struct host_conf;
struct nl;

/**
 * netns_attachments_load_by_tags() - load the entries of the one container that a namespace's veths name
 * @ret:	owned by the caller, cache_clear()
 *
 * Return: whether @ret has entries; false if an interface's owner cannot be determined, or there are several.
 */
bool netns_attachments_load_by_tags(const struct host_conf *host_conf, int netns,
				    struct cache *ret);

/**
 * netns_attachments_load_others() - load what heddle's plugins have attached under other container IDs
 * @container_nl:	an rtnetlink socket in @netns
 * @own_id_entries:	the entries of the caller's container ID
 * @ret:	empty at first; owned by the caller, cache_clear()
 *
 * Return: 0 or a negative errno.
 */
int netns_attachments_load_others(const struct host_conf *host_conf, int netns,
				  struct nl *container_nl, const struct cache *own_id_entries,
				  struct cache *ret, struct err *e);

#endif
