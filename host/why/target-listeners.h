/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-listeners - the program on the target's port; see why.h */
#ifndef WHY_TARGET_LISTENERS_H
#define WHY_TARGET_LISTENERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct inventory_item;
struct why;

struct port_listeners {
	bool any;		 /* a listener matches the port and address */
	bool exact;		 /* it is bound to exactly that address */
	bool full;		 /* its accept queue is full */
	struct ip_addr loopback; /* of a listener on this port; unset: none */
	bool elsewhere;		 /* the port has a listener on another address */
	uint16_t others[8];	 /* other ports at this address */
	size_t n_others;
};

bool diagnose_target_listener(struct why *w); /* does a program listen there? */

/* Looks for listeners on @port and address @at in @netns. Return: 0 or a negative errno. */
int why_find_listeners(int netns, uint8_t proto, uint16_t port, const struct ip_addr *at,
		       struct port_listeners *ret, struct err *e);

/* Return: the only container within the client's reach that listens on w->port, or NULL. */
const struct inventory_item *find_listening_container(const struct why *w);

#endif
