/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validate a network's settings, without regard to the host or to other networks.
 *
 * Messages match Docker's where Docker has the same rule. All subnet errors are reported together.
 * No I/O.
 */
#ifndef NETWORK_VALIDATE_H
#define NETWORK_VALIDATE_H

struct err;
struct network;
struct network_subnet;

/* Check a name's characters and length, and reject reserved names. Return: 0, -EINVAL or -EPERM. */
int network_check_name(const char *name, struct err *e);

/**
 * network_validate() - validate the completed settings of a new or updated network
 *
 * `create` and `update` both call this before they save, so neither stores what the other refuses.
 * It runs the next three checks and those of network_build_conflist().  A cluster network may lack
 * what netd will choose.
 *
 * Return: 0; -EINVAL, -ENOTSUP or -EADDRINUSE with the reason.
 */
int network_validate(const struct network *net, struct err *e);

/* Check that the driver supports the network's families, subnets and options. */
int network_check_driver_config(const struct network *net, struct err *e);

/**
 * network_check_config() - validate subnets, ranges, gateways and auxiliary addresses
 *
 * IPv6 subnets are skipped if IPv6 is disabled.
 *
 * Return: 0; -EINVAL with "invalid network config:" and one line per error.
 */
int network_check_config(const struct network *net, struct err *e);

/**
 * network_check_addresses() - check gateways and auxiliary addresses, once gateways are chosen
 *
 * Return: 0; -EADDRINUSE for a duplicate, or for the network or broadcast address.
 */
int network_check_addresses(const struct network *net, struct err *e);

/**
 * network_can_share_subnet() - whether another network may use subnet @s of @net too
 * @other: the other network's subnet
 *
 * Macvlan networks on one LAN may share a subnet if they have disjoint --ip-range blocks.
 */
bool network_can_share_subnet(const struct network *net, const struct network_subnet *s,
			      const struct network_subnet *other);

#endif
