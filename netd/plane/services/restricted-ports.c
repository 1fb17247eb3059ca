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
				   p->port.proto, p->port.published, p->chain);
}

void lb_bind_restricted_ports(struct load_balancer *lb, struct kernel_service *s)
{
	AUTO(addr_list_clear) struct addr_list own = { .n = 0 };
	struct element_list bound = { 0 };

	for (size_t i = 0; i < s->n_restricted; i++) {
		const struct restricted_port *p = &s->restricted[i];
		const struct ip_net *at = &p->port.at;

		/* The rule checks that the address is local, so a floating one works at once. */
		if (at->len == 8 * ip_size(at->addr.family)) {
			add_element(lb, &bound, p, &at->addr);
			continue;
		}
		/* After a failed dump the elements stay as they are until the next scan. */
		if (own.n == 0 && addr_list_all(lb->route, 0, &own, NULL) < 0 && s->bound.n > 0) {
			element_list_unref_all(&lb->elements, &bound);
			return;
		}
		for (size_t k = 0; k < own.n; k++)
			if (ip_net_contains(at, &own.list[k].net.addr))
				add_element(lb, &bound, p, &own.list[k].net.addr);
	}
	element_list_unref_all(&lb->elements, &s->bound);
	s->bound = bound;
}

void lb_rebind_restricted_ports(struct load_balancer *lb)
{
	struct hash_node *node = NULL;

	while ((node = hash_table_iterate(&lb->services, node)))
		lb_bind_restricted_ports(lb, HASH_ENTRY(struct kernel_service, node, node));
}
