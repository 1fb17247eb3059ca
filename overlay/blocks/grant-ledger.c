/* SPDX-License-Identifier: GPL-2.0-or-later */
/* grant-ledger - the replicated set of grants and forgets; see grant-ledger.h */
#include "lib/base/memory.h"
#include "overlay/blocks/grant-ledger.h"

#include <errno.h>
#include <stdlib.h>

#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"

void ledger_init(struct ledger *l, struct gossip *gossip)
{
	*l = (struct ledger){ .gossip = gossip };
}

void ledger_clear(struct ledger *l)
{
	for (uint32_t i = 0; i < l->n_entries; i++)
		free(l->entries[i].forget);
	for (uint32_t i = 0; i < l->n_spaces; i++)
		range_map_clear(&l->spaces[i]);
	free(l->entries);
	digest_set_clear(&l->digests);
	free(l->forget_handles);
	for (uint32_t i = 0; i < l->n_restored; i++)
		grant_free(l->restored_grants[i]);
	free(l->restored_grants);
	free(l->spaces);
}

/* ---- entries --------------------------------------------------------------- */

uint64_t ledger_entry_digest(const struct ledger_entry *entry)
{
	if (entry->grant)
		return digest_of_id_and_state(entry->grant->id.bytes, 0);
	return digest_of_id_and_state(entry->forget->id.bytes,
				      (unsigned int)entry->forget->state + 1);
}

uint32_t ledger_find_grant_or_forget(const struct ledger *l, const struct grant_id *grant)
{
	return digest_set_find(&l->digests, digest_of_id_and_state(grant->bytes, 0));
}

/* Makes room for one entry. */
static void ledger_grow(struct ledger *l)
{
	if (l->n_entries == l->cap_entries) {
		l->cap_entries = l->cap_entries ? 2 * l->cap_entries : 64;
		l->entries = xreallocarray(l->entries, l->cap_entries, sizeof(*l->entries));
	}
	digest_set_reserve(&l->digests, l->n_entries);
}

static uint32_t ledger_append(struct ledger *l, struct ledger_entry entry)
{
	l->entries[l->n_entries] = entry;
	digest_set_add(&l->digests, l->n_entries, ledger_entry_digest(&entry));

	return l->n_entries++;
}

static int ledger_persist_record(struct ledger *l, const struct record *record, enum durability how)
{
	const struct env *env = gossip_env(l->gossip);

	return env->ops->store(env->ctx, record, how, NULL);
}

/* ---- grants ---------------------------------------------------------------- */

struct range_map *ledger_get_range_map(const struct ledger *l, const struct grant_id *space)
{
	const uint32_t root = ledger_find_grant_or_forget(l, space);
	const struct grant *grant = root == DIGEST_SET_NONE ? NULL : l->entries[root].grant;

	if (grant && grant_id_equal(&grant->body.space, space))
		return &l->spaces[l->entries[root].space_index];
	return NULL;
}

/*
 * The committed forget that covers this generation of a member.  If there are several, the lowest
 * generation wins, then the lowest issuer id, so that all nodes agree.
 */
static const struct forget *find_completed_forget(const struct ledger *l, const struct node_id *id,
						  uint32_t generation)
{
	const struct forget *best = NULL;

	for (uint32_t i = 0; i < l->n_forgets; i++) {
		const struct forget *f = l->entries[l->forget_handles[i]].forget;

		if (f->state == FORGET_COMPLETE && f->forgotten_generation >= generation &&
		    node_id_equal(&f->forgotten_node, id) &&
		    (!best || f->forgotten_generation < best->forgotten_generation ||
		     (f->forgotten_generation == best->forgotten_generation &&
		      node_id_cmp(&f->issuer, &best->issuer) < 0)))
			best = f;
	}

	return best;
}

/*
 * Breadth-first search over successors, since a successor can itself be forgotten.  It follows
 * every committed forget, not just the winning one, so the result is monotonic: a node that knows
 * more forgets never rejects a grant that another node has accepted.
 */
