/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-routes - the pod network without an overlay: a route to each node's podCIDR; see routes_mode_start() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <ev.h>
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kubernetes/api/http-client.h"
#include "kubernetes/node-cache.h"
#include "kubernetes/pod-network-config.h"
#include "kubernetes/policy/agent.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/base/metrics.h"
#include "netd/loop/timer.h"

#define LOG_AREA "routes"
#include "netd/loop/log.h"

#define SOON_S	  0.2 /* after a change */
#define RETRY_S	  2.
#define IDLE_S	  10. /* between checks for drift */
#define REQUEST_S 10
#define LEAVE_S	  65 /* netd notifies the other nodes first */

#define ROUTES_BRIDGE	"heddle-pods"
#define ROUTES_PROTOCOL 105 /* marks the agent's routes: ip route show proto 105 */

/* A node's podCIDR and its next hop, which is unset for this node. */
struct pod_route {
	struct ip_net pod_cidr;
	struct ip_addr next_hop;
};

struct routes {
	struct node *node;
	struct ip_addr node_ip;
	struct link uplink; /* the interface that last had @node_ip; zero if none had */
	struct nl *route_nl, *nft;
	ev_io events;  /* rtnetlink notifications */
	json_t *nodes; /* name -> {ranges: [...], addresses: [...]} */
	bool node_list_synced, nodes_changed;
	uint32_t mark; /* the one that the table sets */
	ev_timer timer;
	bool netd_has_left;	  /* netd is in no cluster */
	bool netd_call_in_flight; /* a request to netd is in flight */
	struct err leave_error;	  /* why netd is still in a cluster */
};

/* ---- Nodes ------------------------------------------------------------------------------- */

static void schedule_route_sync(struct routes *routes)
{
	routes->nodes_changed = true;
	timer_restart(routes->node->loop, &routes->timer, SOON_S);
}

static void on_kube_node_updated(void *ctx, json_t *node)
{
	json_t *cidrs;
	const json_t *spec = json_object_get(node, "spec");
	const char *v4 = nodes_find_address(node, AF_INET),
		   *v6 = nodes_find_address(node, AF_INET6);
	/* Before Kubernetes 1.16 a Node had one range. */
	json_t *ranges = json_object_get(spec, "podCIDRs"),
	       *pod_cidr = json_object_get(spec, "podCIDR");
	AUTO_JSON json_t *addresses = json_array(), *node_info = NULL;
	struct routes *routes = ctx;

	if (strcmp(api_object_name(node), routes->node->settings->node_name) == 0)
		nodes_get_unavailable_reason(node, &routes->node->network_unavailable_reason);
	if (v4)
		json_array_append_new(addresses, json_string(v4));
	if (v6)
		json_array_append_new(addresses, json_string(v6));
	if (ranges)
		cidrs = json_incref(ranges);
	else if (pod_cidr)
		cidrs = json_pack("[O]", pod_cidr);
	else
		cidrs = json_array();
	node_info = json_pack("{s:o, s:O}", "ranges", cidrs, "addresses", addresses);
	if (!node_info ||
	    json_equal(json_object_get(routes->nodes, api_object_name(node)), node_info))
		return;
	json_object_set(routes->nodes, api_object_name(node), node_info);
	schedule_route_sync(routes);
}

static void on_kube_node_deleted(void *ctx, const char *, const char *node)
{
	struct routes *routes = ctx;

	json_object_del(routes->nodes, node);
	schedule_route_sync(routes);
}

static void on_kube_node_list_synced(void *ctx)
{
	struct routes *routes = ctx;

	routes->node_list_synced = true;
	schedule_route_sync(routes);
	/* Answer the pods that wait in check_pod_address(). */
	(void)policy_agent_enforce_now(routes->node->policy_agent);
}

/* ---- from Nodes to routes ---------------------------------------------------------------- */

/*
 * A range has no route if its Node lacks an address of that family: @unrouted then says so. A Node
 * without any address is still being registered, and runs no pods.
 *
 * Return: at most two routes per node; owned by the caller.
 */
