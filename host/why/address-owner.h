/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-owner - find the attachment, container or network that has an address */
#ifndef WHY_ADDRESS_OWNER_H
#define WHY_ADDRESS_OWNER_H

struct inventory_endpoint;
struct ip_addr;
struct ip_net;
struct network;
struct store;
struct why;
struct why_end_point;

/* An attachment that is in use and has the address; NULL: none. */
const struct inventory_endpoint *find_attachment_by_ip(const struct why *w,
						       const struct ip_addr *ip);
/* The network of this host or of the cluster that has the address in a subnet; NULL: none. */
const struct network *find_network_by_ip(const struct why *w, const struct ip_addr *ip);
/*
 * Whether a host interface of @kind has @ip or, unless @must_own_address, an address in its subnet.
 */
bool host_has_link_for_ip(const char *kind, const struct ip_addr *ip, bool must_own_address);
/* Whether a container has @ip, and is not known to get it again at its next start. */
bool is_dynamic_container_address(const struct why *w, const struct ip_addr *ip);
/* Opens the container of any engine that has @ip. Return: whether there is one. */
bool find_container_by_ip(const struct why *w, const struct ip_addr *ip, struct why_end_point *ret);

/* Whether other machines may use this host's address @ip.  @ifname: its interface, or "" */
bool is_address_for_visitors(const struct store *store, const struct ip_addr *ip,
			     const char *ifname);
/* Whether @ip is on a bridge that heddle or an engine has created for containers. */
bool is_on_container_bridge(const struct store *store, const struct ip_addr *ip);
/* Whether @ip is in the subnet of one of this host's addresses.  @ret: that subnet. */
bool is_on_host_subnet(const struct ip_addr *ip, struct ip_net *ret);
/* Whether @ip is in a subnet that has only root's containers, which reach each other anyway.  @ret: that subnet. */
bool find_container_subnet(const struct why *w, const struct ip_addr *ip, struct ip_net *ret);

#endif
