/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-binding - published ports on a network with host_binding_ipv4
 *
 * dockerd does not know the option, so on docker_gwbridge it would reserve a port on all of the
 * host's addresses.  heddle therefore allocates such a container's ports itself, as with
 * -o ports=heddle.  The container's further networks do the same, each with its own default address.
 *
 * A network without the option takes it from dockerd's default-network-opts.  docker_gwbridge has that
 * address only if it was created through the API after the setting, so heddle narrows its own DNAT.
 */
#ifndef DOCKER_HOST_BINDING_H
#define DOCKER_HOST_BINDING_H

#include <jansson.h>
#include <stddef.h>

#include "lib/base/ip.h"

struct network;
struct port_spec;

/* The default host address of a network's ports; unset: all addresses. */
struct ip_addr host_binding_get_address(const struct network *net);

/* Give dockerd's default to those of the @n @ports that have no address, unless @net has its own. */
void host_binding_apply_to_ports(const struct network *net, struct port_spec *ports, size_t n);

/* Whether dockerd's default cannot hold with a spare, as when docker_gwbridge has another address. */
bool host_binding_forbids_spare(const struct network *net, const struct port_spec *ports, size_t n);

/*
 * Whether heddle should allocate a container's @n ports: one has a fixed number, and gets its
 * address from @net.  dockerd keeps them if the network has -o ports=docker, or if a socket has one of
 * them, so that dockerd reports the conflict.
 */
bool host_binding_needs_direct_ports(const struct network *net, const struct port_spec *ports,
				     size_t n);

/**
 * host_binding_rebind_mappings() - give mappings the default address of another network
 * @mappings:	changed in place; one keeps its address if a socket has the port at the new one
 * @old_default_host_ip:	the default address that they have now; unset for all addresses
 * @ports:	the @n ports that the container has asked for
 */
void host_binding_rebind_mappings(json_t *mappings, const struct ip_addr *old_default_host_ip,
				  const struct network *net, const struct port_spec *ports,
				  size_t n);

#endif
