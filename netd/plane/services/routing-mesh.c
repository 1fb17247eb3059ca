/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * routing-mesh - the routing mesh: carries published ports from the ingress host to a task's host
 *
 *	client -> host a: DNAT, fwmark -> mesh bridge and VXLAN device -> host b -> task
 *
 * The mesh is a data plane network that contains every node, so the data plane handles its filter,
 * MTU and repair. Its bridge has a different MAC on each node. A packet with a mesh fwmark is
 * routed to the bridge, and its destination MAC is rewritten to that of the node with this mark
 * (ruleset.c). A node thus costs a few map elements, not a routing table.
 *
 * Marks and conntrack zones are local to this host, and stable while the kernel has them.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "netd/plane/services/private.h"
#include "netd/plane/plane.h"

#define LOG_AREA "balance"
#include "netd/loop/log.h"

#define MESH_VNI      16777104 /* above the VNIs of user networks */
#define MESH_TABLE    1045104  /* routing table */
#define MESH_PRIORITY 104      /* highest priority number of the policy rule */

/* Its bridge is MESH_BRIDGE. */
static const struct network_id mesh_id = { .b = "mesh" };

/* The same on every node. The next hop's MAC is rewritten at egress (ruleset.c). */
static const struct ip_addr mesh_own[] = {
	{ AF_INET, { 169, 254, 77, 2 } },
	{ AF_INET6, { 0xfd, 0x53, 0x68, 0x65, 0x64, 0x64, 0x6c, 0x65, 0, 0x77, [15] = 2 } },
};
static const struct ip_addr mesh_hop[] = {
	{ AF_INET, { 169, 254, 77, 1 } },
	{ AF_INET6, { 0xfd, 0x53, 0x68, 0x65, 0x64, 0x64, 0x6c, 0x65, 0, 0x77, [15] = 1 } },
};
static const uint8_t mesh_hop_mac[6] = { 0x02, 0, 0, 0, 0, 0x77 };

/* The bridge's MAC. The VXLAN device's differs only in the first byte. */
static void derive_mesh_mac(const struct node_id *id, uint8_t ret[6])
{
	ret[0] = 0x06;
	memcpy(ret + 1, id->b, 5);
}

/* ---- nodes ------------------------------------------------------------------------------ */

static struct mesh_node *find_mesh_node(const struct mesh *m, const struct node_id *id)
{
	struct hash_node *n = hash_table_find(&m->nodes, hash_table_fnv1a(id->b, sizeof(id->b)));

	for (; n; n = hash_table_find_next(n)) {
		struct mesh_node *node = HASH_ENTRY(struct mesh_node, node, n);

		if (node_id_equal(&node->id, id))
			return node;
	}

	return NULL;
}

/* The node after @last; NULL at first and at the end. */
static struct mesh_node *next_mesh_node(const struct mesh *m, const struct mesh_node *last)
{
	struct hash_node *n = hash_table_iterate(&m->nodes, last ? &last->node : NULL);

	return n ? HASH_ENTRY(struct mesh_node, node, n) : NULL;
}

/* Reuse the node's zone, which live connections depend on, or find a free one. 0: none is free. */
static uint16_t allocate_conntrack_zone(const struct load_balancer *lb, const struct node_id *id)
{
	uint8_t mac_of[6], data[ELEMENT_DATA];
	struct nft_value mac;
	uint16_t number;

	derive_mesh_mac(id, mac_of);
	mac = LB_KEY(MAP_ZONE, mac_of);
	if (elements_get_kernel_data(&lb->elements, MAP_ZONE, &mac, data)) {
		memcpy(&number, data, sizeof(number));
		return number;
	}
	for (number = 1; number <= MESH_MARK_NODE_MASK; number++) {
		const struct nft_value zone = LB_KEY(MAP_BACK, number);

		if (!elements_has_nft_key(&lb->elements, MAP_BACK, &zone))
			return number;
	}

	return 0;
}

/* Add or remove the node's VXLAN filter element and FDB entry. */
static void update_peer_fdb_entries(struct load_balancer *lb, const struct mesh_node *n,
				    bool wanted)
{
	struct desired_entry entry = { .network = mesh_id, .kind = DESIRED_PEER, .vtep = n->vtep };

	plane_update_desired_fdb(lb->plane, wanted ? NULL : &entry, wanted ? &entry : NULL);
	entry.kind = DESIRED_FDB;
	derive_mesh_mac(&n->id, entry.mac);
	plane_update_desired_fdb(lb->plane, wanted ? NULL : &entry, wanted ? &entry : NULL);
}

