/* SPDX-License-Identifier: GPL-2.0-or-later */
/* disconnect-effects - what a running container loses when it leaves a network */
#ifndef CLI_DISCONNECT_EFFECTS_H
#define CLI_DISCONNECT_EFFECTS_H

struct cache;
struct host_conf;
struct store;
struct strlist;

/**
 * disconnect_list_losses() - the warnings for a disconnect that is about to happen
 * @c: the container's attachments, or some of them
 * @networks: the names of those that it leaves
 * @ret: gets the warnings
 *
 * It may ask dockerd.
 */
void disconnect_list_losses(const struct host_conf *host_conf, const struct store *store,
			    const struct cache *c, const struct strlist *networks,
			    struct strlist *ret);

#endif
