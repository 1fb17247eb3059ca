/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-listeners - diagnose a target whose program does not listen, or is paused; see why.h */
#ifndef WHY_TARGET_LISTENERS_H
#define WHY_TARGET_LISTENERS_H

#include <stdint.h>

#include "host/why/port-listeners.h"

struct inventory_container;
struct why;

bool diagnose_target_listener(struct why *w); /* does a program listen there? */

/* Return: the only container within the client's reach that listens on w->target_port, or NULL. */
const struct inventory_container *find_listening_container(const struct why *w);

/* Whether @c listens on @port of all its own addresses, in the query's protocol. */
bool why_container_listens(const struct why *w, const struct inventory_container *c, uint16_t port);

#endif
