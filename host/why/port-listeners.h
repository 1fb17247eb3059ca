/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-listeners - the sockets that listen in a network namespace; see why.h */
#ifndef WHY_PORT_LISTENERS_H
#define WHY_PORT_LISTENERS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;

struct port_listeners {
	bool has_match;			/* a listener matches the port and address */
	bool is_bound_to_exact_address; /* it is bound to exactly that address */
	bool is_queue_full;		/* its accept queue is full */
	struct ip_addr loopback_ip;	/* of a listener on this port; unset: none */
	bool is_on_other_address;	/* the port has a listener on another address */
	uint16_t other_ports[8];	/* other ports at this address */
	size_t n_other_ports;
};

/* Looks for listeners on @port and address @address in @netns. Return: 0 or a negative errno. */
int why_find_listeners(int netns, uint8_t proto, uint16_t port, const struct ip_addr *address,
		       struct port_listeners *ret, struct err *e);

#endif
