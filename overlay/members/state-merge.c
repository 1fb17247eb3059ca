/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * state-merge - merge alive, suspect, dead and left claims into the member table
 *
 * Of two claims, the one with the greater version wins.  The effects do not depend on the sender: a
 * suspicion starts or ends, the change is gossiped, and events are emitted.
 */
#include <errno.h>

#include "overlay/members/gossip-core.h"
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

static void enqueue_member_broadcast(struct members *members, uint32_t key, unsigned int limit,
				     ms_t now)
{
	broadcast_enqueue(gossip_broadcast_queue(members->gossip), 0, BROADCAST_MEMBER, key, limit,
			  gossip_settings(members->gossip)->gossip_fanout, now);
}

/* Transmit the item retransmit * ceil(log10(n + 1)) times, which is SWIM's lambda * log(n). */
static void gossip_member_state(struct members *members, uint32_t key, ms_t now)
{
	unsigned int digits = 1;

	for (uint32_t n = members->n_alive_or_suspect; n >= 10; n /= 10)
		digits++;
	enqueue_member_broadcast(members, key,
				 gossip_settings(members->gossip)->retransmit_mult * digits, now);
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

static void emit_member_event(struct members *members, enum event_kind kind, uint32_t slot,
			      uint64_t reporter, ms_t now)
{
	struct event ev = { .kind = (uint16_t)kind,
			    .node = members->slots[slot].profile->id,
			    .reporter = reporter,
			    .profile = members->slots[slot].profile };

	gossip_emit_event(members->gossip, &ev, now);
}

/* ---- suspicions --------------------------------------------------------------- */

static void cancel_suspicion(struct members *members, uint32_t slot)
{
	uint32_t at = members->slots[slot].suspicion_slot_plus_one, moved;

	if (at == 0)
		return;
	moved = suspicion_end(&members->suspicions, at - 1);
	if (moved != MEMBER_NONE)
		members->slots[moved].suspicion_slot_plus_one = (uint16_t)at;
	members->slots[slot].suspicion_slot_plus_one = 0;
}

/* A confirmation counts only for the current version; an older suspicion was already refuted. */
static bool confirm_suspicion(struct members *members, uint32_t slot, const struct member_claim *c,
			      ms_t now)
{
	struct member_version stored_version = get_member_version(&members->slots[slot]);
	uint16_t at = members->slots[slot].suspicion_slot_plus_one;

	if (at == 0 || member_version_cmp(&c->version, &stored_version) != 0 ||
	    !suspicion_confirm(&members->suspicions, at - 1U, c->reporter))
		return false;
	/* Sent less often than the first one: a member that misses it only waits longer. */
	enqueue_member_broadcast(members, KEY_CLAIM(slot),
				 gossip_settings(members->gossip)->suspicion_confirm_sends, now);
	return true;
}

/* ---- state changes --------------------------------------------------------- */

static void adjust_member_state_counts(struct members *members, uint8_t state, uint32_t n)
{
	if (state <= MEMBER_SUSPECT)
		members->n_alive_or_suspect += n;
	else if (state == MEMBER_DEAD)
		members->n_dead += n;
}

static void set_member_state(struct members *members, uint32_t slot,
			     const struct member_version *to, uint64_t reporter, ms_t now)
{
	struct member *m = &members->slots[slot];

	adjust_member_state_counts(members, m->state, UINT32_MAX); /* minus one */
	adjust_member_state_counts(members, (uint8_t)to->state, 1);
	if (m->state != to->state)
		m->state_since_s = (uint32_t)(now / 1000);
	if (m->state == MEMBER_DEAD && m->generation == to->generation) {
		members->n_refuted_deaths++;
		members->death_refuted_at = now;
	}
	m->generation = to->generation;
	m->incarnation = to->incarnation;
	m->state = (uint8_t)to->state;

	cancel_suspicion(members, slot);
	/* Without a free slot this node waits until another member declares the suspect dead. */
	if (to->state == MEMBER_SUSPECT && members->suspicions.count < UINT16_MAX)
		m->suspicion_slot_plus_one =
			(uint16_t)(1 + suspicion_begin(&members->suspicions, slot, reporter,
						       reporter == node_id_short(gossip_node_id(
									   members->gossip)),
						       members->n_alive_or_suspect,
						       gossip_settings(members->gossip), now));
}

/*
 * A member that is already suspect when it is first seen, or when it returns, also counts as
 * joined.
 */
static void emit_member_state_events(struct members *members, uint32_t slot,
				     const struct member_version *old, bool new_profile,
				     uint64_t reporter, ms_t now)
{
	const struct member *m = &members->slots[slot];
	static const enum event_kind kinds[] = {
		[MEMBER_SUSPECT] = EVENT_MEMBER_SUSPECT,
		[MEMBER_DEAD] = EVENT_MEMBER_DEAD,
		[MEMBER_LEFT] = EVENT_MEMBER_LEFT,
	};
	bool changed = m->state != old->state, was_alive = old->state <= MEMBER_SUSPECT;

	if (!was_alive && m->state <= MEMBER_SUSPECT)
		emit_member_event(members, EVENT_MEMBER_JOINED, slot, reporter, now);
	else if (was_alive && (new_profile || old->generation != m->generation ||
			       (changed && m->state == MEMBER_ALIVE)))
		emit_member_event(members, EVENT_MEMBER_CHANGED, slot, reporter, now);
	if (changed && m->state != MEMBER_ALIVE)
		emit_member_event(members, kinds[m->state], slot, reporter, now);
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
static const struct profile *verify_claim_profile(struct members *members,
						  const struct member_claim *c)
{
	const struct env *env = gossip_env(members->gossip);
	struct gossip_counters *count = gossip_counters(members->gossip);
	const struct profile *p = NULL;
	struct profile *new;
	int r;

	if (env->ops->profile_find)
		p = env->ops->profile_find(env->ctx, c->profile, c->profile_len);
	if (!p) {
		r = member_profile_parse(env, c->profile, c->profile_len, &new);
		if (r < 0) {
			count->bad_signature += r == -EKEYREJECTED;
			count->bad_tlv += r != -EKEYREJECTED;
			return NULL;
		}
		if (env->ops->profile_intern)
			p = env->ops->profile_intern(env->ctx, new);
		else
			p = new;
	}
	if (node_id_equal(&p->id, &c->id))
		return p;
	count->bad_tlv++;
	members_release_profile(members, p);
	return NULL;
}

static void persist_member_profile(struct members *members, const struct profile *p)
{
	const struct env *env = gossip_env(members->gossip);
	struct record record = { .kind = RECORD_MEMBER,
				 .key = p->id.bytes,
				 .key_len = NODE_ID_LEN,
				 .value = p->bytes,
				 .len = p->len };

	/* Recovery and forgets (distributed-ipam.h) rely on this being on disk within STORE_LAZY_MS. */
	(void)env->ops->store(env->ctx, &record, STORE_LAZY, NULL);
}

/* After a power cut of all hosts only this record shows that the member will not return. */
static void persist_member_left(const struct members *members, uint32_t slot)
{
	const struct env *env = gossip_env(members->gossip);
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct record record = { .kind = RECORD_LEFT,
				 .key = members->slots[slot].profile->id.bytes,
				 .key_len = NODE_ID_LEN,
				 .value = buf + TLV_HEADER };

	if (members_encode_claim(members, slot, TLV_CLAIM, true, &w) <= 0)
		return;
	record.len = (uint32_t)(w.len - TLV_HEADER);
	(void)env->ops->store(env->ctx, &record, STORE_LAZY, NULL);
}

/* Replace the profile by a newer one in the claim.  Return: whether it was replaced. */
static bool update_member_profile_if_newer(struct members *members, uint32_t slot,
					   const struct member_claim *c)
{
	const struct profile *p;

	if (!c->profile || claim_has_same_profile(members->slots[slot].profile, c))
		return false;
	p = verify_claim_profile(members, c);
	if (!p)
		return false;
	if (member_profile_cmp(p, members->slots[slot].profile) <= 0) {
		members_release_profile(members, p);
		return false;
	}
	members_set_profile(members, slot, p);
	persist_member_profile(members, p);
	return true;
}

static uint32_t add_member_from_claim(struct members *members, const struct member_claim *c,
				      ms_t now)
{
	const struct profile *p;
	uint32_t slot;

	if (!c->profile) {
		members->has_claim_without_profile = true;
		gossip_counters(members->gossip)->unknown_member++;
		return MEMBER_NONE;
	}
	p = verify_claim_profile(members, c);
	if (!p)
		return MEMBER_NONE;
	if (c->is_sent_by_member_itself && c->version.state <= MEMBER_SUSPECT &&
	    members->forgotten_filter.on_contact)
		members->forgotten_filter.on_contact(members->forgotten_filter.ctx, &p->id,
						     p->generation, now);
	if (members->forgotten_filter.is_forgotten &&
	    members->forgotten_filter.is_forgotten(members->forgotten_filter.ctx, &p->id,
						   p->generation)) {
		members_release_profile(members, p);
		return MEMBER_NONE;
	}
	slot = members_insert(members, p);
	persist_member_profile(members, p);
	return slot;
}

/* ---- this node ---------------------------------------------------------------- */

/* The generation in a profile that was signed with this node's key, or 0. */
static uint32_t verified_profile_generation(struct members *members, const struct member_claim *c)
{
	const struct profile *p;
	uint32_t generation;

	if (!c->profile)
		return 0;
	p = verify_claim_profile(members, c);
	if (!p)
		return 0;
	generation = p->generation;
	members_release_profile(members, p);
	return generation;
}

static bool refute_claim_about_self(struct members *members, const struct member_claim *c, ms_t now)
{
	struct member_version own = get_member_version(&members->slots[MEMBER_SELF]);

	if (c->version.generation > own.generation) {
		const struct member *self = &members->slots[MEMBER_SELF];
		uint32_t generation = verified_profile_generation(members, c);
		struct event ev = { .kind = EVENT_ID_TAKEN,
				    .node = self->profile->id,
				    .reporter = c->reporter,
				    .profile = self->profile,
				    .payload = &generation };

		/* Report a generation that this node has not reached: another node uses its key. */
		if (generation > self->generation)
			gossip_emit_event(members->gossip, &ev, now);
		return false;
	}
	if (members->is_self_leaving || member_version_cmp(&c->version, &own) <= 0)
		return false;
	/* Peers reject the highest incarnation number, so only a new generation can refute this. */
	if (c->version.incarnation + 1 == UINT32_MAX) {
		const struct member *self = &members->slots[MEMBER_SELF];

		gossip_emit_event(members->gossip,
				  &(struct event){ .kind = EVENT_ID_TAKEN,
						   .node = self->profile->id,
						   .profile = self->profile,
						   .payload = &own.generation },
				  now);
		return false;
	}
	/*
	 * Refute the claim with a higher incarnation number, which only the member itself may do.
	 */
	members_toggle_in_root_hash(members, MEMBER_SELF);
	members->slots[MEMBER_SELF].incarnation = c->version.incarnation + 1;
	members_toggle_in_root_hash(members, MEMBER_SELF);
	members->n_refutations++;
	gossip_member_state(members, KEY_CLAIM(MEMBER_SELF), now);
	return true;
}

void members_add_self(struct members *members, const struct profile *p)
{
	(void)members_insert(members, p);
	members->slots[MEMBER_SELF].generation = p->generation;
	members->slots[MEMBER_SELF].state = MEMBER_ALIVE;
	members->n_alive_or_suspect = 1;
	members_toggle_in_root_hash(members, MEMBER_SELF);
}

void members_broadcast_own_profile(struct members *members, ms_t now)
{
	gossip_member_state(members, KEY_PROFILE(MEMBER_SELF), now);
}

void members_set_own_profile(struct members *members, const struct profile *p, ms_t now)
{
	members_toggle_in_root_hash(members, MEMBER_SELF);
	members_set_profile(members, MEMBER_SELF, p);
	members_toggle_in_root_hash(members, MEMBER_SELF);
	members_broadcast_own_profile(members, now);
}

void members_mark_self_left(struct members *members, ms_t now)
{
	struct member_version left = get_member_version(&members->slots[MEMBER_SELF]);

	left.state = MEMBER_LEFT;
	members->is_self_leaving = true;
	members_toggle_in_root_hash(members, MEMBER_SELF);
	set_member_state(members, MEMBER_SELF, &left, 0, now);
	members_toggle_in_root_hash(members, MEMBER_SELF);
	gossip_member_state(members, KEY_CLAIM(MEMBER_SELF), now);
}

/* ---- merging ------------------------------------------------------------------ */

/*
 * Restrict a claim to the member's signed generation.  Claims about an older generation are
 * obsolete.  Claims about a newer one need its profile; otherwise a node could declare all future
 * generations dead.
 */
static struct member_version clamp_to_signed_generation(struct members *members,
							const struct member *m,
							const struct member_version *claimed)
{
	if (claimed->generation == m->profile->generation)
		return *claimed;
	if (claimed->generation > m->profile->generation) {
		members->has_claim_without_profile = true;
		gossip_counters(members->gossip)->unknown_member++;
	}
	return (struct member_version){ .generation = m->profile->generation };
}

/* The common case: the claim has no new profile and no higher version. */
static bool member_claim_is_redundant(const struct member *m, const struct member_claim *c)
{
	struct member_version stored_version = get_member_version(m);

	return (!c->profile || claim_has_same_profile(m->profile, c)) &&
	       member_version_cmp(&c->version, &stored_version) <= 0;
}

bool members_merge_claim(struct members *members, const struct member_claim *c, bool should_gossip,
			 ms_t now)
{
	uint32_t slot = members_find(members, &c->id);
	bool added = slot == MEMBER_NONE, new_profile, changed_state;
	struct member_version old, to;

	if (slot == MEMBER_SELF)
		return refute_claim_about_self(members, c, now);
	if (!added && member_claim_is_redundant(&members->slots[slot], c))
		return confirm_suspicion(members, slot, c, now);
	if (added)
		slot = add_member_from_claim(members, c, now);
	if (slot == MEMBER_NONE)
		return false;

	old = get_member_version(&members->slots[slot]);
	members_toggle_in_root_hash(members, slot);
	new_profile = !added && update_member_profile_if_newer(members, slot, c);
	to = clamp_to_signed_generation(members, &members->slots[slot], &c->version);
	changed_state = added || member_version_cmp(&to, &old) > 0;
	if (changed_state)
		set_member_state(members, slot, &to, c->reporter, now);
	members_toggle_in_root_hash(members, slot);
	if (!changed_state && !new_profile)
		return false;
	if (changed_state && to.state == MEMBER_LEFT)
		persist_member_left(members, slot);
	if (changed_state && to.state == MEMBER_SUSPECT &&
	    c->reporter != node_id_short(gossip_node_id(members->gossip))) {
		const struct settings *settings = gossip_settings(members->gossip);

		/*
		 * Probe this suspect next, so that it refutes or is confirmed soon.  Only a random
		 * sample of members does so, to avoid flooding a slow suspect with pings.
		 */
		if (settings->n_suspect_verifiers &&
		    gossip_random(members->gossip, members->n_alive_or_suspect) <
			    settings->n_suspect_verifiers)
			members->next_suspect_to_probe = slot;
	}

	if (should_gossip)
		gossip_member_state(members,
				    added || new_profile ? KEY_PROFILE(slot) : KEY_CLAIM(slot),
				    now);
	emit_member_state_events(members, slot, &old, new_profile, c->reporter, now);
	return true;
}

void members_mark_suspect(struct members *members, uint32_t index, ms_t now)
{
	const struct member *m = &members->slots[index];
	struct member_claim c = { .id = m->profile->id,
				  .version = get_member_version(m),
				  .reporter = node_id_short(gossip_node_id(members->gossip)) };

	if (m->state > MEMBER_SUSPECT)
		return;
	c.version.state = MEMBER_SUSPECT;
	(void)members_merge_claim(members, &c, true, now);
}

void members_forget(struct members *members, const struct node_id *id, uint32_t generation,
		    ms_t now)
{
	uint32_t slot = members_find(members, id);

	if (slot == MEMBER_NONE || slot == MEMBER_SELF ||
	    members->slots[slot].generation > generation)
		return;
	members_toggle_in_root_hash(members, slot);
	adjust_member_state_counts(members, members->slots[slot].state, UINT32_MAX);
	cancel_suspicion(members, slot);
	emit_member_event(members, EVENT_MEMBER_FORGOTTEN, slot, 0, now);
	members_remove(members, slot);
}

/* ---- encoding -------------------------------------------------------------- */

/* The member named as source of a suspicion: the latest one, which others may not know yet. */
static uint64_t latest_suspecting_node(const struct members *members, const struct member *m)
{
	const struct suspicion *s;

	if (m->suspicion_slot_plus_one == 0)
		return 0;
	s = &members->suspicions.items[m->suspicion_slot_plus_one - 1];
	return s->reporters[s->n_reporters - 1];
}

int members_encode_claim(const struct members *members, uint32_t index, uint8_t kind,
			 bool with_profile, struct tlv_writer *w)
{
	const struct member *m = &members->slots[index];
	member_Claim c = member_Claim_init_zero;

	if (index >= members->n_slots || !m->profile)
		return -ENOENT;

	memcpy(c.id, m->profile->id.bytes, NODE_ID_LEN);
	c.generation = m->generation;
	c.incarnation = m->incarnation;
	c.state = (member_State)m->state;
	c.from = latest_suspecting_node(members, m);
	if (with_profile) {
		c.profile.size = m->profile->len;
		memcpy(c.profile.bytes, m->profile->bytes, m->profile->len);
	}
	return tlv_put_protobuf(w, kind, member_Claim_fields, &c);
}

bool members_decode_claim(struct members *members, const struct tlv *tlv, struct _member_Claim *buf,
			  struct member_claim *ret)
{
	if (!tlv_decode_protobuf(tlv, member_Claim_fields, buf) || buf->state > member_State_LEFT ||
	    buf->incarnation == UINT32_MAX) { /* the highest incarnation is irrefutable */
		gossip_counters(members->gossip)->bad_tlv++;
		return false;
	}
	*ret = (struct member_claim){
		.version = { .generation = buf->generation,
			     .incarnation = buf->incarnation,
			     .state = (enum member_state)buf->state },
		.reporter = buf->from,
		.profile = buf->profile.size ? buf->profile.bytes : NULL,
		.profile_len = buf->profile.size,
	};
	memcpy(ret->id.bytes, buf->id, NODE_ID_LEN);
	return true;
}

static int write_claim_broadcast(void *self, uint32_t key, struct tlv_writer *w)
{
	return members_encode_claim(self, key >> 1, TLV_CLAIM, key & 1, w);
}

/* ---- the module --------------------------------------------------------------- */

void members_refute_dead(struct members *members, const struct origin *o,
			 const struct member_claim *c)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (c->version.state != MEMBER_DEAD || members_find(members, &c->id) != MEMBER_SELF ||
	    members_encode_claim(members, MEMBER_SELF, TLV_CLAIM, true, &w) <= 0)
		return;
	if (o->is_stream)
		gossip_send_stream(members->gossip, &o->sender, &w);
	else
		gossip_send_datagram(members->gossip, &o->sender, &w, 0);
}

void members_downgrade_dead_to_suspect(const struct members *members, const struct origin *o,
				       struct member_claim *c)
{
	uint32_t slot = members_find(members, &c->id);

	if (c->version.state != MEMBER_DEAD || slot == MEMBER_NONE || slot == MEMBER_SELF ||
	    members->slots[slot].state > MEMBER_SUSPECT)
		return;
	c->version.state = MEMBER_SUSPECT;
	c->reporter = node_id_short(&o->sender.id);
}

/* The sender does not matter for the table, because the subject can refute a false claim. */
static void receive_member_claim(void *self, const struct origin *o, const struct tlv *tlv,
				 ms_t now)
{
	struct members *members = self;
	member_Claim buf;
	struct member_claim c;
	bool partition_may_heal, had_time_to_refute;
	uint32_t slot;

	if (!members_decode_claim(members, tlv, &buf, &c))
		return;
	c.is_sent_by_member_itself = node_id_equal(&c.id, &o->sender.id);
	/*
	 * A partition may be healing now, and the other side may still be gossiping that the
	 * members on this side are dead.
	 */
	partition_may_heal = members->n_dead > members->n_alive_or_suspect / 8 ||
			     (members->death_refuted_at != 0 &&
			      now - members->death_refuted_at < HEAL_PERIOD_MS);
	/* A member that has been suspect here for so long had time to refute. */
	slot = members_find(members, &c.id);
	had_time_to_refute = slot != MEMBER_NONE && members->slots[slot].state == MEMBER_SUSPECT &&
			     (uint32_t)(now / 1000) - members->slots[slot].state_since_s >=
				     REFUTE_S;
	if (partition_may_heal && !had_time_to_refute)
		members_downgrade_dead_to_suspect(members, o, &c);
	(void)members_merge_claim(members, &c, true, now);
	members_refute_dead(members, o, &c);
}

static void run_suspicion_timers(void *self, ms_t now)
{
	struct members *members = self;
	int at;

	while ((at = suspicion_next_expired(&members->suspicions, now)) >= 0) {
		uint32_t slot = members->suspicions.items[at].member_slot;
		struct member_claim c = { .id = members->slots[slot].profile->id,
					  .version = get_member_version(&members->slots[slot]),
					  .reporter =
						  node_id_short(gossip_node_id(members->gossip)) };

		c.version.state = MEMBER_DEAD;
		(void)members_merge_claim(members, &c, true, now);
	}
	while ((at = suspicion_next_resend(&members->suspicions, now)) >= 0)
		gossip_member_state(members, KEY_CLAIM(members->suspicions.items[at].member_slot),
				    now);
}

static ms_t next_suspicion_deadline(const void *self)
{
	const struct members *members = self;

	return members->suspicions.count ? members->suspicions.next_deadline : MS_NEVER;
}

static void extend_suspicions_after_stall(void *self, ms_t stall_ms)
{
	struct members *members = self;

	suspicion_extend_deadlines(&members->suspicions, stall_ms);
}

/* Members from the disk count as alive until a probe fails, unless they have left. */
static void restore_member_record(void *self, const struct record *record)
{
	const struct tlv left = { .kind = TLV_CLAIM,
				  .len = (uint16_t)record->len,
				  .body = record->value };
	struct member_claim c = { .profile = record->value, .profile_len = record->len };
	member_Claim buf;

	if (record->key_len != NODE_ID_LEN || record->len == 0 || record->len > DATAGRAM_PAYLOAD)
		return;
	memcpy(c.id.bytes, record->key, NODE_ID_LEN);
	if (record->kind == RECORD_MEMBER || members_decode_claim(self, &left, &buf, &c))
		(void)members_merge_claim(self, &c, false, 0);
}

const struct module_ops members_ops = {
	.name = "members",
	.first_tlv_kind = TLV_CLAIM,
	.last_tlv_kind = TLV_CLAIM,
	.receive = receive_member_claim,
	.tick = run_suspicion_timers,
	.deadline = next_suspicion_deadline,
	.on_process_stall = extend_suspicions_after_stall,
	.first_record_kind = RECORD_MEMBER,
	.last_record_kind = RECORD_LEFT,
	.restore = restore_member_record,
};

static size_t pick_gossip_targets(void *self, uint16_t, size_t max, struct peer *ret, ms_t now)
{
	return members_pick_gossip_targets(self, max, ret, (uint32_t)(now / 1000));
}

void members_register_broadcasts(struct members *members)
{
	struct broadcast_queue *queue = gossip_broadcast_queue(members->gossip);

	broadcast_set_source(queue, BROADCAST_MEMBER,
			     (struct broadcast_source){ .render = write_claim_broadcast,
							.self = members });
	broadcast_set_targets(queue, 0,
			      (struct broadcast_targets){ .pick = pick_gossip_targets,
							  .self = members });
}