bool ledger_is_valid_successor(const struct ledger *l, const struct grant *grant,
			       const struct node_id *successor)
{
	uint32_t *found = xcalloc(l->n_forgets + 1, sizeof(*found)), n = 0;
	bool *seen = xcalloc(l->n_forgets + 1, sizeof(*seen)), is_valid = false;
	struct node_id owner = grant->body.grantee;
	uint32_t generation = grant->body.grantee_generation;

	for (uint32_t next = 0; !is_valid; next++) {
		const struct forget *other;

		for (uint32_t i = 0; i < l->n_forgets; i++) {
			const struct forget *f = l->entries[l->forget_handles[i]].forget;

			if (seen[i] || f->state != FORGET_COMPLETE ||
			    f->forgotten_generation < generation ||
			    !node_id_equal(&f->forgotten_node, &owner))
				continue;
			seen[i] = true;
			found[n++] = l->forget_handles[i];
		}
		if (next == n)
			break;
		other = l->entries[found[next]].forget;
		owner = other->issuer;
		generation = other->issuer_generation;
		is_valid = node_id_equal(&owner, successor);
	}
	free(found);
	free(seen);

	return is_valid;
}

bool ledger_is_current_successor(const struct ledger *l, const struct grant *grant,
				 const struct node_id *successor)
{
	const struct forget *f = find_completed_forget(l, &grant->body.grantee,
						       grant->body.grantee_generation),
			    *next;

	for (uint32_t i = 0; f && i < l->n_forgets; i++) {
		next = find_completed_forget(l, &f->issuer, f->issuer_generation);
		if (!next)
			return node_id_equal(&f->issuer, successor);
		f = next;
	}

	return false;
}

bool ledger_owner_is_forgotten(const struct ledger *l, const struct grant *grant)
{
	return find_completed_forget(l, &grant->body.grantee, grant->body.grantee_generation) !=
	       NULL;
}

static bool is_valid_successor_cb(void *ctx, const struct grant *grant,
				  const struct node_id *successor)
{
	return ledger_is_valid_successor(ctx, grant, successor);
}

struct successor_check ledger_successor_check(const struct ledger *l)
{
	return (struct successor_check){ .is_valid_successor = is_valid_successor_cb,
					 .ctx = (void *)(uintptr_t)l };
}

static int ledger_reserve_space(struct ledger *l)
{
	if (l->n_spaces < l->cap_spaces)
		return 0;
	if (l->n_spaces == LEDGER_SPACES)
		return -ENOSPC;
	l->cap_spaces = l->cap_spaces ? 2 * l->cap_spaces : 8;
	l->spaces = xreallocarray(l->spaces, l->cap_spaces, sizeof(*l->spaces));

	return 0;
}

static int store_grant(struct ledger *l, const struct grant *grant, enum durability how)
{
	const struct record record = { .kind = RECORD_GRANT,
				       .key = grant->id.bytes,
				       .key_len = GRANT_ID_LEN,
				       .value = grant->bytes,
				       .len = grant->len };

	return ledger_persist_record(l, &record, how);
}

/* A durable write includes all records that were stored before it. */
int ledger_persist_grants(struct ledger *l)
{
	uint32_t end = l->n_entries;
	int r = 0;

	while (end > l->n_durable && !l->entries[end - 1].grant)
		end--;
	if (end > l->n_durable)
		r = store_grant(l, l->entries[end - 1].grant, STORE_DURABLE);
	if (r == 0)
		l->n_durable = l->n_entries;

	return r;
}

/* @how is NULL when loading from disk. */
static int insert_grant_entry(struct ledger *l, struct grant *grant, const enum durability *how,
			      uint32_t *ret)
{
	struct range_map *space = ledger_get_range_map(l, &grant->body.space);
	struct successor_check successors = ledger_successor_check(l);
	uint32_t handle;
	int r = -ENOENT;

	if (space)
		r = range_map_check_grant(space, grant, &successors);
	else if (grant_is_root(grant))
		r = ledger_reserve_space(l);
	if (r == -EEXIST && ret)
		*ret = ledger_find_grant_or_forget(l, &grant->id);
	if (r == 0)
		ledger_grow(l);
	if (r == 0 && how)
		r = store_grant(l, grant, *how);
	if (r == 0) {
		if (space)
			r = range_map_add_grant(space, grant, &successors);
		else
			r = range_map_init(&l->spaces[l->n_spaces], grant);
	}
	if (r < 0) {
		grant_free(grant);
		return r == -EINVAL ? -EPERM : r;
	}
	if (!space)
		space = &l->spaces[l->n_spaces++];
	handle = ledger_append(l, (struct ledger_entry){ .grant = grant,
							 .space_index =
								 (uint32_t)(space - l->spaces) });
	if (!how || *how == STORE_DURABLE)
		l->n_durable = l->n_entries;
	if (node_id_equal(&grant->signer_id, gossip_node_id(l->gossip)) &&
	    grant->body.signer_sequence > l->highest_own_grant_seq)
		l->highest_own_grant_seq = grant->body.signer_sequence;
	if (ret)
		*ret = handle;

	return r;
}

