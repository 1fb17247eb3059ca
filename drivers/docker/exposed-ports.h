/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exposed-ports - whether a network lists the ports that its containers expose but do not publish
 *
 * dockerd lists them only for a container with a spare interface (sandbox.h), which slows its start
 * down.  So by default a network lists them only if Traefik needs that: it takes the port of a
 * container without a port label from the list.
 *
 * The labels are read from dockerd's files, since its API is not available at boot.  dockerd writes
 * them when it creates a container, so they are there before its first start.
 */
#ifndef DOCKER_EXPOSED_PORTS_H
#define DOCKER_EXPOSED_PORTS_H

struct network;

/*
 * Evaluate the option list_exposed.  @docker_id: of Docker's entry for @net.
 * @has_ports_heddle_option: that entry has -o ports=heddle, which asks for containers without a
 * spare, so "auto" means false.
 */
bool exposed_ports_are_listed(const struct network *net, const char *docker_id,
			      bool has_ports_heddle_option);

#endif
