/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tunnel-only - steps of `heddle why` for an egress list with dev= entries
 *
 * An entry for an address or a name also holds while the tunnel is down, so these steps suggest none.
 */
#ifndef WHY_TUNNEL_ONLY_H
#define WHY_TUNNEL_ONLY_H

struct allow_flow;
struct allow_list;
struct network;
struct why;

/* Each returns whether it has found the cause. */

/* @net's egress @list has refused @f, which allow_flow_locate() has completed. */
bool diagnose_tunnel_flow(struct why *w, const struct network *net, const struct allow_list *list,
			  const struct allow_flow *f);

/* w->target_host does not resolve.  Sends no query, which would leave beside the tunnel. */
bool diagnose_tunnel_dns(struct why *w);

#endif
