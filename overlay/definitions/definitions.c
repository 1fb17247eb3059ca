/* SPDX-License-Identifier: GPL-2.0-or-later */
/* definitions - replicated networks, services, address spaces, keyring versions and revocations */
#include "overlay/definitions/definitions.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/definitions/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"

#define EARLIEST_VALID_TIME_S 1767225600 /* 2026-01-01 */
#define CLOCK_SKEW_S	      86400	 /* tolerated between nodes */

/* ---- the module ------------------------------------------------------------ */

static void definitions_receive_cb(void *self, const struct origin *o, const struct tlv *tlv,
				   ms_t now)
{
	definitions_receive_tlv(self, o, tlv, now);
}

static uint64_t definitions_root_hash_cb(void *self, const struct node_id *)
{
	return definitions_root_hash(self);
}

static void definitions_on_peer_digest(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct definitions *d = self;

	set_sync_on_peer_digest(&d->sync, o, equal, now);
}

static void definitions_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct definitions *d = self;

	if (ev->kind == EVENT_MEMBER_JOINED)
		set_sync_on_member_joined(&d->sync, &ev->node, now);
}

/*
 * Signatures were checked before the definition was stored; to check thousands again would delay
 * a start.  The id proves that the bytes are unchanged.
 */
static void restore_definition(struct definitions *d, const struct record *record)
{
	const struct definitions_source source = { .is_from_disk = true };
	struct signed_definition *incoming;
	struct proof proof;
	uint32_t handle;

	if (definition_parse(record->value, record->len, &proof, &incoming) < 0)
		return;
	if (record->key_len == DEFINITION_ID_LEN &&
	    memcmp(record->key, incoming->def.id.bytes, record->key_len) == 0)
		(void)definitions_insert(d, incoming, &source, &handle);
	else
		free(incoming);
}

static void restore_definition_removal(struct definitions *d, const struct record *record)
{
	const struct definitions_source source = { .is_from_disk = true };
	struct removal *removal;
	struct proof proof;
	uint32_t handle;

	if (definition_removal_parse(record->value, record->len, &proof, &removal) < 0)
		return;
	if (record->key_len == DEFINITION_ID_LEN &&
	    memcmp(record->key, removal->id.bytes, record->key_len) == 0)
		(void)definitions_insert_removal(d, removal, &source, &handle);
	else
		free(removal);
}

static void definitions_restore_record(void *self, const struct record *record)
{
	if (record->kind == RECORD_DEFINITION)
		restore_definition(self, record);
	else
		restore_definition_removal(self, record);
}

const struct module_ops definitions_ops = {
	.name = "definitions",
	.first_tlv_kind = TLV_DEFINITION,
	.last_tlv_kind = TLV_DEFINITION_WANT,
	.receive = definitions_receive_cb,
	.digest = definitions_root_hash_cb,
	.on_peer_digest = definitions_on_peer_digest,
	.on_member_event = definitions_on_member_event,
	.first_record_kind = RECORD_DEFINITION,
	.last_record_kind = RECORD_REMOVAL,
	.restore = definitions_restore_record,
};

struct definitions *definitions_new(struct gossip *gossip)
{
	struct definitions *d = xcalloc(1, sizeof(*d));

	d->gossip = gossip;
	d->first_free = DIGEST_SET_NONE;
	definitions_gossip_init(d);

	return d;
}

void definitions_free(struct definitions *d)
{
	if (!d)
		return;
	set_sync_clear(&d->sync);
	definitions_table_clear(d);
	free(d);
}

bool definitions_are_synced(const struct definitions *d)
{
	return set_sync_is_converged(&d->sync);
}

void definitions_set_cluster_key(struct definitions *d, const uint8_t key[NODE_KEY_LEN])
{
	memcpy(d->cluster_public_key, key, sizeof(d->cluster_public_key));
	d->has_cluster_public_key = true;
}

void definitions_set_clock(struct definitions *d, uint64_t now_s, ms_t now)
{
	d->wall_clock_s = now_s;
	d->wall_clock_read_at_ms = now;
	definitions_expire(d, now);
}

/* ---- adding, removing ------------------------------------------------------ */

/* Fail if the name is taken, or if a keyring version is invalid or not newer. */
static int check_definition_conflict(const struct definitions *d, const struct definition *def,
				     struct err *e)
{
	if (def->kind == DEFINITION_KEY_ORDER) {
		int order, r = definitions_cmp_keyring_version(d, def, &order);

		if (r == -EKEYREJECTED)
			return err_sys(e, EKEYREJECTED,
				       "the keyring version is not signed by the cluster's key");
		if (r < 0)
			return err_sys(e, EINVAL, "the keyring version is malformed");
		if (order <= 0)
			return err_sys(
				e, EEXIST,
				"the cluster already has this keyring version or a newer one");

		return 0;
	}
	if (definition_has_name(def->kind) &&
	    definitions_find_name_holder(d, def->kind, def->name) != DIGEST_SET_NONE)
		return err_sys(
			e, EEXIST,
			"definition %s: the name is already in use in the cluster; choose another "
			"name, or remove that one first",
			def->name);

	return 0;
}

