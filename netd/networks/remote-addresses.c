/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * remote-addresses - check the addresses that other nodes announce, before this node uses them
 *
 * A signature proves who announced an address, but not that it was allocated in the network.  An
 * unchecked VIP would become a local address of this host, and an unchecked task address could be
 * 127.0.0.1.  Rows and definitions are still replicated as they are, so that all nodes converge.
 *
 * The verdict depends only on a network's subnets and gateways, which no update changes.
 */
#include "lib/base/mac.h"
#include "netd/networks/private.h"

static bool accept_ip(const struct cluster_network *n, const struct node_id *from,
		      const struct ip_addr *ip)
{
	if (network_def_has_host_ip(&n->def, ip))
		return true;
	cluster_report_misbehaviour(n->nets->cluster, from,
				    "has announced an IP address that its network cannot assign");

	return false;
}

bool networks_accept_remote_ip(const struct networks *nets, const struct network_id *id,
			       const struct node_id *from, const struct ip_addr *ip)
{
	const struct cluster_network *n = networks_find_by_id(nets, id);

	/* A service's definition may arrive before its network's. */
	return n && accept_ip(n, from, ip);
}

bool networks_decode_remote_endpoint(const struct networks *nets, const struct network_id *id,
				     const struct node_id *from, const struct row *row,
				     struct endpoint_info *ret)
{
	size_t n = 0;

	if (!endpoint_decode_row(row, ret))
		return false;
	for (size_t i = 0; i < ret->n_ips; i++)
		if (networks_accept_remote_ip(nets, id, from, &ret->ips[i]))
			ret->ips[n++] = ret->ips[i];
	ret->n_ips = n;

	return n > 0;
}

bool network_accept_remote_entry(const struct cluster_network *n, const struct desired_entry *entry)
{
	if (entry->kind == DESIRED_PEER)
		return true;
	/* The zero MAC is the key of flood entries, and the gateway's gets all routed traffic. */
	if (!mac_is_unicast(entry->mac) ||
	    memcmp(entry->mac, n->gateway_mac, sizeof(entry->mac)) == 0) {
		cluster_report_misbehaviour(
			n->nets->cluster, &entry->node,
			"has announced a MAC address that no container can have");
		return false;
	}

	return entry->kind != DESIRED_NEIGHBOUR || accept_ip(n, &entry->node, &entry->ip);
}
