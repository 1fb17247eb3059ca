/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-relay-policy - where the port relay (heddle-ports) connects a client to, and whether it may
 *
 * The relay's connections start on the host, so the chain `forward` never sees them.  This module
 * makes the decisions of that chain for them, from the same sets.  The rules of ruleset_relay only
 * select candidates by port.
 *
 * A client is either on the host itself, which reaches every container, or outside: on another
 * machine or in a container.
 */
#ifndef PORT_RELAY_POLICY_H
#define PORT_RELAY_POLICY_H

#include <net/if.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/ip.h"
#include "lib/firewall/coexist/forward-drop-search.h"

struct nl;

struct relay_client {
	uint8_t proto;
	struct ip_addr src, dst; /* its address (unset: any behind a router), and its target */
	uint16_t published_port; /* the published one */
	bool is_from_outside_host;
	int ingress_ifindex; /* the interface that it came in by; 0: that of the route to it */
	/* the container has refused it over IPv6: look for its IPv4 address */
	bool container_refused_ipv6;
	/* for a diagnosis: judge the client as if the port had "relay": "auto" */
	bool assumes_relay_auto;
	/* another tool's DNAT rule has led it to @dst and @published_port */
	bool is_redirected;
};

struct relay_target {
	struct ip_addr ip;
	uint16_t port;
	uid_t user;		    /* the owner of a port of heddle-users; else 0 */
	bool obeys_input_rules;	    /* DNAT serves only the host itself */
	char host_ifname[IFNAMSIZ]; /* the host's end of the container's veth pair */
};

/**
 * relay_find_container_target() - the container's address and port for a client
 * @nft, @route_nl:	open NETLINK_NETFILTER and NETLINK_ROUTE sockets of the host's namespace
 * @is_filtered:	a forward rule of the administrator can drop packets
 * @ret:		also set with -EPERM
 *
 * Return: 0; -ENOENT if the port is not published for this client; -EACCES if conditions, an allow
 * list, an internal network or the network's option forbid it; -EPERM if only @is_filtered does; or
 * another errno.
 */
int relay_find_container_target(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
				bool is_filtered, struct relay_target *ret);

/*
 * Whether the open connection of the outside client @c to @target may stay.  As with DNAT it outlives
 * its port mapping: engines remove mappings and add them again.  Return: 0; -EACCES or -EPERM, as
 * above; or another errno.
 */
int relay_check_connection(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
			   bool is_filtered, const struct relay_target *target);

#endif
