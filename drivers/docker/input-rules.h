/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * input-rules - where dockerd's firewall is off, let the host's input rules decide who reaches a published port
 *
 * On Docker's own bridge only docker-proxy serves such a port.  "iptables": false counts for both families, because
 * ip6tables is off by default before Docker 27.  "ip6tables": false counts for IPv6.  If daemon.json cannot be read,
 * the firewall counts as off.
 */
#ifndef DOCKER_INPUT_RULES_H
#define DOCKER_INPUT_RULES_H

#include <jansson.h>
#include <stddef.h>

struct port_mapping;
struct port_spec;

/* Mark the @n @ports as dockerd's settings demand. */
void input_rules_mark_specs(struct port_spec *ports, size_t n);

/*
 * The same for mappings.  @published: the endpoint's present "portMappings", or NULL.  Their marks stay, since
 * an edited daemon.json need not be in effect.
 */
void input_rules_mark_mappings(struct port_mapping *ports, size_t n, const json_t *published);

#endif