int ledger_add_grant(struct ledger *l, struct grant *grant, enum durability how, uint32_t *ret)
{
	return insert_grant_entry(l, grant, &how, ret);
}

/* ---- forgets --------------------------------------------------------------- */

uint32_t ledger_find_forget(const struct ledger *l, const struct grant_id *id)
{
	for (uint32_t i = 0; i < l->n_forgets; i++)
		if (grant_id_equal(&l->entries[l->forget_handles[i]].forget->id, id))
			return l->forget_handles[i];

	return DIGEST_SET_NONE;
}

/* @how is NULL when loading from disk. */
static int insert_forget_entry(struct ledger *l, const struct forget *f, const enum durability *how,
			       uint32_t *ret)
{
	const struct record record = { .kind = RECORD_FORGET,
				       .key = f->id.bytes,
				       .key_len = GRANT_ID_LEN,
				       .value = f->bytes,
				       .len = f->len };
	uint32_t handle = ledger_find_forget(l, &f->id);
	int r = 0;

	if (ret)
		*ret = handle;
	if (handle != DIGEST_SET_NONE && l->entries[handle].forget->state >= f->state)
		return -EEXIST;
	if (how)
		r = ledger_persist_record(l, &record, *how);
	if (r < 0)
		return r;
	if (handle == DIGEST_SET_NONE) {
		ledger_grow(l);
		handle =
			ledger_append(l, (struct ledger_entry){ .forget = xmemdup(f, sizeof(*f)) });
		l->forget_handles = xreallocarray(l->forget_handles, l->n_forgets + 1,
						  sizeof(*l->forget_handles));
		l->forget_handles[l->n_forgets++] = handle;
	} else {
		digest_set_remove(&l->digests, handle);
		*l->entries[handle].forget = *f;
		digest_set_add(&l->digests, handle, ledger_entry_digest(&l->entries[handle]));
	}
	if (ret)
		*ret = handle;

	return 0;
}

int ledger_add_forget(struct ledger *l, const struct forget *forget, enum durability how,
		      uint32_t *ret)
{
	return insert_forget_entry(l, forget, &how, ret);
}

bool ledger_forget_is_pending(const struct ledger *l, const struct forget *f)
{
	const struct members *members = gossip_members(l->gossip);
	uint32_t slot = members_find(members, &f->issuer);

	return f->state == FORGET_ISSUED && !ledger_issuer_is_forgotten(l, f, true) &&
	       (slot == MEMBER_NONE || members_at(members, slot)->state != MEMBER_LEFT);
}

bool ledger_is_forgotten(const struct ledger *l, const struct node_id *id, uint32_t generation,
			 bool committed_only)
{
	for (uint32_t i = 0; i < l->n_forgets; i++) {
		const struct forget *f = l->entries[l->forget_handles[i]].forget;

		if (f->forgotten_generation >= generation &&
		    node_id_equal(&f->forgotten_node, id) &&
		    (f->state == FORGET_COMPLETE ||
		     (!committed_only && ledger_forget_is_pending(l, f))))
			return true;
	}

	return false;
}

bool ledger_issuer_is_forgotten(const struct ledger *l, const struct forget *f, bool committed_only)
{
	return ledger_is_forgotten(l, &f->issuer, f->issuer_generation, committed_only);
}

