/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netavark - convert between Podman 5's network files and struct network
 *
 *	/etc/containers/networks/NAME.json
 *
 * The driver "heddle" (drivers/podman) serves those with that driver.  Podman passes the same
 * JSON with each call. It is converted into a network with a conflist, so that `heddle attach`
 * and the driver attach containers in the same way.
 *
 * Keys in "options" are those of lib/network/driver-options.h, and:
 *
 *	network=NAME		the containers join the network NAME of `heddle network ls`; such a
 *				file is only an alias
 *	metric=N		metric of the default routes, 100 if not given
 *	no_default_route=BOOL
 *	dns=BOOL		names of containers; the driver sets it, as Podman's own
 *				"dns_enabled" is false for networks without an IPAM driver
 *	adopted=BOOL		the bridge existed before the network
 *	routes_published=BOOL	struct network's routed_closes_unpublished
 *
 * Source: containers/common, libnetwork/types; podman-network-create(1).
 */
#ifndef NETAVARK_H
#define NETAVARK_H

#include <jansson.h>

struct dns_servers;
struct err;
struct network;

#define NETAVARK_DRIVER "heddle"

/* Whether the network uses heddle's driver. */
bool netavark_uses_heddle_driver(const json_t *doc);

/* Return: the value of the option network=NAME, borrowed from @doc; NULL if it has none. */
const char *netavark_get_joined_network(const json_t *doc);

/**
 * netavark_parse_settings() - parse the settings of a Podman network of any driver
 * @doc: borrowed
 * @ret: has no conflist; free with network_clear()
 *
 * Return: 0; -EINVAL with the path of the invalid value.
 */
int netavark_parse_settings(json_t *doc, struct network *ret, struct err *e);

/**
 * netavark_parse_network() - parse a Podman network of the heddle driver and generate its conflist
 * @lease_dir: see network_build_conflist()
 *
 * Return: as netavark_parse_settings().
 */
int netavark_parse_network(json_t *doc, const char *lease_dir, struct network *ret, struct err *e);

/*
 * Give routes without a metric netavark's default of 100, so that `-o metric` on the container's
 * other networks compares as it does with netavark.
 */
void netavark_default_route_metrics(json_t *conf);

/**
 * netavark_update_network_json() - store the settings that heddle chose in Podman's JSON
 * @net: with its subnets and bridge set
 */
void netavark_update_network_json(const struct network *net, json_t *doc);

/*
 * Append the servers of the key "network_dns_servers", which `podman network update --dns-add`
 * writes.  heddle never changes that list.  Return: as dns_servers_add_json().
 */
int netavark_add_dns_servers(json_t *doc, struct dns_servers *servers, struct err *e);

#endif
