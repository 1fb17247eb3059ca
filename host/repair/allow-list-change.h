/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-list-change - which open connections a change of a network's allow-lists forbids */
#ifndef REPAIR_ALLOW_LIST_CHANGE_H
#define REPAIR_ALLOW_LIST_CHANGE_H

#include <jansson.h>
#include <stdbool.h>

#include "lib/firewall/lists/allow-match.h"

struct allow_list_change {
	const char *network;
	/* By enum allow_direction.  A list in audit mode counts as none. */
	struct allow_list former[2], current[2];
	bool is_narrowed[2];	/* false if the change only allows more */
	struct nl *route, *nft; /* of its own, because the caller is in the middle of a dump */
};

/* @former, @current: the network's conflists.  Return: 0 or a negative errno. */
int allow_list_change_init(struct allow_list_change *c, const char *network, const json_t *former,
			   const json_t *current, struct err *e);
void allow_list_change_clear(struct allow_list_change *c);

/* For a connection from one of the network's containers to anything else. */
bool allow_list_change_cuts_egress(const struct allow_list_change *c, struct allow_flow flow,
				   bool is_dnat);

/*
 * For a connection to a container from anything but the network and this host.  @flow.port: 0 if
 * another node has translated the published port; then only a client without any entry is cut.
 */
bool allow_list_change_cuts_ingress(const struct allow_list_change *c, struct allow_flow flow);

#endif
