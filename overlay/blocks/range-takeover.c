/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * range-takeover - two-phase takeover of a lost node's ranges (`heddle node forget`)
 *
 * Prepare: the issuer sends a forget record to all members.  Each persists the record and its ack,
 * and replies with all grants from and to forgotten nodes.
 *
 * Commit: once every member that is not itself being forgotten has acked, the issuer marks the
 * forget complete and grants the subject's ranges to itself.
 */
#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/blocks/block.pb.h"
#include "overlay/blocks/grant-evidence.h"
#include "overlay/blocks/private.h"
#include "overlay/base/bytes.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define RETRY_INTERVAL_MS 1000	/* for members that have not acked */
#define MAX_CLOCK_SKEW_S  86400 /* tolerated between nodes */
#define WITNESSES	  2	/* members asked to confirm a committed forget */

/* ---- this node's acks ------------------------------------------------------ */

static struct forget_ack *find_own_forget_ack(const struct blocks *b, const struct forget *f)
{
	for (uint32_t i = 0; i < b->n_forget_acks; i++) {
		if (node_id_equal(&b->forget_acks[i].subject, &f->forgotten_node))
			return &b->forget_acks[i];
	}

	return NULL;
}

static void append_own_forget_ack(struct blocks *b, const struct forget_ack *ack)
{
	b->forget_acks =
		xreallocarray(b->forget_acks, b->n_forget_acks + 1, sizeof(*b->forget_acks));
	b->forget_acks[b->n_forget_acks++] = *ack;
}

void takeover_restore_ack(struct blocks *b, const struct record *record)
{
	struct forget_ack ack;

	if (record->key_len != NODE_ID_LEN || record->len != GRANT_ID_LEN)
		return;
	memcpy(ack.subject.bytes, record->key, NODE_ID_LEN);
	memcpy(ack.forget_id.bytes, record->value, GRANT_ID_LEN);
	append_own_forget_ack(b, &ack);
}

static const struct forget *forget_record_at(const struct blocks *b, uint32_t handle)
{
	return b->ledger.entries[handle].forget;
}

static const struct forget *find_forget_record(const struct blocks *b, const struct grant_id *id)
{
	uint32_t handle = ledger_find_forget(&b->ledger, id);

	return handle == DIGEST_SET_NONE ? NULL : forget_record_at(b, handle);
}

/*
 * Deadlock detection.  Lost nodes may have started to forget each other in a cycle; each of those
 * forgets can be discarded only once its issuer is forgotten, which another one blocks.
 */
static bool forget_is_in_cycle(const struct blocks *b, const struct forget *f)
{
	struct id_set ancestors = { 0 }; /* nodes forgetting the issuer, transitively */
	uint32_t before;
	bool cycle;

	id_set_add(&ancestors, &f->issuer);
	do {
		before = ancestors.count;
		for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
			const struct forget *other =
				forget_record_at(b, b->ledger.forget_handles[i]);

			if (id_set_has(&ancestors, &other->forgotten_node) &&
			    ledger_forget_is_pending(&b->ledger, other))
				id_set_add(&ancestors, &other->issuer);
		}
	} while (ancestors.count > before);
	cycle = id_set_has(&ancestors, &f->forgotten_node);
	free(ancestors.ids);

	return cycle;
}

/*
 * Whether the forget @id no longer blocks @other: it can no longer commit, or it has committed and
 * @other covers a later generation.  A cycle is broken at the forgets whose issuer has a lower id
 * than their subject; every cycle has one.  The rest keep blocking, since their issuer may have
 * committed before it was lost.
 */
static bool forget_is_superseded(const struct blocks *b, const struct grant_id *id,
				 const struct forget *other)
{
	const struct forget *f = find_forget_record(b, id);

	if (!f)
		return false;
	if (f->state == FORGET_COMPLETE)
		return other->forgotten_generation > f->forgotten_generation;

	return !ledger_forget_is_pending(&b->ledger, f) ||
	       (node_id_cmp(&f->issuer, &f->forgotten_node) < 0 && forget_is_in_cycle(b, f));
}

