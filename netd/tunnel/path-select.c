/* SPDX-License-Identifier: GPL-2.0-or-later */
/* path-select - see path-select.h */
#include "netd/tunnel/path-select.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/model/tunnel-address.h"

#define LEARNED_ADDRS 4 /* remembered source endpoints of a peer's probes */

/* Backoff schedule of discovery. */
static const struct {
	unsigned int rounds; /* cumulative rounds */
	ms_t backoff;
} discovery_backoff[] = { { 10, 200 }, { 20, 1000 }, { 32, 5000 } };

#define DISCOVERY_MAX_MS   60000
#define DIRECT_ROUNDS	   3 /* rounds before relays are tried too */
#define UDP_ROUNDS	   9 /* rounds before TCP is tried */
#define TCP_STAGGER	   8 /* TCP attempts are staggered over this many rounds */
#define DISCOVERY_EAGER_MS 5000

/* Per round, or two nodes that get no usable replies would trigger each other without end. */
#define TRIGGERED_PROBES 32

/* Keepalive: probe every KEEPALIVE_MS, and every RETRY_MS while the reply is overdue. */
#define KEEPALIVE_MS	      5000
#define KEEPALIVE_PER_PEER_MS 50 /* per peer, so that a large cluster probes less often */
#define RETRY_MS	      500
#define LOST_MS		      3000

/* Handshake timeouts.  The node with the higher ID waits longer. */
#define INITIATOR_TIMEOUT_MS 2000
#define RESPONDER_TIMEOUT_MS 5000
#define HANDSHAKE_MAX_MS     60000

struct peer_path {
	struct node_id id;
	struct endpoint_advert advert;
	struct node_addr learned_endpoints[LEARNED_ADDRS]; /* the newest first */
	size_t n_learned_endpoints;
	struct node_addr endpoint;	   /* the current endpoint; unset: none has replied yet */
	bool is_endpoint_confirmed;	   /* @endpoint replies; otherwise discovery is running */
	enum path_quality quality;	   /* of @endpoint */
	struct node_addr low_mtu_endpoint; /* another endpoint, which dropped large packets */
	bool has_used_tcp;		   /* it has been reached by TCP before */
	unsigned int rounds;		   /* discovery rounds so far */
	unsigned int triggered_probes;	   /* probes sent in return for the peer's in this round */
	ms_t next_probe_at;		   /* when the next probe is due */
	ms_t better_path_search_at; /* when to search for a better path; MS_NEVER: not needed */
	/* since when a reply from @endpoint is outstanding; MS_NEVER: none is */
	ms_t unanswered_since;
	bool has_session;
	ms_t handshake_at,
		handshake_backoff; /* next handshake (MS_NEVER: not needed), and its backoff */
};

struct path_table {
	struct node_id self;
	const struct path_table_ops *ops;
	void *ctx;
	struct peer_path *peers;
	size_t n_peers, capacity;
};

static struct peer_path *find_peer_path(const struct path_table *paths, const struct node_id *id)
{
	for (size_t i = 0; i < paths->n_peers; i++)
		if (node_id_equal(&paths->peers[i].id, id))
			return &paths->peers[i];

	return NULL;
}

/* ---- ranking endpoints ----------------------------------------------------- */

static bool advert_has_endpoint(const struct endpoint_advert *advert,
				const struct node_addr *endpoint)
{
	for (size_t i = 0; i < advert->n_addrs; i++)
		if (node_addr_equal(&advert->addrs[i], endpoint))
			return true;

	return false;
}

static bool path_is_relayed(const struct peer_path *path)
{
	return tunnel_contains_address(&path->endpoint.ip);
}

static bool path_is_tcp(const struct peer_path *path)
{
	return ip_is_loopback(&path->endpoint.ip);
}

/*
 * Path ranks, best first.  A node's local address beats a reflexive one, because it crosses fewer
 * NATs.  TCP beats a relay, which may itself reach the node through this one, and so over that same
 * connection.  A path that drops large packets is the last resort.
 */
enum { RANK_LOCAL, RANK_REFLEXIVE, RANK_VPN, RANK_TCP, RANK_RELAYED, RANK_LOW_MTU };

