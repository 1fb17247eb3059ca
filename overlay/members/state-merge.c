/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * state-merge - merge alive, suspect, dead and left claims into the member table
 *
 * Of two claims, the one with the greater version wins.  The effects do not depend on the sender: a
 * suspicion starts or ends, the change is gossiped, and events are emitted.
 */
#include <errno.h>

#include "overlay/members/gossip-engine.h"
#include "overlay/base/event.h"
#include "overlay/members/member.pb.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/base/gossip-settings.h"
#include "overlay/members/broadcast-queue.h"

/* Keys of the broadcast queue: a claim, or a claim with the profile. */
#define KEY_CLAIM(slot)	  ((slot) << 1)
#define KEY_PROFILE(slot) ((slot) << 1 | 1)

#define HEAL_PERIOD_MS 10000 /* after a dead member returns, others may follow for this long */
#define REFUTE_S       3     /* enough for a live suspect to refute */

static void enqueue_member_broadcast(struct members *t, uint32_t key, unsigned int limit, ms_t now)
{
	broadcast_enqueue(engine_broadcast_queue(t->engine), 0, BROADCAST_MEMBER, key, limit,
			  engine_settings(t->engine)->gossip_fanout, now);
}

/* Transmit the item retransmit * ceil(log10(n + 1)) times, which is SWIM's lambda * log(n). */
static void gossip_member_state(struct members *t, uint32_t key, ms_t now)
{
	unsigned int digits = 1;

	for (uint32_t n = t->alive; n >= 10; n /= 10)
		digits++;
	enqueue_member_broadcast(t, key, engine_settings(t->engine)->retransmit * digits, now);
}

static int member_version_cmp(const struct member_version *a, const struct member_version *b)
{
	if (a->generation != b->generation)
		return a->generation < b->generation ? -1 : 1;
	if (a->incarnation != b->incarnation)
		return a->incarnation < b->incarnation ? -1 : 1;
	return (a->state > b->state) - (a->state < b->state);
}

static struct member_version get_member_version(const struct member *m)
{
	return (struct member_version){ .generation = m->generation,
					.incarnation = m->incarnation,
					.state = m->state };
}

static void emit_member_event(struct members *t, enum event_kind kind, uint32_t slot, uint64_t from,
			      ms_t now)
{
	struct event ev = { .kind = (uint16_t)kind,
			    .node = t->m[slot].profile->id,
			    .from = from,
			    .profile = t->m[slot].profile };

	engine_emit_event(t->engine, &ev, now);
}

/* ---- suspicions --------------------------------------------------------------- */

static void cancel_suspicion(struct members *t, uint32_t slot)
{
	uint32_t at = t->m[slot].suspicion, moved;

	if (at == 0)
		return;
	moved = suspicion_end(&t->suspicions, at - 1);
	if (moved != MEMBER_NONE)
		t->m[moved].suspicion = (uint16_t)at;
	t->m[slot].suspicion = 0;
}

/* A confirmation counts only for the current version; an older suspicion was already refuted. */
static bool confirm_suspicion(struct members *t, uint32_t slot, const struct member_claim *c,
			      ms_t now)
{
	struct member_version own = get_member_version(&t->m[slot]);
	uint16_t at = t->m[slot].suspicion;

	if (at == 0 || member_version_cmp(&c->ver, &own) != 0 ||
	    !suspicion_confirm(&t->suspicions, at - 1U, c->from))
		return false;
	/* Sent less often than the first one: a member that misses it only waits longer. */
	enqueue_member_broadcast(t, KEY_CLAIM(slot), engine_settings(t->engine)->confirm_sends,
				 now);
	return true;
}

/* ---- state changes --------------------------------------------------------- */

static void adjust_member_state_counts(struct members *t, uint8_t state, uint32_t n)
{
	if (state <= MEMBER_SUSPECT)
		t->alive += n;
	else if (state == MEMBER_DEAD)
		t->dead += n;
}