static int activate_mesh_node(struct load_balancer *lb, struct mesh_node *n)
{
	struct nft_element_table *t = &lb->elements;
	uint8_t mac[6];

	if (n->number)
		return 0;
	n->number = allocate_conntrack_zone(lb, &n->id);
	if (!n->number)
		return -ENOSPC;
	derive_mesh_mac(&n->id, mac);
	lb_add_desired_nft_element(t, &n->elements, MAP_ZONE, mac, n->number);
	lb_add_desired_nft_element(t, &n->elements, MAP_PEER + (n->vtep.family == AF_INET6),
				   &n->vtep);
	lb_add_desired_nft_element(t, &n->elements, MAP_BACK, n->number, MESH_MARK | n->number);
	lb_add_desired_nft_element(t, &n->elements, MAP_NODE, MESH_MARK | n->number, mac);
	update_peer_fdb_entries(lb, n, true);

	return 0;
}

static void deactivate_mesh_node(struct load_balancer *lb, struct mesh_node *n)
{
	if (!n->number)
		return;
	update_peer_fdb_entries(lb, n, false);
	element_list_unref_all(&lb->elements, &n->elements);
	n->number = 0;
}

/* Nodes with the same VTEP share one filter element, which the removal of either one withdraws. */
static void restore_nodes_at_vtep(struct load_balancer *lb, const struct ip_addr *vtep)
{
	for (const struct mesh_node *n = NULL; (n = next_mesh_node(&lb->mesh, n));)
		if (n->number && ip_equal(&n->vtep, vtep))
			update_peer_fdb_entries(lb, n, true);
}

int lb_set_mesh_peer(struct load_balancer *lb, const struct node_id *id, const struct ip_addr *vtep,
		     struct err *e)
{
	struct mesh_node *n = find_mesh_node(&lb->mesh, id);
	const bool was = n != NULL;

	if (n && ip_equal(&n->vtep, vtep))
		return 0;
	if (n) {
		deactivate_mesh_node(lb, n);
		hash_table_remove(&lb->mesh.nodes, &n->node);
		restore_nodes_at_vtep(lb, &n->vtep);
		free(n);
	}
	if (!ip_is_set(vtep) || node_id_equal(id, &lb->mesh.self))
		return was;
	n = xcalloc(1, sizeof(*n));
	n->id = *id;
	n->vtep = *vtep;
	hash_table_add(&lb->mesh.nodes, &n->node, hash_table_fnv1a(id->b, sizeof(id->b)));
	if (lb->mesh.users > 0 && activate_mesh_node(lb, n) < 0)
		return err_sys(e, ENOSPC, "publish ports with another node");

	return 1;
}

uint32_t mesh_get_node_fwmark(struct load_balancer *lb, const struct node_id *id,
			      const struct ip_addr *vtep)
{
	const struct mesh_node *n = find_mesh_node(&lb->mesh, id);

	if (!n && ip_is_set(vtep) && lb_set_mesh_peer(lb, id, vtep, NULL) >= 0)
		n = find_mesh_node(&lb->mesh, id);

	return n && n->number ? MESH_MARK | n->number : 0;
}

int routing_mesh_ref(struct load_balancer *lb)
{
	int r = 0;

	if (lb->mesh.users++ > 0)
		return 0;
	for (struct mesh_node *n = NULL; r == 0 && (n = next_mesh_node(&lb->mesh, n));)
		r = activate_mesh_node(lb, n);

	return r;
}

void routing_mesh_unref(struct load_balancer *lb)
{
	if (--lb->mesh.users > 0)
		return;
	for (struct mesh_node *n = NULL; (n = next_mesh_node(&lb->mesh, n));)
		deactivate_mesh_node(lb, n);
}

/* ---- the network of the mesh -------------------------------------------------------------- */

/* Recompute the address families that published ports use. Return: whether they changed. */
static bool update_mesh_ip_families(struct load_balancer *lb)
{
	const struct hash_node *n = NULL;
	bool has[2] = { false, false };

	while ((n = hash_table_iterate(&lb->services, n))) {
		const struct kernel_service *s = HASH_ENTRY(const struct kernel_service, node, n);

		for (int f = 0; f < 2; f++)
			has[f] |= s->publishes[f];
	}
	if (memcmp(has, lb->mesh.families, sizeof(has)) == 0)
		return false;
	memcpy(lb->mesh.families, has, sizeof(has));

	return true;
}

