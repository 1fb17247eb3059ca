/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tunnel-probe - tests the tunnels to and from other nodes
 *
 * A live node may still lose VXLAN packets, because of a firewall, or only large ones, and on one
 * enum tunnel_way but not on another.  So this node sends small and large probes
 * (netd/plane/vxlan-probe-frame.h) on each way that it has to a node: through one shared network of
 * each kind, and through the routing mesh's device for WireGuard.  That one gets only small probes,
 * because its MTU is not the same on all nodes.
 *
 * A node without FEATURE_WAY_PROBES probes through one network only, and does not tell probes apart.
 * So this node answers through the same network, and knows nothing about the other kind.
 *
 * At most PER_ROUND nodes get a probe on each way in a round: more nodes need more time, not more
 * traffic.  Large probes are sent each time until they arrive, then only when the peer asks.
 *
 * A node is unreachable on a way while even small probes fail in one direction, and services on that
 * way then avoid its tasks.  Ways without probes are dead if all others are, and netd's own port does
 * not answer either.  New results take several periods, so they are stored for the next process:
 *
 *	STORE_CLUSTER, "unreachable-nodes": their IDs, concatenated
 *	STORE_CLUSTER, "unreachable-ways": a byte of dead ways for each; without it, all ways are dead
 */
#include <ev.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "netd/loop/metrics.h"
#include "netd/loop/timer.h"
#include "netd/model/mesh-devices.h"
#include "netd/plane/port-hop-echo.h"
#include "netd/plane/vxlan-probe-frame.h"
#include "netd/networks/private.h"
#include "netd/node/lmdb-store.h"
#include "overlay/members/member-profile.h"

#define LOG_AREA "tunnels"
#include "netd/loop/log.h"

#define ROUND_S		   5
#define PER_ROUND	   10
#define LOST_AFTER	   3.5 /* periods */
#define LARGE_EVERY	   4 /* periods, for an earlier release; the timeout is LOST_AFTER times that */
#define LARGE_WANTED_AFTER 9 /* periods, which leaves time for four attempts */
/* A peer that has just started to listen reports loss too, so its first reports prove nothing. */
#define LOSS_REPORTS 3
/* A new hop of published ports is probed this often, for three attempts of WireGuard's handshake. */
#define NEW_HOP_RETRY_S 0.5
#define NEW_HOP_MS	12000
/* A hop of that age without a recent probe is also tested as port-hop-echo.h describes. */
#define ECHO_AFTER_MS 2000

#define ALL_WAYS ((1 << WAYS) - 1)

static const char key_unreachable[] = "unreachable-nodes", key_ways[] = "unreachable-ways";

/* The result for one direction, from the best to the worst. */
enum tunnel_state { TUNNEL_OK, TUNNEL_UNKNOWN, TUNNEL_SMALL, TUNNEL_NONE };

static const char *const state_names[] = { "ok", "unknown", "small", "none" };
static const char *const way_names[WAYS] = { "vxlan", "encrypted", "ports" };

/* The probe state of both directions of one way to one peer. */
struct peer_tunnel {
	struct node_id node;
	enum tunnel_way way;
	struct network_id network; /* that the probes go through; unset for WAY_PORTS */
	uint8_t mac[6];		   /* the peer's in @network */
	uint32_t generation;	   /* of the peer's netd */
	int64_t since;		   /* ms; all times are of clock_ms() */
	int64_t small_received_at, large_received_at;
	int64_t plain_echo_at;	   /* see port-hop-echo.h */
	int64_t frame_received_at; /* the last probe that was not such an echo */
	int64_t both_kinds_at; /* since when an earlier release could probe on either way; 0: it cannot */
	uint8_t peer_flags;   /* of the node's last probe */
	uint8_t loss_reports; /* consecutive probes without PROBE_RECEIVED_SMALL */
	uint16_t period_s;
	uint32_t sent;
	enum tunnel_state to, from;
	bool is_old;	 /* the peer lacks FEATURE_WAY_PROBES */
	bool is_waiting; /* a hop of published ports that has not switched, so it carries no traffic */
	bool seen;	 /* by refresh_tunnel_list() */
};

struct tunnel_list {
	struct peer_tunnel *v; /* in the order of members, and for each in the order of ways */
	size_t n, capacity;
	size_t n_by_way[WAYS];
};

struct tunnels {
	struct networks *nets;
	int fd, echo_fd;
	ev_io io, echo_io;
	ev_timer timer;
	struct tunnel_list all;
	size_t rounds;
	uint32_t total, broken; /* nodes */
};

/* ---- results ------------------------------------------------------------------- */