/* The highest generation of a member seen in the member table or the ledger. */
static int last_known_generation(const struct blocks *b, const struct node_id *id, uint32_t *ret)
{
	const struct members *members = gossip_members(b->gossip);
	uint32_t slot = members_find(members, id);
	bool known = slot != MEMBER_NONE;

	*ret = known ? members_at(members, slot)->generation : 0;
	for (uint32_t i = 0; i < b->ledger.n_entries; i++) {
		const struct ledger_entry *entry = &b->ledger.entries[i];
		uint32_t generation;

		if (entry->forget && node_id_equal(&entry->forget->issuer, id))
			generation = entry->forget->issuer_generation;
		else if (entry->forget && node_id_equal(&entry->forget->forgotten_node, id))
			generation = entry->forget->forgotten_generation;
		else if (entry->grant && node_id_equal(&entry->grant->body.grantee, id))
			generation = entry->grant->body.grantee_generation;
		else
			continue;
		known = true;
		if (generation > *ret)
			*ret = generation;
	}

	return known ? 0 : -ENOENT;
}

/* Whether the subject has a later generation than the one being forgotten. */
static bool forget_subject_has_restarted(const struct blocks *b, const struct forget *f)
{
	uint32_t last = 0;

	(void)last_known_generation(b, &f->forgotten_node, &last);

	return last > f->forgotten_generation;
}

/* ---- validating received forgets ------------------------------------------- */

/* Whether the generation being forgotten is still alive. */
static bool forget_subject_is_alive(const struct blocks *b, const struct forget *f)
{
	const struct members *members = gossip_members(b->gossip);
	uint32_t slot = members_find(members, &f->forgotten_node);

	return slot != MEMBER_NONE && members_at(members, slot)->state <= MEMBER_SUSPECT &&
	       members_at(members, slot)->generation <= f->forgotten_generation;
}

/*
 * Ask third parties to confirm a committed forget; anti-entropy alone might keep picking the
 * issuer.  Return: false if no third party is alive.
 */
static bool query_forget_witnesses(struct blocks *b, struct forget *f)
{
	const struct members *members = gossip_members(b->gossip);
	const uint64_t digest = ledger_entry_digest(&(struct ledger_entry){ .forget = f });
	uint32_t slots = members_slot_count(members), first = gossip_random(b->gossip, slots),
		 n_queried = 0;

	for (uint32_t i = 0; i < slots && n_queried < WITNESSES; i++) {
		const struct member *m = members_at(members, (first + i) % slots);
		struct peer to;

		if (!m->profile || m->state > MEMBER_SUSPECT ||
		    node_id_equal(&m->profile->id, gossip_node_id(b->gossip)) ||
		    node_id_equal(&m->profile->id, &f->issuer) ||
		    node_id_equal(&m->profile->id, &f->forgotten_node))
			continue;
		to = member_peer(m);
		set_sync_request_entries(&b->ledger_sync, &to, &digest, 1);
		n_queried++;
	}

	return n_queried > 0;
}

/* Generations follow the clock, so this one began on a host whose clock was ahead, or never. */
static bool generation_is_in_future(const struct blocks *b, uint32_t generation, ms_t now)
{
	return generation >
	       (uint64_t)gossip_own_generation(b->gossip) + now / 1000 + MAX_CLOCK_SKEW_S;
}

static bool forget_subject_is_unknown(const struct blocks *b, const struct forget *f)
{
	return members_find(gossip_members(b->gossip), &f->forgotten_node) == MEMBER_NONE;
}

