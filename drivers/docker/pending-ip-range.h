/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pending-ip-range - the --ip-range of a network between RequestPool and CreateNetwork
 *
 * dockerd tells the range to the IPAM driver only, and each call runs in a process of its own.  A
 * symlink carries it over: /run/heddle/docker-ranges/10.1.0.0_24 -> 10.1.0.128/25.  A subnet that heddle has chosen
 * has no range.  If dockerd's pools have decided that choice, the target is PENDING_AUTOMATIC, and CreateNetwork checks it
 * against the network's options.
 */
#ifndef DOCKER_PENDING_IP_RANGE_H
#define DOCKER_PENDING_IP_RANGE_H

#include "lib/base/ip.h"

struct err;

#define PENDING_AUTOMATIC "automatic"

/* Record the range of @subnet; "": it has none; or PENDING_AUTOMATIC.  Return: 0, or a negative errno. */
int pending_ip_range_write(const struct ip_net *subnet, const char *range, struct err *e);

/* The range that the last RequestPool recorded for @subnet.  Return: @buf; NULL: none. */
const char *pending_ip_range_read(const struct ip_net *subnet, char buf[IP_NET_STRLEN]);

bool pending_ip_range_is_automatic(const struct ip_net *subnet);

#endif
