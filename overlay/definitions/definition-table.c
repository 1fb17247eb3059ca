/* SPDX-License-Identifier: GPL-2.0-or-later */
/* definition-table - the table of definitions and tombstones: name conflicts, quotas and expiry */
#include <errno.h>
#include <stdlib.h>

#include <sodium.h>

#include "lib/base/memory.h"
#include "lib/base/seniority.h"
#include "overlay/definitions/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/broadcast-queue.h"

/* ---- entries --------------------------------------------------------------- */

static uint64_t definition_digest(const struct definition_id *id)
{
	return digest_of_id_and_state(id->bytes, 0);
}

/* Hash the id, or an attacker could invent an id whose tombstone collides with a chosen entry. */
static uint64_t tombstone_digest(const struct definition_id *id)
{
	static const uint8_t prefix[] = "heddle removed 1";
	crypto_generichash_state hash;
	uint8_t h[DEFINITION_ID_LEN];

	crypto_generichash_init(&hash, NULL, 0, sizeof(h));
	crypto_generichash_update(&hash, prefix, sizeof(prefix));
	crypto_generichash_update(&hash, id->bytes, sizeof(id->bytes));
	crypto_generichash_final(&hash, h, sizeof(h));

	return digest_of_id_and_state(h, 0);
}

/* Two entries may have the same digest by chance; the second one is then ignored. */
static bool digest_is_present(const struct definitions *d, uint64_t digest)
{
	return digest_set_find(&d->digests, digest) != DIGEST_SET_NONE;
}

uint32_t definitions_find_live_handle(const struct definitions *d, const struct definition_id *id)
{
	uint32_t handle = digest_set_find(&d->digests, definition_digest(id));
	const struct signed_definition *live =
		handle == DIGEST_SET_NONE ? NULL : d->entries[handle].live_definition;

	return live && definition_id_equal(&live->def.id, id) ? handle : DIGEST_SET_NONE;
}

bool definitions_is_removed(const struct definitions *d, const struct definition_id *id)
{
	return digest_is_present(d, tombstone_digest(id));
}

/* Makes room for one entry. */
static void reserve_definition_slot(struct definitions *d)
{
	if (d->first_free != DIGEST_SET_NONE)
		return;
	if (d->n_entries == d->cap) {
		d->cap = d->cap ? 2 * d->cap : 16;
		d->entries = xreallocarray(d->entries, d->cap, sizeof(*d->entries));
	}
	digest_set_reserve(&d->digests, d->n_entries);
}

static uint32_t alloc_definition_slot(struct definitions *d)
{
	uint32_t handle = d->first_free;

	if (handle == DIGEST_SET_NONE)
		return d->n_entries++;
	d->first_free = d->entries[handle].next_free;

	return handle;
}

static struct signed_definition *unlink_live_definition(struct definitions *d, uint32_t handle)
{
	struct signed_definition *unlinked = d->entries[handle].live_definition;

	digest_set_remove(&d->digests, handle);
	d->entries[handle] = (struct definitions_entry){ .live_definition = NULL };
	d->counters.live--;
	d->live_bytes -= unlinked->len;

	return unlinked;
}

static void insert_definition_tombstone(struct definitions *d, uint32_t handle,
					struct removal *removal)
{
	d->entries[handle] = (struct definitions_entry){ .tombstone = removal };
	digest_set_add(&d->digests, handle, tombstone_digest(&removal->id));
	d->counters.tombstones++;
}

static void free_definition_slot(struct definitions *d, uint32_t handle)
{
	broadcast_cancel(gossip_broadcast_queue(d->gossip), 0, BROADCAST_DEFINITION, handle);
	d->entries[handle].next_free = d->first_free;
	d->first_free = handle;
}

void definitions_table_clear(struct definitions *d)
{
	for (uint32_t i = 0; i < d->n_entries; i++) {
		free(d->entries[i].live_definition);
		free(d->entries[i].tombstone);
	}
	free(d->entries);
	digest_set_clear(&d->digests);
}