/*
 * Accept a forget only if the sender is a member and the issuer is or was one.  An issuer that left
 * before this node joined is requested from the sender, and anti-entropy repeats the forget.
 *
 * The generation must be plausible, unless the subject is unknown here.  Such a forget is history:
 * it evicts no member, and takeover_on_contact() drops it if it is false.
 *
 * A committed forget implies that every member acked.  If this node did not, it wants confirmation
 * from a member other than the issuer.  It trusts the issuer alone only if the subject is not
 * alive, no witness is alive, or this node is still recovering: the issuer may have forgotten all
 * other nodes while it was alone, and then none of them could confirm it.
 */
static bool forget_is_acceptable(struct blocks *b, const struct peer *sender, struct forget *f,
				 ms_t now)
{
	const struct members *members = gossip_members(b->gossip);
	const struct forget_ack *ack = find_own_forget_ack(b, f);
	const struct node_id *from = &sender->id;
	uint32_t last = 0;

	if (members_find(members, from) == MEMBER_NONE)
		return false;
	if (members_find(members, &f->issuer) == MEMBER_NONE &&
	    !ledger_is_forgotten(&b->ledger, &f->issuer, 0, true)) {
		gossip_request_member(b->gossip, sender, &f->issuer, now);
		return false;
	}
	if (generation_is_in_future(b, f->forgotten_generation, now) &&
	    !forget_subject_is_unknown(b, f) &&
	    (last_known_generation(b, &f->forgotten_node, &last) < 0 ||
	     f->forgotten_generation > last))
		return false;

	return f->state != FORGET_COMPLETE || !b->is_ledger_recovered ||
	       !node_id_equal(from, &f->issuer) ||
	       (ack && grant_id_equal(&ack->forget_id, &f->id)) || !forget_subject_is_alive(b, f) ||
	       !query_forget_witnesses(b, f);
}

/* ---- acking ---------------------------------------------------------------- */

static bool has_conflicting_forget(const struct blocks *b, const struct forget *f)
{
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		const struct forget *other = forget_record_at(b, b->ledger.forget_handles[i]);

		if (forget_conflicts(other, f) && !forget_is_superseded(b, &other->id, f))
			return true;
	}

	return false;
}

/*
 * A node acks at most one forget per subject at a time.  A restored disk may have lost that ack, so
 * wait for recovery, and ack nothing while two forgets conflict.
 */
static bool try_persist_forget_ack(struct blocks *b, const struct forget *f)
{
	struct forget_ack *ack = find_own_forget_ack(b, f);
	struct forget_ack new = { .subject = f->forgotten_node, .forget_id = f->id };
	const struct env *env = gossip_env(b->gossip);
	const struct record record = { .kind = RECORD_FORGET_ACK,
				       .key = f->forgotten_node.bytes,
				       .key_len = NODE_ID_LEN,
				       .value = f->id.bytes,
				       .len = GRANT_ID_LEN };

	if (ack && grant_id_equal(&ack->forget_id, &f->id))
		return true;
	if (forget_subject_has_restarted(b, f) || has_conflicting_forget(b, f) ||
	    !recovery_all_replied(b))
		return false;
	/* Received grants are written lazily, but must be durable before the ack. */
	if (ledger_persist_grants(&b->ledger) < 0 ||
	    env->ops->store(env->ctx, &record, STORE_DURABLE, NULL) < 0)
		return false;
	if (ack)
		*ack = new;
	else
		append_own_forget_ack(b, &new);

	return true;
}

/* This node's own takeover of the same member, or NULL. */
static struct takeover *find_conflicting_takeover(const struct blocks *b, const struct forget *f)
{
	for (uint32_t i = 0; i < b->n_takeovers; i++)
		if (forget_conflicts(forget_record_at(b, b->takeovers[i].forget_handle), f))
			return &b->takeovers[i];

	return NULL;
}

