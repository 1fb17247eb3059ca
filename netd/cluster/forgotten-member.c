/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forgotten-member - see forgotten-member.h */
#define LOG_AREA "cluster"

#include "netd/cluster/forgotten-member.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "overlay/base/bytes.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"
#include "overlay/rows/desired-fdb.h"

/* A readmission's body: node ID, generation (little-endian), and the cluster key's signature. */
#define READMISSION_SIGNED_LEN (NODE_ID_LEN + 4)

_Static_assert(DEFINITION_READMISSION_LEN == READMISSION_SIGNED_LEN + NODE_SIG_LEN,
	       "the layout of a readmission");

/* After a start, members that can decrypt this node's frames respond within this time. */
#define FIRST_CONTACT_S 3
/* Every member pings once a second. */
#define SILENCE_MS 5000

/* Key in STORE_CLUSTER: this node is locked out. */
static const char key_locked_out[] = "locked-out";

/* ---- readmission ----------------------------------------------------------- */

/* The latest generation in which the node was readmitted; 0 if it never was. */
static uint32_t find_readmitted_generation(const struct cluster *c, const struct node_id *id)
{
	uint32_t latest = 0;
	struct definition d;

	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_READMISSION, &at, &d);) {
		const uint32_t generation = get_le32(d.body + NODE_ID_LEN);

		if (generation > latest && memcmp(d.body, id->bytes, NODE_ID_LEN) == 0 &&
		    identity_verify(c->daemon->self.cluster_public_key, SIGN_READMISSION, d.body,
				    READMISSION_SIGNED_LEN, d.body + READMISSION_SIGNED_LEN))
			latest = generation;
	}

	return latest;
}

bool cluster_node_is_forgotten(const struct cluster *c, const struct node_id *id)
{
	const struct ledger *l = blocks_get_grant_ledger(c->block_allocator);

	return ledger_is_forgotten(l, id, 0, true) &&
	       ledger_is_forgotten(l, id, find_readmitted_generation(c, id), true);
}

bool cluster_is_forgetting_member(const struct cluster *c, const struct member *m)
{
	return m->profile && ledger_is_forgotten(blocks_get_grant_ledger(c->block_allocator),
						 &m->profile->id, m->generation, false);
}

int cluster_readmit_member(struct cluster *c, const struct member *m, struct err *e)
{
	const struct profile *p = m->profile;
	uint8_t body[DEFINITION_READMISSION_LEN];
	struct definition_id id;
	int r;

	if (m->state == MEMBER_LEFT) {
		r = err_cni(e, CNI_E_CONFIG, "node %s has left the cluster", p->name);
		return err_advise(e, r, ": ", "join its host again with a token");
	}
	if (cluster_is_forgetting_member(c, m)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "node %s is still being forgotten, so it cannot be readmitted",
			    p->name);
		return err_advise(e, r, ": ",
				  "on its host, run heddle cluster leave --force, and join again "
				  "with a new token");
	}
	if (!cluster_node_is_forgotten(c, &p->id))
		return 0;
	memcpy(body, p->id.bytes, NODE_ID_LEN);
	put_le32(body + NODE_ID_LEN, m->generation);
	identity_sign(&c->daemon->self.cluster_ca_keypair, SIGN_READMISSION, body,
		      READMISSION_SIGNED_LEN, body + READMISSION_SIGNED_LEN);
	r = definitions_add(c->definitions, DEFINITION_READMISSION, NULL, body, sizeof(body), &id,
			    cluster_now_ms(c), e);
	if (r < 0)
		return r;
	log_info("readmitted node %s", p->name);

	return 1;
}

/* ---- lockout --------------------------------------------------------------- */

/* Forgotten nodes do not count: those that lack the same key still reach each other. */
static bool has_live_full_member(const struct cluster *c)
{
	const struct members *members = gossip_members(c->gossip);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state == MEMBER_ALIVE &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)) &&
		    !cluster_node_is_forgotten(c, &m->profile->id))
			return true;
	}

	return false;
}

/*
 * A refusal is not authenticated, and a forgotten node gets one also while its old key still works.
 * So a refusal counts only if the members have gone silent too.
 */
bool cluster_is_locked_out(const struct cluster *c)
{
	const struct keyring *ring = &c->daemon->self.keyring;
	const ms_t now = cluster_now_ms(c);
	bool lacks_key = false;

	if (!c->gossip || c->refused_as_forgotten_at == 0 ||
	    members_count(gossip_members(c->gossip)) == 1)
		return false;
	if (c->last_message_at <= c->lockout_loaded_at)
		return true;
	if (now / 1000 - c->started_at_s < FIRST_CONTACT_S)
		return false;
	for (unsigned int i = 0; i < ring->version.n_keys; i++)
		lacks_key |= !ring->has_key[i];
	if (!lacks_key && c->last_message_at > c->refused_as_forgotten_at)
		return false;

	return now - c->last_message_at >= SILENCE_MS || !has_live_full_member(c);
}

void cluster_load_lockout(struct cluster *c)
{
	AUTO_FREE void *value = NULL;

	c->is_lockout_stored = store_get(c->daemon->store, STORE_CLUSTER, key_locked_out,
					 sizeof(key_locked_out), &value, NULL, NULL) == 0;
	c->lockout_loaded_at = c->refused_as_forgotten_at =
		c->is_lockout_stored ? c->last_message_at : 0;
}

static void save_lockout_if_changed(struct cluster *c)
{
	const bool is_locked_out = cluster_is_locked_out(c);
	struct err e = { 0 };

	if (is_locked_out == c->is_lockout_stored)
		return;
	c->is_lockout_stored = is_locked_out;
	if (store_put(c->daemon->store, STORE_CLUSTER, key_locked_out, sizeof(key_locked_out),
		      is_locked_out ? "" : NULL, is_locked_out, STORE_DURABLE, &e) < 0)
		log_error("cannot record whether this node is locked out: %s", e.msg);
	if (is_locked_out)
		log_warning("this node was forgotten, and a key rotation has locked it out: see "
			    "heddle cluster status");
	else
		log_info("this node is no longer locked out");
}

/*
 * A dead member normally keeps its forwarding entries, and a node that is locked out looks dead.  A
 * node without a VTEP has no entries, so its packets are dropped.
 */
static void cut_off_dead_forgotten_members(struct cluster *c)
{
	static const struct ip_addr no_vtep;
	const struct members *members = gossip_members(c->gossip);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);
		const struct profile *p = m->profile;

		if (p && m->state == MEMBER_DEAD)
			desired_fdb_update_member(c->desired_fdb, &p->id,
						  cluster_node_is_forgotten(c, &p->id)
							  ? &no_vtep
							  : &p->addr.ip,
						  false);
	}
}

void cluster_enforce_lockouts(struct cluster *c)
{
	save_lockout_if_changed(c);
	cut_off_dead_forgotten_members(c);
}
