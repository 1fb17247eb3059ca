/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-names - the names by which the host resolves its containers: NAME.NETWORK.heddle.internal
 *
 * `heddle-names --host` serves them at an address on an interface of its own, because
 * systemd-resolved routes a domain to the servers of one link.  No I/O.
 */
#ifndef NAMES_HOST_NAMES_H
#define NAMES_HOST_NAMES_H

#include <stdbool.h>

#include "lib/names/dns-wire.h"

/* As in lib/network/conflist.h.  cli/install/host-names.c includes both, so they cannot differ. */
#define NETWORK_DOMAIN "heddle.internal"

/* init/heddle-host-names.service has these three, too.  Network managers already ignore hv-…. */
#define HOST_NAMES_LINK	   "hv-host-names"
#define HOST_NAMES_ADDRESS "169.254.53.51"
#define HOST_NAMES_PORT	   16 /* unassigned by IANA, and only root can bind it */

#define HOST_NAMES_OPTION "--host" /* of heddle-names */

/* Whether @name is heddle.internal or ends in it, in any case. */
bool host_names_is_in_domain(const char *name);

/**
 * host_names_split() - match NAME.NETWORK.heddle.internal, in any case
 * @name: shorter than DNS_NAME_SIZE, without a final dot
 * @network: NULL to match NAME.heddle.internal
 * @ret: NAME; "" if @name is only the rest
 */
bool host_names_split(const char *name, const char *network, char ret[DNS_NAME_SIZE]);

#endif
