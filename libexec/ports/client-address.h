/* SPDX-License-Identifier: GPL-2.0-or-later */
/* client-address - the clients whose addresses a container cannot see; ports.h has the rest */
#ifndef CLIENT_ADDRESS_H
#define CLIENT_ADDRESS_H

#include <stddef.h>

struct ip_addr;
struct nl;
struct relay_target;

/* A container's replies must pass through this host, so its client must not be on any of its subnets. */
struct hidden_clients {
	bool are_all;
	struct ip_net *subnets; /* owned */
	size_t count, capacity;
};

/*
 * Find those among the outside clients of @target which have its @family and are on the interface @client_link
 * (0 or less: behind a router).  After an error they all are hidden.
 */
struct hidden_clients client_address_find_hidden(struct nl *nft, struct nl *route_nl, int family,
						 int client_link,
						 const struct relay_target *target);
bool client_address_is_hidden(const struct hidden_clients *hidden, const struct ip_addr *client);

#endif