static struct pod_route *compute_pod_routes(const struct routes *routes, size_t *ret_n,
					    struct err *unrouted)
{
	struct pod_route *desired = xcalloc(2 * json_object_size(routes->nodes), sizeof(*desired));
	size_t n = 0;

	JSON_EACH_MEMBER(name, node_info, routes->nodes) {
		const bool own = strcmp(name, routes->node->settings->node_name) == 0;
		const size_t max = n + 2;

		JSON_EACH(range, json_object_get(node_info, "ranges")) {
			struct pod_route entry = { 0 };
			struct ip_addr ip;

			if (n == max || !json_is_string(range) ||
			    ip_net_parse(json_string_value(range), &entry.pod_cidr) < 0)
				continue;
			JSON_EACH(address, json_object_get(node_info, "addresses"))
				if (!own && !ip_is_set(&entry.next_hop) &&
				    ip_parse(json_string_value(address), &ip) == 0 &&
				    ip.family == entry.pod_cidr.addr.family)
					entry.next_hop = ip;
			if (own || ip_is_set(&entry.next_hop))
				desired[n++] = entry;
			else if (json_array_size(json_object_get(node_info, "addresses")) > 0)
				err_msg(unrouted, ENETUNREACH,
					"no route to the pods %s: Node %s has no %s address; pass "
					"its kubelet an address of each family in --node-ip",
					json_string_value(range), name,
					ip_family_name(entry.pod_cidr.addr.family));
		}
	}
	*ret_n = n;

	return desired;
}

/* ---- routes ------------------------------------------------------------------------------ */

struct route_diff {
	const struct pod_route *desired;
	size_t n_desired;
	bool *installed;     /* one per desired route */
	struct route *stale; /* our routes that are no longer desired */
	size_t n_stale;
};

static int mark_route_present_or_stale(const struct route *route, void *data)
{
	struct route_diff *diff = data;

	if (route->protocol != ROUTES_PROTOCOL)
		return 0;
	for (size_t i = 0; i < diff->n_desired; i++)
		if (ip_net_same(&diff->desired[i].pod_cidr, &route->dst) &&
		    ip_equal(&diff->desired[i].next_hop, &route->gw)) {
			diff->installed[i] = true;
			return 0;
		}
	diff->stale = xreallocarray(diff->stale, diff->n_stale + 1, sizeof(*diff->stale));
	diff->stale[diff->n_stale++] = *route;

	return 0;
}

static int add_pod_route(struct nl *nl, const struct pod_route *entry, struct err *e)
{
	const struct route route = { .dst = entry->pod_cidr,
				     .gw = entry->next_hop,
				     .scope = -1,
				     .protocol = ROUTES_PROTOCOL };
	char node[IP_STRLEN], pods[IP_NET_STRLEN];
	int r;

	route_put_add(nl, &route);
	r = nl_commit(nl, e);
	if (r == -EEXIST)
		return 0;
	if (r == -ENETUNREACH || r == -EHOSTUNREACH || r == -EINVAL) {
		r = err_msg(e, ENETUNREACH,
			    "no route to the pods %s: their node %s is not on a network directly "
			    "connected to this node",
			    ip_net_str(&entry->pod_cidr, pods), ip_str(&entry->next_hop, node));
		return err_advise(e, r, "; ", "set network to overlay in the ConfigMap heddle");
	}

	return r;
}

/*
 * Add the routes to other nodes' pods, and delete any other with ROUTES_PROTOCOL. A route that the
 * kernel rejects does not block the rest.
 *
 * Return: 0; -ENETUNREACH, naming the node, if it is not on-link; or another errno.
 */
static int reconcile_pod_routes(struct nl *nl, const struct pod_route *desired, size_t n,
				struct err *e)
{
	AUTO_FREE bool *installed = xcalloc(n, sizeof(*installed));
	struct route_diff diff = { .desired = desired, .n_desired = n, .installed = installed };
	struct err step_error = { 0 };
	int first_error = route_each(nl, 0, mark_route_present_or_stale, &diff, e);

