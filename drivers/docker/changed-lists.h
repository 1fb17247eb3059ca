/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changed-lists - keep the spare's guard (sandbox.h) of running containers in line with their networks and docker_gwbridge */
#ifndef DOCKER_CHANGED_LISTS_H
#define DOCKER_CHANGED_LISTS_H

#include <stdbool.h>

struct docker_endpoint_list;
struct driver;
struct store;

/*
 * Set has_enforced_list, in memory only, in those of @endpoints whose network has got a list since their Join.
 * Return: whether one of them has a list.
 */
bool changed_lists_apply(const struct store *store, struct docker_endpoint_list *endpoints);

/* Refresh the guard of each container that has a list and may get a spare.  It needs docker_gwbridge, which is created if it is missing. */
void changed_lists_refresh_guards(const struct driver *d);

#endif