static int rank_candidate_endpoint(const struct peer_path *path, const struct node_addr *endpoint)
{
	if (ip_is_loopback(&endpoint->ip))
		return RANK_TCP;
	if (tunnel_contains_address(&endpoint->ip))
		return RANK_RELAYED;
	for (size_t i = 0; i < path->advert.n_local_addrs; i++)
		if (node_addr_equal(&path->advert.addrs[i], endpoint))
			return RANK_LOCAL;

	return RANK_REFLEXIVE;
}

static int rank_endpoint_by_path_quality(const struct peer_path *path,
					 const struct node_addr *endpoint,
					 enum path_quality quality)
{
	const int rank = rank_candidate_endpoint(path, endpoint);

	if (quality == PATH_LOW_MTU)
		return RANK_LOW_MTU;
	if (quality && rank < RANK_VPN)
		return RANK_VPN;
	return rank;
}

/* The rank of the current path. */
static int current_path_rank(const struct peer_path *path)
{
	return rank_endpoint_by_path_quality(path, &path->endpoint, path->quality);
}

/* Whether the peer has no path, or only one that drops large packets. */
static bool lacks_usable_path(const struct peer_path *path)
{
	return !path->is_endpoint_confirmed || path->quality == PATH_LOW_MTU;
}

/* Whether @endpoint goes through a relay that is itself reached through a relay. */
static bool path_is_doubly_relayed(const struct path_table *paths, const struct peer_path *path,
				   const struct node_addr *endpoint)
{
	for (size_t i = 0; tunnel_contains_address(&endpoint->ip) && i < paths->n_peers; i++) {
		const struct ip_addr relayed_ip =
			tunnel_relayed_address(&paths->peers[i].id, &path->id);

		if (ip_equal(&endpoint->ip, &relayed_ip))
			return path_is_relayed(&paths->peers[i]);
	}

	return false;
}

static void remember_source_endpoint(struct peer_path *path, const struct node_addr *from)
{
	size_t i = 0;

	if (rank_candidate_endpoint(path, from) >= RANK_TCP)
		return;
	while (i < path->n_learned_endpoints && !node_addr_equal(&path->learned_endpoints[i], from))
		i++;
	if (i == path->n_learned_endpoints && path->n_learned_endpoints < LEARNED_ADDRS)
		path->n_learned_endpoints++;
	if (i == LEARNED_ADDRS)
		i--;
	memmove(path->learned_endpoints + 1, path->learned_endpoints,
		i * sizeof(*path->learned_endpoints));
	path->learned_endpoints[0] = *from;
}

/* ---- discovery ------------------------------------------------------------- */

static void restart_path_discovery(struct peer_path *path, ms_t now)
{
	path->is_endpoint_confirmed = false;
	path->rounds = 0;
	path->next_probe_at = now;
	path->unanswered_since = MS_NEVER;
}

/* Whether a relay is usable.  One without a session may not have this node's advert yet. */
static bool has_usable_relay(const struct path_table *paths)
{
	for (size_t i = 0; i < paths->n_peers; i++)
		if (paths->peers[i].advert.is_relay && paths->peers[i].has_session &&
		    !lacks_usable_path(&paths->peers[i]) && !path_is_relayed(&paths->peers[i]))
			return true;

	return false;
}

static void probe_all_candidate_endpoints(const struct path_table *paths, struct peer_path *path)
{
	const size_t tcp_round = UDP_ROUNDS + (size_t)(path - paths->peers) % TCP_STAGGER;

	for (size_t i = 0; i < path->advert.n_addrs; i++)
		paths->ops->send_probe(paths->ctx, &path->id, &path->advert.addrs[i]);
	for (size_t i = 0; i < path->n_learned_endpoints; i++)
		if (!advert_has_endpoint(&path->advert, &path->learned_endpoints[i]))
			paths->ops->send_probe(paths->ctx, &path->id, &path->learned_endpoints[i]);
	/* The TCP connection may still be open. */
	if (!path->is_endpoint_confirmed && path_is_tcp(path))
		paths->ops->send_probe(paths->ctx, &path->id, &path->endpoint);
	/*
	 * Use only relays with a direct path, or two nodes that relay for each other would loop
	 * packets forever.
	 */
	for (size_t i = 0;
	     lacks_usable_path(path) && path->rounds >= DIRECT_ROUNDS && i < paths->n_peers; i++) {
		const struct peer_path *relay = &paths->peers[i];
		const struct node_addr endpoint = { tunnel_relayed_address(&relay->id, &path->id),
						    path->advert.wg_port };

		if (relay != path && relay->advert.is_relay && relay->is_endpoint_confirmed &&
		    relay->has_session && !path_is_relayed(relay))
			paths->ops->send_probe(paths->ctx, &path->id, &endpoint);
	}
	/*
	 * A relay that is itself relayed adds a third layer of encapsulation, which exceeds the
	 * MTU: dial it by TCP.
	 */
	for (size_t i = 0;
	     path->is_endpoint_confirmed && path->quality == PATH_LOW_MTU && i < paths->n_peers;
	     i++)
		if (paths->peers[i].advert.is_relay && path_is_relayed(&paths->peers[i]))
			paths->ops->dial_tcp(paths->ctx, &paths->peers[i].id);
	if (lacks_usable_path(path) && (path->advert.is_publicly_reachable || path->has_used_tcp) &&
	    path->rounds >= tcp_round && !has_usable_relay(paths))
		paths->ops->dial_tcp(paths->ctx, &path->id);
	path->rounds++;
	path->triggered_probes = 0;
}

