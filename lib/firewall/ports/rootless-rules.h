/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rootless-rules - published ports and layer 2 filters for rootless containers
 *
 * The table `inet heddle_proxies` runs after all other DNAT rules of the host.  So it cannot take a
 * port from root's containers, another engine or the administrator.  DNAT serves only the host itself.
 * tproxy gives all other clients to heddle-ports, so each of their packets passes the input rules.
 *
 * No table has an owner, and only the chains of macvlans name a device, so a saved ruleset loads.  The
 * tables therefore outlive their writer, and can come back from a file.  The elements that forward a port
 * expire unless they are renewed; connections then reach the process that listens on the port.  Those
 * that close a proxy do not expire.
 */
#ifndef ROOTLESS_RULES_H
#define ROOTLESS_RULES_H

#include <jansson.h>
#include <net/if.h>
#include <stddef.h>
#include <sys/types.h>

#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ports/dnat.h"

struct err;
struct nl;

struct rootless_container {
	struct publish
		publish; /* its owner, addresses, ports, interface and closes_proxy are used */
	/* With closes_proxy: the ingress allow-list of the clients that the proxy may serve; NULL: none. */
	json_t *proxy_clients;
	bool admits_own_network; /* besides @proxy_clients */
};

/*
 * The sets of containers with published ports, NULL-terminated.  Each element has its owner's tag.
 */
extern const struct nft_set *const rootless_container_sets[];

#define ROOTLESS_NO_DNAT 0 /* the container_port of a mapping that only closes the proxy, to all */

constexpr unsigned int ROOTLESS_TIMEOUT_S = 10; /* of the elements that forward a port */

/**
 * rootless_ports_write() - replace the table `inet heddle_proxies`, or delete it if it would be empty
 * @nl: open NETLINK_NETFILTER socket
 * @forwards: false: only close the proxies, which then serve the clients that they may
 *
 * Loopback mappings are left to the user's port proxy.  The list must not have a port twice.
 *
 * Return: 0 or a negative errno.  On failure nothing was changed.
 */
int rootless_ports_write(struct nl *nl, const struct rootless_container *list, size_t n,
			 bool forwards, struct err *e);

/* Restart the timeouts of a @list that was written with @forwards.  Return: 0 or a negative errno. */
int rootless_ports_renew(struct nl *nl, const struct rootless_container *list, size_t n,
			 struct err *e);

/**
 * rootless_find_port() - where a user's port at the host's address @host_ip leads
 * @needs_ipv4: look for the container's IPv4 address, although @host_ip is of IPv6
 * @ret: an element whose data is address . port
 *
 * Return: 1, 0 or a negative errno.
 */
int rootless_find_port(struct nl *nl, const struct ip_addr *host_ip, uint8_t proto, uint16_t port,
		       bool needs_ipv4, struct nft_elem *ret);

/* Return: the UID of the user who has published such a @port; never 0. */
uid_t rootless_get_port_user(const struct nft_elem *port);

struct rootless_link {
	const char *name; /* the host's end of a container's veth pair */
	bool is_bridge_port;
};

/**
 * rootless_l2_filter_write() - replace the filters against rogue DHCP servers and broadcast storms
 * @nl: open NETLINK_NETFILTER socket
 * @links: those of all rootless containers; missing ones are skipped
 *
 * Anti-spoofing (antispoof.h, rootless-macvlan-relay.h) restricts a container to its addresses.  It could
 * still reply to the LAN's DHCP clients, which an unprivileged user of the host cannot, or loop a
 * broadcast between two of its interfaces.  Bridge ports are filtered in the table `bridge heddle_proxies`,
 * and other links in `netdev heddle_proxies`.
 *
 * Return: as rootless_ports_write().
 */
int rootless_l2_filter_write(struct nl *nl, const struct rootless_link *links, size_t n,
			     struct err *e);

#endif
