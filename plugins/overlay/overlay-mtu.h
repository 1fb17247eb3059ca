/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay-mtu - the MTU of a container's interface on an overlay network
 *
 * A container's interface follows the MTU of its network, which may change while it runs.  Linux
 * disables IPv6 on an interface with an MTU below 1280.  So an interface with IPv6 keeps at least
 * 1280, and if the network's MTU is lower, a subnet route with that MTU limits IPv4 packets.
 */
#ifndef OVERLAY_MTU_H
#define OVERLAY_MTU_H

#include <stdint.h>

struct cni_result;
struct err;
struct plugin_call;

/* The MTU for an interface with the addresses in @res, on a network with @mtu. */
uint32_t overlay_mtu_for_interface(const struct cni_result *res, uint32_t mtu);

/*
 * CHECK that the container follows the network's @mtu; 0: unknown.  An MTU that differs from that
 * of @call->host_veth was set by the user, and is no difference.
 * Return: 0, -ESTALE with the difference, or another errno.
 */
int overlay_mtu_check(const struct plugin_call *call, uint32_t mtu, struct err *e);

/*
 * Apply the network's @mtu to the veth pair, its ifb and the subnet route, unless
 * overlay_mtu_check() passes.  Return: 0 or a negative errno.
 */
int overlay_mtu_set(const struct plugin_call *call, uint32_t mtu, struct err *e);

#endif
