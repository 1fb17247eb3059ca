/* SPDX-License-Identifier: GPL-2.0-or-later */
/* private - the tunnel's state, which cluster-tunnel.c and own-advert.c share */
#ifndef NETD_TUNNEL_PRIVATE_H
#define NETD_TUNNEL_PRIVATE_H

#include <ev.h>

#include "netd/node/underlay.h"
#include "netd/tunnel/cluster-tunnel.h"
#include "netd/tunnel/path-probe.h"
#include "netd/tunnel/pcp.h"
#include "netd/wireguard/device.h"
#include "netd/wireguard/policy-routing.h"

/* State of a peer's low-MTU route.  Unknown: a previous process may have left one. */
enum mtu_limit { LIMIT_UNKNOWN, LIMIT_OFF, LIMIT_ON };

/* A host route to one of a peer's addresses through an uplink other than the default one. */
struct uplink_route {
	struct ip_addr to;
	struct underlay_uplink uplink;
};

struct tunnel_peer {
	struct node_id id;
	struct endpoint_advert advert;
	struct node_addr full_mtu_endpoint;  /* the endpoint that last replied to an MTU probe */
	ms_t mtu_reverify_at;		     /* when to verify that endpoint again */
	unsigned int missed_mtu_probes;	     /* MTU probes to it without a reply since then */
	unsigned int n_probes_while_low_mtu; /* MTU probes sent while the path has had a low MTU */
	struct uplink_route uplink_routes[ADVERT_ADDRS];
	size_t n_uplink_routes;
	ms_t no_uplink_route_until; /* no uplink route is added before then */
	enum mtu_limit mtu_limit;   /* whether its route has the low MTU */
};

struct cluster_tunnel {
	struct ev_loop *loop;
	struct tunnel_conf conf;
	struct nl *nl; /* NULL: not started */
	struct path_probe_socket *probe_socket;
	struct tcp_fallback *tcp_fallback;
	struct pcp_mapping port_mapping; /* at the NAT router in front of this host */
	struct path_prober prober;
	struct path_table *paths;
	struct tunnel_peer *peers;
	size_t n_peers, capacity;
	struct endpoint_advert published_advert; /* as last published */
	struct reflexive_endpoints reflexive;
	bool is_publicly_reachable; /* this node accepts unsolicited packets */
	/* the node that last confirmed @is_publicly_reachable */
	struct node_id reachability_confirmed_by;
	bool has_accepted_underlay_tcp;	   /* a node has connected over the underlay */
	unsigned int n_nat_tests;	   /* reachability tests since the last confirmation */
	struct node_id last_nat_test_peer; /* the target of the last test */
	ms_t next_nat_test_at;		   /* when the next test is due */
	struct wg_routing routing;
	struct wg_state wg_state; /* as of @wg_read_at */
	ms_t wg_read_at, next_reconcile_at, started_at;
	ms_t interface_failing_since; /* since when the interface has been failing; 0: it works */
	struct ev_timer timer;
};

/* Whether this node should relay for others. */
bool tunnel_can_act_as_relay(const struct cluster_tunnel *t);

/* Rebuild @t->published_advert, and call @t->conf.on_advert_change if it differs. */
void tunnel_publish_advert_if_changed(struct cluster_tunnel *t);

#endif
