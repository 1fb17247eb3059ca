/* SPDX-License-Identifier: GPL-2.0-or-later */
/* portmap-conflicts - refuse or warn of host ports that another engine, program or service uses */
#ifndef PORTMAP_CONFLICTS_H
#define PORTMAP_CONFLICTS_H

#include <stddef.h>

#include "lib/firewall/ports/port-conflict.h"

struct err;
struct nl;
struct port_mapping;
struct publish;

/* Requested host ports on which other processes listen. */
struct port_conflicts {
	const struct publish *publish;
	struct port_mapping *ports; /* owned; those of ordinary processes */
	size_t n_ports;
	struct port_mapping *program_ports; /* owned; for the member of struct publish */
	size_t n_program_ports, program_ports_capacity;
	const struct port_mapping *engine_port; /* one that another engine publishes, or NULL */
	char proxied_container_text[SOCKET_OWNER_STRLEN];
};

/**
 * portmap_conflicts_find() - find the processes that listen on the host ports of @p
 * @conflicts: zeroed by the caller; portmap_conflicts_clear() frees it, also after a failure
 *
 * Return: 0; -EEXIST if another engine publishes one of the ports, because its rules and ours
 * would split the connections.
 */
int portmap_conflicts_find(const struct publish *p, struct port_conflicts *conflicts,
			   struct err *e);
void portmap_conflicts_clear(struct port_conflicts *conflicts);

/* Print a warning for each program and cluster service whose connections now go to the container. */
void portmap_conflicts_warn(struct nl *nft, const struct publish *p,
			    const struct port_conflicts *conflicts);

#endif