/*
 * Return the discovery interval.  It stays short on TCP, which is slow, and without a relay, when
 * this node may be unable to reach anything.
 */
static ms_t path_discovery_interval(const struct path_table *paths, const struct peer_path *path)
{
	const bool eager = path->is_endpoint_confirmed
				   ? path_is_tcp(path)
				   : path->advert.is_publicly_reachable && !has_usable_relay(paths);

	for (size_t i = 0; i < ARRAY_SIZE(discovery_backoff); i++)
		if (path->rounds < discovery_backoff[i].rounds)
			return discovery_backoff[i].backoff;

	return eager ? DISCOVERY_EAGER_MS : DISCOVERY_MAX_MS;
}

/* ---- keepalive ------------------------------------------------------------- */

static void send_path_keepalive(const struct path_table *paths, struct peer_path *path, ms_t now)
{
	if (path->unanswered_since != MS_NEVER && now - path->unanswered_since >= LOST_MS) {
		restart_path_discovery(path, now);
		return;
	}
	if (path->unanswered_since == MS_NEVER)
		path->unanswered_since = now;
	paths->ops->send_probe(paths->ctx, &path->id, &path->endpoint);
	path->next_probe_at = now + RETRY_MS;
}

/* ---- WireGuard handshakes -------------------------------------------------- */

static bool is_handshake_initiator(const struct path_table *paths, const struct peer_path *path)
{
	return node_id_cmp(&paths->self, &path->id) < 0;
}

static void start_wg_handshake(const struct path_table *paths, struct peer_path *path, ms_t now)
{
	paths->ops->set_endpoint(paths->ctx, &path->id, &path->endpoint, PATH_START_HANDSHAKE);
	path->handshake_at = now + path->handshake_backoff;
	path->handshake_backoff = 2 * path->handshake_backoff < HANDSHAKE_MAX_MS
					  ? 2 * path->handshake_backoff
					  : HANDSHAKE_MAX_MS;
}

/* ---- events ---------------------------------------------------------------- */

void path_table_on_probe(struct path_table *paths, const struct node_id *id,
			 const struct node_addr *from, ms_t now)
{
	struct peer_path *path = find_peer_path(paths, id);

	if (!path)
		return;
	remember_source_endpoint(path, from);
	/* The peer is up, and its NAT has just been opened for a probe from here. */
	if (!path->is_endpoint_confirmed && path->triggered_probes < TRIGGERED_PROBES) {
		path->triggered_probes++;
		paths->ops->send_probe(paths->ctx, id, from);
	}
	if (!path->is_endpoint_confirmed && path->rounds >= discovery_backoff[0].rounds)
		restart_path_discovery(path, now);
}

