/* SPDX-License-Identifier: GPL-2.0-or-later */
/* interface - see interface.h */
#include "netd/tunnel/interface.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/forwarding.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "netd/wireguard/device.h"

#define PROTOCOL 104 /* the protocol of all netd's routes */

/*
 * Containers get an MTU of 1280: the route's, minus 70 bytes for VXLAN. An underlay packet then has
 * at most 1,440 bytes, which also fits uplinks with an MTU below 1500.  The interface's own MTU is
 * larger, for netd's traffic.
 */
#define MTU	  1440
#define ROUTE_MTU 1350

#define LOW_MTU 1280 /* IPv6's minimum; 1,420 bytes on the underlay if relayed */

#define METRIC	      1024
#define METRIC_UPLINK 1025 /* identifies uplink routes */

#define FORCE_FORWARDING "net/ipv6/conf/" TUNNEL_ALL "/force_forwarding" /* since Linux 6.17 */

/*
 * Remove the relay's @route and the interface's forwarding.  Global forwarding, which older kernels
 * need instead, stays on: containers may use it too.
 */
static int stop_relaying(struct nl *nl, const struct route *route, struct err *e)
{
	int r;

	route_put_del(nl, route);
	r = nl_commit(nl, e);
	if (r < 0 && r != -ESRCH)
		return r;

	if (!sysctl_equals("1", FORCE_FORWARDING))
		return 0;
	return sysctl_set("0", e, FORCE_FORWARDING);
}

static int ensure_tunnel_routes(struct nl *nl, const struct tunnel_interface *want, int index,
				struct err *e)
{
	struct route route = { .dst = tunnel_direct_prefix(),
			       .src = tunnel_address_of_node(&want->self),
			       .ifindex = index,
			       .priority = METRIC,
			       .mtu = ROUTE_MTU,
			       .scope = -1,
			       .protocol = PROTOCOL,
			       .fails_if_exists = true };
	int r = route_ensure(nl, &route, e);

	route.mtu = 0;
	for (size_t i = 0; r == 0 && i < want->n_relays; i++) {
		route.dst = tunnel_prefix_via_relay(&want->relays[i]);
		route.src = tunnel_relayed_address(&want->relays[i], &want->self);
		r = route_ensure(nl, &route, e);
	}
	if (r < 0 || !(want->is_relay || want->is_relay_disabled_by_conf))
		return r;
	route.dst = tunnel_prefix_via_relay(&want->self);
	route.src = (struct ip_addr){ 0 };
	if (want->is_relay_disabled_by_conf) {
		r = stop_relaying(nl, &route, e);
	} else {
		r = route_ensure(nl, &route, e);
		if (r == 0)
			r = forwarding_enable_from(TUNNEL_ALL, e);
	}

	return r < 0 ? r : 0;
}

static void set_blackhole_routes(struct nl *nl, bool on)
{
	const struct ip_net nets[] = { tunnel_direct_prefix(), tunnel_relayed_prefix() };

	for (size_t i = 0; i < ARRAY_SIZE(nets); i++)
		wg_set_blackhole_route(nl, nets[i], on);
}

/* Return: whether the interface has this node's key and port; a negative errno if unreadable. */
static int interface_matches_key_and_port(const struct tunnel_interface *want, struct err *e)
{
	struct wg_state s = { .n_peers = 0 };
	uint8_t key[ADVERT_KEY_LEN];
	int r = wg_read_device_state(TUNNEL_ALL, &s, e);

	if (r < 0)
		return r;
	derive_wg_public_key(want->private_key, key);
	r = s.port == want->port && memcmp(s.public_key, key, sizeof(key)) == 0;
	wg_state_clear(&s);

	return r;
}