static uint16_t local_tunnel_probe_period(const struct tunnels *t, enum tunnel_way way)
{
	return (uint16_t)(ROUND_S * ((t->all.n_by_way[way] + PER_ROUND - 1) / PER_ROUND));
}

/* The longer one of both ends' periods. */
static int64_t tunnel_probe_period_ms(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	const uint16_t own = local_tunnel_probe_period(t, tunnel->way);

	return (int64_t)1000 * (tunnel->period_s > own ? tunnel->period_s : own);
}

/* Milliseconds without a probe after which the direction counts as broken. */
static int64_t tunnel_probe_timeout_ms(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	return (int64_t)(LOST_AFTER * (double)tunnel_probe_period_ms(t, tunnel));
}

static bool timestamp_is_within_ms(int64_t at, int64_t ms)
{
	return at && clock_ms() - at <= ms;
}

static uint8_t received_probe_flags(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	int64_t ms = tunnel_probe_timeout_ms(t, tunnel);

	return (timestamp_is_within_ms(tunnel->small_received_at, ms) ? PROBE_RECEIVED_SMALL : 0) |
	       (timestamp_is_within_ms(tunnel->large_received_at, LARGE_EVERY * ms)
			? PROBE_RECEIVED_LARGE
			: 0);
}

static enum tunnel_state tunnel_health_from_probe_flags(uint8_t heard)
{
	if (!(heard & PROBE_RECEIVED_SMALL))
		return TUNNEL_NONE;

	return heard & PROBE_RECEIVED_LARGE ? TUNNEL_OK : TUNNEL_SMALL;
}

static bool tunnel_is_broken(const struct peer_tunnel *tunnel)
{
	return !tunnel->is_waiting && (tunnel->to >= TUNNEL_SMALL || tunnel->from >= TUNNEL_SMALL);
}

static const char *describe_tunnel_failure(enum tunnel_state state)
{
	return state == TUNNEL_SMALL ? "only small packets arrive" : "no packet arrives";
}

static void log_tunnel_state_change(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	AUTO_FREE char *way = networks_describe_way(t->nets, &tunnel->node, tunnel->way);
	char name[NODE_ID_TEXT + NODE_NAME_MAX];

	(void)cluster_node_name(t->nets->c, &tunnel->node, name);
	if (tunnel->to >= TUNNEL_SMALL)
		log_warning(
			"the tunnel to node %s is faulty, %s by %s: traffic to its containers is "
			"lost; heddle doctor on both hosts looks for the cause",
			name, describe_tunnel_failure(tunnel->to), way);
	if (tunnel->from >= TUNNEL_SMALL)
		log_warning("the tunnel from node %s is faulty, %s by %s: traffic from its "
			    "containers is "
			    "lost; heddle doctor on both hosts looks for the cause",
			    name, describe_tunnel_failure(tunnel->from), way);
	if (!tunnel_is_broken(tunnel) && tunnel->from == TUNNEL_OK)
		log_info("the tunnels to and from node %s carry packets again by %s", name, way);
}

/* Whether the peer's silence may have another cause than a fault of this way. */
static bool is_silence_ambiguous(const struct peer_tunnel *tunnel, int64_t timeout_ms)
{
	if (!tunnel->is_old)
		return false;
	/* The answers by plain VXLAN stop at the same time if the node filters the requests. */
	if (tunnel->way == WAY_PORTS)
		return !timestamp_is_within_ms(tunnel->plain_echo_at, timeout_ms / 2);

	/* Only a probe shows which kind the peer has chosen, and it may choose a round later. */
	return tunnel->both_kinds_at &&
	       tunnel->small_received_at < tunnel->both_kinds_at + (int64_t)1000 * ROUND_S;
}

/* Report "ok" at once, other results only after enough time for a probe to arrive. */
static void evaluate_tunnel_health(const struct tunnels *t, struct peer_tunnel *tunnel)
{
	const struct peer_tunnel was = *tunnel;
	const int64_t timeout = tunnel_probe_timeout_ms(t, tunnel);
	const bool is_early = is_silence_ambiguous(tunnel, timeout) ||
			      timestamp_is_within_ms(tunnel->since, timeout);
	const enum tunnel_state from = tunnel_health_from_probe_flags(
					received_probe_flags(t, tunnel)),
				to = tunnel_health_from_probe_flags(tunnel->peer_flags);

	tunnel->from = from != TUNNEL_OK && is_early ? TUNNEL_UNKNOWN : from;
	/* Only the peer's probes report what it received, so without them @to is unknown. */
	tunnel->to = from == TUNNEL_NONE || (to != TUNNEL_OK && is_early) ? TUNNEL_UNKNOWN : to;
	if ((was.to != tunnel->to || was.from != tunnel->from) &&
	    (tunnel_is_broken(&was) || tunnel_is_broken(tunnel)))
		log_tunnel_state_change(t, tunnel);
}

