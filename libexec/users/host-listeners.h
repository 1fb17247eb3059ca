/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-listeners - find out whether a user's own process listens on a published host port
 *
 * Binding reserves a port against other users, but only for the bound address and family.  heddle-ports
 * relays clients to root's containers without binding their ports, and counts as root's listener.
 *
 * Source: sock_diag(7), ipv6(7).
 */
#ifndef USERS_HOST_LISTENERS_H
#define USERS_HOST_LISTENERS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/firewall/ports/dnat.h"

struct err;

struct listened_port {
	const struct port_mapping *port; /* borrowed */
	uid_t uid;
	bool needs_no_listener;	   /* the entry takes effect without @has_own_listener */
	bool has_own_listener;	   /* a socket of this user covers the whole mapping */
	bool has_foreign_listener; /* another user's socket overlaps it */
	bool is_duplicate;	   /* duplicates an earlier entry that takes effect */
	uint32_t next_same_port;   /* private: next entry with this port number */
};

static inline bool listened_port_takes_effect(const struct listened_port *p)
{
	return (p->has_own_listener || p->needs_no_listener) && !p->has_foreign_listener &&
	       !p->is_duplicate;
}

/**
 * mark_ports_with_listeners() - match the host's listening sockets against @ports
 * @ports: port, uid and needs_no_listener are inputs, the other members outputs
 *
 * Return: 0, or the errno of sock_diag or nftables; the outputs are then undefined.
 */
int mark_ports_with_listeners(struct listened_port *ports, size_t n, struct err *e);

/* Return: 0; -EADDRINUSE if another user than @uid listens on one of the @n @ports; or as above. */
int listeners_check_none_foreign(const struct port_mapping *ports, size_t n, uid_t uid,
				 struct err *e);

#endif