void path_table_on_probe_reply(struct path_table *paths, const struct node_id *id,
			       const struct node_addr *from, enum path_quality quality, ms_t now)
{
	struct peer_path *path = find_peer_path(paths, id);
	const bool was_confirmed = path && path->is_endpoint_confirmed;
	bool same;
	const ms_t scaled_ms = paths->n_peers * KEEPALIVE_PER_PEER_MS;

	if (!path)
		return;
	/* This reply was in flight when discovery restarted: still probe the better endpoints. */
	if (!path->is_endpoint_confirmed && path->rounds == 0)
		probe_all_candidate_endpoints(paths, path);
	if (quality == PATH_LOW_MTU)
		path->low_mtu_endpoint = *from;
	else if (node_addr_equal(&path->low_mtu_endpoint, from))
		path->low_mtu_endpoint = (struct node_addr){ 0 };
	if (path_is_doubly_relayed(paths, path, from) ||
	    (was_confirmed && !node_addr_equal(&path->endpoint, from) &&
	     rank_endpoint_by_path_quality(path, from, quality) >= current_path_rank(path)))
		return;
	path->unanswered_since = MS_NEVER;
	path->next_probe_at = now + (scaled_ms > KEEPALIVE_MS ? scaled_ms : KEEPALIVE_MS);
	path->is_endpoint_confirmed = true;
	path->has_used_tcp = path->has_used_tcp || ip_is_loopback(&from->ip);
	same = was_confirmed && node_addr_equal(&path->endpoint, from);
	if (same && path->quality == quality)
		return;
	path->endpoint = *from;
	path->quality = quality;
	path->better_path_search_at =
		current_path_rank(path) >= RANK_VPN ? now + discovery_backoff[0].backoff : MS_NEVER;
	if (same)
		return;
	if (path->has_session) {
		paths->ops->set_endpoint(paths->ctx, id, &path->endpoint, PATH_SWITCH_ENDPOINT);
		return;
	}
	path->handshake_backoff = is_handshake_initiator(paths, path) ? INITIATOR_TIMEOUT_MS
								      : RESPONDER_TIMEOUT_MS;
	path->handshake_at = now + path->handshake_backoff;
	if (is_handshake_initiator(paths, path))
		start_wg_handshake(paths, path, now);
}

void path_table_on_wg_state(struct path_table *paths, const struct node_id *id, bool has_session,
			    const struct node_addr *endpoint, ms_t now)
{
	struct peer_path *path = find_peer_path(paths, id);
	int rank;

	if (!path)
		return;
	if (has_session)
		path->handshake_at = MS_NEVER;
	else if (path->is_endpoint_confirmed && path->handshake_at == MS_NEVER)
		path->handshake_at =
			now + (path->handshake_backoff = is_handshake_initiator(paths, path)
								 ? INITIATOR_TIMEOUT_MS
								 : RESPONDER_TIMEOUT_MS);
	path->has_session = has_session;
	/*
	 * Past this check, WireGuard has roamed to @endpoint on an authenticated packet, so it is a
	 * path.
	 */
	if (!has_session || !ip_is_set(&endpoint->ip) || node_addr_equal(&path->endpoint, endpoint))
		return;
	if (node_addr_equal(&path->low_mtu_endpoint, endpoint))
		rank = RANK_LOW_MTU;
	else
		rank = rank_candidate_endpoint(path, endpoint);
	/* A late packet on the old path has made WireGuard roam back. */
	if (path_is_doubly_relayed(paths, path, endpoint) ||
	    (path->is_endpoint_confirmed && rank >= RANK_TCP && rank > current_path_rank(path))) {
		if (path->is_endpoint_confirmed)
			paths->ops->set_endpoint(paths->ctx, id, &path->endpoint,
						 PATH_SWITCH_ENDPOINT);
		return;
	}
	remember_source_endpoint(path, endpoint);
	path->endpoint = *endpoint;
	path->quality = PATH_GOOD; /* until a probe shows otherwise */
	path->better_path_search_at =
		rank_candidate_endpoint(path, endpoint) >= RANK_TCP ? now : MS_NEVER;
	path->unanswered_since = MS_NEVER;
	if (path->is_endpoint_confirmed)
		path->next_probe_at = now;
}

void path_table_restart_discovery(struct path_table *paths, const struct node_id *id, ms_t now)
{
	for (size_t i = 0; i < paths->n_peers; i++)
		if (!id || node_id_equal(&paths->peers[i].id, id))
			restart_path_discovery(&paths->peers[i], now);
}

/* ---- timers ---------------------------------------------------------------- */

void path_table_run_timers(struct path_table *paths, ms_t now)
{
	for (size_t i = 0; i < paths->n_peers; i++) {
		struct peer_path *path = &paths->peers[i];

		if (path->next_probe_at <= now && path->is_endpoint_confirmed)
			send_path_keepalive(paths, path, now);
		if (path->next_probe_at <= now && !path->is_endpoint_confirmed) {
			probe_all_candidate_endpoints(paths, path);
			path->next_probe_at = now + path_discovery_interval(paths, path);
		}
		if (path->better_path_search_at <= now && path->is_endpoint_confirmed) {
			probe_all_candidate_endpoints(paths, path);
			path->better_path_search_at = now + path_discovery_interval(paths, path);
		}
		if (path->handshake_at <= now && path->is_endpoint_confirmed)
			start_wg_handshake(paths, path, now);
	}
}