static void send_forget_ack(struct blocks *b, const struct forget *f)
{
	const struct members *members = gossip_members(b->gossip);
	uint32_t slot = members_find(members, &f->issuer), n_without_ack;
	block_ForgetAck m = { 0 };
	struct peer to;

	if (slot == MEMBER_NONE || find_conflicting_takeover(b, f) || !try_persist_forget_ack(b, f))
		return;
	to = member_peer(members_at(members, slot));
	m.view_hash = membership_view_hash(b);
	m.members = count_required_members(b, &b->recovery_acks.senders, &n_without_ack);
	memcpy(m.forget, f->id.bytes, sizeof(m.forget));
	evidence_send_reply(&b->ledger, &to, NULL, TLV_FORGET_ACK, block_ForgetAck_fields, &m,
			    &m.evidence);
}

/* ---- issuing --------------------------------------------------------------- */

static int set_forget_state(struct blocks *b, uint32_t handle, enum forget_state state, ms_t now)
{
	struct forget f = *forget_record_at(b, handle);
	int r;

	f.state = state;
	forget_sign_record(gossip_env(b->gossip), &f);
	r = ledger_add_forget(&b->ledger, &f, STORE_DURABLE, NULL);
	if (r == 0)
		blocks_gossip_ledger_entry(b, handle, now);

	return r;
}

static void add_pending_takeover(struct blocks *b, uint32_t handle, ms_t now)
{
	b->takeovers = xreallocarray(b->takeovers, b->n_takeovers + 1, sizeof(*b->takeovers));
	b->takeovers[b->n_takeovers++] =
		(struct takeover){ .forget_handle = handle, .retransmit_at = now };
}

static void remove_pending_takeover(struct blocks *b, struct takeover *takeover)
{
	free(takeover->acks.senders.ids);
	*takeover = b->takeovers[--b->n_takeovers];
}

/* Every member must ack, except the subject and those that left or are being forgotten. */
static bool member_must_ack_takeover(const struct blocks *b, const struct forget *f,
				     const struct member *m)
{
	return m->profile && m->state != MEMBER_LEFT &&
	       !node_id_equal(&m->profile->id, gossip_node_id(b->gossip)) &&
	       !node_id_equal(&m->profile->id, &f->forgotten_node) &&
	       !ledger_is_forgotten(&b->ledger, &m->profile->id, m->generation, false);
}

/* Count the members that have not acked; if @send, retransmit to them. */
static uint32_t request_missing_forget_acks(struct blocks *b, const struct takeover *takeover,
					    bool send)
{
	const struct members *members = gossip_members(b->gossip);
	const struct forget *f = forget_record_at(b, takeover->forget_handle);
	uint8_t buf[FORGET_BYTES_MAX + TLV_HEADER];
	uint32_t missing = 0;

	for (uint32_t slot = 0; slot < members_slot_count(members); slot++) {
		const struct member *m = members_at(members, slot);
		struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
		struct peer to;

		if (!member_must_ack_takeover(b, f, m) ||
		    id_set_has(&takeover->acks.senders, &m->profile->id))
			continue;
		missing++;
		if (!send || m->state == MEMBER_DEAD)
			continue;
		to = member_peer(m);
		if (ledger_append_entry_tlv(&b->ledger.entries[takeover->forget_handle], &w))
			gossip_send_no_piggyback(b->gossip, &to, &w);
	}

	return missing;
}

static int claim_inherited_ranges_of_space(struct blocks *b, uint32_t space, ms_t now)
{
	const struct node_id *self = gossip_node_id(b->gossip);
	const struct range_map *map = &b->ledger.spaces[space];
	struct owned_range range;
	uint64_t at = 0;
	int r = 0;

	do {
		range = *range_map_lookup(map, at);
		if (ledger_is_current_successor(&b->ledger, range.grant, self))
			r = blocks_transfer_range(b, range.grant,
						  (struct span){ range.first, range.last }, self,
						  gossip_own_generation(b->gossip), 0, false, now,
						  NULL);
		at = range.last + 1;
	} while (r >= 0 && range.last != range_map_last(map));

	return r < 0 ? r : 0;
}

