/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * podman-isolation - tell heddle's rules which bridges are Podman's own, and which of those are isolated
 *
 *	PODMANDIR/.heddle.podman-6	an empty file: this user's Podman was version 6 or later when it was last asked
 *
 * netavark isolates only its own bridges from each other, so a stack that moves to heddle would reach the ones that stay.
 * The chains `to_podman`, `to_podman_strict` and `strict` drop such connections by sets, which follow Podman's files.
 *
 * Since Podman 6, a network without the option isolate is strict, and so is the default network.  Podman's files do not
 * show that, and running Podman would slow down an ADD, so the version is stored.  It is beside the networks because a
 * rootless user can write there, and because the first ADD after a boot needs it.
 */
#ifndef NETWORKS_PODMAN_ISOLATION_H
#define NETWORKS_PODMAN_ISOLATION_H

struct err;
struct file_watch;
struct host_conf;
struct store;

/* Whether Podman has a network file, of any driver.  Without one, it is not worth asking for its version. */
bool podman_isolation_has_network_files(const struct host_conf *host_conf);

/**
 * podman_isolation_learn_default() - run Podman for its version, and store whether it isolates by default
 *
 * This takes some 40 ms, so call it neither in an ADD nor under a lock of heddle's.  Without an answer,
 * as in the middle of an upgrade, the last one stays.
 *
 * Return: 1 if the default has changed, and the sets need a sync; 0, also without Podman; or a negative errno.
 */
int podman_isolation_learn_default(const struct host_conf *host_conf, struct err *e);

/* Add Podman's program to @files, and again after each of its events. */
void podman_isolation_watch_program(struct file_watch *files);

/* The stored answer. */
bool podman_isolation_is_default(const struct host_conf *host_conf);

/* Reconcile the sets with Podman's networks in @s, and warn if that fails.  Without such networks, nothing is created. */
void podman_isolation_sync(const struct host_conf *host_conf, const struct store *s);

/* The same for a caller that has no current store. */
void podman_isolation_load_and_sync(const struct host_conf *host_conf);

#endif