/* ---- the disk -------------------------------------------------------------- */

static int persist_definition_record(struct definitions *d, enum record_kind kind,
				     const struct definition_id *id, const uint8_t *bytes,
				     uint32_t len, bool durable)
{
	const struct env *env = gossip_env(d->gossip);
	const struct record record = { .kind = kind,
				       .key = id->bytes,
				       .key_len = sizeof(id->bytes),
				       .value = bytes,
				       .len = len };
	int err = env->ops->store(env->ctx, &record, durable ? STORE_DURABLE : STORE_LAZY, NULL);

	d->counters.store_failures += err < 0;

	return err;
}

/* If a record stays on the disk, the next start finds that it is obsolete. */
static void delete_stored_definition(struct definitions *d, enum record_kind kind,
				     const struct definition_id *id)
{
	(void)persist_definition_record(d, kind, id, NULL, 0, false);
}

/* ---- names ----------------------------------------------------------------- */

static bool definition_wins_name_conflict(const struct definition *a, const struct definition *b)
{
	return seniority_is_older(a->created_unix_s, a->id.bytes, b->created_unix_s, b->id.bytes,
				  DEFINITION_ID_LEN);
}

static bool definition_has_kind_and_name(const struct signed_definition *live, uint8_t kind,
					 const char *name)
{
	return live && live->def.kind == kind && strcmp(live->def.name, name) == 0;
}

uint32_t definitions_find_name_holder(const struct definitions *d, uint8_t kind, const char *name)
{
	for (uint32_t i = 0; i < d->n_entries; i++)
		if (d->entries[i].holds_name &&
		    definition_has_kind_and_name(d->entries[i].live_definition, kind, name))
			return i;

	return DIGEST_SET_NONE;
}

/* The definition that holds this name, or DIGEST_SET_NONE. */
static uint32_t find_definition_holding_name(const struct definitions *d,
					     const struct definition *def)
{
	if (!definition_has_name(def->kind))
		return DIGEST_SET_NONE;
	return definitions_find_name_holder(d, def->kind, def->name);
}

/* A new definition takes the name, unless the present holder wins over it. */
static void resolve_name_conflict(struct definitions *d, uint32_t handle, uint32_t name_holder)
{
	struct definitions_entry *entry = &d->entries[handle];

	entry->holds_name =
		name_holder == DIGEST_SET_NONE ||
		definition_wins_name_conflict(&entry->live_definition->def,
					      &d->entries[name_holder].live_definition->def);
	if (entry->holds_name && name_holder != DIGEST_SET_NONE)
		d->entries[name_holder].holds_name = false;
}

/* Pass a removed definition's name to the next one.  Return: its handle, or DIGEST_SET_NONE. */
static uint32_t reassign_definition_name(struct definitions *d, const struct definition *gone)
{
	const struct definition *best = NULL;
	uint32_t handle = DIGEST_SET_NONE;

	if (!gone->holds_name || !definition_has_name(gone->kind))
		return DIGEST_SET_NONE;
	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct signed_definition *live = d->entries[i].live_definition;

		if (!definition_has_kind_and_name(live, gone->kind, gone->name) ||
		    (best && !definition_wins_name_conflict(&live->def, best)))
			continue;
		best = &live->def;
		handle = i;
	}
	if (handle != DIGEST_SET_NONE)
		d->entries[handle].holds_name = true;

	return handle;
}

struct definition definitions_get_by_handle(const struct definitions *d, uint32_t handle)
{
	struct definition def = d->entries[handle].live_definition->def;

	def.holds_name = d->entries[handle].holds_name;

	return def;
}

/* ---- events ---------------------------------------------------------------- */

static void emit_definition_event(struct definitions *d, ms_t now, uint16_t kind,
				  const struct definition *def)
{
	gossip_emit_event(d->gossip,
			  &(struct event){ .kind = kind, .node = def->author, .payload = def },
			  now);
}

static void emit_definition_event_by_handle(struct definitions *d, ms_t now, uint16_t kind,
					    uint32_t handle)
{
	const struct definition def = definitions_get_by_handle(d, handle);

	emit_definition_event(d, now, kind, &def);
}