static bool has_issued_forget(const struct blocks *b)
{
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++)
		if (node_id_equal(&forget_record_at(b, b->ledger.forget_handles[i])->issuer,
				  gossip_node_id(b->gossip)))
			return true;

	return false;
}

/* Grant the inherited ranges to this node.  Return: 0 or a negative errno. */
static int claim_inherited_ranges(struct blocks *b, ms_t now)
{
	uint32_t *spaces;
	size_t n;
	int r = 0;

	if (b->digest_at_last_claim == b->ledger.digests.xor_of_all || !has_issued_forget(b))
		return 0;
	n = blocks_list_used_spaces(b, &spaces);
	for (size_t i = 0; r == 0 && i < n; i++)
		r = claim_inherited_ranges_of_space(b, spaces[i], now);
	free(spaces);
	if (r == 0)
		b->digest_at_last_claim = b->ledger.digests.xor_of_all;

	return r;
}

void blocks_on_space_used(struct blocks *b, ms_t now)
{
	b->digest_at_last_claim = 0;
	if (b->is_ledger_recovered)
		(void)claim_inherited_ranges(b, now);
}

void takeover_on_grant(struct blocks *b, const struct grant *grant, ms_t now)
{
	if (b->is_ledger_recovered &&
	    ledger_is_current_successor(&b->ledger, grant, gossip_node_id(b->gossip)))
		(void)claim_inherited_ranges(b, now);
}

/*
 * The successor claims the ranges only after recovery: before a restore from backup it may already
 * have claimed them and donated some.
 */
static void apply_completed_forget(struct blocks *b, const struct forget *f, ms_t now)
{
	struct forget copy = *f;
	const struct node_id *self = gossip_node_id(b->gossip);
	bool about_self = node_id_equal(&copy.forgotten_node, self);

	/* This node was forgotten while down: members may have acked other issuers since. */
	for (uint32_t i = b->n_takeovers; about_self && i-- > 0;) {
		uint32_t handle = b->takeovers[i].forget_handle;

		if (ledger_issuer_is_forgotten(&b->ledger, forget_record_at(b, handle), true) &&
		    set_forget_state(b, handle, FORGET_WITHDRAWN, now) == 0)
			remove_pending_takeover(b, &b->takeovers[i]);
	}

	/* This also covers being the successor of a forgotten issuer. */
	if (b->is_ledger_recovered && claim_inherited_ranges(b, now) == 0 &&
	    node_id_equal(&copy.issuer, self))
		blocks_emit_event(b, EVENT_FORGET_DONE, &copy.forgotten_node, NULL, now);
	if (!about_self) {
		members_forget(gossip_members(b->gossip), &copy.forgotten_node,
			       copy.forgotten_generation, now);
	} else if (copy.forgotten_generation >= gossip_own_generation(b->gossip)) {
		b->is_ledger_recovered = false;
		b->n_recovery_grants = 0;
		b->recovery_retry_at = MS_NEVER;
		blocks_emit_event(b, EVENT_FORGOTTEN, &copy.issuer, NULL, now);
	}
}

void takeover_on_recovery_done(struct blocks *b, ms_t now)
{
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		const struct forget *f = forget_record_at(b, b->ledger.forget_handles[i]);

		if (f->state == FORGET_COMPLETE &&
		    node_id_equal(&f->issuer, gossip_node_id(b->gossip)))
			apply_completed_forget(b, f, now);
	}
}

static void try_commit_takeover(struct blocks *b, struct takeover *takeover, ms_t now)
{
	uint32_t handle = takeover->forget_handle, n_without_ack;

	(void)ack_set_reset_if_stale(b, &takeover->acks);
	if (count_required_members(b, &takeover->acks.senders, &n_without_ack) <
	    takeover->max_members_reported)
		return;
	/* The issuer needs its own ack too. */
	if (request_missing_forget_acks(b, takeover, false) > 0 ||
	    !try_persist_forget_ack(b, forget_record_at(b, handle)) ||
	    set_forget_state(b, handle, FORGET_COMPLETE, now) < 0)
		return;
	remove_pending_takeover(b, takeover);
	apply_completed_forget(b, forget_record_at(b, handle), now);
}

