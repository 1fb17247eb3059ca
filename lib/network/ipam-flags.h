/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parse --subnet, --ip-range, --gateway and --aux-address into subnets.
 *
 * A range, gateway or auxiliary address is assigned to the subnet that contains it, regardless of
 * the order of the flags. network_check_config() validates the result. Messages match Docker's CLI.
 */
#ifndef NETWORK_IPAM_FLAGS_H
#define NETWORK_IPAM_FLAGS_H

#include "lib/base/strlist.h"
#include "lib/network/network.h"

struct network_ipam {
	struct strlist subnets, ranges, gateways;
	struct network_pairs aux_addresses; /* name and address */
};

void network_ipam_clear(struct network_ipam *ipam);

/* Whether any of the options was given. */
bool network_ipam_is_set(const struct network_ipam *ipam);

/**
 * network_parse_ipam_flags() - parse the flags into a network's subnets
 * @net: must have no subnets yet
 *
 * Return: 0; -EINVAL for a malformed address, or one outside all subnets.
 */
int network_parse_ipam_flags(const struct network_ipam *ipam, struct network *net, struct err *e);

#endif