static void set_member_state(struct members *t, uint32_t slot, const struct member_version *to,
			     uint64_t from, ms_t now)
{
	struct member *m = &t->m[slot];

	adjust_member_state_counts(t, m->state, UINT32_MAX); /* minus one */
	adjust_member_state_counts(t, (uint8_t)to->state, 1);
	if (m->state != to->state)
		m->since_s = (uint32_t)(now / 1000);
	if (m->state == MEMBER_DEAD && m->generation == to->generation) {
		t->returned++;
		t->returned_at = now;
	}
	m->generation = to->generation;
	m->incarnation = to->incarnation;
	m->state = (uint8_t)to->state;

	cancel_suspicion(t, slot);
	/* Without a free slot this node waits until another member declares the suspect dead. */
	if (to->state == MEMBER_SUSPECT && t->suspicions.n < UINT16_MAX)
		m->suspicion =
			(uint16_t)(1 + suspicion_begin(&t->suspicions, slot, from,
						       from == node_id_short(engine_id(t->engine)),
						       t->alive, engine_settings(t->engine), now));
}

/*
 * A member that is already suspect when it is first seen, or when it returns, also counts as
 * joined.
 */
static void emit_member_state_events(struct members *t, uint32_t slot,
				     const struct member_version *was, bool new_profile,
				     uint64_t from, ms_t now)
{
	const struct member *m = &t->m[slot];
	static const enum event_kind kinds[] = {
		[MEMBER_SUSPECT] = EVENT_MEMBER_SUSPECT,
		[MEMBER_DEAD] = EVENT_MEMBER_DEAD,
		[MEMBER_LEFT] = EVENT_MEMBER_LEFT,
	};
	bool changed = m->state != was->state, was_alive = was->state <= MEMBER_SUSPECT;

	if (!was_alive && m->state <= MEMBER_SUSPECT)
		emit_member_event(t, EVENT_MEMBER_JOINED, slot, from, now);
	else if (was_alive && (new_profile || was->generation != m->generation ||
			       (changed && m->state == MEMBER_ALIVE)))
		emit_member_event(t, EVENT_MEMBER_CHANGED, slot, from, now);
	if (changed && m->state != MEMBER_ALIVE)
		emit_member_event(t, kinds[m->state], slot, from, now);
}

/* ---- profiles ----------------------------------------------------------------- */

static bool claim_has_same_profile(const struct profile *p, const struct member_claim *c)
{
	return p->len == c->profile_len && memcmp(p->bytes, c->profile, p->len) == 0;
}

/*
 * The profile in a claim, which must belong to the subject of the claim.
 *
 * Return: a checked and shared copy, or NULL; an invalid profile is counted.
 */
static const struct profile *verify_claim_profile(struct members *t, const struct member_claim *c)
{
	const struct env *env = engine_env(t->engine);
	struct engine_counters *count = engine_counters(t->engine);
	const struct profile *p = NULL;
	struct profile *new;
	int r;

	if (env->ops->profile_find)
		p = env->ops->profile_find(env->ctx, c->profile, c->profile_len);
	if (!p) {
		r = member_profile_parse(env, c->profile, c->profile_len, &new);
		if (r < 0) {
			count->forged += r == -EKEYREJECTED;
			count->bad_tlv += r != -EKEYREJECTED;
			return NULL;
		}
		p = env->ops->profile_intern ? env->ops->profile_intern(env->ctx, new) : new;
	}
	if (node_id_equal(&p->id, &c->id))
		return p;
	count->bad_tlv++;
	members_release_profile(t, p);
	return NULL;
}

static void persist_member_profile(struct members *t, const struct profile *p)
{
	const struct env *env = engine_env(t->engine);
	struct record r = { .kind = RECORD_MEMBER,
			    .key = p->id.b,
			    .key_len = NODE_ID_LEN,
			    .value = p->bytes,
			    .len = p->len };

	/* Recovery and forgets (distributed-ipam.h) rely on this being on disk within STORE_LAZY_MS. */
	(void)env->ops->store(env->ctx, &r, STORE_LAZY, NULL);
}

