/* SPDX-License-Identifier: GPL-2.0-or-later */
/* peer-diff - see peer-diff.h */
#include "netd/wireguard/peer-diff.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"
#include "netd/model/tunnel-address.h"

/* After this long without a handshake, reset a roamed endpoint to the advertised address. */
#define SILENT_S (WG_SESSION_S - WG_KEEPALIVE_S)

/* Index of the key that packets for @node go to. */
static size_t active_wg_key_index(const struct wg_state *s, const struct wg_node *node)
{
	for (size_t i = 0; i < node->n_wireguard_keys; i++) {
		const struct wg_peer *p = wg_find_peer(s, node->wireguard_keys[i].public_key);

		if (p && p->last_handshake)
			return i;
	}

	return 0;
}

const struct wg_peer *wg_find_active_peer(const struct wg_state *s, const struct wg_node *node)
{
	return wg_find_peer(s, node->wireguard_keys[active_wg_key_index(s, node)].public_key);
}

/* Whether @p has allowed IPs that do not belong to the node. */
static bool peer_has_foreign_allowed_ips(const struct wg_peer *p, const struct wg_change *desired)
{
	for (size_t i = 0; i < p->n_allowed_ips; i++)
		if (!ip_equal(&p->allowed_ips[i], &desired->ips[0]) &&
		    !ip_equal(&p->allowed_ips[i], &desired->ips[1]))
			return true;

	return p->is_ip_list_truncated || p->allowed_prefix.len;
}

/*
 * Return whether @p needs the change @c, which is trimmed to fit.  @enforce_endpoint: enforce the advertised
 * endpoint.
 */
static bool wg_peer_needs_update(const struct wg_peer *p, bool enforce_endpoint,
				 struct wg_change *c)
{
	bool moved, differs;

	if (!p)
		return true;
	if (peer_has_foreign_allowed_ips(p, c)) {
		c->recreate = true;
		return true;
	}
	moved = enforce_endpoint && (!ip_equal(&p->endpoint.ip, &c->endpoint.ip) ||
				     p->endpoint.port != c->endpoint.port);
	differs = moved || p->keepalive_s != c->keepalive_s;
	for (size_t i = 0; i < c->n_ips; i++)
		differs = differs || !wg_peer_allows_ip(p, &c->ips[i]);
	if (!moved)
		c->endpoint = (struct node_addr){ .port = 0 };

	return differs;
}

struct peers_diff_state {
	const struct wg_state *state;
	int64_t now;
	struct wg_change *changes;
	size_t n_changes;
	struct wg_node **key_owners; /* owner of each key, by index in @state; NULL: none */
};

/* Score a node's claim to a key: a handshake at its address counts most, then its allowed IPs. */
static int score_node_claim_to_wg_key(const struct wg_peer *p, const struct wg_node *node)
{
	const struct ip_addr tunnel_ip = tunnel_address_of_node(&node->id),
			     first = tunnel_source_address(&node->id, 0),
			     second = tunnel_source_address(&node->id, 1);

	return 2 * (p->last_handshake && ip_equal(&p->endpoint.ip, &node->underlay_ip)) +
	       (wg_peer_allows_ip(p, &tunnel_ip) || wg_peer_allows_ip(p, &first) ||
		wg_peer_allows_ip(p, &second));
}

static void resolve_duplicate_wg_key_owners(struct peers_diff_state *diff, struct wg_node *nodes,
					    size_t n)
{
	for (size_t i = 0; i < n; i++) {
		nodes[i].has_duplicate_key = false;
		for (size_t k = 0; k < nodes[i].n_wireguard_keys; k++) {
			const struct wg_peer *p =
				wg_find_peer(diff->state, nodes[i].wireguard_keys[k].public_key);
			struct wg_node **holder = p ? &diff->key_owners[p - diff->state->peers]
						    : NULL;
			struct wg_node *loser = &nodes[i];

			if (!holder || *holder == loser)
				continue;
			if (!*holder || score_node_claim_to_wg_key(p, loser) >
						score_node_claim_to_wg_key(p, *holder)) {
				loser = *holder;
				*holder = &nodes[i];
			}
			if (loser)
				loser->has_duplicate_key = true;
		}
	}
}

static void diff_one_wg_peer(struct peers_diff_state *diff, const struct wg_node *node, size_t i,
			     size_t active)
{
	const struct endpoint_tunnel *t = &node->wireguard_keys[i];
	const struct wg_peer *p = wg_find_peer(diff->state, t->public_key);
	struct wg_change c = {
		.endpoint = { node->underlay_ip, t->port },
		/* The newest key needs a handshake before it can become active. */
		.keepalive_s = i == active || i == 0 ? WG_KEEPALIVE_S : 0,
		.ips = { tunnel_source_address(&node->id, t->wg_device_number),
			 tunnel_address_of_node(&node->id) },
		.n_ips = i == active ? 2 : 1,
	};

	if (p && diff->key_owners[p - diff->state->peers] != node)
		return;
	memcpy(c.public_key, t->public_key, sizeof(c.public_key));
	if (wg_peer_needs_update(p,
				 node->underlay_ip_changed ||
					 (p && diff->now - p->last_handshake > SILENT_S),
				 &c))
		diff->changes[diff->n_changes++] = c;
}

size_t wg_diff_peers(const struct wg_state *s, struct wg_node *nodes, size_t n, int64_t now,
		     struct wg_change **ret)
{
	struct peers_diff_state diff = { .state = s, .now = now };

	diff.changes = xcalloc(ENDPOINT_TUNNELS * n + s->n_peers, sizeof(*diff.changes));
	diff.key_owners = xcalloc(s->n_peers, sizeof(struct wg_node *));
	resolve_duplicate_wg_key_owners(&diff, nodes, n);
	for (size_t i = 0; i < n; i++) {
		size_t active = active_wg_key_index(s, &nodes[i]);

		/* The active key goes first, so that it takes over the node's address. */
		diff_one_wg_peer(&diff, &nodes[i], active, active);
		for (size_t k = 0; k < nodes[i].n_wireguard_keys; k++)
			if (k != active)
				diff_one_wg_peer(&diff, &nodes[i], k, active);
	}
	for (size_t i = 0; i < s->n_peers; i++) {
		struct wg_change c = { .remove = true };

		if (diff.key_owners[i])
			continue;
		memcpy(c.public_key, s->peers[i].public_key, sizeof(c.public_key));
		diff.changes[diff.n_changes++] = c;
	}
	free(diff.key_owners);
	*ret = diff.changes;

	return diff.n_changes;
}