	for (size_t i = 0; first_error == 0 && i < diff.n_stale; i++) {
		route_put_del(nl, &diff.stale[i]);
		first_error = nl_commit(nl, e);
		if (first_error == -ESRCH)
			first_error = 0;
	}
	free(diff.stale);
	if (first_error < 0)
		return first_error;
	for (size_t i = 0; i < n; i++)
		if (!installed[i] && ip_is_set(&desired[i].next_hop))
			first_error = err_keep_first(first_error, e,
						     add_pod_route(nl, &desired[i], &step_error),
						     &step_error);

	return first_error;
}

/* ---- rtnetlink events -------------------------------------------------------------------- */

/*
 * Whether routes may be missing after this event, and can be added again.  The kernel reports no IPv4
 * route that it deletes with an address or a link, so the return of these counts too.  Pods' interfaces
 * and other programs' routes change all the time, and do not count.
 */
static bool is_route_drift_event(const struct routes *routes, const struct nlmsghdr *nlh)
{
	const size_t len = mnl_nlmsg_get_payload_len(nlh);
	const struct ifaddrmsg *address = mnl_nlmsg_get_payload(nlh);
	const struct ifinfomsg *link = mnl_nlmsg_get_payload(nlh);
	const struct rtmsg *route = mnl_nlmsg_get_payload(nlh);

	switch (nlh->nlmsg_type) {
	case RTM_NEWADDR:
		return len >= sizeof(*address) && address->ifa_scope < RT_SCOPE_LINK;
	case RTM_NEWLINK:
		return len >= sizeof(*link) && link->ifi_index == routes->uplink.index &&
		       (link->ifi_flags & IFF_UP);
	case RTM_DELROUTE:
		return len >= sizeof(*route) && route->rtm_protocol == ROUTES_PROTOCOL &&
		       route->rtm_table == RT_TABLE_MAIN &&
		       nlh->nlmsg_pid != nl_port_id(routes->route_nl);
	default:
		return false;
	}
}

/* Run the timer in at most @seconds.  It is never postponed, so a stream of events cannot starve it. */
static void reconcile_within(struct routes *routes, double seconds)
{
	if (ev_timer_remaining(routes->node->loop, &routes->timer) > seconds)
		timer_restart(routes->node->loop, &routes->timer, seconds);
}

static void handle_rtnetlink_event(const struct nlmsghdr *nlh, void *data)
{
	if (is_route_drift_event(data, nlh))
		reconcile_within(data, SOON_S);
}

static void on_rtnetlink_readable(struct ev_loop *, ev_io *io, int)
{
	/* Lost events are most likely those of a routing daemon, so they are less urgent. */
	if (nl_drain_events(io->fd, handle_rtnetlink_event, io->data) == -ENOBUFS)
		reconcile_within(io->data, RETRY_S);
}

static int subscribe_to_rtnetlink(struct routes *routes, struct err *e)
{
	const unsigned int groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR |
				    RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE;
	const int fd = nl_subscribe(NETLINK_ROUTE, groups);

	if (fd < 0)
		return err_sys(e, -fd, "subscribe to netlink events");
	ev_io_init(&routes->events, on_rtnetlink_readable, fd, EV_READ);
	routes->events.data = routes;
	ev_io_start(routes->node->loop, &routes->events);

	return 0;
}

/* ---- masquerading, and the accept mark --------------------------------------------------- */

static const struct nft_table routes_table = { .family = NFPROTO_INET, .name = ROUTES_TABLE };
#define INSIDE "not masqueraded: this node's pods . all nodes' pods, and groups"
static const struct nft_set routes_inside4 = { .table = &routes_table,
					       .name = "inside4",
					       .comment = INSIDE,
					       .key = { NFT_TYPE_IPV4, NFT_TYPE_IPV4 },
					       .is_interval = true };
static const struct nft_set routes_inside6 = { .table = &routes_table,
					       .name = "inside6",
					       .comment = INSIDE,
					       .key = { NFT_TYPE_IPV6, NFT_TYPE_IPV6 },
					       .is_interval = true };
static const struct nft_chain routes_chain = { .table = &routes_table,
					       .name = "postrouting",
					       .type = "nat",
					       .hook = NF_INET_POST_ROUTING,
					       .priority = NF_IP_PRI_NAT_SRC };

