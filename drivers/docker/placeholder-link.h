/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * placeholder-link - leave dockerd an interface to remove when a running container is disconnected
 *
 * After Leave, dockerd moves the endpoint's interface back to the host.  If DEL has deleted it, dockerd
 * keeps it in its list: `docker stats` fails from then on, and the name is never used again.  So Leave
 * puts one end of a new veth pair in its place.  The other end, "hl" and the endpoint's short ID, is down
 * and in no bridge, so the pair carries no traffic.  DeleteEndpoint or the next Join deletes it.
 *
 * A container that has stopped gets none, because dockerd waits for several RCU grace periods to move it.
 */
#ifndef DOCKER_PLACEHOLDER_LINK_H
#define DOCKER_PLACEHOLDER_LINK_H

#include <net/if.h>

struct docker_endpoint;

/**
 * placeholder_link_prepare() - stop the traffic of a running container's endpoint, before its DEL
 * @ret:	the interface's name in the container
 *
 * Return: whether the container runs and has that interface, and so needs a placeholder.
 */
bool placeholder_link_prepare(const struct docker_endpoint *record, char ret[IFNAMSIZ]);

/* Create it with the name @ifname, after the DEL, unless that has left the interface.  A failure is logged. */
void placeholder_link_create(const struct docker_endpoint *record, const char *ifname);

/* Delete that of the endpoint @id, if it has one.  A failure is logged. */
void placeholder_link_delete(const char *id);

#endif