/* Remove a live definition, and give its name to the next one. */
static void remove_live_definition(struct definitions *d, const struct definitions_source *source,
				   uint32_t handle, struct removal *tombstone)
{
	struct definition old = definitions_get_by_handle(d, handle);
	struct signed_definition *gone = unlink_live_definition(d, handle);
	uint32_t next;

	old.removed = tombstone != NULL;
	if (tombstone)
		insert_definition_tombstone(d, handle, tombstone);
	else
		free_definition_slot(d, handle);
	next = reassign_definition_name(d, &old);
	if (!source->is_from_disk) {
		delete_stored_definition(d, RECORD_DEFINITION, &old.id);
		emit_definition_event(d, source->now, EVENT_UNDEFINED, &old);
		if (next != DIGEST_SET_NONE)
			emit_definition_event_by_handle(d, source->now, EVENT_NAME_WON, next);
	}
	free(gone);
}

/* Delete a live definition or a tombstone, without leaving a tombstone. */
static void purge_definition_or_tombstone(struct definitions *d,
					  const struct definitions_source *source, uint32_t handle)
{
	struct removal *removed = d->entries[handle].tombstone;

	if (!removed) {
		remove_live_definition(d, source, handle, NULL);
		return;
	}
	/*
	 * A crash may have left the definition on disk.  If it is live, it is irremovable: keep it.
	 */
	if (definitions_find_live_handle(d, &removed->id) == DIGEST_SET_NONE)
		delete_stored_definition(d, RECORD_DEFINITION, &removed->id);
	delete_stored_definition(d, RECORD_REMOVAL, &removed->id);
	digest_set_remove(&d->digests, handle);
	d->entries[handle].tombstone = NULL;
	d->counters.tombstones--;
	free_definition_slot(d, handle);
	free(removed);
}

/* ---- keyring versions ------------------------------------------------------ */

/* There is at most one. */
static uint32_t find_keyring_version(const struct definitions *d)
{
	return definitions_find_name_holder(d, DEFINITION_KEY_ORDER, "");
}

int definitions_cmp_keyring_version(const struct definitions *d, const struct definition *def,
				    int *ret)
{
	uint32_t handle = find_keyring_version(d);
	struct keyring_version before, after;
	int r;

	if (!d->has_cluster_public_key)
		return -EKEYREJECTED;
	r = keyring_version_parse(def->body, def->body_len, d->cluster_public_key, &after);
	if (r == 0 && handle != DIGEST_SET_NONE)
		r = keyring_version_parse(d->entries[handle].live_definition->def.body,
					  KEYRING_VERSION_LEN, d->cluster_public_key, &before);
	if (r == 0)
		*ret = handle == DIGEST_SET_NONE ? 1 : keyring_version_cmp(&after, &before);

	return r;
}

/* ---- adding ---------------------------------------------------------------- */

uint64_t definitions_wall_clock(const struct definitions *d, ms_t now)
{
	if (d->wall_clock_s && now > d->wall_clock_read_at_ms)
		return d->wall_clock_s + (now - d->wall_clock_read_at_ms) / 1000;
	return d->wall_clock_s;
}

static bool definition_entry_has_expired(const struct definitions *d, uint64_t expires, ms_t now)
{
	return d->wall_clock_s && expires <= definitions_wall_clock(d, now);
}

int definitions_check_insert(const struct definitions *d, const struct signed_definition *incoming,
			     ms_t now)
{
	if (digest_is_present(d, definition_digest(&incoming->def.id)))
		return -EEXIST;
	if (incoming->def.kind == DEFINITION_KEY_ORDER) {
		int order, r = definitions_cmp_keyring_version(d, &incoming->def, &order);

		/*
		 * Of two definitions of the same keyring version, keep the one with the lower id.
		 */
		if (r < 0)
			return r;
		if (order == 0)
			order = memcmp(
				d->entries[find_keyring_version(d)].live_definition->def.id.bytes,
				incoming->def.id.bytes, sizeof(incoming->def.id.bytes));

		return order > 0 ? 0 : -EEXIST;
	}
	if (!definition_is_irremovable(incoming->def.kind) &&
	    definitions_is_removed(d, &incoming->def.id))
		return -EALREADY;

	return definition_entry_has_expired(d, incoming->expires_at_s, now) ? -ETIME : 0;
}