/* After a power cut of all hosts only this record shows that the member will not return. */
static void persist_member_left(const struct members *t, uint32_t slot)
{
	const struct env *env = engine_env(t->engine);
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct record r = { .kind = RECORD_LEFT,
			    .key = t->m[slot].profile->id.b,
			    .key_len = NODE_ID_LEN,
			    .value = buf + TLV_HEADER };

	if (members_encode_claim(t, slot, TLV_CLAIM, true, &w) <= 0)
		return;
	r.len = (uint32_t)(w.len - TLV_HEADER);
	(void)env->ops->store(env->ctx, &r, STORE_LAZY, NULL);
}

/* Replace the profile by a newer one in the claim.  Return: whether it was replaced. */
static bool update_member_profile_if_newer(struct members *t, uint32_t slot,
					   const struct member_claim *c)
{
	const struct profile *p;

	if (!c->profile || claim_has_same_profile(t->m[slot].profile, c))
		return false;
	p = verify_claim_profile(t, c);
	if (!p)
		return false;
	if (member_profile_cmp(p, t->m[slot].profile) <= 0) {
		members_release_profile(t, p);
		return false;
	}
	members_set_profile(t, slot, p);
	persist_member_profile(t, p);
	return true;
}

static uint32_t add_member_from_claim(struct members *t, const struct member_claim *c, ms_t now)
{
	const struct profile *p;
	uint32_t slot;

	if (!c->profile) {
		t->lacks_profiles = true;
		engine_counters(t->engine)->unknown_member++;
		return MEMBER_NONE;
	}
	p = verify_claim_profile(t, c);
	if (!p)
		return MEMBER_NONE;
	if (c->is_from_subject && c->ver.state <= MEMBER_SUSPECT && t->forgotten.on_contact)
		t->forgotten.on_contact(t->forgotten.ctx, &p->id, p->generation, now);
	if (t->forgotten.is_forgotten &&
	    t->forgotten.is_forgotten(t->forgotten.ctx, &p->id, p->generation)) {
		members_release_profile(t, p);
		return MEMBER_NONE;
	}
	slot = members_insert(t, p);
	persist_member_profile(t, p);
	return slot;
}

/* ---- this node ---------------------------------------------------------------- */

/* The generation in a profile that was signed with this node's key, or 0. */
static uint32_t verified_profile_generation(struct members *t, const struct member_claim *c)
{
	const struct profile *p = c->profile ? verify_claim_profile(t, c) : NULL;
	uint32_t generation = p ? p->generation : 0;

	if (p)
		members_release_profile(t, p);
	return generation;
}

static bool refute_claim_about_self(struct members *t, const struct member_claim *c, ms_t now)
{
	struct member_version own = get_member_version(&t->m[MEMBER_SELF]);

	if (c->ver.generation > own.generation) {
		const struct member *self = &t->m[MEMBER_SELF];
		uint32_t generation = verified_profile_generation(t, c);
		struct event ev = { .kind = EVENT_ID_TAKEN,
				    .node = self->profile->id,
				    .from = c->from,
				    .profile = self->profile,
				    .more = &generation };

		/* Report a generation that this node has not reached: another node uses its key. */
		if (generation > self->generation)
			engine_emit_event(t->engine, &ev, now);
		return false;
	}
	if (t->leaving || member_version_cmp(&c->ver, &own) <= 0)
		return false;
	/* Peers reject the highest incarnation number, so only a new generation can refute this. */
	if (c->ver.incarnation + 1 == UINT32_MAX) {
		const struct member *self = &t->m[MEMBER_SELF];

		engine_emit_event(t->engine,
				  &(struct event){ .kind = EVENT_ID_TAKEN,
						   .node = self->profile->id,
						   .profile = self->profile,
						   .more = &own.generation },
				  now);
		return false;
	}
	/*
	 * Refute the claim with a higher incarnation number, which only the member itself may do.
	 */
	members_toggle_in_root_hash(t, MEMBER_SELF);
	t->m[MEMBER_SELF].incarnation = c->ver.incarnation + 1;
	members_toggle_in_root_hash(t, MEMBER_SELF);
	t->refuted++;
	gossip_member_state(t, KEY_CLAIM(MEMBER_SELF), now);
	return true;
}