static const struct nft_set routes_nodes4 = { &routes_table, "nodes4", .key = { NFT_TYPE_IPV4 } };
static const struct nft_set routes_nodes6 = { &routes_table, "nodes6", .key = { NFT_TYPE_IPV6 } };
/* After DNAT.  The forward hook can check the reverse path only since Linux 5.19. */
static const struct nft_chain mark_chain = { &routes_table, "prerouting", "filter",
					     NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 10 };
#define MARK_RULES 2 /* for each podCIDR of this node */

/*
 * Marks new connections from the cluster to the pods in @own, for a FORWARD chain that drops by default.
 * The firewall plugin marks their later packets.  The gateway's address is left out, since INPUT accepts the mark too.
 */
static void put_mark_rules(struct nft_batch *b, const struct ip_net *own, uint32_t mark)
{
	const bool v6 = own->addr.family == AF_INET6;
	const char *ip = v6 ? "ip6" : "ip";
	char pods[IP_NET_STRLEN];
	AUTO_FREE char *to_pods = xasprintf("ct state new %s daddr %s", ip, ip_net_str(own, pods));
	AUTO_FREE char *set_mark = xasprintf(
		"fib daddr type unicast fib saddr . iif oif != 0 meta mark set meta mark | 0x%x",
		mark);

	nft_add_rule(b, &mark_chain, "from a pod", "%s %s daddr . %s saddr @%s %s", to_pods, ip, ip,
		     v6 ? routes_inside6.name : routes_inside4.name, set_mark);
	nft_add_rule(b, &mark_chain, "from a node", "%s %s saddr @%s %s", to_pods, ip,
		     v6 ? routes_nodes6.name : routes_nodes4.name, set_mark);
}

/* Two Nodes may have one address, as after a host was renamed. */
static void put_node_addresses(struct nft_batch *b, const struct pod_route *desired, size_t n)
{
	AUTO_JSON json_t *seen = json_object();
	char text[IP_STRLEN];

	for (size_t i = 0; i < n; i++) {
		const struct ip_addr *ip = &desired[i].next_hop;

		if (!ip_is_set(ip) || json_object_get(seen, ip_str(ip, text)))
			continue;
		json_object_set_new(seen, text, json_true());
		nft_add_elem_fields(b, ip->family == AF_INET ? &routes_nodes4 : &routes_nodes6, "",
				    ip);
	}
}

static void add_masquerade_exemption(struct nft_batch *b, const struct ip_net *own,
				     const struct ip_net *to)
{
	const struct ip_addr ends[] = { ip_net_first(own), ip_net_first(to), ip_net_last(own),
					ip_net_last(to) };
	struct nft_value ranges = { .len = 0 };

	if (own->addr.family != to->addr.family)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
		nft_value_append_ip(&ranges, &ends[i]);
	nft_add_elem(b, to->addr.family == AF_INET ? &routes_inside4 : &routes_inside6, &ranges,
		     NULL, "");
}

static void put_masquerade_rule(struct nft_batch *b, const struct ip_net *own,
				const struct pod_route *desired, size_t n)
{
	const struct ip_addr first = ip_net_first(own), last = ip_net_last(own);
	const bool v6 = own->addr.family == AF_INET6;
	const char *ip = v6 ? "ip6" : "ip";
	char from[IP_STRLEN], to[IP_STRLEN];
	struct ip_net multicast;

	nft_add_rule(b, &routes_chain, "this node's pods to other networks",
		     "%s saddr %s-%s %s saddr . %s daddr != @%s masquerade", ip,
		     ip_str(&first, from), ip_str(&last, to), ip, ip,
		     v6 ? routes_inside6.name : routes_inside4.name);
	ip_net_parse(v6 ? "ff00::/8" : "224.0.0.0/4", &multicast);
	add_masquerade_exemption(b, own, &multicast);
	for (size_t i = 0; i < n; i++)
		add_masquerade_exemption(b, own, &desired[i].pod_cidr);
}

static bool has_rule_count(struct nl *nft, const struct nft_chain *chain, uint32_t count)
{
	struct nft_chain_state state;

	return nft_get_chain(nft, chain, &state, NULL) > 0 && state.n_rules_and_jumps == count;
}

