/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-listeners - the program on the target's port; see why.h */
#ifndef WHY_TARGET_LISTENERS_H
#define WHY_TARGET_LISTENERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct inventory_container;
struct why;

struct port_listeners {
	bool has_match;			/* a listener matches the port and address */
	bool is_bound_to_exact_address; /* it is bound to exactly that address */
	bool is_queue_full;		/* its accept queue is full */
	struct ip_addr loopback_ip;	/* of a listener on this port; unset: none */
	bool is_on_other_address;	/* the port has a listener on another address */
	uint16_t other_ports[8];	/* other ports at this address */
	size_t n_other_ports;
};

bool diagnose_target_listener(struct why *w); /* does a program listen there? */

/* Looks for listeners on @port and address @address in @netns. Return: 0 or a negative errno. */
int why_find_listeners(int netns, uint8_t proto, uint16_t port, const struct ip_addr *address,
		       struct port_listeners *ret, struct err *e);

/* Return: the only container within the client's reach that listens on w->target_port, or NULL. */
const struct inventory_container *find_listening_container(const struct why *w);

#endif
