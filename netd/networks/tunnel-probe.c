/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tunnel-probe - tests the tunnels to and from other nodes
 *
 * A live node may still lose VXLAN packets, because of a firewall, or only large ones.  So this
 * node sends small and large probes (netd/plane/vxlan-probe-frame.h) to each node with which it shares a
 * network, through one of these.
 *
 * At most PER_ROUND nodes get a probe in a round: more nodes need more time, not more traffic.
 * Large probes are sent each time until they arrive, then every LARGE_EVERY-th time.
 *
 * A node is unreachable while even small probes fail in one direction, and services then avoid its
 * tasks.  New results take several periods, so these nodes are stored for the next process:
 *
 *	STORE_CLUSTER, "unreachable-nodes": their IDs, concatenated
 */
#include <ev.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "netd/loop/metrics.h"
#include "netd/plane/vxlan-probe-frame.h"
#include "netd/networks/private.h"
#include "netd/node/lmdb-store.h"
#include "overlay/members/member-profile.h"

#define LOG_AREA "tunnels"
#include "netd/loop/log.h"

#define ROUND_S	    5
#define PER_ROUND   10
#define LARGE_EVERY 4
#define LOST_AFTER  3.5 /* periods */
/* A peer that has just started to listen reports loss too, so its first reports prove nothing. */
#define LOSS_REPORTS 3

static const char key_unreachable[] = "unreachable-nodes";

/* The result for one direction. */
enum tunnel_state { TUNNEL_UNKNOWN, TUNNEL_OK, TUNNEL_SMALL, TUNNEL_NONE };

static const char *const state_names[] = { "unknown", "ok", "small", "none" };

/* The probe state of both directions to one peer. */
struct peer_tunnel {
	struct node_id node;
	struct network_id network; /* that the probes go through */
	uint32_t generation;	   /* of the peer's netd */
	int64_t since;		   /* ms; all times are of clock_ms() */
	int64_t small_received_at, large_received_at;
	uint8_t peer_flags;   /* PROBE_HEARD_* of the node's last probe */
	uint8_t loss_reports; /* consecutive probes without PROBE_RECEIVED_SMALL */
	uint16_t period_s;
	uint32_t sent;
	enum tunnel_state to, from;
	bool seen; /* by refresh_tunnel_list() */
};

struct tunnels {
	struct networks *nets;
	int fd;
	ev_io io;
	ev_timer timer;
	struct peer_tunnel *v;
	size_t n, capacity, next;
	uint32_t total, broken;
};

/* ---- results ------------------------------------------------------------------- */

static uint16_t local_tunnel_probe_period(const struct tunnels *t)
{
	return (uint16_t)(ROUND_S * (t->n / PER_ROUND + (t->n % PER_ROUND != 0)));
}

/* Milliseconds without a probe after which the direction counts as broken. */
static int64_t tunnel_probe_timeout_ms(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	uint16_t own = local_tunnel_probe_period(t),
		 period = tunnel->period_s > own ? tunnel->period_s : own;

	return (int64_t)(LOST_AFTER * period * 1000);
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
	return tunnel->to > TUNNEL_OK || tunnel->from > TUNNEL_OK;
}

static const char *describe_tunnel_failure(enum tunnel_state state)
{
	return state == TUNNEL_SMALL ? "only small packets arrive" : "no packet arrives";
}

static void log_tunnel_state_change(const struct tunnels *t, const struct peer_tunnel *tunnel,
				    bool was_broken)
{
	char name[NODE_ID_TEXT + NODE_NAME_MAX];

	(void)cluster_node_name(t->nets->c, &tunnel->node, name);
	if (tunnel->to > TUNNEL_OK)
		log_warning("the tunnel to node %s is faulty, %s: traffic to its containers is "
			    "lost; heddle doctor on both hosts looks for the cause",
			    name, describe_tunnel_failure(tunnel->to));
	if (tunnel->from > TUNNEL_OK)
		log_warning("the tunnel from node %s is faulty, %s: traffic from its containers is "
			    "lost; heddle doctor on both hosts looks for the cause",
			    name, describe_tunnel_failure(tunnel->from));
	if (was_broken && !tunnel_is_broken(tunnel))
		log_info("the tunnels to and from node %s carry packets again", name);
}

