/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ip-reservation - addresses of a network that are kept for a name
 *
 * For containers that configure themselves.  A reservation is a lease of
 * host-local by (NAME, eth0), with the stamp "keep" (lease.h): it outlives
 * reboots, gc keeps it, and no other container gets the address.
 */
#ifndef ATTACHMENTS_IP_RESERVATION_H
#define ATTACHMENTS_IP_RESERVATION_H

#include <stddef.h>

#include "lib/base/ip.h"

struct host_conf;
struct endpoint_spec;
struct err;
struct network;

/*
 * network-prepare - make a network's bridge before its first attachment
 *
 * Only an ADD of the bridge plugin makes it.  So a temporary namespace is
 * attached and detached again; the bridge stays.
 */

/* Return: 0, also if the bridge exists; the error of attaching. */
int network_precreate_bridge(const struct host_conf *host_conf, const struct network *net,
			     struct err *e);

#define RESERVATION_IFNAME "eth0"
#define RESERVATION_STAMP  "keep"

/**
 * ip_reservation_create() - reserve an address of each family, or find those reserved
 * @net:	with host-local
 * @name:	the owner's name
 * @spec:	requested addresses, if none are reserved yet
 * @ret:	with the length of their subnets; owned by the caller, free()
 * @ret_n:	how many
 *
 * Return: 0; -EEXIST if a container of that name is attached; -EINVAL if the
 * network has no host-local; the error of host-local.
 */
int ip_reservation_create(const struct host_conf *host_conf, const struct network *net,
			  const char *name, const struct endpoint_spec *spec, struct ip_net **ret,
			  size_t *ret_n, struct err *e);

/* Releases the addresses of @name.  Return: 0, also if there are none; as ip_reservation_create(). */
int ip_reservation_release(const struct host_conf *host_conf, const struct network *net,
			   const char *name, struct err *e);

#endif