static int configure_mesh_network(struct load_balancer *lb, struct err *e)
{
	const struct mesh *m = &lb->mesh;
	struct desired_entry hop = { .network = mesh_id, .kind = DESIRED_NEIGHBOUR };
	struct plane_network net = { .id = mesh_id,
				     .name = "mesh of published ports",
				     .vni = MESH_VNI,
				     .port = m->port,
				     .no_forwarding = { !m->families[0], !m->families[1] },
				     .n_subnets = 2 };
	int r;

	derive_mesh_mac(&m->self, net.gateway_mac);
	derive_mesh_mac(&m->self, net.own_mac);
	net.own_mac[0] = 0x0a;
	for (int f = 0; f < 2; f++)
		net.subnets[f] = (struct plane_subnet){
			.net = { .addr = mesh_own[f], .len = (uint8_t)(f ? 125 : 29) },
			.own = mesh_own[f],
		};
	r = plane_configure_network(lb->plane, &net, e);
	if (r < 0)
		return r;
	memcpy(hop.mac, mesh_hop_mac, sizeof(hop.mac));
	for (int f = 0; f < 2; f++) {
		hop.ip = mesh_hop[f];
		plane_update_desired_fdb(lb->plane, NULL, &hop);
	}

	return 0;
}

/* ---- routes and rules ------------------------------------------------------------------------ */

/* @f: 0: IPv4; 1: IPv6 */
static bool is_mesh_ip_rule(const struct rule *rule, int f)
{
	return (rule->src.addr.family == AF_INET6) == f && rule->table == MESH_TABLE &&
	       rule->protocol == LB_PROTOCOL;
}

static struct rule build_mesh_ip_rule(int f, uint32_t priority)
{
	return (struct rule){ .src.addr.family = mesh_hop[f].family,
			      .table = MESH_TABLE,
			      .priority = priority,
			      .protocol = LB_PROTOCOL,
			      .mark = MESH_MARK,
			      .mark_mask = ~MESH_MARK_NODE_MASK };
}

/* Earlier releases matched only the one bit, which a VPN's fwmark may also have. */
static bool mesh_ip_rule_is_up_to_date(const struct rule *rule, uint32_t priority)
{
	return rule->priority == priority && rule->mark_mask == ~MESH_MARK_NODE_MASK;
}

/* The rule must precede all others except `local`, or a VPN's rule would capture the packets. */
static int ensure_mesh_ip_rule(struct load_balancer *lb, int f, const struct rule_list *now,
			       struct err *e)
{
	uint32_t priority = MESH_PRIORITY;
	bool there = false;
	int r = 0;

	for (size_t i = 0; i < now->n; i++) {
		const struct rule *one = &now->list[i];

		if ((one->src.addr.family == AF_INET6) == f && !is_mesh_ip_rule(one, f) &&
		    one->priority > 0 && one->priority <= priority)
			priority = one->priority - 1;
	}
	for (size_t i = 0; i < now->n; i++)
		there |= is_mesh_ip_rule(&now->list[i], f) &&
			 mesh_ip_rule_is_up_to_date(&now->list[i], priority);
	if (!there) {
		const struct rule rule = build_mesh_ip_rule(f, priority);

		fib_rule_put_add(lb->route, &rule);
		r = nl_commit(lb->route, e);
		r = r == -EEXIST ? 0 : r;
	}
	for (size_t i = 0; r == 0 && i < now->n; i++)
		if (is_mesh_ip_rule(&now->list[i], f) &&
		    !mesh_ip_rule_is_up_to_date(&now->list[i], priority))
			fib_rule_put_del(lb->route, &now->list[i]);

	return r < 0 ? r : nl_commit(lb->route, e);
}

/* Add a route to @dst to @wanted, or lower the MTU of the one that is there. */
static void add_desired_mesh_route(struct route_list *wanted, const struct ip_net *dst, int bridge,
				   uint32_t mtu)
{
	const bool v6 = dst->addr.family == AF_INET6;
	size_t i = 0;

	if (v6 && mtu < IPV6_MIN_MTU)
		mtu = IPV6_MIN_MTU;
	while (i < wanted->n && !ip_net_same(&wanted->list[i].dst, dst))
		i++;
	if (i < wanted->n && wanted->list[i].mtu <= mtu)
		return;
	wanted->list =
		array_grow(wanted->list, wanted->n, &wanted->capacity, sizeof(*wanted->list));
	wanted->n += i == wanted->n;
	wanted->list[i] = (struct route){ .dst = *dst,
					  .gw = mesh_hop[v6],
					  .index = bridge,
					  .table = MESH_TABLE,
					  .mtu = mtu,
					  .scope = -1,
					  .protocol = LB_PROTOCOL,
					  .onlink = true,
					  .only = true };
}