/*
 * Another node whose takeover of the same member can still commit, or NULL.  An issuer that is
 * being forgotten does not count: this takeover then waits for that forget to commit.
 */
static const struct profile *find_competing_forget_issuer(const struct blocks *b,
							  const struct forget *f)
{
	const struct members *members = gossip_members(b->gossip);
	const struct forget_ack *ack = find_own_forget_ack(b, f);
	const struct forget *other = ack ? find_forget_record(b, &ack->forget_id) : NULL;

	uint32_t slot = other ? members_find(members, &other->issuer) : MEMBER_NONE;

	if (slot == MEMBER_NONE || grant_id_equal(&other->id, &f->id) ||
	    forget_is_superseded(b, &other->id, f) ||
	    ledger_issuer_is_forgotten(&b->ledger, other, false))
		return NULL;
	return members_at(members, slot)->profile;
}

int blocks_forget_node(struct blocks *b, const struct node_id *id, ms_t now, struct err *e)
{
	struct forget f = { .forgotten_node = *id,
			    .issuer_generation = gossip_own_generation(b->gossip),
			    .state = FORGET_ISSUED };
	const struct forget *known;
	const struct profile *other;
	uint32_t handle;
	int r;

	if (last_known_generation(b, id, &f.forgotten_generation) < 0)
		return err_sys(e, ENOENT, "cannot forget the node: no such member");
	if (node_id_equal(id, gossip_node_id(b->gossip)))
		return err_sys(e, EINVAL,
			       "a node cannot forget itself; make it leave the cluster instead");
	memcpy(f.issuer_key, blocks_own_public_key(b), NODE_KEY_LEN);
	/* Find the attempt in progress, or the first one that was not withdrawn. */
	for (;; f.attempt++) {
		forget_sign_record(gossip_env(b->gossip), &f);
		known = find_forget_record(b, &f.id);
		if (!known || known->state != FORGET_WITHDRAWN)
			break;
	}
	other = find_competing_forget_issuer(b, &f);
	if (other) {
		r = err_msg(e, EBUSY,
			    "node %s is already forgetting that node and is waiting for the other "
			    "members",
			    other->name);
		return err_advise(e, r, ": ",
				  "see heddle node ls. If node %s is lost, forget it too",
				  other->name);
	}
	r = ledger_add_forget(&b->ledger, &f, STORE_DURABLE, &handle);
	if (r == -EEXIST)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "cannot store the forget record");
	blocks_gossip_ledger_entry(b, handle, now);
	add_pending_takeover(b, handle, now);

	return 0;
}

/* ---- gossip hooks ---------------------------------------------------------- */

/* Delete a forget from the ledger, and update the handles that this module holds. */
static bool drop_forget_record(struct blocks *b, uint32_t handle)
{
	struct grant_id *ids = xcalloc(b->n_takeovers + 1, sizeof(*ids));
	bool is_dropped;

	for (uint32_t i = 0; i < b->n_takeovers; i++)
		ids[i] = forget_record_at(b, b->takeovers[i].forget_handle)->id;
	is_dropped = ledger_drop_forget(&b->ledger, handle) == 0;
	for (uint32_t i = 0; i < b->n_takeovers; i++)
		b->takeovers[i].forget_handle = ledger_find_forget(&b->ledger, &ids[i]);
	free(ids);

	return is_dropped;
}

