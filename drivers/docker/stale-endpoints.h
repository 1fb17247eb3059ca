/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stale-endpoints - remove the endpoints that dockerd deleted while the driver was not running
 *
 * dockerd does not retry Leave or DeleteEndpoint.  It moves the interface back to the host, so the
 * attachment looks alive, and keeps its address and its network in use.
 */
#ifndef DOCKER_STALE_ENDPOINTS_H
#define DOCKER_STALE_ENDPOINTS_H

struct driver;

/* Skips the endpoints of a network about which dockerd does not respond. */
void stale_endpoints_remove(const struct driver *d);

#endif
