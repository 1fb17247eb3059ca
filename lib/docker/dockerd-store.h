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

#include "lib/base/dns-servers.h"
#include "lib/docker/engine-network.h"

struct engine_container;

/* Return: the networks, owned by the caller.  They have only an ID, a name, a driver, is_internal, options, labels, and subnets without gateways. */
struct engine_network_list *dockerd_store_read_networks(void);

/* Return: a directory with the ID of each container, running or not; NULL if there is none. */
DIR *dockerd_store_open_containers(void);

/*
 * Return: a container, owned by the caller; one with nothing set if its file does not contain
 * @required_substring; NULL if that cannot be read.
 */
struct engine_container *dockerd_store_read_container(DIR *containers, const char *id,
						      const char *required_substring);

/* Return: the container @id with only its host config, owned by the caller; NULL if that cannot be read. */
struct engine_container *dockerd_store_read_host_config(const char *id);

struct dockerd_sandbox {
	char container_id[65];
	bool has_dns_servers; /* dockerd stores them when it starts the container's resolver */
	/* those that the resolver queries from the container, before it queries one from the host */
	struct dns_servers container_side_servers;
};

/* Return: the record of the SandboxKey @sandbox; all zero if there is none. */
struct dockerd_sandbox dockerd_store_read_sandbox(const char *sandbox);

/*
 * Return: the container of the SandboxKey @sandbox, owned by the caller; or NULL.  It has the networks with which it
 * starts, but not that of a running `docker network connect`.  Their addresses and endpoint IDs may be those of an earlier start.
 */
struct engine_container *dockerd_store_read_sandbox_container(const char *sandbox);

/* Whether the container of the SandboxKey @sandbox is, or is about to be, on a network of @driver that is not internal. */
bool dockerd_store_has_network_of_driver(const char *sandbox, const char *driver);

/*
 * Whether the container of the SandboxKey @sandbox is, or is about to be, on a macvlan or ipvlan of
 * Docker's that gives it a gateway, and on none of Docker's bridges that could publish its ports.
 */
bool dockerd_store_has_lan_gateway(const char *sandbox);

#endif