/* Report "ok" at once, other results only after enough time for a probe to arrive. */
static void evaluate_tunnel_health(struct tunnels *t)
{
	t->total = (uint32_t)t->n;
	t->broken = 0;
	for (size_t i = 0; i < t->n; i++) {
		struct peer_tunnel *tunnel = &t->v[i], was = *tunnel;
		bool is_early =
			timestamp_is_within_ms(tunnel->since, tunnel_probe_timeout_ms(t, tunnel));
		enum tunnel_state from = tunnel_health_from_probe_flags(
					  received_probe_flags(t, tunnel)),
				  to = tunnel_health_from_probe_flags(tunnel->peer_flags);

		tunnel->from = from != TUNNEL_OK && is_early ? TUNNEL_UNKNOWN : from;
		/*
		 * Only the peer's probes report what it received, so without them @to is unknown.
		 */
		tunnel->to = from == TUNNEL_NONE || (to != TUNNEL_OK && is_early) ? TUNNEL_UNKNOWN
										  : to;
		t->broken += tunnel_is_broken(tunnel);
		cluster_set_path_vxlan_lost(t->nets->c, &tunnel->node, tunnel->from == TUNNEL_NONE);
		if (was.to != tunnel->to || was.from != tunnel->from)
			log_tunnel_state_change(t, tunnel, tunnel_is_broken(&was));
	}
}

/* ---- unreachable nodes ------------------------------------------------------------ */

static bool has_node(const struct node_id *ids, size_t n, const struct node_id *node)
{
	for (size_t i = 0; i < n; i++)
		if (node_id_equal(&ids[i], node))
			return true;

	return false;
}

/* While the results are unknown, as after a restart of either netd, the last verdict stands. */
static bool is_peer_unreachable(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	if (networks_is_node_unreachable(t->nets, &tunnel->node))
		return !(received_probe_flags(t, tunnel) & tunnel->peer_flags &
			 PROBE_RECEIVED_SMALL);

	return tunnel->from == TUNNEL_NONE ||
	       (tunnel->to == TUNNEL_NONE && tunnel->loss_reports >= LOSS_REPORTS);
}

/* Report the nodes of @ids that @others lacks.  Return: whether there is one. */
static bool notify_reachability_changes(struct networks *nets, const struct node_id *ids, size_t n,
					const struct node_id *others, size_t n_others)
{
	bool has_changed = false;

	for (size_t i = 0; i < n; i++) {
		if (has_node(others, n_others, &ids[i]))
			continue;
		has_changed = true;
		if (nets->watcher.reachability)
			nets->watcher.reachability(nets->watcher.ctx, &ids[i]);
	}

	return has_changed;
}

static void update_unreachable_nodes(struct tunnels *t)
{
	AUTO_FREE struct node_id *was = NULL;
	const size_t n_was = t->nets->n_unreachable;
	struct node_id *now;
	size_t n = 0;
	bool has_changed;

	if (!t->nets->up)
		return;
	now = xcalloc(t->n + 1, sizeof(*now));
	for (size_t i = 0; i < t->n; i++)
		if (is_peer_unreachable(t, &t->v[i]))
			now[n++] = t->v[i].node;
	was = t->nets->unreachable;
	t->nets->unreachable = now;
	t->nets->n_unreachable = n;
	has_changed = notify_reachability_changes(t->nets, now, n, was, n_was);
	has_changed |= notify_reachability_changes(t->nets, was, n_was, now, n);
	if (!has_changed)
		return;
	zone_writer_mark_dirty(t->nets->names, true);
	(void)store_put(t->nets->d->store, STORE_CLUSTER, key_unreachable, sizeof(key_unreachable),
			n > 0 ? now : NULL, n * sizeof(*now), STORE_LAZY, NULL);
}

static void load_unreachable_nodes(struct tunnels *t)
{
	void *ids = NULL;
	size_t len = 0;

	if (store_get(t->nets->d->store, STORE_CLUSTER, key_unreachable, sizeof(key_unreachable),
		      &ids, &len, NULL) < 0)
		return;
	t->nets->unreachable = ids;
	t->nets->n_unreachable = len / sizeof(*t->nets->unreachable);
}

/* ---- list of tunnels -------------------------------------------------------------- */

