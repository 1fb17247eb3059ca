/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * restricted-ports - publish a port at one of the host's addresses, or at those in a CIDR; see private.h
 *
 * These ports have maps of their own, so that no rule that lacks the address can match them.  A CIDR
 * gets an element for each address that the host has in it.
 */
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/kernel/addr.h"
#include "netd/plane/services/private.h"

static void add_element(struct load_balancer *lb, struct element_list *l,
			const struct restricted_port *p, const struct ip_addr *ip)
{
	lb_add_desired_nft_element(&lb->elements, l, MAP_PORT_AT + (ip->family == AF_INET6), ip,
				   p->port.proto, p->port.published_port, p->chain);
}

void lb_bind_restricted_ports(struct load_balancer *lb, struct kernel_service *s)
{
	AUTO(addr_list_clear) struct addr_list host_addrs = { .count = 0 };
	struct element_list bound = { 0 };

	for (size_t i = 0; i < s->n_restricted; i++) {
		const struct restricted_port *p = &s->restricted_ports[i];
		const struct ip_net *host_net = &p->port.bind_cidr;

		/* The rule checks that the address is local, so a floating one works at once. */
		if (host_net->len == 8 * ip_size(host_net->addr.family)) {
			add_element(lb, &bound, p, &host_net->addr);
			continue;
		}
		/* After a failed dump the elements stay as they are until the next scan. */
		if (host_addrs.count == 0 && addr_list_all(lb->rtnl, 0, &host_addrs, NULL) < 0 &&
		    s->restricted_elements.count > 0) {
			element_list_unref_all(&lb->elements, &bound);
			return;
		}
		for (size_t k = 0; k < host_addrs.count; k++)
			if (ip_net_contains(host_net, &host_addrs.list[k].net.addr))
				add_element(lb, &bound, p, &host_addrs.list[k].net.addr);
	}
	element_list_unref_all(&lb->elements, &s->restricted_elements);
	s->restricted_elements = bound;
}

void lb_rebind_restricted_ports(struct load_balancer *lb)
{
	struct hash_node *node = NULL;

	while ((node = hash_table_iterate(&lb->services, node)))
		lb_bind_restricted_ports(lb, HASH_ENTRY(struct kernel_service, node, node));
}
