/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * peer-diff - compute the changes that reconcile a WireGuard interface's peers with the desired ones
 *
 * Theory of operation
 *
 * A node that is rotating its key has two interfaces for a while, and advertises both keys.  Each
 * key is a peer with its own allowed source address.  Packets to the node go to the old key until a
 * handshake with the new one succeeds, then to the new one.  WireGuard moves an allowed IP between
 * peers atomically, so no packet is lost.
 *
 * The whole interface is compared with the desired state, so changes made by other programs are
 * repaired too.
 *
 * A member may advertise another member's key.  The key then stays with the node that completes
 * handshakes with it.
 *
 * This module does no I/O.
 */
#ifndef NETD_PEER_DIFF_H
#define NETD_PEER_DIFF_H

#include "netd/wireguard/device.h"
#include "overlay/rows/endpoint-row.h"

/* Another node of an encrypted network. */
struct wg_node {
	struct node_id id;
	struct ip_addr underlay_ip; /* on the underlay */
	bool underlay_ip_changed;   /* its address has just changed */
	bool has_duplicate_key;	    /* output: it advertises another node's key */
	struct endpoint_tunnel wireguard_keys[ENDPOINT_TUNNELS]; /* the newest first */
	size_t n_wireguard_keys;				 /* at least 1 */
};

/* Return the peer that gets, or should get, the packets for @node; NULL if it is not configured. */
const struct wg_peer *wg_find_active_peer(const struct wg_state *s, const struct wg_node *node);

/**
 * wg_diff_peers() - compute the changes that turn the state @s into @nodes
 * @now:	seconds since 1970
 * @ret:	the changes, to be applied in order; the caller frees them
 *
 * Return: the number of changes.
 */
size_t wg_diff_peers(const struct wg_state *s, struct wg_node *nodes, size_t n, int64_t now,
		     struct wg_change **ret);

#endif