int definitions_check_removal(const struct definitions *d, const struct removal *removal, ms_t now)
{
	if (definitions_is_removed(d, &removal->id))
		return -EEXIST;

	return definition_entry_has_expired(d, removal->expires_at_s, now) ? -ETIME : 0;
}

static uint32_t insert_definition(struct definitions *d, struct signed_definition *incoming,
				  const struct definitions_source *source)
{
	uint32_t old_keyring = incoming->def.kind == DEFINITION_KEY_ORDER ? find_keyring_version(d)
									  : DIGEST_SET_NONE;
	uint32_t name_holder = find_definition_holding_name(d, &incoming->def);
	uint32_t handle = alloc_definition_slot(d);

	d->entries[handle] = (struct definitions_entry){ .live_definition = incoming };
	digest_set_add(&d->digests, handle, definition_digest(&incoming->def.id));
	d->counters.live++;
	d->live_bytes += incoming->len;
	resolve_name_conflict(d, handle, name_holder);
	if (incoming->def.created_unix_s > d->latest_created)
		d->latest_created = incoming->def.created_unix_s;
	if (old_keyring != DIGEST_SET_NONE)
		remove_live_definition(d, source, old_keyring, NULL);
	if (!source->is_from_disk) {
		ms_t now = source->now;
		const struct definition def = definitions_get_by_handle(d, handle);

		emit_definition_event(d, now, EVENT_DEFINED, &def);
		if (def.holds_name && name_holder != DIGEST_SET_NONE)
			emit_definition_event_by_handle(d, now, EVENT_NAME_LOST, name_holder);
	}

	return handle;
}

/* ---- quotas ---------------------------------------------------------------- */

/*
 * Each node has a quota for what it signs, so that none can crowd out the others.  Over quota, the
 * highest ids are dropped, so all nodes keep the same entries whatever the order of arrival.
 */
struct signer_quota {
	const struct node_id *signer;
	bool is_for_tombstones;	 /* tombstones, or else live definitions */
	unsigned int multiplier; /* quota multiplier: 2 allows for removals still in flight */
	uint32_t highest_handle; /* result: the handle with the highest id */
};

/*
 * Whether one more entry of @len bytes fits the quota, counting only ids up to @end if it is set.
 */
static bool definition_quota_allows(const struct definitions *d, struct signer_quota *quota,
				    size_t len, const struct definition_id *end)
{
	const size_t most = quota->is_for_tombstones ? DEFINITIONS_REMOVED : DEFINITIONS_LIVE;
	const uint8_t *last = NULL;
	size_t n = 0;

	if (quota->is_for_tombstones
		    ? d->counters.tombstones < most
		    : d->counters.live < most && d->live_bytes + len <= DEFINITIONS_BYTES)
		return true;
	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct removal *removed = d->entries[i].tombstone;
		const struct signed_definition *live = d->entries[i].live_definition;
		const uint8_t *id;

		if (quota->is_for_tombstones ? !removed : !live)
			continue;
		id = removed ? removed->id.bytes : live->def.id.bytes;
		if (!node_id_equal(removed ? &removed->remover : &live->def.author,
				   quota->signer) ||
		    (end && memcmp(id, end->bytes, DEFINITION_ID_LEN) > 0))
			continue;
		n++;
		len += live ? live->len : 0;
		if (!last || memcmp(id, last, DEFINITION_ID_LEN) > 0) {
			last = id;
			quota->highest_handle = i;
		}
	}

	return n < quota->multiplier * most && len <= (size_t)quota->multiplier * DEFINITIONS_BYTES;
}