/*
 * Masquerade traffic from local pods to destinations outside the cluster, and mark the cluster's traffic to
 * them. Unless the Nodes or the mark have changed, nothing is written while the chains have the expected number of rules.
 */
static int ensure_routes_table(struct routes *routes, const struct pod_route *desired, size_t n,
			       struct err *e)
{
	static const struct nft_set *const sets[] = { &routes_inside4, &routes_inside6,
						      &routes_nodes4, &routes_nodes6 };
	struct nl *nft = routes->nft;
	uint32_t n_own = 0, mark;
	struct nft_batch b;
	const int r = ruleset_get_mark(nft, 0, &mark, e);

	for (size_t i = 0; i < n; i++)
		n_own += !ip_is_set(&desired[i].next_hop);
	if (r < 0 || (!routes->nodes_changed && mark == routes->mark &&
		      has_rule_count(nft, &routes_chain, n_own) &&
		      has_rule_count(nft, &mark_chain, MARK_RULES * n_own)))
		return r;
	routes->mark = mark;
	nft_begin_batch(&b, nft, 0);
	nft_add_table(&b, &routes_table, "pods of other nodes, see docs/kubernetes.md");
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++) {
		nft_add_set(&b, sets[i]);
		nft_flush_set(&b, sets[i]);
	}
	nft_ensure_chain(&b, &routes_chain, "");
	nft_flush_chain(&b, &routes_chain);
	nft_ensure_chain(&b, &mark_chain, "");
	nft_flush_chain(&b, &mark_chain);
	put_node_addresses(&b, desired, n);
	for (size_t i = 0; i < n; i++) {
		if (ip_is_set(&desired[i].next_hop))
			continue;
		put_masquerade_rule(&b, &desired[i].pod_cidr, desired, n);
		put_mark_rules(&b, &desired[i].pod_cidr, mark);
	}

	return nft_commit(&b, e);
}

/* ---- MTU --------------------------------------------------------------------------------- */

/*
 * Update @routes->uplink.  It stays while no interface has the node's address, so that new pods
 * keep their MTU.
 * Return: its MTU; 0 if it is not known; or a negative errno.
 */
static int refresh_uplink(struct routes *routes, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	int r = addr_list_all(routes->route_nl, 0, &all, e);

	for (size_t i = 0; r == 0 && i < all.count; i++)
		if (ip_equal(&all.list[i].net.addr, &routes->node_ip))
			r = link_get_by_index(routes->route_nl, all.list[i].ifindex,
					      &routes->uplink, e);

	return r < 0 ? r : (int)routes->uplink.mtu;
}

/* ---- leaving netd's cluster after a switch from overlay mode --------------- */

static void on_netd_left_cluster(void *ctx, int r, json_t *, const struct err *e)
{
	struct routes *routes = ctx;

	routes->netd_call_in_flight = false;
	if (r < 0)
		routes->leave_error = *e;
	else
		log_info("netd has left the cluster of the pods' overlay");
}

/* Otherwise netd would stay in its cluster and keep the overlay's addresses on this node. */
static void leave_overlay_if_idle(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct routes *routes = ctx;
	const char *phase = json_text(json_object_get(answer, "cluster"), "phase");
	const json_int_t pods = json_int(json_object_get(answer, "networks"), "endpoints");

	routes->netd_call_in_flight = false;
	if (r < 0) {
		routes->leave_error = *e;
	} else if (strcmp(phase, "none") == 0) {
		routes->netd_has_left = true;
	} else if (strcmp(phase, "up") != 0) {
		err_msg(&routes->leave_error, EAGAIN, "netd is joining or leaving its cluster: %s",
			json_text(answer, "why"));
	} else if (pods > 0) {
		err_msg(&routes->leave_error, EAGAIN,
			"%d pods of this node are still in the overlay: reboot the node",
			(int)pods);
	} else {
		err_msg(&routes->leave_error, EAGAIN,
			"netd is leaving the cluster of the pods' overlay");
		routes->netd_call_in_flight = true;
		/* Forcing is safe: the Secret keeps the cluster key for the other nodes. */
		netd_call_async(routes->node, "leave", json_pack("{s:b}", "force", true), LEAVE_S,
				on_netd_left_cluster, routes);
	}
}

