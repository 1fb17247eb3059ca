/* SPDX-License-Identifier: GPL-2.0-or-later */
/* disconnect-effects - what a running container loses when it leaves a network */
#ifndef CLI_DISCONNECT_EFFECTS_H
#define CLI_DISCONNECT_EFFECTS_H

#include <stddef.h>

struct cache;
struct err;
struct host_conf;
struct store;
struct strlist;

/* Warnings to print once the disconnect has succeeded. */
struct disconnect_warnings {
	struct err *items; /* owned */
	size_t count;
};

/* Appends a copy of @warning, unless @list has one with the same text. */
void disconnect_add_warning(struct disconnect_warnings *list, const struct err *warning);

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
			    struct disconnect_warnings *ret);

#endif