/* Return: whether @node is in the network, and sends probes. */
static bool peer_sends_tunnel_probes(const struct cluster_network *n, const struct node_id *node)
{
	const struct row *row = n->state == NETWORK_SERVED
					? rows_find(cluster_gossip_rows(n->nets->c), &n->id, node,
						    ROW_ENDPOINT, (const uint8_t *)NETWORKS_OWN_KEY,
						    NETWORKS_OWN_KEY_LEN)
					: NULL;
	struct endpoint_info info;

	return row && endpoint_decode_row(row, &info) && info.probes;
}

/* Tunnels are in the order of members, so start the search at the next one. */
static struct peer_tunnel *find_peer_tunnel(const struct tunnels *t, const struct node_id *node,
					    size_t next)
{
	for (size_t i = 0; i < t->n; i++) {
		struct peer_tunnel *tunnel = &t->v[(next + i) % t->n];

		if (node_id_equal(&tunnel->node, node))
			return tunnel;
	}

	return NULL;
}

/* Add or refresh the peer. Return: the index at which to start the next search. */
static size_t track_peer_tunnel(struct tunnels *t, const struct member *m, size_t next)
{
	const struct node_id *node = &m->profile->id;
	const struct cluster_network *n = t->nets->networks;
	struct peer_tunnel *tunnel;

	while (n && !peer_sends_tunnel_probes(n, node))
		n = n->next;
	if (!n)
		return next;
	tunnel = find_peer_tunnel(t, node, next);
	if (!tunnel) {
		t->v = array_grow(t->v, t->n, &t->capacity, sizeof(*t->v));
		tunnel = &t->v[t->n++];
		*tunnel = (struct peer_tunnel){ .node = *node, .since = clock_ms() };
	}
	/* A restarted netd sent no probes for a while, and reports that it has received none. */
	if (tunnel->generation != m->generation && !tunnel_is_broken(tunnel))
		tunnel->since = clock_ms();
	tunnel->generation = m->generation;
	tunnel->network = n->id;
	tunnel->seen = true;

	return (size_t)(tunnel - t->v) + 1;
}

/* Keep only live peers that share a network with this node. */
static void refresh_tunnel_list(struct tunnels *t)
{
	struct gossip_engine *engine = t->nets->up ? cluster_gossip_engine(t->nets->c) : NULL;
	const struct members *members = engine ? engine_members(engine) : NULL;
	size_t kept = 0, next = 0;

	for (size_t i = 0; i < t->n; i++)
		t->v[i].seen = false;
	for (uint32_t i = 0; members && i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state <= MEMBER_SUSPECT &&
		    !node_id_equal(&m->profile->id, engine_id(engine)))
			next = track_peer_tunnel(t, m, next);
	}
	for (size_t i = 0; i < t->n; i++)
		if (t->v[i].seen)
			t->v[kept++] = t->v[i];
		else if (engine)
			cluster_set_path_vxlan_lost(t->nets->c, &t->v[i].node, false);
	t->n = kept;
}

/* ---- probes -------------------------------------------------------------------------- */

static void send_tunnel_probes(const struct tunnels *t, struct peer_tunnel *tunnel)
{
	struct probe p = { .flags = received_probe_flags(t, tunnel),
			   .period_s = local_tunnel_probe_period(t) };
	char vxlan[IFNAMSIZ];
	int index;

	plane_vxlan_name(&tunnel->network, vxlan);
	index = (int)if_nametoindex(vxlan);
	if (!index)
		return;
	networks_node_mac(&tunnel->network, &tunnel->node, p.to);
	networks_node_mac(&tunnel->network, engine_id(cluster_gossip_engine(t->nets->c)), p.from);
	(void)tunnel_probe_send_frame(t->fd, index, &p, 0);
	if (tunnel->to == TUNNEL_OK && tunnel->sent++ % LARGE_EVERY != 0)
		return;
	p.flags |= PROBE_IS_LARGE;
	(void)tunnel_probe_send_frame(t->fd, index, &p,
				      plane_network_mtu(t->nets->p, &tunnel->network));
}

/* Find a probe's sender, which may probe through another network than this node does. */
static struct peer_tunnel *find_tunnel_probe_sender(const struct tunnels *t, const struct probe *p)
{
	const struct cluster_network *n = networks_find_by_bridge(t->nets, p->index);
	uint8_t mac[6];

