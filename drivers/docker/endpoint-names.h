/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-names - the DNS names of a Docker endpoint in its network's zone file
 *
 * dockerd passes no names to a driver, so the ADD registers only the endpoint's ID, with the mark ZONE_NAMES_UNREAD.  The
 * names come from dockerd's API (inspect-after-join.c).  At boot that is silent until all containers have started, and
 * dockerd's files stand in.
 */
#ifndef DOCKER_ENDPOINT_NAMES_H
#define DOCKER_ENDPOINT_NAMES_H

#include <jansson.h>

#include "lib/names/zone-file.h"

struct docker_endpoint;
struct driver;
struct engine_container;
struct engine_endpoint;
struct err;

/* Docker accepts aliases that are invalid in DNS, and lists some twice.  Return: a new array without those. */
json_t *endpoint_names_filter_valid(const json_t *names);

/* Return: a new array with the name of @container, and then the aliases of its @endpoint. */
json_t *endpoint_names_list_given(const struct engine_container *container,
				  const struct engine_endpoint *endpoint);

/*
 * Replace the names and the mark of the endpoint's entry.  Final and stored names are replaced only by final ones.
 * The caller holds cache_lock_container().  Return: 0, also if there is no entry; or a negative errno.
 */
int endpoint_names_write(const struct docker_endpoint *record, const char *container_id,
			 const json_t *names, enum zone_names state, struct err *e);

/*
 * If dockerd's API does not answer at once, write the names from dockerd's files.  If those do not have them, the entry has
 * ZONE_NAMES_DELAYED for as long as the API is silent, and this call blocks meanwhile.
 */
void endpoint_names_write_stored(const struct driver *d, const struct docker_endpoint *record);

#endif
