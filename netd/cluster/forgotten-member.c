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
#include "overlay/base/tlv.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"
#include "overlay/rows/desired-fdb.h"

/* A readmission's body: node ID, generation (little-endian), and the cluster key's signature. */
#define READMISSION_SIGNED_LEN (NODE_ID_LEN + 4)

static_assert(DEFINITION_READMISSION_LEN == READMISSION_SIGNED_LEN + NODE_SIG_LEN,
	      "the layout of a readmission");

/* Every member pings once a second, and answers at once after this node's start. */
#define SILENCE_MS	 5000
#define FIRST_CONTACT_MS 1500
/* An isolated node requests the keys at least this often, to learn whether it is locked out. */
#define ASK_INTERVAL_MS 5000
#define STALE_BURST_MS	1500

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

/* ---- former members -------------------------------------------------------- */

static void send_forget_records(struct cluster *c, const struct peer *to)
{
	const struct ledger *l = blocks_get_grant_ledger(c->block_allocator);
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	for (uint32_t i = l->n_forgets; i-- > 0;) {
		const struct ledger_entry *entry = &l->entries[l->forget_handles[i]];

		if (entry->forget->state == FORGET_COMPLETE &&
		    node_id_equal(&entry->forget->forgotten_node, &to->id))
			(void)ledger_append_entry_tlv(entry, &w);
	}
	gossip_send_no_piggyback(c->gossip, to, &w);
}

/* Stop the split-brain probes to a node that keeps treating this one as a member.  Return: whether it was still probed. */
static bool note_message_of_forgotten(struct cluster *c, const struct node_id *id)
{
	for (size_t i = 0; i < CLUSTER_FORGOTTEN; i++) {
		struct forgotten_node *node = &c->forgotten_nodes[i];

		if (!node->forgotten_at_s || !node_id_equal(&node->id, id))
			continue;
		/* Messages from before a partition's end may have waited for ARP, and arrive at once. */
		node->first_message_at = node->first_message_at ?: cluster_now_ms(c);
		if (cluster_now_ms(c) - node->first_message_at >= STALE_BURST_MS)
			*node = (struct forgotten_node){ .forgotten_at_s = 0 };
		return true;
	}

	return false;
}

bool cluster_refuse_former_member(struct cluster *c, const struct channel_input *in,
				  const struct node_addr *from)
{
	const bool is_new_session = in->verdict == WIRE_KNOWN;
	const struct members *members = gossip_members(c->gossip);
	const uint32_t slot = members_find(members, &in->from);
	const struct member *m = slot == MEMBER_NONE ? NULL : members_at(members, slot);

	/* The process that leaves keeps its session, for its last grants.  An old disk needs one. */
	if (is_new_session && m && m->state == MEMBER_LEFT) {
		sessions_remove(&c->sessions, &in->from);
		return true;
	}
	/* A new node may have the forget record of its admitter, and not yet the readmission. */
	if (!cluster_node_is_forgotten(c, &in->from) ||
	    (m && c->identity_created_this_run && !definitions_are_synced(c->definitions)))
		return false;
	/*
	 * The other half of a split brain sends nothing but these records, and ignores ours.  Any
	 * other message comes from a node that still takes this one for a member.
	 */
	if (is_new_session ||
	    (in->len > 0 && in->plain[0] != TLV_FORGET && note_message_of_forgotten(c, &in->from)))
		send_forget_records(c, &(struct peer){ .id = in->from, .addr = *from });

	return true;
}

/* ---- lockout --------------------------------------------------------------- */

bool cluster_has_other_member(const struct cluster *c)
{
	const struct members *members = gossip_members(c->gossip);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state != MEMBER_LEFT &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			return true;
	}

	return false;
}

static bool has_heard_member(const struct cluster *c)
{
	return c->last_message_at / 1000 > c->started_at_s;
}

bool cluster_is_isolated(const struct cluster *c)
{
	return cluster_now_ms(c) - c->last_message_at >=
		       (has_heard_member(c) ? SILENCE_MS : FIRST_CONTACT_MS) &&
	       cluster_has_other_member(c);
}

bool cluster_may_have_missed_join(const struct cluster *c)
{
	return cluster_is_isolated(c) || (!has_heard_member(c) && cluster_has_other_member(c));
}

/* A refusal is not authenticated, so it counts only if the members have gone silent too. */
bool cluster_is_locked_out(const struct cluster *c)
{
	if (!c->gossip || !cluster_has_other_member(c))
		return false;
	if (cluster_node_is_forgotten(c, gossip_node_id(c->gossip)))
		return true;

	return c->refused_as_forgotten_at >= c->last_message_at &&
	       (c->last_message_at <= c->lockout_loaded_at || cluster_is_isolated(c));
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
		log_warning(
			"this node is locked out of its cluster, because it was forgotten or has "
			"left: heddle doctor says how to join again");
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

/* Request the keys while no member is heard, soon at first and then less often. */
static void ask_members_if_isolated(struct cluster *c)
{
	const ms_t now = cluster_now_ms(c), wait = (now - c->last_message_at) / 8;

	/* The request goes on to the other addresses, each of which may have to time out. */
	if (join_is_refused_as_forgotten(c->handshaker))
		c->refused_as_forgotten_at = now;
	if (c->rekey_at == MS_NEVER && !join_handshake_is_pending(c->handshaker) &&
	    cluster_is_isolated(c) && !cluster_is_locked_out(c))
		c->rekey_at = now + (wait < ASK_INTERVAL_MS ? wait : ASK_INTERVAL_MS);
}

void cluster_enforce_lockouts(struct cluster *c)
{
	ask_members_if_isolated(c);
	save_lockout_if_changed(c);
	cut_off_dead_forgotten_members(c);
}
