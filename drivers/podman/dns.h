/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns - keep DNS working for a Podman container that is on several networks */
#ifndef NETAVARK_DNS_H
#define NETAVARK_DNS_H

#include <jansson.h>

struct err;

/**
 * dns_add_network_server() - give an attachment the server address of its network
 * @network:	name of the network
 * @netns:	path of the container's namespace, which gets a route to the address
 * @status:	netavark's status of the attachment; its "dns_server_ips" is changed, unless the
 *		network has no names
 *
 * See lib/names/per-network-server-address.h.  The plugins have already done this where they recognize Podman's namespace;
 * they cannot behind heddle-users.
 *
 * Return: 0, or an errno; @status is then unchanged.
 */
int dns_add_network_server(const char *network, const char *netns, json_t *status, struct err *e);

#endif
