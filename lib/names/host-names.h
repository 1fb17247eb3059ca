/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-names - the names by which the host resolves its containers: NAME.NETWORK.heddle.internal
 *
 * `heddle-names --host` serves them at an address on an interface of its own, because
 * systemd-resolved routes a domain to the servers of one link.  Docker's resolver and a DNS server on
 * the host ask as the host, so their clients cannot be refused.  No I/O.
 */
#ifndef NAMES_HOST_NAMES_H
#define NAMES_HOST_NAMES_H

#include "lib/names/dns-wire.h"

/* As in lib/network/conflist.h.  cli/install/host-names.c includes both, so they cannot differ. */
#define NETWORK_DOMAIN "heddle.internal"

/* init/heddle-host-names.service has these three, too.  Network managers already ignore hv-…. */
#define HOST_NAMES_LINK	   "hv-host-names"
#define HOST_NAMES_ADDRESS "169.254.53.51"
#define HOST_NAMES_PORT	   16 /* unassigned by IANA, and only root can bind it */

#define HOST_NAMES_OPTION  "--host" /* of heddle-names */
#define HOST_NAMES_DROP_IN "/etc/systemd/system/multi-user.target.d/50-heddle-host-names.conf"

/* Whether @name is heddle.internal or ends in it, in any case. */
bool host_names_is_in_domain(const char *name);

/**
 * host_names_split() - match NAME.NETWORK.heddle.internal, in any case
 * @name: shorter than DNS_NAME_SIZE, without a final dot
 * @network: NULL to match NAME.heddle.internal
 * @ret: NAME; "" if @name is only the rest
 *
 * A "-" in @name also matches a "_" in @network, since Java and Django refuse host names with that.
 * Such a match counts only if no other network is a rival.
 */
bool host_names_split(const char *name, const char *network, char ret[DNS_NAME_SIZE]);

/* Whether @name, which matches @network, needs no "-" for a "_" to do so. */
bool host_names_is_exact(const char *name, const char *network);

/* Whether the labels of @name that match @network also match @other, a different network. */
bool host_names_is_rival(const char *name, const char *network, const char *other);

#endif
