/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bridge-lists - the steps of bridge and overlay that apply the built-in firewall's lists to the bridge
 *
 * The firewall part runs too late for that: the container's interface is up by then.
 * See lib/firewall/lists/allow-bridge.h.
 */
#ifndef BRIDGE_LISTS_H
#define BRIDGE_LISTS_H

struct err;
struct plugin_call;

/*
 * Apply the config's lists to @call->bridge, if that is set; for ADD and REPAIR.  ADD must call it
 * before the port joins the bridge.
 * @bridge_has_gateway: the bridge itself has the containers' gateway address
 */
int bridge_lists_apply(struct plugin_call *call, bool bridge_has_gateway, struct err *e);

/*
 * Make the port's own IP stack discard packets, if bridge_lists_apply() has made the bridge fail
 * closed: see allow_bridge_seal_port().  ADD and REPAIR call it once the port exists.
 */
int bridge_lists_seal_port(struct plugin_call *call, struct err *e);

/*
 * CHECK the bridge's lists, the port's seal and the logger, if the CHECK is strict.
 * Return: 0, -ESTALE with the differences, or another errno.
 */
int bridge_lists_check(struct plugin_call *call, bool bridge_has_gateway, struct err *e);

#endif
