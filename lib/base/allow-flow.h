/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-flow - match a connection against the entries of an allow-list, without a system call
 *
 * lib/firewall/lists/allow-match.h has the parts that ask the kernel.
 */
#ifndef ALLOW_FLOW_H
#define ALLOW_FLOW_H

#include <net/if.h>
#include <stdint.h>

#include "lib/base/allow-list.h"

enum allow_place { ALLOW_PLACE_NONE, ALLOW_PLACE_HOST, ALLOW_PLACE_LAN, ALLOW_PLACE_INTERNET };

/* A connection with something outside the network. */
struct allow_flow {
	/* egress: the address that the container dialled; ingress: the client */
	struct ip_addr peer;
	uint8_t protocol;
	uint16_t port; /* as dialled */
	/*
	 * From allow_flow_locate().  Ingress has only @peer_side_ifname, from
	 * allow_flow_locate_client().
	 */
	enum allow_place peer_location;
	char peer_side_ifname[IFNAMSIZ]; /* by which it leaves or arrives; "": none */
	bool is_peer_on_container_net;	 /* a part of ALLOW_PLACE_LAN that lan= names do not open */
	/* Egress to a published port: the destination after DNAT; unset if it is not known. */
	struct ip_addr dnat_ip;
	uint16_t dnat_port;
};

/* Return: the except= entry that refuses @f, before or after DNAT; or NULL. */
const struct allow_entry *allow_list_find_exception(const struct allow_list *list,
						    const struct allow_flow *f);

/* Return: the except= entry that matches the destination of @f after DNAT, or NULL. */
const struct allow_entry *allow_list_find_dnat_exception(const struct allow_list *list,
							 const struct allow_flow *f);

/* Whether @list is not set, or allows @f by an entry other than a name. */
bool allow_list_permits(const struct allow_list *list, const struct allow_flow *f);

#endif