/* ---- this node --------------------------------------------------------------------------- */

static bool subnet_is_in_pod_cidrs(const json_t *ranges, const struct ip_net *address)
{
	struct ip_net net;

	JSON_EACH(range, ranges)
		if (json_is_string(range) && ip_net_parse(json_string_value(range), &net) == 0 &&
		    ip_net_same(&net, address))
			return true;

	return false;
}

/*
 * A Node that registers again may get another podCIDR.  The gateway address of the old one would fail
 * every ADD, and its connected route would hide the pods of the range's next owner.
 */
static int remove_stale_gateway_addresses(struct nl *nl, int bridge, const json_t *ranges,
					  struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	char text[IP_NET_STRLEN];
	int r = addr_list_all(nl, bridge, &all, e);

	for (size_t i = 0; r == 0 && i < all.count; i++) {
		const struct ip_net *net = &all.list[i].net;
		const struct ip_addr gateway = ip_net_first_host(net);

		if (all.list[i].scope != RT_SCOPE_UNIVERSE || !ip_equal(&net->addr, &gateway) ||
		    subnet_is_in_pod_cidrs(ranges, net))
			continue;
		log_info("removing %s from " ROUTES_BRIDGE ": it is not in this Node's podCIDR",
			 ip_net_str(net, text));
		addr_put_del(nl, bridge, net);
		r = nl_commit(nl, e);
		if (r == -EADDRNOTAVAIL)
			r = 0;
	}

	return r;
}

/* The conflist outlasts a reboot, so a pod that starts before the agent can have an earlier podCIDR. */
static int check_pod_address(void *ctx, const char *network, const struct ip_addr *ip,
			     struct err *e)
{
	const struct routes *routes = ctx;
	const char *name = routes->node->settings->node_name;
	const json_t *ranges = json_object_get(json_object_get(routes->nodes, name), "ranges");
	char text[IP_STRLEN];
	struct ip_net net;

	if (strcmp(network, PODS_NETWORK) != 0)
		return 0;
	if (!routes->node_list_synced)
		return -EINPROGRESS;
	JSON_EACH(range, ranges)
		if (json_is_string(range) && ip_net_parse(json_string_value(range), &net) == 0 &&
		    ip_net_contains(&net, ip))
			return 0;

	return err_cni(e, CNI_E_AGAIN,
		       "%s is not in the podCIDR of Node %s, which has changed; the kubelet's next "
		       "attempt uses the new one",
		       ip_str(ip, text), name);
}

static int ensure_bridge_and_conflist(struct routes *routes, const json_t *ranges, struct err *e)
{
	int mtu = refresh_uplink(routes, e), r;
	const struct bridge_conf conf = { .name = ROUTES_BRIDGE, .mtu = (uint32_t)mtu };
	struct link link = { 0 };

	if (mtu < 0)
		return mtu;
	r = bridge_find(routes->route_nl, ROUTES_BRIDGE, &link, e);
	if (r > 0)
		r = remove_stale_gateway_addresses(routes->route_nl, link.index, ranges, e);
	else if (r == 0)
		r = bridge_ensure(routes->route_nl, &conf, &link, e);
	/* The plugin applies the IPv6 sysctls; it runs where /proc/sys is writable. */
	if (r < 0 && r != -EROFS)
		return r;

	return pod_network_publish_conflist(routes->node->settings->cni_conf_dir, ROUTES_BRIDGE,
					    pod_network_bridge_conflist(ROUTES_BRIDGE, mtu, ranges),
					    e);
}

/* Local pods may start even if another node is unreachable. */
static int reconcile_routes_mode(struct routes *routes, const json_t *ranges, struct err *e)
{
	struct err unrouted = { 0 }, step_error = { 0 };
	size_t n;
	AUTO_FREE struct pod_route *desired = compute_pod_routes(routes, &n, &unrouted);
	int first_error, r;

	if (reconcile_pod_routes(routes->route_nl, desired, n, &step_error) < 0)
		unrouted = step_error;
	if (unrouted.msg[0] && strcmp(unrouted.msg, routes->node->degraded_reason.msg) != 0)
		log_error("%s", unrouted.msg);
	routes->node->degraded_reason = unrouted;

	first_error = ensure_routes_table(routes, desired, n, e);
	if (first_error == 0)
		routes->nodes_changed = false;
	r = ensure_bridge_and_conflist(routes, ranges, &step_error);

	return err_keep_first(first_error, e, r < 0 ? r : 0, &step_error);
}