	for (size_t i = 0; n && i < t->n; i++) {
		networks_node_mac(&n->id, &t->v[i].node, mac);
		if (memcmp(mac, p->from, sizeof(mac)) == 0)
			return &t->v[i];
	}

	return NULL;
}

static void receive_tunnel_probes(struct ev_loop *, ev_io *io, int)
{
	struct tunnels *t = io->data;
	struct probe p;
	int r;

	while ((r = tunnel_probe_receive_frame(t->fd, &p)) >= 0) {
		struct peer_tunnel *tunnel = r > 0 ? find_tunnel_probe_sender(t, &p) : NULL;

		if (!tunnel)
			continue;
		if (p.flags & PROBE_IS_LARGE)
			tunnel->large_received_at = clock_ms();
		else
			tunnel->small_received_at = clock_ms();
		if (p.flags & PROBE_RECEIVED_SMALL)
			tunnel->loss_reports = 0;
		else if (!(p.flags & PROBE_IS_LARGE) && tunnel->loss_reports < LOSS_REPORTS)
			tunnel->loss_reports++;
		tunnel->peer_flags = p.flags;
		tunnel->period_s = p.period_s;
	}
}

static void update_tunnel_results(struct tunnels *t)
{
	refresh_tunnel_list(t);
	/* If this process was stalled, the probes of that time are still queued. */
	receive_tunnel_probes(NULL, &t->io, 0);
	evaluate_tunnel_health(t);
	update_unreachable_nodes(t);
}

static void run_tunnel_probe_round(struct ev_loop *, ev_timer *timer, int)
{
	struct tunnels *t = timer->data;

	update_tunnel_results(t);
	for (size_t i = 0; i < t->n && i < PER_ROUND; i++)
		send_tunnel_probes(t, &t->v[t->next++ % t->n]);
}

/* ---- status and metrics ---------------------------------------------------------------- */

static json_t *tunnel_health_json(const struct tunnels *t, const struct peer_tunnel *tunnel)
{
	const struct cluster_network *n = networks_find_by_id(t->nets, &tunnel->network);
	char id[NODE_ID_TEXT], name[NODE_ID_TEXT + NODE_NAME_MAX];
	int64_t age = wireguard_handshake_age(t->nets->wireguard, &tunnel->node);

	return json_pack("{s:s, s:s, s:s, s:i, s:s, s:s, s:b, s:o*, s:o*}", "id",
			 node_id_text(&tunnel->node, id), "name",
			 cluster_node_name(t->nets->c, &tunnel->node, name), "network",
			 n ? n->def.net.name : "", "bytes",
			 (int)plane_network_mtu(t->nets->p, &tunnel->network), "to",
			 state_names[tunnel->to], "from", state_names[tunnel->from], "unreachable",
			 networks_is_node_unreachable(t->nets, &tunnel->node), "handshake_s",
			 age >= -1 ? json_integer(age) : NULL, "session",
			 age >= -1 ? json_boolean(age >= 0 && age <= WG_SESSION_S) : NULL);
}

static void handle_tunnel_list(void *ctx, struct control_call *call, const struct jnode *)
{
	struct networks *nets = ctx;
	struct tunnels *t = nets->tunnels;
	json_t *list;

	if (!networks_require_cluster_up(nets, call))
		return;
	update_tunnel_results(t);
	wireguard_reconcile(nets->wireguard);
	list = json_array();
	for (size_t i = 0; i < t->n; i++)
		(void)json_array_append_new(list, tunnel_health_json(t, &t->v[i]));
	control_reply(call, json_pack("{s:o, s:o*, s:o*}", "tunnels", list, "encryption",
				      encrypted_wireguard_status_json(nets), "portFaults",
				      port_encryption_faults_json(nets)));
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
	if (t->fd < 0)
		return t->fd;
	ev_io_init(&t->io, receive_tunnel_probes, t->fd, EV_READ);
	ev_timer_init(&t->timer, run_tunnel_probe_round, 1., ROUND_S);
	t->io.data = t->timer.data = t;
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
	if (t->fd >= 0) {
		ev_io_stop(nets->d->loop, &t->io);
		ev_timer_stop(nets->d->loop, &t->timer);
		close(t->fd);
	}
	free(t->v);
	free(nets->unreachable);
	free(t);
	nets->tunnels = NULL;
}
