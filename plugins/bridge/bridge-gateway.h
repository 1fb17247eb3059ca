/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-gateway - the host as the gateway of a bridge's containers: its addresses, and forwarding */
#ifndef BRIDGE_GATEWAY_H
#define BRIDGE_GATEWAY_H

#include <stdint.h>

#include "lib/base/ip.h"

struct cni_ip;
struct cni_request;
struct cni_result;
struct err;
struct link;
struct nl;

struct bridge_gateway {
	bool is_gateway, is_default_gateway, replaces_other_addresses;
	uint32_t vlan;	  /* of the containers, 0: none */
	bool is_internal; /* nothing is routed into or out of the network */
};

/* Add gateways and default routes to the result of IPAM. */
void bridge_gateway_add_to_result(const struct bridge_gateway *g, struct cni_result *res);

/*
 * Before creating a bridge, ensure that no other interface has its gateway addresses.
 *
 * Both interfaces would have a route to the subnet, and the kernel would use only one.  An empty
 * bridge, left over because the config now names another one, gives up the address.
 *
 * Return: 0; -EEXIST with CNI_E_CONFIG naming the conflicting interface; or another errno.
 */
int bridge_gateway_reclaim_addresses(struct nl *host_nl, const struct bridge_gateway *g,
				     const char *bridge, const struct cni_result *res,
				     struct err *e);

/*
 * Assign the gateway addresses of @res to the host and enable forwarding.
 * @is_repair: assume nothing about what an earlier ADD has done.
 * Return: 1 if an address is new, else 0; -EEXIST with CNI_E_CONFIG naming a conflicting
 * address; or another errno.
 */
int bridge_gateway_set_up(struct nl *host_nl, const struct bridge_gateway *g,
			  const struct link *bridge, const struct cni_result *res, bool is_repair,
			  struct link *ret, struct err *e);

/* The container's own address if possible, since a foreign route may take only a part of the subnet. */
struct ip_net bridge_gateway_get_routed_address(const struct cni_ip *ip);

/*
 * Compare the host with prevResult.  @e may hold earlier differences.
 * Return: 0, -ESTALE with the differences, or another errno.
 */
int bridge_gateway_check(struct nl *host_nl, const struct bridge_gateway *g,
			 const struct link *bridge, const struct cni_request *rq, struct err *e);

#endif
