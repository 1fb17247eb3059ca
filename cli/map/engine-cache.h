/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-cache - the engines' containers, shared between the processes of heddle map
 *
 * Asking an engine about each container costs several times as much as the rest of a refresh.  So the
 * answer is kept in memory until the host's interfaces or the engines' namespaces change, or an
 * engine has an event, or for half a minute.
 */
#ifndef MAP_ENGINE_CACHE_H
#define MAP_ENGINE_CACHE_H

#include <jansson.h>

struct host_conf;

/* Call it once, before the processes fork.  If it fails, each of them asks the engines. */
void engine_cache_create(void);

/*
 * Return: as engine_networks_load_rows().  If an engine takes seconds, the last answer, and "unseen" says so.
 */
json_t *engine_cache_get_rows(const struct host_conf *host_conf);

#endif