/* Return the number of tunnels to the node whose first one has the index @first. */
static size_t count_node_tunnels(const struct tunnel_list *all, size_t first)
{
	size_t end = first;

	while (end < all->n && node_id_equal(&all->v[end].node, &all->v[first].node))
		end++;

	return end - first;
}

/* Merge a node's @n tunnels: the first one, with the worst results of those that carry traffic. */
static struct peer_tunnel merge_node_tunnels(const struct peer_tunnel *v, size_t n)
{
	struct peer_tunnel worst = v[0];

	for (const struct peer_tunnel *one = v + 1; one < v + n; one++) {
		/* The hop to an earlier release may stay unknown. */
		if (one->way == WAY_PORTS && !tunnel_is_broken(one))
			continue;
		if (!tunnel_is_broken(&worst) && tunnel_is_broken(one) && one->way != WAY_PORTS)
			worst.network = one->network;
		worst.to = one->to > worst.to ? one->to : worst.to;
		worst.from = one->from > worst.from ? one->from : worst.from;
	}

	return worst;
}

static void evaluate_all_tunnels(struct tunnels *t)
{
	t->total = t->broken = 0;
	for (size_t i = 0; i < t->all.n; i++)
		evaluate_tunnel_health(t, &t->all.v[i]);
	for (size_t i = 0, n; (n = count_node_tunnels(&t->all, i)) > 0; i += n) {
		const struct peer_tunnel worst = merge_node_tunnels(&t->all.v[i], n);

		t->total += !worst.is_waiting;
		t->broken += tunnel_is_broken(&worst);
		cluster_set_path_vxlan_lost(t->nets->c, &worst.node,
					    !worst.is_waiting && worst.from == TUNNEL_NONE);
	}
}

/* ---- unreachable nodes ------------------------------------------------------------ */

static bool is_way_dead(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	return unreachable_get_ways(&t->nets->unreachable, &tunnel->node) & 1 << tunnel->way;
}

static bool has_crossed_both_ways(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	return received_probe_flags(t, tunnel) & tunnel->peer_flags & PROBE_RECEIVED_SMALL;
}

/* While the results are unknown, as after a restart of either netd, the last verdict stands. */
static bool is_peer_unreachable(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	if (tunnel->is_waiting)
		return false;
	if (is_way_dead(t, tunnel))
		return !has_crossed_both_ways(t, tunnel);

	return tunnel->from == TUNNEL_NONE ||
	       (tunnel->to == TUNNEL_NONE && tunnel->loss_reports >= LOSS_REPORTS);
}

/* Return the bits of a node's dead ways.  @v: its @n tunnels */
static uint8_t evaluate_node_ways(const struct tunnels *t, const struct peer_tunnel *v, size_t n)
{
	const bool was_cut_off = unreachable_get_ways(&t->nets->unreachable, &v->node) == ALL_WAYS;
	bool has_live_way = false;
	enum path_check check;
	uint8_t dead = 0;

	for (const struct peer_tunnel *one = v; one < v + n; one++) {
		if (is_peer_unreachable(t, one))
			dead |= (uint8_t)(1 << one->way);
		else if (!one->is_waiting)
			has_live_way = true;
	}
	if (!dead || has_live_way)
		return dead;
	/* A firewall may block only WireGuard, which says nothing about plain VXLAN. */
	check = cluster_get_path_check(t->nets->c, &v->node);
	cluster_check_path(t->nets->c, &v->node);
	if (check == PATH_CHECK_FAILED || (check == PATH_CHECK_PENDING && was_cut_off))
		return ALL_WAYS;

	return dead;
}

/* Report the nodes of @some that have other ways in @others.  Return: whether there is one. */
static bool notify_reachability_changes(struct networks *nets, const struct unreachable_nodes *some,
					const struct unreachable_nodes *others)
{
	bool has_changed = false;

	for (size_t i = 0; i < some->n; i++) {
		if (unreachable_get_ways(others, &some->ids[i]) == some->ways[i])
			continue;
		has_changed = true;
		if (nets->watcher.reachability)
			nets->watcher.reachability(nets->watcher.ctx, &some->ids[i]);
	}

	return has_changed;
}

static void clear_unreachable_nodes(struct unreachable_nodes *all)
{
	free(all->ids);
	free(all->ways);
}