static int make_room_in_signer_quota(struct definitions *d, struct signer_quota *quota, size_t len,
				     const struct definition_id *id,
				     const struct definitions_source *source)
{
	if (!source->is_from_disk && !definition_quota_allows(d, quota, len, NULL)) {
		d->counters.over_limit++;
		if (source->is_created_here)
			return -EDQUOT;
		d->counters.over_quota_signer = *quota->signer;
		if (!definition_quota_allows(d, quota, len, id))
			return -EDQUOT;
		while (!definition_quota_allows(d, quota, len, NULL))
			purge_definition_or_tombstone(d, source, quota->highest_handle);
	}
	reserve_definition_slot(d);

	return 0;
}

/*
 * A keyring version replaces the previous one.  Half of a node's quota is reserved for revocations.
 */
static int enforce_definition_quota(struct definitions *d, const struct signed_definition *incoming,
				    const struct definitions_source *source)
{
	const bool is_irremovable = definition_is_irremovable(incoming->def.kind);
	struct signer_quota live = { &incoming->def.author, false,
				     source->is_created_here && !is_irremovable ? 1 : 2, 0 };
	struct signer_quota removals = { &incoming->def.author, true, 1, 0 };

	if (incoming->def.kind == DEFINITION_KEY_ORDER) {
		reserve_definition_slot(d);
		return 0;
	}
	/* A node must have the tombstone quota to remove what it defines. */
	if (source->is_created_here && !is_irremovable &&
	    !definition_quota_allows(d, &removals, 0, NULL))
		return -EDQUOT;

	return make_room_in_signer_quota(d, &live, incoming->len, &incoming->def.id, source);
}

int definitions_insert(struct definitions *d, struct signed_definition *incoming,
		       const struct definitions_source *source, uint32_t *ret)
{
	int r = definitions_check_insert(d, incoming, source->now);

	if (r == 0)
		r = enforce_definition_quota(d, incoming, source);
	if (r == 0 && !source->is_from_disk)
		r = persist_definition_record(d, RECORD_DEFINITION, &incoming->def.id,
					      incoming->bytes, incoming->len,
					      source->is_created_here);
	if (r < 0) {
		free(incoming);
		return r;
	}
	*ret = insert_definition(d, incoming, source);

	return 0;
}

int definitions_insert_removal(struct definitions *d, struct removal *removal,
			       const struct definitions_source *source, uint32_t *ret)
{
	struct signer_quota quota = { &removal->remover, true, 2, 0 };
	uint32_t handle = definitions_find_live_handle(d, &removal->id);
	int r = definitions_check_removal(d, removal, source->now);

	/* These kinds are never removed.  The removal is stored without effect, as on all nodes. */
	if (handle != DIGEST_SET_NONE &&
	    definition_is_irremovable(d->entries[handle].live_definition->def.kind))
		handle = DIGEST_SET_NONE;
	if (r == 0)
		r = make_room_in_signer_quota(d, &quota, 0, &removal->id, source);
	if (r == 0 && !source->is_from_disk)
		r = persist_definition_record(d, RECORD_REMOVAL, &removal->id, removal->bytes,
					      removal->len, source->is_created_here);
	if (r < 0) {
		free(removal);
		return r;
	}
	if (handle == DIGEST_SET_NONE) {
		handle = alloc_definition_slot(d);
		insert_definition_tombstone(d, handle, removal);
	} else {
		remove_live_definition(d, source, handle, removal);
	}
	*ret = handle;

	return 0;
}

/* ---- expiry ---------------------------------------------------------------- */

void definitions_expire(struct definitions *d, ms_t now)
{
	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct definitions_source source = { .now = now };
		const struct definitions_entry *entry = &d->entries[i];

		if ((entry->live_definition &&
		     definition_entry_has_expired(d, entry->live_definition->expires_at_s, now)) ||
		    (entry->tombstone &&
		     definition_entry_has_expired(d, entry->tombstone->expires_at_s, now)))
			purge_definition_or_tombstone(d, &source, i);
	}
}
