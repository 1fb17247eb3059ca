/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * other-networks - causes that show only across a container's networks (host/inventory/container-view.h)
 *
 * `heddle why` and `heddle doctor` share them.
 */
#ifndef WHY_OTHER_NETWORKS_H
#define WHY_OTHER_NETWORKS_H

struct inventory_endpoint;
struct why;

/* Whether Podman runs the container of @ep, with CNI or with netavark. */
bool is_podman_endpoint(const struct inventory_endpoint *ep);

/* The engine's command that restarts that container, or else a sentence.  Return: owned by the caller. */
char *why_format_restart_command(const struct inventory_endpoint *ep);

/*
 * The client's default route, or the published port of the server, is on a network that has become
 * internal, and a restart would move it to another one.
 */
bool diagnose_route_on_internal_network(struct why *w);
bool diagnose_port_on_internal_network(struct why *w);

/* After an egress list was blamed: appends to the cause that another network of the client has none. */
void note_list_bypass(struct why *w);

#endif