ms_t path_table_next_deadline(const struct path_table *paths)
{
	ms_t at = MS_NEVER;

	for (size_t i = 0; i < paths->n_peers; i++) {
		const struct peer_path *path = &paths->peers[i];

		at = path->next_probe_at < at ? path->next_probe_at : at;
		at = path->is_endpoint_confirmed && path->handshake_at < at ? path->handshake_at
									    : at;
		at = path->is_endpoint_confirmed && path->better_path_search_at < at
			     ? path->better_path_search_at
			     : at;
	}

	return at;
}

/* ---- peers ----------------------------------------------------------------- */

struct path_table *path_table_new(const struct node_id *self, const struct path_table_ops *ops,
				  void *ctx)
{
	struct path_table *paths = xcalloc(1, sizeof(*paths));

	*paths = (struct path_table){ .self = *self, .ops = ops, .ctx = ctx };

	return paths;
}

void path_table_free(struct path_table *paths)
{
	if (paths)
		free(paths->peers);
	free(paths);
}

void path_table_set_peer(struct path_table *paths, const struct node_id *id,
			 const struct endpoint_advert *advert, ms_t now)
{
	struct peer_path *path = find_peer_path(paths, id);

	if (path && advert_equal(&path->advert, advert))
		return;
	if (!path) {
		paths->peers = array_grow(paths->peers, paths->n_peers, &paths->capacity,
					  sizeof(*paths->peers));
		path = &paths->peers[paths->n_peers++];
		*path = (struct peer_path){ .id = *id,
					    .handshake_at = MS_NEVER,
					    .better_path_search_at = MS_NEVER };
	}
	path->advert = *advert;
	if (path->is_endpoint_confirmed && current_path_rank(path) >= RANK_VPN) {
		path->better_path_search_at = now;
		path->rounds = 0;
	} else if (!path->is_endpoint_confirmed || !advert_has_endpoint(advert, &path->endpoint)) {
		restart_path_discovery(path, now);
	}
}

void path_table_remove_peer(struct path_table *paths, const struct node_id *id)
{
	struct peer_path *path = find_peer_path(paths, id);

	if (path)
		*path = paths->peers[--paths->n_peers];
}

enum path_state path_state(const struct path_table *paths, const struct node_id *id,
			   struct node_addr *ret)
{
	const struct peer_path *path = find_peer_path(paths, id);

	if (!path || !ip_is_set(&path->endpoint.ip))
		return PATH_NONE;
	if (ret)
		*ret = path->endpoint;

	if (!path->is_endpoint_confirmed)
		return PATH_LOST;

	if (path_is_tcp(path))
		return PATH_TCP;
	return path_is_relayed(path) ? PATH_RELAYED : PATH_DIRECT;
}

struct path_counts path_counts(const struct path_table *paths)
{
	struct path_counts c = { 0 };

	for (size_t i = 0; i < paths->n_peers; i++) {
		const enum path_state state = path_state(paths, &paths->peers[i].id, NULL);

		c.direct += state == PATH_DIRECT;
		c.relayed += state == PATH_RELAYED;
		c.tcp += state == PATH_TCP;
	}

	return c;
}

bool path_is_relayed_via(const struct path_table *paths, const struct node_id *id,
			 const struct node_id *relay)
{
	const struct peer_path *path = find_peer_path(paths, id);
	const struct ip_addr relayed_ip = tunnel_relayed_address(relay, id);

	return path && ip_equal(&path->endpoint.ip, &relayed_ip);
}

bool path_has_low_mtu(const struct path_table *paths, const struct node_id *id)
{
	const struct peer_path *path = find_peer_path(paths, id);

	return path && path->is_endpoint_confirmed && path->quality == PATH_LOW_MTU;
}

bool path_table_awaits_handshake(const struct path_table *paths)
{
	for (size_t i = 0; i < paths->n_peers; i++)
		if (paths->peers[i].is_endpoint_confirmed && !paths->peers[i].has_session)
			return true;

	return false;
}
