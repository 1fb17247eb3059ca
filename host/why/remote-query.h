/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * remote-query - the query that continues a diagnosis on the target's host, and its client there
 *
 * netd enters no container, so only `heddle why` on that host can look inside the target.  It simulates
 * the packet as it comes out of the tunnel: on the overlay's bridge, or on that of the routing mesh.
 */
#ifndef WHY_REMOTE_QUERY_H
#define WHY_REMOTE_QUERY_H

struct why;

/* Whether the probe is for a service's published port, and the chosen task is on another node. */
bool remote_probe_used_mesh(const struct why *w);

/*
 * Formats the arguments of `heddle why` for the target's host, with the probe's addresses as it has left
 * this one.  Return: a part of a fix, owned by the caller.
 */
char *remote_format_query(const struct why *w);

/*
 * If the simulated client is on another node of the target's overlay, lets its frames arrive on the
 * overlay's VXLAN device.  Return: whether it is.
 */
bool remote_place_client_on_overlay(struct why *w);

/* Lets them arrive from another node of the routing mesh.  Return: false if this host has no such peer. */
bool remote_place_client_on_mesh(struct why *w);

#endif
