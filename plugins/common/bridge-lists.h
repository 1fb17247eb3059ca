/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bridge-lists - the steps of bridge and overlay that apply the built-in firewall's lists to the bridge
 *
 * The firewall part runs too late for that: the container's interface is up by then.
 * See lib/firewall/lists/allow-bridge.h.
 */
#ifndef BRIDGE_LISTS_H
#define BRIDGE_LISTS_H

#include <stdbool.h>

struct err;
struct plugin_call;

/*
 * ADD, before the port joins the bridge, and REPAIR.  Does nothing unless @call->bridge is set.
 * @is_routed: the bridge itself has the containers' gateway address
 */
int bridge_lists_apply(struct plugin_call *call, bool is_routed, struct err *e);

/* ADD and REPAIR, after bridge_lists_apply() and once the port exists: see allow_bridge_seal_port(). */
int bridge_lists_seal_port(struct plugin_call *call, struct err *e);

/* Return: 0, -ESTALE with the differences, or another errno. */
int bridge_lists_check(struct plugin_call *call, bool is_routed, struct err *e);

#endif