static int ensure_tunnel_addrs_and_routes(struct nl *nl, const struct tunnel_interface *want,
					  int index, struct err *e)
{
	const struct ip_addr own = tunnel_address_of_node(&want->self);
	struct addr_wanted wanted[1 + TUNNEL_RELAYS] = { { .net = ip_host_net(&own) } };
	int r;

	for (size_t i = 0; i < want->n_relays; i++) {
		const struct ip_addr relayed_ip =
			tunnel_relayed_address(&want->relays[i], &want->self);

		wanted[1 + i].net = ip_host_net(&relayed_ip);
	}

	/* Enable IPv6 on this interface even if the host disables it by default. */
	(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/disable_ipv6", TUNNEL_ALL);
	r = addr_ensure(nl, index, wanted, 1 + want->n_relays, PROTOCOL, e);
	if (r < 0)
		return err_wrap(e, -EINVAL,
				"the tunnel of this cluster needs IPv6 in the kernel, for the "
				"nodes' addresses");

	return ensure_tunnel_routes(nl, want, index, e);
}

static void delete_tunnel_link(struct nl *nl)
{
	struct link link;

	if (link_find(nl, TUNNEL_ALL, &link, NULL) > 0)
		(void)link_del_async(nl, link.index, NULL);
}

void tunnel_interface_add_relay(struct tunnel_interface *want, const struct node_id *id)
{
	size_t i = want->n_relays;

	if (i == TUNNEL_RELAYS && node_id_cmp(id, &want->relays[--i]) > 0)
		return;
	for (; i > 0 && node_id_cmp(id, &want->relays[i - 1]) < 0; i--)
		want->relays[i] = want->relays[i - 1];
	want->relays[i] = *id;
	want->n_relays += want->n_relays < TUNNEL_RELAYS;
}

int tunnel_check_wireguard_support(struct err *e)
{
	int r = wg_check_support(e);

	if (r < 0)
		return err_wrap(e, r, "a cluster with a tunnel needs WireGuard on each host");
	return 0;
}

int tunnel_interface_ensure(struct nl *nl, const struct tunnel_interface *want, int *index,
			    struct err *e)
{
	struct link link;
	int r = link_find(nl, TUNNEL_ALL, &link, e);
	bool created;

	if (r > 0) {
		r = interface_matches_key_and_port(want, e);
		if (r == 0 || (r < 0 && want->recreate_if_unreadable)) {
			(void)link_del_async(nl, link.index, NULL);
			r = 0;
		}
	}
	if (r < 0)
		return r;
	created = r == 0;
	set_blackhole_routes(nl, true);
	if (created)
		r = wg_create_interface(nl, TUNNEL_ALL, e);
	else
		r = 0;
	if (r == 0 && created)
		r = link_get(nl, TUNNEL_ALL, &link, e);
	if (r == 0 && created)
		r = wg_set_private_key_and_port(TUNNEL_ALL, want->private_key, want->port, e);
	if (r == 0 && (created || !(link.flags & IFF_UP) || link.mtu != MTU)) {
		link_put_mtu(nl, link.index, MTU);
		r = wg_bring_up_interface(nl, link.index, want->port,
					  "the tunnel of this cluster needs", e);
	}
	if (r == 0)
		r = ensure_tunnel_addrs_and_routes(nl, want, link.index, e);
	if (r < 0) {
		if (created && want->keep_blackholes_on_error)
			delete_tunnel_link(nl);
		else if (created)
			tunnel_interface_delete(nl);
		return r;
	}
	*index = link.index;

	return created;
}

int tunnel_limit_peer_mtu(struct nl *nl, const struct node_id *self, const struct node_id *id,
			  bool lower, struct err *e)
{
	const struct ip_addr to = tunnel_address_of_node(id);
	struct route route = { .dst = ip_host_net(&to),
			       .src = tunnel_address_of_node(self),
			       .priority = METRIC,
			       .mtu = LOW_MTU,
			       .scope = -1,
			       .protocol = PROTOCOL,
			       .fails_if_exists = true };
	struct link link;
	int r = link_get(nl, TUNNEL_ALL, &link, e);

	if (r < 0)
		return r;
	route.ifindex = link.index;
	if (lower)
		return route_ensure(nl, &route, e);
	route_put_del(nl, &route);
	r = nl_commit(nl, e);

	return r == -ESRCH ? 0 : r;
}

int tunnel_route_via_uplink(struct nl *nl, const struct ip_addr *to,
			    const struct underlay_uplink *uplink, bool on, struct err *e)
{
	const struct route route = { .dst = ip_host_net(to),
				     .gw = uplink->router,
				     .ifindex = uplink->ifindex,
				     .priority = METRIC_UPLINK,
				     .scope = -1,
				     .protocol = PROTOCOL,
				     .fails_if_exists = true };

	if (on)
		return route_ensure(nl, &route, e);
	route_put_del(nl, &route);

	return nl_commit(nl, e);
}

static int queue_uplink_route_delete(const struct route *route, void *nl)
{
	if (route->protocol == PROTOCOL && route->priority == METRIC_UPLINK &&
	    route->dst.addr.family == AF_INET && route->dst.len == 32)
		route_put_del(nl, route);

	return 0;
}

/* Dump the routes on a second socket, because deletions are queued on @nl meanwhile. */
void tunnel_clear_uplink_routes(struct nl *nl)
{
	struct nl *dump_nl;

	if (nl_open(NETLINK_ROUTE, &dump_nl, NULL) < 0)
		return;
	(void)route_each(dump_nl, 0, queue_uplink_route_delete, nl, NULL);
	nl_close(dump_nl);
	(void)nl_commit(nl, NULL);
}

void tunnel_interface_delete(struct nl *nl)
{
	delete_tunnel_link(nl);
	set_blackhole_routes(nl, false);
}
