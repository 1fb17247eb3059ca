/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stale-endpoints - remove the endpoints that dockerd has deleted while the driver failed or was not running
 *
 * dockerd does not retry Leave or DeleteEndpoint.  It moves the interface back to the host, so the
 * attachment looks alive, and keeps its address and its network in use.
 */
#ifndef DOCKER_STALE_ENDPOINTS_H
#define DOCKER_STALE_ENDPOINTS_H

#include <jansson.h>
#include <stddef.h>

struct driver;

/**
 * stale_endpoints_remove() - delete the endpoints that dockerd has answered are gone
 * @suspects:	the last call's result, which is replaced; owned by the caller.  Only those are deleted, so that dockerd's
 *		own DeleteEndpoint has had its time.  NULL at first: all are.
 *
 * Return: the number of endpoints that need another call.
 */
size_t stale_endpoints_remove(const struct driver *d, json_t **suspects);

#endif
