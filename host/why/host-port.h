/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-port - a port of this host: its DNAT target, or who should publish it; see why.h */
#ifndef WHY_HOST_PORT_H
#define WHY_HOST_PORT_H

#include <stdbool.h>

struct inventory_item;
struct why;

bool diagnose_host_port(struct why *w); /* for a port of this host */

/* The last start of @c failed because of a port of the host. */
bool diagnose_port_in_use(struct why *w, const struct inventory_item *c);
/* It connects, but a container that requests this port of the host could not start. */
void note_port_conflict(struct why *w);

#endif