/* Rebuilds the ledger from copies of the other entries. */
int ledger_drop_forget(struct ledger *l, uint32_t handle)
{
	const struct record gone = { .kind = RECORD_FORGET,
				     .key = l->entries[handle].forget->id.bytes,
				     .key_len = GRANT_ID_LEN };
	struct ledger next = { .gossip = l->gossip,
			       .highest_own_grant_seq = l->highest_own_grant_seq };
	/* This also writes all lazy records, so every copy is durable. */
	int r = ledger_persist_record(l, &gone, STORE_DURABLE);
	uint32_t at;

	if (r < 0)
		return r;
	for (uint32_t i = 0; i < l->n_forgets; i++) {
		const struct ledger_entry *entry = &l->entries[l->forget_handles[i]];

		if (l->forget_handles[i] != handle &&
		    insert_forget_entry(&next, entry->forget, NULL, &at) == 0)
			next.entries[at].subject_was_never_seen = entry->subject_was_never_seen;
	}
	for (uint32_t i = 0; i < l->n_entries; i++) {
		const struct grant *grant = l->entries[i].grant;

		if (grant)
			(void)insert_grant_entry(&next, xmemdup(grant, sizeof(*grant) + grant->len),
						 NULL, NULL);
	}
	ledger_clear(l);
	*l = next;

	return 0;
}

/* ---- loading from disk ----------------------------------------------------- */

void ledger_restore_record(struct ledger *l, const struct record *record)
{
	const struct env *env = gossip_env(l->gossip);
	struct forget f;
	struct grant *grant;

	if (record->kind == RECORD_FORGET &&
	    forget_parse_record(env, record->value, record->len, &f) == 0)
		(void)insert_forget_entry(l, &f, NULL, NULL);
	/*
	 * A grant's signature was checked before it was stored; to check thousands again would delay
	 * a start.  The id proves that the signed bytes are unchanged.
	 */
	if (record->kind != RECORD_GRANT ||
	    grant_parse(NULL, record->value, record->len, &grant) < 0)
		return;
	if (record->key_len != GRANT_ID_LEN ||
	    memcmp(record->key, grant->id.bytes, GRANT_ID_LEN) != 0) {
		grant_free(grant);
		return;
	}
	if (l->n_restored == l->cap_restored) {
		l->cap_restored = l->cap_restored ? 2 * l->cap_restored : 64;
		l->restored_grants =
			xreallocarray(l->restored_grants, l->cap_restored, sizeof(struct grant *));
	}
	l->restored_grants[l->n_restored++] = grant;
}

static int cmp_grant_depth(const void *a, const void *b)
{
	const struct grant *const *x = a, *const *y = b;

	return ((*x)->body.depth > (*y)->body.depth) - ((*x)->body.depth < (*y)->body.depth);
}

uint32_t ledger_restore_finish(struct ledger *l)
{
	uint32_t bad = 0;

	if (l->n_restored > 0)
		qsort(l->restored_grants, l->n_restored, sizeof(struct grant *), cmp_grant_depth);
	for (uint32_t i = 0; i < l->n_restored; i++)
		bad += insert_grant_entry(l, l->restored_grants[i], NULL, NULL) < 0;
	l->n_restored = 0;

	return bad;
}

/* ---- sending --------------------------------------------------------------- */

struct tlv ledger_entry_as_tlv(const struct ledger_entry *entry)
{
	if (entry->grant)
		return (struct tlv){ .kind = TLV_GRANT,
				     .len = entry->grant->len,
				     .body = entry->grant->bytes };
	return (struct tlv){ .kind = TLV_FORGET,
			     .len = entry->forget->len,
			     .body = entry->forget->bytes };
}

bool ledger_append_entry_tlv(const struct ledger_entry *entry, struct tlv_writer *w)
{
	struct tlv tlv = ledger_entry_as_tlv(entry);

	return tlv_put(w, tlv.kind, tlv.body, tlv.len);
}

static struct tlv ledger_entry_tlv_cb(const void *self, uint32_t handle)
{
	const struct ledger *l = self;

	return ledger_entry_as_tlv(&l->entries[handle]);
}

void ledger_sync_init(struct set_sync *s, const struct ledger *l)
{
	static const struct set_ops ops = { .compare_kind = TLV_COMPARE,
					    .have_kind = TLV_HAVE,
					    .want_kind = TLV_WANT,
					    .get_tlv = ledger_entry_tlv_cb };

	set_sync_init(s, l->gossip, &ops, &l->digests, l);
}