void members_add_self(struct members *t, const struct profile *p)
{
	(void)members_insert(t, p);
	t->m[MEMBER_SELF].generation = p->generation;
	t->m[MEMBER_SELF].state = MEMBER_ALIVE;
	t->alive = 1;
	members_toggle_in_root_hash(t, MEMBER_SELF);
}

void members_broadcast_own_profile(struct members *t, ms_t now)
{
	gossip_member_state(t, KEY_PROFILE(MEMBER_SELF), now);
}

void members_set_own_profile(struct members *t, const struct profile *p, ms_t now)
{
	members_toggle_in_root_hash(t, MEMBER_SELF);
	members_set_profile(t, MEMBER_SELF, p);
	members_toggle_in_root_hash(t, MEMBER_SELF);
	members_broadcast_own_profile(t, now);
}

void members_mark_self_left(struct members *t, ms_t now)
{
	struct member_version left = get_member_version(&t->m[MEMBER_SELF]);

	left.state = MEMBER_LEFT;
	t->leaving = true;
	members_toggle_in_root_hash(t, MEMBER_SELF);
	set_member_state(t, MEMBER_SELF, &left, 0, now);
	members_toggle_in_root_hash(t, MEMBER_SELF);
	gossip_member_state(t, KEY_CLAIM(MEMBER_SELF), now);
}

/* ---- merging ------------------------------------------------------------------ */

/*
 * Restrict a claim to the member's signed generation.  Claims about an older generation are
 * obsolete.  Claims about a newer one need its profile; otherwise a node could declare all future
 * generations dead.
 */
static struct member_version clamp_to_signed_generation(struct members *t, const struct member *m,
							const struct member_version *s)
{
	if (s->generation == m->profile->generation)
		return *s;
	if (s->generation > m->profile->generation) {
		t->lacks_profiles = true;
		engine_counters(t->engine)->unknown_member++;
	}
	return (struct member_version){ .generation = m->profile->generation };
}

/* The common case: the claim has no new profile and no higher version. */
static bool member_claim_is_redundant(const struct member *m, const struct member_claim *c)
{
	struct member_version own = get_member_version(m);

	return (!c->profile || claim_has_same_profile(m->profile, c)) &&
	       member_version_cmp(&c->ver, &own) <= 0;
}

bool members_merge_claim(struct members *t, const struct member_claim *c, bool gossip, ms_t now)
{
	uint32_t slot = members_find(t, &c->id);
	bool added = slot == MEMBER_NONE, new_profile, changed_state;
	struct member_version was, to;

	if (slot == MEMBER_SELF)
		return refute_claim_about_self(t, c, now);
	if (!added && member_claim_is_redundant(&t->m[slot], c))
		return confirm_suspicion(t, slot, c, now);
	if (added)
		slot = add_member_from_claim(t, c, now);
	if (slot == MEMBER_NONE)
		return false;

	was = get_member_version(&t->m[slot]);
	members_toggle_in_root_hash(t, slot);
	new_profile = !added && update_member_profile_if_newer(t, slot, c);
	to = clamp_to_signed_generation(t, &t->m[slot], &c->ver);
	changed_state = added || member_version_cmp(&to, &was) > 0;
	if (changed_state)
		set_member_state(t, slot, &to, c->from, now);
	members_toggle_in_root_hash(t, slot);
	if (!changed_state && !new_profile)
		return false;
	if (changed_state && to.state == MEMBER_LEFT)
		persist_member_left(t, slot);
	if (changed_state && to.state == MEMBER_SUSPECT &&
	    c->from != node_id_short(engine_id(t->engine))) {
		const struct settings *set = engine_settings(t->engine);

		/*
		 * Probe this suspect next, so that it refutes or is confirmed soon.  Only a random
		 * sample of members does so, to avoid flooding a slow suspect with pings.
		 */
		if (set->verifiers && engine_random(t->engine, t->alive) < set->verifiers)
			t->verify_next = slot;
	}

	if (gossip)
		gossip_member_state(t, added || new_profile ? KEY_PROFILE(slot) : KEY_CLAIM(slot),
				    now);
	emit_member_state_events(t, slot, &was, new_profile, c->from, now);
	return true;
}

