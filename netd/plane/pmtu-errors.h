/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pmtu-errors - let the clients of a VIP learn the path MTU to its task's node
 *
 * A VXLAN device turns a packet that exceeds the path MTU into an ICMP error, and receives that.  The error
 * keeps the packet's conntrack entry, so DNAT sends it to the task instead of the client.  A tc filter
 * passes a copy to the bridge, without that entry.  Conntrack finds it related, and NAT translates it.
 *
 * Source: skb_tunnel_check_pmtu() in net/ipv4/ip_tunnel_core.c, and net/sched/act_mirred.c of the kernel.
 */
#ifndef NETD_PLANE_PMTU_ERRORS_H
#define NETD_PLANE_PMTU_ERRORS_H

#include <stdint.h>

struct plane;

/*
 * Add that filter to the unencrypted overlays whose MTU exceeds @path_mtu, if the kernel has its modules.
 * Delete it from the others: every packet passes it, and its qdisc keeps the fast path off the uplink.
 * @path_mtu: the largest packet that reaches all nodes; 0: no limit is known
 */
void plane_mirror_pmtu_errors(struct plane *p, uint32_t path_mtu);

#endif
