/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-advice - messages for a change that a container's engine does not know of, with the engine's own command */
#ifndef CLI_ENGINE_ADVICE_H
#define CLI_ENGINE_ADVICE_H

#include <jansson.h>

struct cache_entry;
struct endpoint_specs;
struct err;
struct found_container;
struct store;

/*
 * Warns about what the engine's `network connect` would have given the container, and heddle has not.
 * @specs, @rows: the request and the result of container_attach()
 */
void engine_advice_warn_attached(const struct store *store, const struct found_container *found,
				 const struct endpoint_specs *specs, const json_t *rows);

/*
 * The command by which the engine itself disconnects @found, or its owner, from @network.
 * Return: owned by the caller; NULL if the engine has none, or is not known.
 */
char *engine_advice_format_disconnect(const struct store *store,
				      const struct found_container *found, const char *network);

/* Sets @ret to the warning for the removal of @entry, which the engine has requested. */
void engine_advice_describe_detached(const struct store *store, const struct found_container *found,
				     const struct cache_entry *entry, struct err *ret);

#endif
