/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy-routing - the routing rules and marks for the addresses inside WireGuard
 *
 *	P-1:	to PREFIX iif lo fwmark SOURCE_MARK lookup 1045106	during a key rotation
 *	P:	to PREFIX lookup main suppress_prefixlength 63
 *	P+1:	another program's first rule
 *
 * The second rule keeps a VPN's rule from capturing the tunnel's inner packets.  It exists only while
 * another program has a rule before that of the main table, and moves when such a rule comes first.
 * WireGuard's outer packets have underlay addresses, and follow the host's rules.  But wireguard-go
 * names an output interface for IPv4, with which the kernel skips a VPN's routes.
 *
 * During a rotation, peers send to the new interface while the main table still routes their source
 * addresses to the old one.  The chains `rekey_…` give these packets SOURCE_MARK (source-mark.h), and
 * table 1045106 routes the prefix to the new interface.
 */
#ifndef NETD_POLICY_ROUTING_H
#define NETD_POLICY_ROUTING_H

#include <ev.h>

struct err;
struct nl;

/* All zeros is the stopped state. */
struct wg_routing {
	struct ev_loop *loop;	    /* NULL: @rule_events is not running */
	ev_io rule_events;	    /* notifications of IPv6 rules */
	bool routes_relayed_prefix; /* the prefix of relayed addresses is in use too */
	bool marks_in_sync;	    /* the kernel's marks are those for @marked_ifindex */
	int marked_ifindex;	    /* index of the interface whose packets are marked; 0: none */
};

/* Ensure the rules, and follow other programs' rules from now on.  Return: 0 or an errno. */
int wg_routing_ensure(struct wg_routing *routing, struct ev_loop *loop, struct nl *nl,
		      struct err *e);

/**
 * wg_routing_mark_interface() - ensure the marks and the route of a key rotation, or remove them
 * @index:	the new interface; 0 if no rotation is in progress
 * @name:	its name
 *
 * Call wg_routing_ensure() afterwards, for the rule.  Return: 0 or an errno.
 */
int wg_routing_mark_interface(struct wg_routing *routing, struct nl *nl, int index,
			      const char *name, struct err *e);

/* Stop following other programs' rules.  Everything stays in the kernel. */
void wg_routing_stop(struct wg_routing *routing);

/* Stop, and delete the rules, also those of an earlier process. */
void wg_routing_remove(struct wg_routing *routing, struct nl *nl);

#endif