static void update_unreachable_nodes(struct tunnels *t)
{
	AUTO(clear_unreachable_nodes) struct unreachable_nodes was = t->nets->unreachable;
	struct unreachable_nodes now = { xcalloc(t->all.n + 1, sizeof(*now.ids)),
					 xcalloc(t->all.n + 1, sizeof(*now.ways)) };
	bool has_changed;

	for (size_t i = 0, n; i < t->all.n; i += n) {
		n = count_node_tunnels(&t->all, i);
		now.ways[now.n] = evaluate_node_ways(t, &t->all.v[i], n);
		if (now.ways[now.n])
			now.ids[now.n++] = t->all.v[i].node;
	}
	t->nets->unreachable = now;
	has_changed = notify_reachability_changes(t->nets, &now, &was);
	has_changed |= notify_reachability_changes(t->nets, &was, &now);
	if (!has_changed)
		return;
	zone_writer_mark_dirty(t->nets->names, true);
	(void)store_put(t->nets->d->store, STORE_CLUSTER, key_unreachable, sizeof(key_unreachable),
			now.n > 0 ? now.ids : NULL, now.n * sizeof(*now.ids), STORE_LAZY, NULL);
	(void)store_put(t->nets->d->store, STORE_CLUSTER, key_ways, sizeof(key_ways),
			now.n > 0 ? now.ways : NULL, now.n, STORE_LAZY, NULL);
}

static void load_unreachable_nodes(struct tunnels *t)
{
	struct unreachable_nodes *all = &t->nets->unreachable;
	void *ids = NULL, *ways = NULL;
	size_t len = 0;

	if (store_get(t->nets->d->store, STORE_CLUSTER, key_unreachable, sizeof(key_unreachable),
		      &ids, &len, NULL) < 0)
		return;
	all->ids = ids;
	all->n = len / sizeof(*all->ids);
	if (store_get(t->nets->d->store, STORE_CLUSTER, key_ways, sizeof(key_ways), &ways, &len,
		      NULL) < 0 ||
	    len != all->n)
		ways = memset(xreallocarray(ways, all->n + 1, 1), ALL_WAYS, all->n);
	all->ways = ways;
}

/* ---- list of tunnels -------------------------------------------------------------- */

/* Return: whether @m is in the network, which may be NULL, and sends probes. */
static bool peer_sends_tunnel_probes(const struct cluster_network *n, const struct member *m)
{
	const struct row *row = n && n->state == NETWORK_SERVED
					? rows_find(cluster_gossip_rows(n->nets->c), &n->id,
						    &m->profile->id, ROW_ENDPOINT,
						    (const uint8_t *)NETWORKS_OWN_KEY,
						    NETWORKS_OWN_KEY_LEN)
					: NULL;
	struct endpoint_info info;

	return row &&
	       (member_probes_each_way(m) || (endpoint_decode_row(row, &info) && info.probes));
}

/* Return the first network of @way that this node shares with @m, or NULL. */
static const struct cluster_network *
find_shared_network(const struct networks *nets, const struct member *m, enum tunnel_way way)
{
	const struct cluster_network *n = nets->networks;

	while (n && !(network_get_way(n) == way && peer_sends_tunnel_probes(n, m)))
		n = n->next;

	return n;
}

/* Return the index of the node's first tunnel, or the list's length.  The search starts at @hint. */
static size_t find_node_tunnels(const struct tunnel_list *all, const struct node_id *node,
				size_t hint)
{
	for (size_t i = 0; i < all->n; i++)
		if (node_id_equal(&all->v[(hint + i) % all->n].node, node))
			return (hint + i) % all->n;

	return all->n;
}

/* Get a node's MAC in @network, or with an unset ID on the hop of published ports. */
static void derive_probe_mac(const struct network_id *network, const struct node_id *node,
			     uint8_t ret[6])
{
	if (network_id_is_set(network))
		networks_node_mac(network, node, ret);
	else
		derive_encrypted_mesh_mac(node, ret);
}