bool takeover_on_contact(struct blocks *b, const struct node_id *id, uint32_t generation, ms_t now)
{
	bool any = false;

	for (uint32_t i = b->ledger.n_forgets; i-- > 0;) {
		const struct ledger_entry *entry = &b->ledger.entries[b->ledger.forget_handles[i]];
		const struct forget *f = entry->forget;

		/*
		 * A subject that runs in the forgotten generation proves that one real, and its
		 * successor may use its addresses.  A takeover in progress withdraws itself.
		 */
		if (entry->subject_was_never_seen && node_id_equal(&f->forgotten_node, id) &&
		    f->forgotten_generation > generation &&
		    generation_is_in_future(b, f->forgotten_generation, now) &&
		    (f->state != FORGET_ISSUED ||
		     !node_id_equal(&f->issuer, gossip_node_id(b->gossip))))
			any |= drop_forget_record(b, b->ledger.forget_handles[i]);
	}

	return any;
}

void takeover_resume_all(struct blocks *b, ms_t now)
{
	const struct members *members = gossip_members(b->gossip);

	/* The profile of a forgotten member stays on disk, so it is in the table until now. */
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		struct ledger_entry *entry = &b->ledger.entries[b->ledger.forget_handles[i]];
		const uint32_t slot = members_find(members, &entry->forget->forgotten_node);

		entry->subject_was_never_seen = slot == MEMBER_NONE ||
						members_at(members, slot)->generation <
							entry->forget->forgotten_generation;
	}
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		uint32_t handle = b->ledger.forget_handles[i];
		const struct forget *f = forget_record_at(b, handle);

		if (f->state == FORGET_COMPLETE)
			apply_completed_forget(b, f, now);
		else if (f->state == FORGET_ISSUED &&
			 node_id_equal(&f->issuer, gossip_node_id(b->gossip)))
			add_pending_takeover(b, handle, now);
	}
}

/*
 * Of two live issuers, the one with the higher id withdraws, unless the other is itself being
 * forgotten.  That can change while both are in progress.
 */
static bool loses_takeover_tie_break(const struct blocks *b, const struct forget *f)
{
	const struct members *members = gossip_members(b->gossip);

	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		const struct forget *other = forget_record_at(b, b->ledger.forget_handles[i]);
		uint32_t slot = members_find(members, &other->issuer);

		if (forget_conflicts(other, f) && node_id_cmp(&f->issuer, &other->issuer) > 0 &&
		    slot != MEMBER_NONE && members_at(members, slot)->state <= MEMBER_SUSPECT &&
		    ledger_forget_is_pending(&b->ledger, other) &&
		    !ledger_issuer_is_forgotten(&b->ledger, other, false))
			return true;
	}

	return false;
}

void takeover_tick(struct blocks *b, ms_t now)
{
	const struct forget *f;
	uint32_t n_without_ack;

	for (uint32_t i = b->n_takeovers; i-- > 0;) {
		struct takeover *takeover = &b->takeovers[i];

		if (now < takeover->retransmit_at)
			continue;
		takeover->retransmit_at = now + RETRY_INTERVAL_MS;
		f = forget_record_at(b, takeover->forget_handle);
		/* The subject is back, or another issuer has won. */
		if (forget_subject_has_restarted(b, f) || loses_takeover_tie_break(b, f) ||
		    ledger_is_forgotten(&b->ledger, &f->forgotten_node, f->forgotten_generation,
					true)) {
			if (set_forget_state(b, takeover->forget_handle, FORGET_WITHDRAWN, now) ==
			    0)
				remove_pending_takeover(b, takeover);
			continue;
		}
		if (request_missing_forget_acks(b, takeover, true) == 0 &&
		    count_required_members(b, &takeover->acks.senders, &n_without_ack) <
			    takeover->max_members_reported) {
			/* A peer reported more members than we know: collect the acks again. */
			takeover->acks.senders.count = 0;
			takeover->max_members_reported = 0;
			(void)request_missing_forget_acks(b, takeover, true);
		}
		try_commit_takeover(b, takeover, now);
	}
}

ms_t takeover_deadline(const struct blocks *b)
{
	ms_t first = MS_NEVER;

	for (uint32_t i = 0; i < b->n_takeovers; i++)
		if (b->takeovers[i].retransmit_at < first)
			first = b->takeovers[i].retransmit_at;

	return first;
}

