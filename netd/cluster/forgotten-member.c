/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forgotten-member - see forgotten-member.h */
#define LOG_AREA "cluster"

#include "netd/cluster/forgotten-member.h"

#include <string.h>

#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "overlay/base/bytes.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

/* A readmission's body: node ID, generation (little-endian), and the cluster key's signature. */
#define READMISSION_SIGNED_LEN (NODE_ID_LEN + 4)

_Static_assert(DEFINITION_READMISSION_LEN == READMISSION_SIGNED_LEN + NODE_SIG_LEN,
	       "the layout of a readmission");

/* After a start, members that can decrypt this node's frames respond within this time. */
#define FIRST_CONTACT_S 3
/* Every member pings once a second. */
#define SILENCE_MS 5000

/* ---- readmission ----------------------------------------------------------- */

/* The latest generation in which the node was readmitted; 0 if it never was. */
static uint32_t find_readmitted_generation(const struct cluster *c, const struct node_id *id)
{
	uint32_t latest = 0;
	struct definition d;

	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_READMISSION, &at, &d);) {
		const uint32_t generation = get_le32(d.body + NODE_ID_LEN);

		if (generation > latest && memcmp(d.body, id->b, NODE_ID_LEN) == 0 &&
		    identity_verify(c->d->self.cluster_key, SIGN_READMISSION, d.body,
				    READMISSION_SIGNED_LEN, d.body + READMISSION_SIGNED_LEN))
			latest = generation;
	}

	return latest;
}

bool cluster_node_is_forgotten(const struct cluster *c, const struct node_id *id)
{
	const struct ledger *l = blocks_get_grant_ledger(c->blocks);

	return ledger_is_forgotten(l, id, 0, true) &&
	       ledger_is_forgotten(l, id, find_readmitted_generation(c, id), true);
}

int cluster_readmit_member(struct cluster *c, const struct member *m, struct err *e)
{
	const struct profile *p = m->profile;
	uint8_t body[DEFINITION_READMISSION_LEN];
	struct definition_id id;
	int r;

	if (m->state == MEMBER_LEFT)
		return err_cni(e, CNI_E_CONFIG,
			       "node %s has left the cluster: join its host again with a token",
			       p->name);
	if (!cluster_node_is_forgotten(c, &p->id))
		return 0;
	memcpy(body, p->id.b, NODE_ID_LEN);
	put_le32(body + NODE_ID_LEN, m->generation);
	identity_sign(&c->d->self.cluster, SIGN_READMISSION, body, READMISSION_SIGNED_LEN,
		      body + READMISSION_SIGNED_LEN);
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
	const struct members *t = engine_members(c->engine);

	for (uint32_t i = 0; i < members_slot_count(t); i++) {
		const struct member *m = members_at(t, i);

		if (m->profile && m->state == MEMBER_ALIVE &&
		    !node_id_equal(&m->profile->id, engine_id(c->engine)) &&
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
	const struct keyring *ring = &c->d->self.ring;
	const ms_t now = cluster_now_ms(c);
	bool lacks_key = false;

	if (!c->engine || c->keys_refused_at == 0 ||
	    members_count(engine_members(c->engine)) == 1 || now / 1000 - c->up_s < FIRST_CONTACT_S)
		return false;
	for (unsigned int i = 0; i < ring->order.n; i++)
		lacks_key |= !ring->held[i];
	if (!lacks_key && c->heard_at > c->keys_refused_at)
		return false;

	return now - c->heard_at >= SILENCE_MS || !has_live_full_member(c);
}