/* Append the tunnel to @m through @n, or with NULL the hop of ports.  @was: the node's earlier ones */
static struct peer_tunnel *append_tunnel(struct tunnel_list *all, const struct member *m,
					 const struct cluster_network *n,
					 const struct tunnel_list *was)
{
	const enum tunnel_way way = n ? network_get_way(n) : WAY_PORTS;
	struct peer_tunnel *tunnel;

	all->v = array_grow(all->v, all->n, &all->capacity, sizeof(*all->v));
	tunnel = &all->v[all->n++];
	all->n_by_way[way]++;
	*tunnel = (struct peer_tunnel){ .node = m->profile->id,
					.way = way,
					.since = clock_ms(),
					.to = TUNNEL_UNKNOWN,
					.from = TUNNEL_UNKNOWN };
	for (size_t i = 0; i < was->n; i++) {
		if (was->v[i].way == way)
			*tunnel = was->v[i];
		was->v[i].seen = true;
	}
	/* A restarted netd sent no probes for a while, and reports that it has received none. */
	if (tunnel->generation != m->generation && !tunnel_is_broken(tunnel))
		tunnel->since = clock_ms();
	tunnel->generation = m->generation;
	tunnel->is_old = !member_probes_each_way(m);
	tunnel->seen = false;
	if (n && network_id_equal(&tunnel->network, &n->id))
		return tunnel;
	if (n)
		tunnel->network = n->id;
	derive_probe_mac(&tunnel->network, &tunnel->node, tunnel->mac);

	return tunnel;
}

static void append_member_tunnels(const struct networks *nets, struct tunnel_list *all,
				  const struct member *m, const struct tunnel_list *was)
{
	struct endpoint_tunnel keys[ENDPOINT_TUNNELS];
	const struct cluster_network *plain = find_shared_network(nets, m, WAY_VXLAN),
				     *encrypted = find_shared_network(nets, m, WAY_ENCRYPTED);

	if (plain && encrypted && !member_probes_each_way(m)) {
		const struct cluster_network *n =
			was->n > 0 ? networks_find_by_id(nets, &was->v[0].network) : NULL;
		struct peer_tunnel *tunnel;

		/* After a restart, a stored verdict shows which way the peer has chosen. */
		if (!peer_sends_tunnel_probes(n, m))
			n = networks_find_dead_way(nets, &m->profile->id, &encrypted->id, false) < 0
				    ? plain
				    : encrypted;
		tunnel = append_tunnel(all, m, n, was);
		tunnel->both_kinds_at = tunnel->both_kinds_at ?: clock_ms();
	} else {
		if (plain)
			append_tunnel(all, m, plain, was)->both_kinds_at = 0;
		if (encrypted)
			append_tunnel(all, m, encrypted, was)->both_kinds_at = 0;
	}
	if (port_encryption_get_peer_keys(nets, m, keys) > 0)
		append_tunnel(all, m, NULL, was)->is_waiting =
			!port_encryption_has_switched(nets, &m->profile->id);
}

static bool is_live_peer(const struct networks *nets, const struct member *m)
{
	return m->profile && m->state <= MEMBER_SUSPECT &&
	       !cluster_is_local_node(nets->c, &m->profile->id);
}

/* Keep only the ways that this node has to live peers. */
static void refresh_tunnel_list(struct tunnels *t)
{
	const struct members *members =
		t->nets->up ? engine_members(cluster_gossip_engine(t->nets->c)) : NULL;
	struct tunnel_list now = { 0 };
	size_t next = 0;

	for (uint32_t i = 0; members && i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);
		struct tunnel_list was = { 0 };
		size_t first;

		if (!is_live_peer(t->nets, m))
			continue;
		first = find_node_tunnels(&t->all, &m->profile->id, next);
		if (first < t->all.n) {
			was = (struct tunnel_list){ &t->all.v[first],
						    count_node_tunnels(&t->all, first) };
			next = first + was.n;
		}
		append_member_tunnels(t->nets, &now, m, &was);
	}
	for (size_t i = 0; members && i < t->all.n; i++)
		if (!t->all.v[i].seen)
			cluster_set_path_vxlan_lost(t->nets->c, &t->all.v[i].node, false);
	free(t->all.v);
	t->all = now;
}

/* ---- probes -------------------------------------------------------------------------- */

static bool is_large_probe_due(struct peer_tunnel *tunnel)
{
	if (tunnel->way == WAY_PORTS)
		return false;
	if (tunnel->to != TUNNEL_OK)
		return true;

	return tunnel->is_old ? tunnel->sent++ % LARGE_EVERY == 0
			      : tunnel->peer_flags & PROBE_WANTS_LARGE;
}

/* Whether the peer's probes are missing on a hop of ports.  This host's firewall may drop only them. */
static bool is_hop_echo_due(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	return tunnel->way == WAY_PORTS && !timestamp_is_within_ms(tunnel->since, ECHO_AFTER_MS) &&
	       !timestamp_is_within_ms(tunnel->frame_received_at,
				       tunnel_probe_timeout_ms(t, tunnel) / 2);
}

