/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-store - read networks and containers from dockerd's files, which needs no API
 *
 * At boot dockerd starts its containers before it serves requests.  Its database is a BoltDB file
 * with JSON values.  The file is only scanned for these values, so the result may include deleted
 * networks, and is empty if the format changes.  Each container has a JSON file of its own.
 *
 * Source: moby, libnetwork/network.go, Network.MarshalJSON(); container/container.go, toDisk();
 * libnetwork/sandbox_store.go, sbState.
 */
#ifndef DOCKERD_STORE_H
#define DOCKERD_STORE_H

#include <dirent.h>
#include <jansson.h>
#include <stdbool.h>

/* Return: {ID: {"Name", "Labels", "IPAM"}} in the form of Docker's API, owned by the caller. */
json_t *dockerd_store_read_networks(void);

/* Return: a directory with the ID of each container, running or not; NULL if there is none. */
DIR *dockerd_store_open_containers(void);

/*
 * Return: a container, owned by the caller, with "Config" and "NetworkSettings" as in Docker's API; {}
 * if its file does not contain @required_substring; NULL if that cannot be read.
 */
json_t *dockerd_store_read_container(DIR *containers, const char *id,
				     const char *required_substring);

/* Return: the "HostConfig" of the container @id, owned by the caller; NULL if it cannot be read. */
json_t *dockerd_store_read_host_config(const char *id);

/* The servers of Docker's resolver: objects with "IPStr", and "HostLoopback" for one that it queries from the host. */
#define DOCKERD_SANDBOX_SERVERS "ExtDNS2"

/*
 * Return: the record of the SandboxKey @sandbox, owned by the caller; or NULL.  It has the container's ID as "Cid", and
 * DOCKERD_SANDBOX_SERVERS once Docker's resolver runs.
 */
json_t *dockerd_store_read_sandbox(const char *sandbox);

/*
 * Return: the container of the SandboxKey @sandbox, owned by the caller; or NULL.  It has "Id", "Name", "Config", and the
 * networks with which it starts, as in Docker's API.  Their addresses and endpoint IDs may be those of an earlier start.
 */
json_t *dockerd_store_read_sandbox_container(const char *sandbox);

/*
 * Return: the entry of such a @container's NetworkSettings.Networks for Docker's network @network_id, borrowed; NULL if there is
 * none, as during `docker network connect`.
 */
const json_t *dockerd_store_find_endpoint(const json_t *container, const char *network_id);

/*
 * Whether the container of the SandboxKey @sandbox is, or is about to be, on a macvlan or ipvlan of
 * Docker's that gives it a gateway, and on none of Docker's bridges that could publish its ports.
 */
bool dockerd_store_has_lan_gateway(const char *sandbox);

#endif
