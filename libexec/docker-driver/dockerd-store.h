/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-store - read networks and containers from dockerd's files, which needs no API
 *
 * At boot dockerd starts its containers before it serves requests.  Its database is a BoltDB file
 * with JSON values.  The file is only scanned for these values, so the result may include deleted
 * networks, and is empty if the format changes.  Each container has a JSON file of its own.
 *
 * Source: moby, libnetwork/network.go, Network.MarshalJSON(); container/container.go, toDisk().
 */
#ifndef DOCKERD_STORE_H
#define DOCKERD_STORE_H

#include <jansson.h>

/* Return: {ID: {"Name", "Labels", "IPAM"}} in the form of Docker's API, owned by the caller. */
json_t *dockerd_store_read_networks(void);

/*
 * The containers, running or not, whose file contains @text.  Return: an array, owned by the caller;
 * "Config" and "NetworkSettings" are as in Docker's API.
 */
json_t *dockerd_store_read_containers(const char *text);

#endif