static void send_tunnel_probes(const struct tunnels *t, struct peer_tunnel *tunnel)
{
	const struct node_id *self = engine_id(cluster_gossip_engine(t->nets->c));
	const int index = plane_get_vxlan_index(t->nets->p, tunnel->way == WAY_PORTS
								    ? &encrypted_mesh_id
								    : &tunnel->network);
	struct probe p = { .flags = received_probe_flags(t, tunnel),
			   .period_s = local_tunnel_probe_period(t, tunnel->way) };

	if (!index)
		return;
	if (tunnel->way == WAY_PORTS && tunnel->is_old) {
		hop_echo_send_requests(t->echo_fd, self, &tunnel->node);
		return;
	}
	if (is_hop_echo_due(t, tunnel))
		hop_echo_send_requests(t->echo_fd, self, &tunnel->node);
	if (!timestamp_is_within_ms(tunnel->large_received_at,
				    LARGE_WANTED_AFTER * tunnel_probe_period_ms(t, tunnel)))
		p.flags |= PROBE_WANTS_LARGE;
	if (tunnel->is_waiting)
		p.flags |= PROBE_WANTS_REPLY;
	memcpy(p.to, tunnel->mac, sizeof(p.to));
	derive_probe_mac(&tunnel->network, self, p.from);
	(void)tunnel_probe_send_frame(t->fd, index, &p, 0);
	if (!is_large_probe_due(tunnel))
		return;
	p.flags |= PROBE_IS_LARGE;
	(void)tunnel_probe_send_frame(t->fd, index, &p,
				      plane_network_mtu(t->nets->p, &tunnel->network));
}

/* Find the tunnel of a probe's sender, which may probe through another network than this node does. */
static struct peer_tunnel *find_tunnel_probe_sender(struct tunnels *t, const struct probe *p)
{
	const struct network_id *id = plane_find_network_by_bridge(t->nets->p, p->index);
	const struct cluster_network *n = id ? networks_find_by_id(t->nets, id) : NULL;
	const enum tunnel_way way = n ? network_get_way(n) : WAY_PORTS;

	if (!n && !(id && network_id_equal(id, &mesh_id)))
		return NULL;
	for (struct peer_tunnel *one = t->all.v; one < t->all.v + t->all.n; one++) {
		const bool follows = n && one->is_old && one->way != WAY_PORTS;
		uint8_t mac[6];

		if (one->way != way && !follows)
			continue;
		if (n && !network_id_equal(&one->network, id))
			networks_node_mac(id, &one->node, mac);
		else
			memcpy(mac, one->mac, sizeof(mac));
		if (memcmp(mac, p->from, sizeof(mac)) != 0)
			continue;
		if (follows) {
			t->all.n_by_way[one->way]--;
			t->all.n_by_way[way]++;
			one->way = way;
			one->network = *id;
			memcpy(one->mac, mac, sizeof(mac));
		}
		return one;
	}

	return NULL;
}

static void record_tunnel_probe(struct peer_tunnel *tunnel, const struct probe *p)
{
	const bool is_hop = tunnel->way ==
			    WAY_PORTS; /* where a small probe stands for both sizes */

	if (p->flags & PROBE_IS_LARGE || is_hop)
		tunnel->large_received_at = clock_ms();
	if (!(p->flags & PROBE_IS_LARGE))
		tunnel->small_received_at = clock_ms();
	if (p->flags & PROBE_RECEIVED_SMALL)
		tunnel->loss_reports = 0;
	else if (!(p->flags & PROBE_IS_LARGE) && tunnel->loss_reports < LOSS_REPORTS)
		tunnel->loss_reports++;
	tunnel->peer_flags = p->flags;
	tunnel->period_s = p->period_s;
}

/* Switch a waiting hop to WireGuard if it works in both directions.  Return: whether it has switched now. */
static bool switch_working_hop(const struct tunnels *t, struct peer_tunnel *tunnel)
{
	if (!tunnel->is_waiting || !has_crossed_both_ways(t, tunnel))
		return false;
	port_encryption_switch_peer(t->nets, &tunnel->node);
	tunnel->is_waiting = false;
	tunnel->to = tunnel->from = TUNNEL_OK;

	return true;
}

static void receive_tunnel_probes(struct ev_loop *, ev_io *io, int)
{
	struct tunnels *t = io->data;
	struct probe p;
	int r;

	while ((r = tunnel_probe_receive_frame(t->fd, &p)) >= 0) {
		struct peer_tunnel *tunnel = r > 0 && t->nets->up ? find_tunnel_probe_sender(t, &p)
								  : NULL;

		if (!tunnel)
			continue;
		record_tunnel_probe(tunnel, &p);
		tunnel->frame_received_at = clock_ms();
		(void)switch_working_hop(t, tunnel);
		/* The reply makes the peer switch, so it asks for no further one. */
		if (tunnel->way == WAY_PORTS && p.flags & PROBE_WANTS_REPLY)
			send_tunnel_probes(t, tunnel);
	}
	port_encryption_save_peers(t->nets);
}