static void on_routes_reconcile_timer(struct ev_loop *, ev_timer *t, int)
{
	struct routes *routes = t->data;
	const char *node_name = routes->node->settings->node_name,
		   *watch_error = api_watch_last_error(routes->node->api);
	const json_t *ranges = json_object_get(json_object_get(routes->nodes, node_name), "ranges");
	const char *policy_not_ready = policy_agent_not_ready_reason(routes->node->policy_agent);
	struct err e = { 0 };

	if (!routes->netd_has_left && !routes->netd_call_in_flight) {
		routes->netd_call_in_flight = true;
		netd_call_async(routes->node, "status", NULL, REQUEST_S, leave_overlay_if_idle,
				routes);
	}
	if (!routes->node_list_synced)
		err_msg(&e, EAGAIN, "the API server has not answered yet%s%s",
			watch_error ? ": " : "", watch_error ? watch_error : "");
	else if (json_array_size(ranges) == 0)
		err_msg(&e, EAGAIN,
			"Node %s has no podCIDR: start the controller manager with "
			"--allocate-node-cidrs=true and --cluster-cidr, or set network to overlay "
			"in the ConfigMap heddle",
			node_name);
	else if (policy_not_ready)
		err_msg(&e, EAGAIN, "%s", policy_not_ready);
	else if (!routes->netd_has_left)
		e = routes->leave_error;
	else if (reconcile_routes_mode(routes, ranges, &e) < 0 &&
		 strcmp(e.msg, routes->node->not_ready_reason.msg) != 0)
		log_error("%s", e.msg);
	routes->node->not_ready_reason = e;
	timer_restart(routes->node->loop, &routes->timer,
		      e.msg[0] || routes->node->degraded_reason.msg[0] ? RETRY_S : IDLE_S);
}

/* ---- setup and teardown ---------------------------------------------------- */

int routes_mode_start(struct node *node, struct routes **ret, struct err *e)
{
	static const struct api_watch_handlers nodes = { .updated = on_kube_node_updated,
							 .deleted = on_kube_node_deleted,
							 .synced = on_kube_node_list_synced };
	struct routes *routes = xcalloc(1, sizeof(*routes));
	int r = 0;

	routes->node = node;
	routes->nodes = json_object();
	err_msg(&routes->leave_error, EAGAIN, "netd has not answered yet");
	ev_timer_init(&routes->timer, on_routes_reconcile_timer, 0., 0.);
	routes->timer.data = routes;
	if (ip_parse(node->settings->node_ip, &routes->node_ip) < 0)
		r = err_msg(e, EINVAL, "--address: \"%s\" is not an IP address",
			    node->settings->node_ip);
	if (r == 0)
		r = nl_open(NETLINK_ROUTE, &routes->route_nl, e);
	if (r == 0)
		r = nl_open(NETLINK_NETFILTER, &routes->nft, e);
	if (r == 0)
		r = subscribe_to_rtnetlink(routes, e);
	if (r < 0) {
		routes_mode_stop(routes);
		return r;
	}
	policy_agent_set_address_check(node->policy_agent, check_pod_address, routes);
	api_list_and_watch(node->api, "/api/v1/nodes", &nodes, routes);
	timer_restart(routes->node->loop, &routes->timer, SOON_S);
	*ret = routes;

	return 0;
}

void routes_mode_stop(struct routes *routes)
{
	if (!routes)
		return;
	policy_agent_set_address_check(routes->node->policy_agent, NULL, NULL);
	ev_timer_stop(routes->node->loop, &routes->timer);
	if (ev_is_active(&routes->events)) {
		ev_io_stop(routes->node->loop, &routes->events);
		close(routes->events.fd);
	}
	nl_close(routes->route_nl);
	nl_close(routes->nft);
	json_decref(routes->nodes);
	free(routes);
}
