/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-port - diagnose a port of this host: its DNAT target, or who should publish it; see why.h */
#ifndef WHY_HOST_PORT_H
#define WHY_HOST_PORT_H

struct why;

bool diagnose_host_port(struct why *w); /* for a port of this host */

/* It connects, but a container that requests this port of the host could not start. */
void note_port_conflict(struct why *w);

#endif
