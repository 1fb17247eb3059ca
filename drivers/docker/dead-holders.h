/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dead-holders - delete the endpoints of ended containers that hold what a starting container needs
 *
 * A starting dockerd removes the sandboxes of containers that have ended without it, before it loads a network plugin.  So
 * the driver gets neither Leave nor DeleteEndpoint.  dockerd then starts containers by their restart policy, once, and before
 * it serves the API from which the watcher would learn what is gone (stale-endpoints.h).
 *
 * The dead endpoint's interface proves nothing: its resolver keeps the namespace in existence.  Failures are only logged,
 * because the caller's next attempt reports the conflict.  The caller holds no lock.
 *
 * Source: moby, libnetwork/sandbox_store.go, sandboxRestore().
 */
#ifndef DOCKER_DEAD_HOLDERS_H
#define DOCKER_DEAD_HOLDERS_H

struct docker_endpoint;
struct driver;

/*
 * Delete the endpoints that have an address of the new endpoint @record, if they have joined on the same Docker network and
 * their sandbox is gone, or if they are from an earlier boot.
 */
void dead_holders_free_addresses(const struct driver *d, const struct docker_endpoint *record);

/* Delete the endpoints with published ports whose container was in its sandbox, if both are gone now. */
void dead_holders_free_ports(const struct driver *d);

#endif
