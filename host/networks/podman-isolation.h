/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-isolation - tell heddle's rules which bridges are Podman's own, and which of those are isolated
 *
 * netavark isolates only its own bridges from each other, so a stack that moves to heddle would reach the ones that stay.
 * The chains `to_podman` and `strict` drop such connections by two sets, which follow Podman's files.
 */
#ifndef NETWORKS_PODMAN_ISOLATION_H
#define NETWORKS_PODMAN_ISOLATION_H

struct network;
struct store;

/* Whether @net, which has one of Podman's own drivers, has the option isolate=true or strict. */
bool podman_isolation_is_set(const struct network *net);

/* Reconcile the sets with Podman's networks in @s, and warn if that fails.  Without such networks, nothing is created. */
void podman_isolation_sync(const struct store *s);

#endif