void members_mark_suspect(struct members *t, uint32_t index, ms_t now)
{
	const struct member *m = &t->m[index];
	struct member_claim c = { .id = m->profile->id,
				  .ver = get_member_version(m),
				  .from = node_id_short(engine_id(t->engine)) };

	if (m->state > MEMBER_SUSPECT)
		return;
	c.ver.state = MEMBER_SUSPECT;
	(void)members_merge_claim(t, &c, true, now);
}

void members_forget(struct members *t, const struct node_id *id, uint32_t generation, ms_t now)
{
	uint32_t slot = members_find(t, id);

	if (slot == MEMBER_NONE || slot == MEMBER_SELF || t->m[slot].generation > generation)
		return;
	members_toggle_in_root_hash(t, slot);
	adjust_member_state_counts(t, t->m[slot].state, UINT32_MAX);
	cancel_suspicion(t, slot);
	emit_member_event(t, EVENT_MEMBER_FORGOTTEN, slot, 0, now);
	members_remove(t, slot);
}

/* ---- encoding -------------------------------------------------------------- */

/* The member named as source of a suspicion: the latest one, which others may not know yet. */
static uint64_t latest_suspecting_node(const struct members *t, const struct member *m)
{
	const struct suspicion *s;

	if (m->suspicion == 0)
		return 0;
	s = &t->suspicions.s[m->suspicion - 1];
	return s->from[s->n_from - 1];
}

int members_encode_claim(const struct members *t, uint32_t index, uint8_t kind, bool with_profile,
			 struct tlv_writer *w)
{
	const struct member *m = &t->m[index];
	member_Claim c = member_Claim_init_zero;

	if (index >= t->n_slots || !m->profile)
		return -ENOENT;

	memcpy(c.id, m->profile->id.b, NODE_ID_LEN);
	c.generation = m->generation;
	c.incarnation = m->incarnation;
	c.state = (member_State)m->state;
	c.from = latest_suspecting_node(t, m);
	if (with_profile) {
		c.profile.size = m->profile->len;
		memcpy(c.profile.bytes, m->profile->bytes, m->profile->len);
	}
	return tlv_put_protobuf(w, kind, member_Claim_fields, &c);
}

bool members_decode_claim(struct members *t, const struct tlv *tlv, struct _member_Claim *buf,
			  struct member_claim *ret)
{
	if (!tlv_decode_protobuf(tlv, member_Claim_fields, buf) || buf->state > member_State_LEFT ||
	    buf->incarnation == UINT32_MAX) { /* the highest incarnation is irrefutable */
		engine_counters(t->engine)->bad_tlv++;
		return false;
	}
	*ret = (struct member_claim){
		.ver = { .generation = buf->generation,
			 .incarnation = buf->incarnation,
			 .state = (enum member_state)buf->state },
		.from = buf->from,
		.profile = buf->profile.size ? buf->profile.bytes : NULL,
		.profile_len = buf->profile.size,
	};
	memcpy(ret->id.b, buf->id, NODE_ID_LEN);
	return true;
}

static int write_claim_broadcast(void *self, uint32_t key, struct tlv_writer *w)
{
	return members_encode_claim(self, key >> 1, TLV_CLAIM, key & 1, w);
}

/* ---- the module --------------------------------------------------------------- */

void members_refute_dead(struct members *t, const struct origin *o, const struct member_claim *c)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (c->ver.state != MEMBER_DEAD || members_find(t, &c->id) != MEMBER_SELF ||
	    members_encode_claim(t, MEMBER_SELF, TLV_CLAIM, true, &w) <= 0)
		return;
	if (o->stream)
		engine_send_stream(t->engine, &o->from, &w);
	else
		engine_send_gossip_datagram(t->engine, &o->from, &w, 0);
}

void members_downgrade_dead_to_suspect(const struct members *t, const struct origin *o,
				       struct member_claim *c)
{
	uint32_t slot = members_find(t, &c->id);

	if (c->ver.state != MEMBER_DEAD || slot == MEMBER_NONE || slot == MEMBER_SELF ||
	    t->m[slot].state > MEMBER_SUSPECT)
		return;
	c->ver.state = MEMBER_SUSPECT;
	c->from = node_id_short(&o->from.id);
}

