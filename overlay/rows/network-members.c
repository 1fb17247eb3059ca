/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-members - the members of each joined network and their row tables */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/private.h"

struct row_network *rows_find_network(struct rows *r, const struct network_id *id)
{
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		if (r->networks[i].joined && network_id_equal(&r->networks[i].id, id))
			return &r->networks[i];

	return NULL;
}

/* ---- owners ---------------------------------------------------------------- */

static uint32_t row_owner_lower_bound(const struct row_network *n, const struct node_id *id)
{
	uint32_t low = 0, high = n->n;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (node_id_cmp(&n->owners[mid].id, id) < 0)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

struct row_owner *row_owner_find(const struct row_network *n, const struct node_id *id)
{
	uint32_t i = row_owner_lower_bound(n, id);

	return i < n->n && node_id_equal(&n->owners[i].id, id) ? n->owners[i].owner : NULL;
}

static uint32_t row_owner_range_bound(const struct row_network *n, const struct id_range *range,
				      int order)
{
	uint32_t low = 0, high = n->n;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (id_range_cmp(range, &n->owners[mid].id) < order)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

uint32_t row_owners_range_begin(const struct row_network *n, const struct id_range *range)
{
	return row_owner_range_bound(n, range, 0);
}

uint32_t row_owners_range_end(const struct row_network *n, const struct id_range *range)
{
	return row_owner_range_bound(n, range, 1);
}

struct row_owner *row_owner_insert(struct row_network *n, const struct node_id *id)
{
	uint32_t at = row_owner_lower_bound(n, id);
	struct row_owner *o;

	if (at < n->n && node_id_equal(&n->owners[at].id, id))
		return n->owners[at].owner;
	if (n->n == n->cap) {
		n->cap += n->cap / 2 + 4;
		n->owners = xreallocarray(n->owners, n->cap, sizeof(*n->owners));
	}
	o = xcalloc(1, sizeof(*o));
	o->table.owner = *id;
	memmove(n->owners + at + 1, n->owners + at, (n->n++ - at) * sizeof(*n->owners));
	n->owners[at] = (struct owner_slot){ .id = *id, .owner = o };

	return o;
}

static void free_row_owner(struct row_owner *o)
{
	row_table_clear(&o->table);
	free(o);
}

/* ---- members --------------------------------------------------------------- */

const uint8_t *rows_member_public_key(struct rows *r, const struct node_id *id)
{
	const struct members *t = engine_members(r->engine);
	uint32_t slot = members_find(t, id);
	const struct member *m = slot == MEMBER_NONE ? NULL : members_at(t, slot);

	return m && m->state != MEMBER_LEFT ? m->profile->key : NULL;
}

bool rows_is_network_member(struct rows *r, const struct row_network *n, const struct node_id *id)
{
	return n == r->networks ? rows_member_public_key(r, id) != NULL
				: row_owner_find(n, id) != NULL;
}

struct row_owner *row_owner_get_or_create(struct rows *r, struct row_network *n,
					  const struct node_id *id)
{
	struct row_owner *o = row_owner_find(n, id);

	if (!o && n == r->networks && rows_member_public_key(r, id))
		o = row_owner_insert(n, id);

	return o;
}

static bool get_live_peer(const struct members *t, const struct node_id *id, struct peer *ret)
{
	uint32_t slot = members_find(t, id);

	if (slot == MEMBER_NONE || members_at(t, slot)->state > MEMBER_SUSPECT)
		return false;
	*ret = member_peer(members_at(t, slot));

	return true;
}

static bool peer_list_contains(const struct node_id *id, const struct peer *peers, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (node_id_equal(&peers[i].id, id))
			return true;

	return false;
}

/* Tries all members of a small network in turn, and random ones of a large one. */
size_t rows_pick_members(void *rows, uint16_t scope, size_t max, struct peer *ret, ms_t)
{
	struct rows *r = rows;
	const struct row_network *n = &r->networks[scope];
	const struct members *t = engine_members(r->engine);
	uint32_t at = n->n ? engine_random(r->engine, n->n) : 0;
	size_t tries = n->n <= 2 * max ? n->n : 8 * max, got = 0;

	for (; tries > 0 && got < max; tries--) {
		const struct node_id *id = &n->owners[at].id;

		if (!node_id_equal(id, engine_id(r->engine)) && !peer_list_contains(id, ret, got))
			got += get_live_peer(t, id, &ret[got]);
		at = n->n <= 2 * max ? (at + 1) % n->n : engine_random(r->engine, n->n);
	}

	return got;
}

/* ---- changes --------------------------------------------------------------- */

static void emit_row_event(struct rows *r, uint16_t kind, const struct node_id *owner,
			   const void *more)
{
	engine_emit_event(r->engine, &(struct event){ .kind = kind, .node = *owner, .more = more },
			  r->now);
}

void row_owner_remove(struct rows *r, struct row_network *n, const struct node_id *id)
{
	uint32_t at = row_owner_lower_bound(n, id);
	struct row_owner *o = row_owner_find(n, id);

	if (!o)
		return;
	n->root ^= n->owners[at].digest;
	if (o->table.head)
		row_store_remove(r, &n->id, id);
	memmove(n->owners + at, n->owners + at + 1, (--n->n - at) * sizeof(*n->owners));
	if (o->table.n > 0 || o->table.n_out_of_order > 0)
		emit_row_event(r, EVENT_ROWS_REMOVED, &o->table.owner, &n->id);
	free_row_owner(o);
}

void rows_network_clear(struct row_network *n)
{
	for (uint32_t i = 0; i < n->n; i++)
		free_row_owner(n->owners[i].owner);
	free(n->owners);
	while (n->deferred) {
		struct deferred_change *first = n->deferred;

		n->deferred = first->next;
		free(first->row);
		free(first);
	}
	*n = (struct row_network){ .joined = false };
}

/* Add or remove a member of a network when its presence row appears or disappears. */
static void on_presence_row_change(struct rows *r, const struct node_id *owner,
				   const struct row *row, bool gone)
{
	struct row_network *n = NULL;
	struct network_id id;

	if (row->key_len == NETWORK_ID_LEN && network_id_decode(row->bytes, row->key_len, &id))
		n = rows_find_network(r, &id);
	if (!n || n == r->networks || node_id_equal(owner, engine_id(r->engine)))
		return;
	if (gone)
		row_owner_remove(r, n, owner);
	else if (!row_owner_insert(n, owner)->table.head && r->started)
		anti_entropy_schedule_first_pull(r, n, owner, r->now);
}

struct watcher {
	struct rows *rows;
	struct row_network *network;
};

static void on_row_changed(void *ctx, const struct row_table *t, const struct row *was,
			   const struct row *now)
{
	const struct watcher *w = ctx;
	const struct row_event more = { .network = w->network->id,
					.row = now ? now : was,
					.gone = now == NULL };

	if (!more.row)
		return;
	if (w->network == w->rows->networks && more.row->kind == ROW_PRESENCE)
		on_presence_row_change(w->rows, &t->owner, more.row, more.gone);
	emit_row_event(w->rows, EVENT_ROW, &t->owner, &more);
}

/* Update the root after a change of the table's head. */
static void update_network_root_hash(struct row_network *n, const struct row_owner *o)
{
	struct owner_slot *slot = &n->owners[row_owner_lower_bound(n, &o->table.owner)];

	n->root ^= slot->digest;
	slot->digest = o->table.head ? hash_mix64(o->table.head->digest) : 0;
	n->root ^= slot->digest;
}

enum table_verdict row_owner_apply_change(struct rows *r, struct row_network *n,
					  struct row_owner *o, struct row_change *c)
{
	struct watcher watcher = { r, n };
	const struct table_watch watch = { .changed = on_row_changed, .ctx = &watcher };
	enum table_verdict v = row_table_apply_change(&o->table, c, &watch);

	update_network_root_hash(n, o);

	return v;
}

bool row_owner_replace_table(struct rows *r, struct row_network *n, struct row_owner *o,
			     struct signed_head *head, struct row **rows, uint32_t n_rows)
{
	struct watcher watcher = { r, n };
	const struct table_watch watch = { .changed = on_row_changed, .ctx = &watcher };
	bool ok = row_table_replace(&o->table, head, rows, n_rows, &watch);

	update_network_root_hash(n, o);

	return ok;
}