static void receive_hop_echoes(struct ev_loop *, ev_io *io, int)
{
	static const struct probe round_trip = { .flags = PROBE_RECEIVED_SMALL |
							  PROBE_RECEIVED_LARGE };
	struct tunnels *t = io->data;
	struct hop_echo echo;
	uint8_t mac[6];

	while (hop_echo_receive(t->echo_fd, &echo))
		for (struct peer_tunnel *one = t->all.v; one < t->all.v + t->all.n; one++) {
			derive_mesh_mac(&one->node, mac);
			if (one->way != WAY_PORTS || memcmp(mac, echo.from, sizeof(mac)) != 0)
				continue;
			if (echo.is_encrypted)
				record_tunnel_probe(one, &round_trip);
			else
				one->plain_echo_at = clock_ms();
			/* The probe reports the round trip, which makes the peer switch too. */
			if (t->nets->up && switch_working_hop(t, one))
				send_tunnel_probes(t, one);
		}
	port_encryption_save_peers(t->nets);
}

static void update_tunnel_results(struct tunnels *t)
{
	refresh_tunnel_list(t);
	/* If this process was stalled, the probes of that time are still queued. */
	receive_tunnel_probes(NULL, &t->io, 0);
	evaluate_all_tunnels(t);
	if (t->nets->up)
		update_unreachable_nodes(t);
}

static void run_tunnel_probe_round(struct ev_loop *, ev_timer *timer, int)
{
	struct tunnels *t = timer->data;
	size_t place[WAYS] = { 0 };

	update_tunnel_results(t);
	for (struct peer_tunnel *one = t->all.v; one < t->all.v + t->all.n; one++) {
		const size_t rounds = local_tunnel_probe_period(t, one->way) / ROUND_S;

		if (place[one->way]++ / PER_ROUND == t->rounds % rounds)
			send_tunnel_probes(t, one);
	}
	t->rounds++;
}

/* Published ports stay unencrypted until a probe has crossed, so new hops do not wait for their round. */
static void probe_new_port_hops(struct ev_loop *loop, ev_timer *timer, int)
{
	struct tunnels *t = timer->data;

	refresh_tunnel_list(t);
	for (struct peer_tunnel *one = t->all.v; one < t->all.v + t->all.n; one++) {
		if (!one->is_waiting || one->is_old ||
		    !timestamp_is_within_ms(one->since, NEW_HOP_MS))
			continue;
		send_tunnel_probes(t, one);
		timer_restart(loop, timer, NEW_HOP_RETRY_S);
	}
}

/* ---- status and metrics ---------------------------------------------------------------- */

static json_t *tunnel_result_json(const struct tunnels *t, const struct peer_tunnel *tunnel,
				  bool is_unreachable)
{
	const struct cluster_network *n = networks_find_by_id(t->nets, &tunnel->network);

	return json_pack("{s:s, s:i, s:s, s:s, s:b}", "network", n ? n->def.net.name : "", "bytes",
			 (int)plane_network_mtu(t->nets->p, &tunnel->network), "to",
			 state_names[tunnel->to], "from", state_names[tunnel->from], "unreachable",
			 is_unreachable);
}

static json_t *way_health_json(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	AUTO_FREE char *path = tunnel_is_broken(tunnel)
				       ? networks_describe_way(t->nets, &tunnel->node, tunnel->way)
				       : NULL;
	json_t *o = json_pack("{s:s, s:s*}", "way", way_names[tunnel->way], "path", path);

	(void)json_object_update_new(o, tunnel_result_json(t, tunnel, is_way_dead(t, tunnel)));

	return o;
}

