/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * reply-routing - symmetric routing: a published port replies through the uplink that got the request
 *
 * A multihomed host has a routing rule for each address: `from 198.51.100.10 lookup 101`.  During
 * the route lookup a container's reply still has the container's source address, so no such rule
 * matches.  The table `inet heddle_answers` substitutes the host's address for the duration of the
 * lookup.  Only hosts with such rules have the table.
 *
 * A host that sends its traffic through a VPN keeps its servers reachable in the same way, with
 * `from 198.51.100.10 lookup main`.
 */
#ifndef REPLY_ROUTING_H
#define REPLY_ROUTING_H

struct err;
struct nl;
struct rule_list;

/**
 * reply_routing_ensure() - enable it for the host interface of containers with published ports
 * @nft: open NETLINK_NETFILTER socket of the host's namespace
 *
 * Return: 0, also if the host has no source-based routing rule, or its sysctls are read-only; or a negative errno.
 */
int reply_routing_ensure(struct nl *nft, const char *ifname, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if reply_routing_ensure() has something to do; or another errno. */
int reply_routing_check(struct nl *nft, const char *ifname, struct err *e);

/*
 * Whether one of @rules selects the main table for a single address of this host, while another table
 * has a default route of that family.  heddle's own rules and routes do not count.
 *
 * Return: 1, 0 or a negative errno.
 */
int reply_routing_has_vpn_exemption(struct nl *route_nl, const struct rule_list *rules,
				    struct err *e);

#endif