void takeover_clear(struct blocks *b)
{
	while (b->n_takeovers > 0)
		remove_pending_takeover(b, &b->takeovers[0]);
	free(b->takeovers);
	free(b->forget_acks);
}

/* Handle one of this node's own forgets that its stale disk had lost. */
static void resume_or_withdraw_own_forget(struct blocks *b, uint32_t handle, ms_t now)
{
	struct forget f = *forget_record_at(b, handle);

	for (uint32_t i = b->n_takeovers; i-- > 0;)
		if (b->takeovers[i].forget_handle == handle)
			remove_pending_takeover(b, &b->takeovers[i]);
	if (f.state != FORGET_ISSUED)
		return;
	if (try_persist_forget_ack(b, &f))
		add_pending_takeover(b, handle, now);
	else
		(void)set_forget_state(b, handle, FORGET_WITHDRAWN, now);
}

static void handle_forget_record(struct blocks *b, const struct origin *o, const struct tlv *tlv,
				 ms_t now)
{
	const struct node_id *self = gossip_node_id(b->gossip);
	struct forget f;
	uint32_t handle;
	int r = forget_parse_record(gossip_env(b->gossip), tlv->body, tlv->len, &f);

	if (r < 0) {
		gossip_counters(b->gossip)->bad_signature += r == -EKEYREJECTED;
		gossip_counters(b->gossip)->bad_tlv += r != -EKEYREJECTED;
		return;
	}
	if (!forget_is_acceptable(b, &o->sender, &f, now))
		return;
	r = ledger_add_forget(&b->ledger, &f, STORE_DURABLE, &handle);
	if (r == 0) {
		b->ledger.entries[handle].subject_was_never_seen = forget_subject_is_unknown(b, &f);
		blocks_gossip_ledger_entry(b, handle, now);
	}
	/* The disk lacked our own forget, so it may lack grants as well. */
	if (r == 0 && node_id_equal(&f.issuer, self))
		recovery_mark_disk_stale(b, now);
	if (r == 0 && f.state == FORGET_COMPLETE)
		apply_completed_forget(b, &f, now);
	if (r == 0 && node_id_equal(&f.issuer, self))
		resume_or_withdraw_own_forget(b, handle, now);
	if ((r < 0 && r != -EEXIST) || forget_record_at(b, handle)->state != FORGET_ISSUED ||
	    node_id_equal(&f.issuer, self) || node_id_equal(&f.forgotten_node, self))
		return;

	/* Forgets on a stream are the proofs for an ack; acking them would loop. */
	if (!o->is_stream)
		send_forget_ack(b, &f);
}

void takeover_receive_tlv(struct blocks *b, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	struct takeover *takeover = NULL;
	block_ForgetAck ack;

	if (tlv->kind == TLV_FORGET) {
		handle_forget_record(b, o, tlv, now);
		return;
	}
	if (!o->is_stream || !tlv_decode_protobuf(tlv, block_ForgetAck_fields, &ack)) {
		gossip_counters(b->gossip)->bad_tlv++;
		return;
	}
	for (uint32_t i = 0; !takeover && i < b->n_takeovers; i++)
		if (memcmp(forget_record_at(b, b->takeovers[i].forget_handle)->id.bytes, ack.forget,
			   GRANT_ID_LEN) == 0)
			takeover = &b->takeovers[i];
	if (!takeover)
		return;
	if (ack.members > takeover->max_members_reported)
		takeover->max_members_reported = ack.members;
	if (!evidence_is_complete(&b->ledger, NULL, ack.evidence))
		set_sync_on_peer_digest(&b->ledger_sync, o, false, now);
	else if (ack_set_add(b, &takeover->acks, &o->sender.id, ack.view_hash))
		try_commit_takeover(b, takeover, now);
}