/* @v: the @n tunnels to one node */
static json_t *node_health_json(const struct tunnels *t, const struct peer_tunnel *v, size_t n)
{
	const struct peer_tunnel worst = merge_node_tunnels(v, n);
	char id[NODE_ID_TEXT], name[NODE_ID_TEXT + NODE_NAME_MAX];
	const int64_t age = wireguard_handshake_age(t->nets->wireguard, &v->node);
	json_t *ways = json_array(), *o;

	for (size_t i = 0; i < n; i++)
		if (!v[i].is_waiting)
			(void)json_array_append_new(ways, way_health_json(t, &v[i]));
	o = json_pack("{s:s, s:s, s:o*, s:o*, s:o}", "id", node_id_text(&v->node, id), "name",
		      cluster_node_name(t->nets->c, &v->node, name), "handshake_s",
		      age >= -1 ? json_integer(age) : NULL, "session",
		      age >= -1 ? json_boolean(age >= 0 && age <= WG_SESSION_S) : NULL, "ways",
		      ways);
	(void)json_object_update_new(o,
				     tunnel_result_json(t, &worst,
							unreachable_get_ways(&t->nets->unreachable,
									     &v->node)));

	return o;
}

static json_t *port_faults_json(const struct tunnels *t)
{
	const struct members *members = engine_members(cluster_gossip_engine(t->nets->c));
	json_t *list = t->nets->ports.is_wanted ? json_array() : NULL;

	for (uint32_t i = 0; list && i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);
		bool is_lost = false;
		json_t *fault;

		if (!is_live_peer(t->nets, m))
			continue;
		for (const struct peer_tunnel *one = t->all.v; one < t->all.v + t->all.n; one++)
			is_lost |= one->way == WAY_PORTS && tunnel_is_broken(one) &&
				   node_id_equal(&one->node, &m->profile->id);
		fault = port_encryption_fault_json(t->nets, m, is_lost);
		if (fault)
			(void)json_array_append_new(list, fault);
	}

	return list;
}

static void handle_tunnel_list(void *ctx, struct control_call *call, const struct jnode *)
{
	struct networks *nets = ctx;
	struct tunnels *t = nets->tunnels;
	json_t *list;

	if (!networks_require_cluster_up(nets, call))
		return;
	wireguard_reconcile(nets->wireguard);
	update_tunnel_results(t);
	list = json_array();
	for (size_t i = 0, n; (n = count_node_tunnels(&t->all, i)) > 0; i += n)
		if (!t->all.v[i].is_waiting)
			(void)json_array_append_new(list, node_health_json(t, &t->all.v[i], n));
	control_reply(call, json_pack("{s:o, s:o*, s:o*}", "tunnels", list, "encryption",
				      encrypted_wireguard_status_json(nets), "portFaults",
				      port_faults_json(t)));
}

int tunnel_probes_new(struct networks *nets, struct err *e)
{
	static const struct control_method methods[] = { { "tunnel.list", handle_tunnel_list },
							 { 0 } };
	static const struct metric gauges[] = {
		GAUGE_ROW("heddle_netd_tunnels", "Nodes that probes are sent to", struct tunnels,
			  total),
		GAUGE_ROW("heddle_netd_tunnels_broken",
			  "Nodes with tunnel probe loss in either direction", struct tunnels,
			  broken),
		{ 0 },
	};
	struct tunnels *t = xcalloc(1, sizeof(*t));

	nets->tunnels = t;
	t->nets = nets;
	load_unreachable_nodes(t);
	t->fd = tunnel_probe_open_socket(e);
	t->echo_fd = t->fd < 0 ? t->fd : hop_echo_open_socket(e);
	if (t->echo_fd < 0)
		return t->echo_fd;
	ev_io_init(&t->echo_io, receive_hop_echoes, t->echo_fd, EV_READ);
	ev_io_init(&t->io, receive_tunnel_probes, t->fd, EV_READ);
	ev_timer_init(&t->timer, run_tunnel_probe_round, 1., ROUND_S);
	ev_timer_init(&nets->ports.probe, probe_new_port_hops, 0., 0.);
	t->io.data = t->echo_io.data = t->timer.data = nets->ports.probe.data = t;
	ev_io_start(nets->d->loop, &t->echo_io);
	ev_io_start(nets->d->loop, &t->io);
	ev_timer_start(nets->d->loop, &t->timer);
	control_register_methods(nets->d->control, methods, nets);
	metrics_register(nets->d->metrics, gauges, t);

	return 0;
}

void tunnel_probes_free(struct networks *nets)
{
	struct tunnels *t = nets->tunnels;

	if (!t)
		return;
	ev_io_stop(nets->d->loop, &t->io);
	ev_io_stop(nets->d->loop, &t->echo_io);
	ev_timer_stop(nets->d->loop, &t->timer);
	ev_timer_stop(nets->d->loop, &nets->ports.probe);
	if (t->fd >= 0)
		close(t->fd);
	if (t->echo_fd >= 0)
		close(t->echo_fd);
	free(t->all.v);
	clear_unreachable_nodes(&nets->unreachable);
	free(t);
	nets->tunnels = NULL;
}
