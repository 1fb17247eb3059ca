/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ipv6-port-relay - IPv6 clients of an IPv4-only container, which heddle-ports relays; see why.h */
#ifndef WHY_IPV6_PORT_RELAY_H
#define WHY_IPV6_PORT_RELAY_H

#include <stdint.h>

struct ip_addr;
struct inventory_endpoint;
struct why;

/*
 * After w->probe_packet to this host was not translated.  @ep: the port's publisher, or NULL.
 * With w->obeys_input_rules, clients and containers of both families count.
 * @ret_ip: where it is relayed to; unset: it is not
 */
bool diagnose_ipv6_relay(struct why *w, const struct inventory_endpoint *ep, struct ip_addr *ret_ip,
			 uint16_t *ret_port);

#endif