int definitions_add(struct definitions *d, uint8_t kind, const char *name, const uint8_t *body,
		    size_t len, struct definition_id *ret, ms_t now, struct err *e)
{
	const struct definitions_source source = { .is_created_here = true, .now = now };
	const uint64_t wall = definitions_wall_clock(d, now);
	/* Never earlier than a known definition, so that a slow clock does not win names. */
	struct definition def = { .kind = kind,
				  .created_unix_s = wall > d->latest_created ? wall
									     : d->latest_created,
				  .body = body };
	const char *text = name ? name : "";
	int r = definition_validate(kind, text, len, e);
	struct definition_id id;
	struct signed_definition *signed_def;
	uint32_t handle;

	if (r == 0 && kind >= DEFINITION_KINDS)
		r = err_sys(e, EINVAL, "definition %s: kind %u is unknown to this release", text,
			    kind);
	if (r < 0)
		return r;
	memcpy(def.name, text, strlen(text));
	def.body_len = (uint16_t)len;
	r = check_definition_conflict(d, &def, e);
	if (r < 0)
		return r;

	signed_def = definition_sign(gossip_env(d->gossip), gossip_self(d->gossip), &def);
	id = signed_def->def.id;
	r = definitions_insert(d, signed_def, &source, &handle);
	if (r == -EDQUOT)
		return err_sys(
			e, ENOSPC,
			"definition %s: this node's quota is used up (%d definitions, %d bytes, %d "
			"removals in %d days); create it on another node, remove some, or wait",
			text, DEFINITIONS_LIVE, DEFINITIONS_BYTES, DEFINITIONS_REMOVED,
			DEFINITIONS_TOMBSTONE_TTL_S / (24 * 3600));
	if (r < 0)
		return err_sys(e, -r, "cannot add definition of kind %u %s", kind, text);
	definitions_gossip_entry(d, handle, true, now);
	*ret = id;

	return 0;
}

/*
 * The time to sign in a tombstone, or 0 if the clock is known to be behind.  Other nodes would drop
 * a tombstone with such a date as expired; one without a date never expires.
 */
static uint64_t get_removal_time(const struct definitions *d, ms_t now)
{
	const uint64_t wall = definitions_wall_clock(d, now);

	return wall < EARLIEST_VALID_TIME_S || wall + CLOCK_SKEW_S < d->latest_created ? 0 : wall;
}

int definitions_remove(struct definitions *d, const struct definition_id *id, ms_t now,
		       struct err *e)
{
	const struct definitions_source source = { .is_created_here = true, .now = now };
	uint32_t handle = definitions_find_live_handle(d, id);
	struct removal *removal;
	int r;

	if (handle == DIGEST_SET_NONE) {
		if (!definitions_is_removed(d, id))
			return err_sys(e, ENOENT, "definition: unknown ID");
		return 0;
	}
	if (definition_is_irremovable(d->entries[handle].live_definition->def.kind))
		return err_sys(e, EPERM, "cannot remove a keyring version or a token revocation");
	removal = definition_removal_sign(gossip_env(d->gossip), gossip_self(d->gossip), id,
					  get_removal_time(d, now));
	r = definitions_insert_removal(d, removal, &source, &handle);
	if (r < 0)
		return err_sys(e, -r, "cannot store the removal of the definition");
	definitions_gossip_entry(d, handle, true, now);

	return 0;
}

/* ---- reading --------------------------------------------------------------- */

static bool copy_definition_out(const struct definitions *d, uint32_t handle,
				struct definition *ret)
{
	if (handle == DIGEST_SET_NONE)
		return false;
	*ret = definitions_get_by_handle(d, handle);

	return true;
}

bool definitions_find_by_id(const struct definitions *d, const struct definition_id *id,
			    struct definition *ret)
{
	return copy_definition_out(d, definitions_find_live_handle(d, id), ret);
}

bool definitions_find_by_name(const struct definitions *d, uint8_t kind, const char *name,
			      struct definition *ret)
{
	return copy_definition_out(d, definitions_find_name_holder(d, kind, name), ret);
}

bool definitions_token_is_revoked(const struct definitions *d, const uint8_t id[TOKEN_ID_LEN])
{
	for (uint32_t i = 0; i < d->n_entries; i++) {
		const struct signed_definition *live = d->entries[i].live_definition;

		if (live && live->def.kind == DEFINITION_REVOKED &&
		    memcmp(live->def.body, id, TOKEN_ID_LEN) == 0)
			return true;
	}

	return false;
}

bool definitions_next_of_kind(const struct definitions *d, uint8_t kind, uint32_t *cursor,
			      struct definition *ret)
{
	while (*cursor < d->n_entries) {
		const uint32_t i = (*cursor)++;

		if (!d->entries[i].live_definition ||
		    d->entries[i].live_definition->def.kind != kind)
			continue;
		*ret = definitions_get_by_handle(d, i);
		return true;
	}

	return false;
}

uint64_t definitions_root_hash(const struct definitions *d)
{
	return d->digests.xor_of_all;
}

const struct definitions_counters *definitions_counters(const struct definitions *d)
{
	return &d->counters;
}
