/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-state - the stored identity of a node and of its cluster
 *
 * Created by `netd init` (a new cluster, of which this node is the first member and an admitter) or
 * `netd join` (an identity and a pending join), read at every start, and completed by netd/cluster
 * after the join.  It is secret, and stored as one record, so that updates are atomic.
 *
 *	init:  identity, cluster key pair, certificate, keyring version 1 and its key, founder
 *	join:  identity, token, addresses    ->    cluster key, certificate, keyring
 */
#ifndef NETD_NODE_STATE_H
#define NETD_NODE_STATE_H

#include "netd/node/config.h"
#include "overlay/base/identity.h"
#include "overlay/secure/keyring.h"
#include "overlay/secure/join-token.h"

struct err;
struct store;

struct node_state {
	struct identity identity; /* of this node; zeros: none yet */
	bool has_identity;
	uint32_t start_generation; /* of the last start; 0: never started */
	bool is_member;		   /* the next four members are set */
	/* in its certificate, or for the pending join; may be "" then */
	char name[NODE_NAME_MAX + 1];
	uint8_t cluster_public_key[NODE_KEY_LEN];
	uint8_t certificate[NODE_SIG_LEN];
	struct keyring keyring;
	bool is_admitter; /* holds the cluster's private key, in @cluster_ca_keypair */
	struct identity cluster_ca_keypair;
	bool has_cluster_tunnel; /* nodes communicate through the cluster tunnel (netd/tunnel) */
	/* has yet to create the ID spaces: node_state_clear_founder_flag() */
	bool must_create_id_spaces;
	bool join_pending; /* a join with the token and addresses below is pending */
	char join_token[TOKEN_TEXT_LEN + 1];
	struct config_addrs join_addrs;
};

/* Load the record.  Return: 0, even if there is none; -EIO if it is corrupt; other store errors. */
int node_state_load(struct store *s, struct node_state *ret, struct err *e);
void node_state_zero_memory(struct node_state *self);

/*
 * Each function below updates both @self and the store, durably, or neither.  Return: 0, an error
 * of store_put(), or one listed with the function.
 */

/*
 * Create a cluster with this node as its first member.  @seed: for the cluster's key pair, or NULL
 * for a random one.  Return: -EEXIST if already in a cluster; -EINVAL for an invalid @name or an
 * all-zero @seed.
 */
int node_state_create_cluster(struct store *s, struct node_state *self, const char *name,
			      const uint8_t seed[IDENTITY_SEED_LEN], bool tunnel, struct err *e);

/*
 * Store a pending join, and create an identity if there is none.  @name: the node name to request;
 * NULL: the configured one.  Return: -EEXIST if already in a cluster; -EINVAL for an invalid @name.
 */
int node_state_save_pending_join(struct store *s, struct node_state *self, const char *token,
				 const struct config_addrs *addrs, const char *name, struct err *e);

/* The join has succeeded: clear @self->join_pending, set @self->is_member. */
int node_state_complete_join(struct store *s, struct node_state *self, const char *name,
			     const uint8_t cluster_key[NODE_KEY_LEN],
			     const uint8_t certificate[NODE_SIG_LEN], const struct keyring *ring,
			     bool tunnel, struct err *e);

/* Store the keyring after it has applied a new version or installed a key. */
int node_state_save_keyring(struct store *s, struct node_state *self, const struct keyring *ring,
			    struct err *e);

/* Make this node an admitter by storing the @seed of the cluster's key pair. */
int node_state_save_cluster_key(struct store *s, struct node_state *self,
				const uint8_t seed[IDENTITY_SEED_LEN], struct err *e);

/* Call before each gossip start.  @at_least: the minimum after EVENT_ID_TAKEN, else 0. */
int node_state_bump_generation(struct store *s, struct node_state *self, uint32_t at_least,
			       struct err *e);

int node_state_clear_founder_flag(struct store *s, struct node_state *self, struct err *e);

/*
 * Delete this node's identity and the gossip core's records, after it has left or been forgotten.
 */
int node_state_erase_from_store(struct store *s, struct node_state *self, struct err *e);

#endif