/*
 * List the default routes, and one route for each service network with a smaller MTU.
 *
 * The ingress host must enforce that MTU: a "packet too big" from the task's host would bypass its
 * DNAT, and the client would ignore it. The bridge's MTU cannot serve, as it is never lowered.
 */
static void list_desired_mesh_routes(const struct load_balancer *lb, int bridge, int families,
				     struct route_list *ret)
{
	const uint32_t mtu = plane_network_mtu(lb->plane, &mesh_id);

	for (int f = 0; f < families; f++) {
		const struct ip_net all = { .addr.family = mesh_hop[f].family };
		const struct hash_node *n = NULL;

		add_desired_mesh_route(ret, &all, bridge, mtu);
		while ((n = hash_table_iterate(&lb->services, n))) {
			const struct kernel_service *s =
				HASH_ENTRY(const struct kernel_service, node, n);

			if (s->mtu > 0 && s->mtu < mtu && ip_is_set(&s->subnets[f].addr))
				add_desired_mesh_route(ret, &s->subnets[f], bridge, s->mtu);
		}
	}
}

struct mesh_routes {
	struct route_list missing, stale;
};

static int mark_mesh_route_present_or_stale(const struct route *route, void *data)
{
	struct mesh_routes *s = data;

	if (route->table != MESH_TABLE || route->protocol != LB_PROTOCOL)
		return 0;
	for (size_t i = 0; i < s->missing.n; i++) {
		if (!ip_net_same(&route->dst, &s->missing.list[i].dst) ||
		    route->mtu != s->missing.list[i].mtu)
			continue;
		s->missing.list[i] = s->missing.list[--s->missing.n];
		return 0;
	}
	s->stale.list = array_grow(s->stale.list, s->stale.n, &s->stale.capacity, sizeof(*route));
	s->stale.list[s->stale.n++] = *route;

	return 0;
}

/* Make the mesh's routing table match the desired routes. @families: 1 without IPv6, or 2 */
static int ensure_mesh_routes(struct load_balancer *lb, int bridge, int families, struct err *e)
{
	struct mesh_routes s = { 0 };
	int r;

	list_desired_mesh_routes(lb, bridge, families, &s.missing);
	r = route_each_on_link(lb->route, bridge, mark_mesh_route_present_or_stale, &s, e);
	for (size_t i = 0; r >= 0 && i < s.stale.n; i++)
		route_put_del(lb->route, &s.stale.list[i]);
	for (size_t i = 0; r >= 0 && i < s.missing.n; i++)
		route_put_add(lb->route, &s.missing.list[i]);
	route_list_clear(&s.missing);
	route_list_clear(&s.stale);
	r = r < 0 ? r : nl_commit(lb->route, e);

	return r == -EEXIST ? 0 : r;
}

/* Route packets with a mesh fwmark to the mesh bridge. Some hosts have no IPv6. */
static int ensure_mesh_routing(struct load_balancer *lb, int bridge, struct err *e)
{
	const bool ipv6 = sysctl_equals("0", "net/ipv6/conf/" MESH_BRIDGE "/disable_ipv6");
	AUTO(fib_rule_list_clear) struct rule_list rules = { 0 };
	struct err next;
	int r = fib_rule_list_all(lb->route, &rules, e);

	for (int f = 0; r == 0 && f < 1 + ipv6; f++)
		r = ensure_mesh_ip_rule(lb, f, &rules, e);

	return err_keep_first(r, e, ensure_mesh_routes(lb, bridge, 1 + ipv6, &next), &next);
}

/* ---- settings ------------------------------------------------------------------------------- */

/* Packets from the mesh or from a task may have a local source address (ruleset.c). */
static int enable_accept_local_sysctls(const char *bridge, struct err *e)
{
	struct err next;
	int r = sysctl_set_required("1", e, "net/ipv4/conf/%s/route_localnet", bridge);

	return err_keep_first(r, e, sysctl_accept_local(bridge, &next), &next);
}

/* Task bridges keep these sysctls after the mesh and its chains are removed. */
static int mesh_ensure_sysctls(struct load_balancer *lb, struct err *e)
{
	const struct hash_node *n = NULL;
	int r = ruleset_ensure(lb->nft, &ruleset_localnet, e);
	struct err next;

	if (r < 0)
		return r;
	r = enable_accept_local_sysctls(MESH_BRIDGE, e);
	while ((n = hash_table_iterate(&lb->services, n))) {
		const struct kernel_service *s = HASH_ENTRY(const struct kernel_service, node, n);

		if (s->n_ports > 0 && if_nametoindex(s->bridge))
			r = err_keep_first(r, e, enable_accept_local_sysctls(s->bridge, &next),
					   &next);
	}

	return r;
}