/* The sender does not matter for the table, because the subject can refute a false claim. */
static void receive_member_claim(void *self, const struct origin *o, const struct tlv *tlv,
				 ms_t now)
{
	struct members *t = self;
	member_Claim buf;
	struct member_claim c;
	bool partition_may_heal, had_time;
	uint32_t slot;

	if (!members_decode_claim(t, tlv, &buf, &c))
		return;
	c.is_from_subject = node_id_equal(&c.id, &o->from.id);
	/*
	 * A partition may be healing now, and the other side may still be gossiping that the
	 * members on this side are dead.
	 */
	partition_may_heal = t->dead > t->alive / 8 ||
			     (t->returned_at != 0 && now - t->returned_at < HEAL_PERIOD_MS);
	/* A member that has been suspect here for so long had time to refute. */
	slot = members_find(t, &c.id);
	had_time = slot != MEMBER_NONE && t->m[slot].state == MEMBER_SUSPECT &&
		   (uint32_t)(now / 1000) - t->m[slot].since_s >= REFUTE_S;
	if (partition_may_heal && !had_time)
		members_downgrade_dead_to_suspect(t, o, &c);
	(void)members_merge_claim(t, &c, true, now);
	members_refute_dead(t, o, &c);
}

static void run_suspicion_timers(void *self, ms_t now)
{
	struct members *t = self;
	int at;

	while ((at = suspicion_next_expired(&t->suspicions, now)) >= 0) {
		uint32_t slot = t->suspicions.s[at].member;
		struct member_claim c = { .id = t->m[slot].profile->id,
					  .ver = get_member_version(&t->m[slot]),
					  .from = node_id_short(engine_id(t->engine)) };

		c.ver.state = MEMBER_DEAD;
		(void)members_merge_claim(t, &c, true, now);
	}
	while ((at = suspicion_next_resend(&t->suspicions, now)) >= 0)
		gossip_member_state(t, KEY_CLAIM(t->suspicions.s[at].member), now);
}

static ms_t next_suspicion_deadline(const void *self)
{
	const struct members *t = self;

	return t->suspicions.n ? t->suspicions.next : MS_NEVER;
}

static void extend_suspicions_after_stall(void *self, ms_t late)
{
	struct members *t = self;

	suspicion_extend_deadlines(&t->suspicions, late);
}

/* Members from the disk count as alive until a probe fails, unless they have left. */
static void restore_member_record(void *self, const struct record *r)
{
	const struct tlv left = { .kind = TLV_CLAIM, .len = (uint16_t)r->len, .body = r->value };
	struct member_claim c = { .profile = r->value, .profile_len = r->len };
	member_Claim buf;

	if (r->key_len != NODE_ID_LEN || r->len == 0 || r->len > DATAGRAM_PAYLOAD)
		return;
	memcpy(c.id.b, r->key, NODE_ID_LEN);
	if (r->kind == RECORD_MEMBER || members_decode_claim(self, &left, &buf, &c))
		(void)members_merge_claim(self, &c, false, 0);
}

const struct module_ops members_ops = {
	.name = "members",
	.first_kind = TLV_CLAIM,
	.last_kind = TLV_CLAIM,
	.receive = receive_member_claim,
	.tick = run_suspicion_timers,
	.deadline = next_suspicion_deadline,
	.stalled = extend_suspicions_after_stall,
	.first_record = RECORD_MEMBER,
	.last_record = RECORD_LEFT,
	.restore = restore_member_record,
};

static size_t pick_gossip_targets(void *self, uint16_t, size_t max, struct peer *ret, ms_t now)
{
	return members_pick_gossip_targets(self, max, ret, (uint32_t)(now / 1000));
}

void members_register_broadcasts(struct members *t)
{
	struct broadcast_queue *queue = engine_broadcast_queue(t->engine);

	broadcast_set_source(queue, BROADCAST_MEMBER,
			     (struct broadcast_source){ .render = write_claim_broadcast,
							.self = t });
	broadcast_set_targets(queue, 0,
			      (struct broadcast_targets){ .pick = pick_gossip_targets, .self = t });
}
