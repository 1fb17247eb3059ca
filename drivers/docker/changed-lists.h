/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changed-lists - the allow-lists that a running container's networks have got since it joined them */
#ifndef DOCKER_CHANGED_LISTS_H
#define DOCKER_CHANGED_LISTS_H

struct docker_endpoint_list;
struct store;

/*
 * Set has_enforced_list, in memory only, in those of @endpoints whose network has got a list since their Join.
 * Return: whether one of them has a list.
 */
bool changed_lists_apply(const struct store *store, struct docker_endpoint_list *endpoints);

#endif