/* Return: the index of the mesh's bridge; 0: it is missing, or another device has its name; -errno. */
static int find_mesh_bridge_ifindex(struct load_balancer *lb, struct err *e)
{
	struct network_id id;
	struct link s;
	const int r = link_find(lb->route, MESH_BRIDGE, &s, e);

	if (r <= 0)
		return r;

	return plane_is_overlay_device(&s, &id) && network_id_equal(&id, &mesh_id) ? s.index : 0;
}

const char *mesh_device_error(const struct load_balancer *lb)
{
	return plane_get_device_error(lb->plane, &mesh_id);
}

/* Published ports reach local tasks even if the path to other nodes cannot be set up. */
static int ensure_routing_mesh(struct load_balancer *lb, struct err *e)
{
	const bool changed = update_mesh_ip_families(lb);
	int r = lb->mesh.served && !changed ? 0 : configure_mesh_network(lb, e), bridge, made;
	struct err next;

	lb->mesh.served = r == 0;
	/* The data plane may have begun a resync, and needs the entries again. */
	for (const struct mesh_node *n = NULL; (n = next_mesh_node(&lb->mesh, n));)
		if (n->number)
			update_peer_fdb_entries(lb, n, true);
	bridge = find_mesh_bridge_ifindex(lb, &next);
	r = err_keep_first(r, e, bridge < 0 ? bridge : 0, &next);
	/* If the bridge is missing, the data plane recreates it, and we get a link event. */
	if (lb->mesh.served && bridge > 0) {
		r = ensure_mesh_routing(lb, bridge, e);
		r = err_keep_first(r, e, mesh_ensure_sysctls(lb, &next), &next);
		r = err_keep_first(r, e, lb_ensure_egress_chain(lb->nft, &next), &next);
	}
	made = lb_ensure_routing_mesh_chains(lb->nft, &next);
	if (made > 0)
		lb_queue_pre_dnat_flow_flush(lb);
	r = err_keep_first(r, e, made, &next);

	return err_keep_first(r, e, lb_scan_host_listeners(lb, &next), &next);
}

static int remove_routing_mesh(struct load_balancer *lb, struct err *e)
{
	AUTO(fib_rule_list_clear) struct rule_list rules = { 0 };
	int r = lb_remove_routing_mesh_chains(lb->nft, e);

	if (r < 0)
		return r;
	(void)fib_rule_list_all(lb->route, &rules, NULL);
	for (size_t i = 0; i < rules.n; i++) {
		const int f = rules.list[i].src.addr.family == AF_INET6;

		if (is_mesh_ip_rule(&rules.list[i], f))
			fib_rule_put_del(lb->route, &rules.list[i]);
	}
	(void)nl_commit(lb->route, NULL);
	r = plane_remove_network(lb->plane, &mesh_id, e);
	lb->mesh.served = r < 0;

	return r;
}

int routing_mesh_reconcile(struct load_balancer *lb, struct err *e)
{
	int r = 0;

	if (lb->mesh.users > 0 && lb->mesh.port)
		r = ensure_routing_mesh(lb, e);
	else if (lb->mesh.served && lb->elements.complete)
		r = remove_routing_mesh(lb, e);
	if (r == 0 && lb->mesh.served && lb->elements.complete)
		plane_end_fdb_resync(lb->plane, &mesh_id);
	lb->mesh.check = r < 0;

	return r;
}

int lb_set_local_mesh_node(struct load_balancer *lb, const struct node_id *id, uint16_t port,
			   struct err *e)
{
	lb->mesh.self = *id;
	lb->mesh.port = port;
	lb->mesh.check = lb->changed = true;

	/* Connections of the earlier process need the devices until lb_end_startup_resync(). */
	return if_nametoindex(MESH_BRIDGE) ? ensure_routing_mesh(lb, e) : 0;
}

void routing_mesh_free(struct load_balancer *lb)
{
	for (struct mesh_node *n; (n = next_mesh_node(&lb->mesh, NULL));) {
		element_list_unref_all(&lb->elements, &n->elements);
		hash_table_remove(&lb->mesh.nodes, &n->node);
		free(n);
	}
	hash_table_clear(&lb->mesh.nodes);
}
