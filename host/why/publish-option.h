/* SPDX-License-Identifier: GPL-2.0-or-later */
/* publish-option - the value of every -p that a fix suggests */
#ifndef WHY_PUBLISH_OPTION_H
#define WHY_PUBLISH_OPTION_H

#include "host/why/causes.h"

struct port_mapping;

/**
 * publish_format_value() - format [ADDRESS:]HOST-PORT:CONTAINER-PORT[/udp] for the queried port
 * @bound_to:	the address or CIDR of the mapping that it replaces; "" for all; NULL if there is none
 *
 * A published port bypasses most host firewalls.  So the value keeps @bound_to, and is at the loopback
 * address if only that was asked for.  It leaves the loopback address only for an external client.
 *
 * Return: owned by the caller.
 */
char *publish_format_value(const struct why *w, const char *bound_to, const char *container_port);

/* Return: a clause if that value opens the port to other machines, or excludes them anew; otherwise "". */
const char *publish_describe_exposure(const struct why *w, const char *bound_to);

/* Formats a mapping's @host_ip as @bound_to.  Return: as for cause_arg_ip(). */
const char *publish_format_address(const struct ip_addr *host_ip);

/*
 * Blames @cause, whose row has the container as {1}, @detail as {2}, the value as {3} and as {=4}
 * publish_describe_exposure().  Return: true.
 */
bool publish_blame(struct why *w, enum cause cause, const char *container, const char *detail,
		   const char *bound_to, const char *container_port);

/*
 * The container's @mapping has the queried port's number, at another address or protocol.
 * @public_address: what a -p needs for other machines; usually "".  Return: true.
 */
bool publish_blame_other_mapping(struct why *w, const char *container,
				 const struct port_mapping *mapping, const char *public_address);

#endif
