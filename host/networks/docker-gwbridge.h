/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-gwbridge - create Docker's network docker_gwbridge before dockerd does
 *
 * dockerd creates it for the first container whose networks have no gateway, on the next subnet of
 * its own pools.  That is usually 172.18.0.0/16, which many Compose files ask for, so heddle creates
 * the network with a subnet from its own pools, unless the administrator has given dockerd other pools.
 * An existing docker_gwbridge is never changed.
 *
 * Source: moby, libnetwork/default_gateway_linux.go.
 */
#ifndef NETWORKS_DOCKER_GWBRIDGE_H
#define NETWORKS_DOCKER_GWBRIDGE_H

struct err;
struct host_conf;

/* Whether dockerd says that it has no such network.  At boot it responds only after it has started its containers. */
bool docker_gwbridge_is_reported_missing(void);

/*
 * Create docker_gwbridge unless Docker has it.  May be called while dockerd waits for the driver.
 *
 * Return: 1 if its device exists and is called docker_gwbridge; 0 if the device has another name,
 * or dockerd does not serve its API yet; -EIO if dockerd refuses; -ENOSPC if no subnet is free; or another errno.
 */
int docker_gwbridge_ensure(const struct host_conf *host_conf, struct err *e);

#endif
