/* SPDX-License-Identifier: GPL-2.0-or-later */
/* list-verdict - whether a network's allow-lists or ACLs forbid a connection that is already open */
#ifndef REPAIR_LIST_VERDICT_H
#define REPAIR_LIST_VERDICT_H

#include "lib/firewall/lists/acl.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/names/address-record.h"

struct network;

struct enforced_lists {
	const char *network;
	struct allow_list by_direction[2]; /* by enum allow_direction; not set in audit mode */
	struct acl plain_acls[2];	   /* by enum allow_direction */
	struct address_record resolved_addresses;
	int bridge_index;	   /* its index; 0: missing */
	struct nl *route_nl, *nft; /* borrowed */
};

/*
 * @net and the sockets are borrowed.  The verdicts send queries, so neither socket may be in the middle
 * of a dump.  Return: 0 or a negative errno; either way enforced_lists_clear() frees @l.
 */
int enforced_lists_init(struct enforced_lists *l, const struct network *net, struct nl *route_nl,
			struct nl *nft, struct err *e);
void enforced_lists_clear(struct enforced_lists *l);

/*
 * For a connection from the network's container @client to anything else.  A name allows it if the
 * name's set has the address, or if the name is recorded to have had it at any time.
 */
bool enforced_lists_forbid_egress(const struct enforced_lists *l, const struct ip_addr *client,
				  struct allow_flow flow, bool is_dnat);

/*
 * Whether an ingress allow-list applies to a connection to @server, an address outside the network's
 * subnets: the host routes it into the bridge, to a subnet behind a container.
 */
bool enforced_lists_guard_route(const struct enforced_lists *l, const struct ip_addr *client,
				const struct ip_addr *server);

/*
 * For a connection to a container from anything but the network and this host.  @flow.port: 0 if
 * another node has translated the published port; then only a client without any entry is forbidden.
 * @orig_dst: as for allow_flow_locate_client().
 */
bool enforced_lists_forbid_ingress(const struct enforced_lists *l, const struct ip_addr *orig_dst,
				   struct allow_flow flow);

/*
 * Whether the plain ACL of @direction forbids a container's connection with anything but this host.
 * @flow has the addresses and the port after DNAT.
 */
bool enforced_lists_forbid_by_acl(const struct enforced_lists *l, enum allow_direction direction,
				  struct allow_flow flow);

#endif
