/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-connect - let dockerd connect and disconnect its containers, so that its own state stays right
 *
 * dockerd calls heddle's driver meanwhile, so the caller holds no container's lock.  A stopped dockerd is not started.
 */
#ifndef CLI_DOCKERD_CONNECT_H
#define CLI_DOCKERD_CONNECT_H

/* The driver option that names the interface in the container. */
struct endpoint_spec;
struct err;
struct store;

/*
 * Connects the container with Docker's ID @id to @spec's network.  Warns if that is one of Docker's own.
 * Return: 0; -ENOENT if dockerd does not know the container; -EIO if it refuses, is stopped or does not respond.
 */
int dockerd_connect_container(const struct store *store, const char *id,
			      const struct endpoint_spec *spec, struct err *e);

/* @network: Docker's name or ID of it.  Return: as above. */
int dockerd_disconnect_container(const char *id, const char *network, bool force, struct err *e);

#endif
