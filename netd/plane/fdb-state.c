/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fdb-state - see fdb-state.h. */
#include "netd/plane/fdb-state.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

/* ---- the table --------------------------------------------------------------- */

void fdb_state_clear(struct fdb_table *t)
{
	for (struct hash_node *n = hash_table_iterate(&t->by_key, NULL), *next; n; n = next) {
		next = hash_table_iterate(&t->by_key, n);
		free(HASH_ENTRY(struct fdb_entry, node, n));
	}
	hash_table_clear(&t->by_key);
	*t = (struct fdb_table){ 0 };
}

static bool fdb_tuple_same_key(const struct entry_tuple *a, const struct entry_tuple *b)
{
	if (a->kind != b->kind)
		return false;
	if (a->kind == ENTRY_FDB)
		return memcmp(a->mac, b->mac, sizeof(a->mac)) == 0;
	return ip_equal(&a->ip, &b->ip);
}

static bool fdb_tuple_same_value(const struct entry_tuple *a, const struct entry_tuple *b)
{
	if (a->kind == ENTRY_FDB)
		return !ip_is_set(&b->ip) || ip_equal(&a->ip, &b->ip);

	return a->kind != ENTRY_NEIGHBOUR || memcmp(a->mac, b->mac, sizeof(a->mac)) == 0;
}

static uint32_t fdb_tuple_hash(const struct entry_tuple *tuple)
{
	if (tuple->kind == ENTRY_FDB)
		return tuple->kind + hash_table_fnv1a(tuple->mac, sizeof(tuple->mac));
	return tuple->kind + hash_table_fnv1a(tuple->ip.bytes, sizeof(tuple->ip.bytes));
}

struct fdb_entry *fdb_state_find_entry(const struct fdb_table *t, const struct entry_tuple *tuple)
{
	struct hash_node *n = hash_table_find(&t->by_key, fdb_tuple_hash(tuple));

	while (n && !fdb_tuple_same_key(&HASH_ENTRY(struct fdb_entry, node, n)->tuple, tuple))
		n = hash_table_find_next(n);

	return n ? HASH_ENTRY(struct fdb_entry, node, n) : NULL;
}

/* The entry, which is a new one if there is none. */
static struct fdb_entry *find_or_create_fdb_entry(struct fdb_table *t,
						  const struct entry_tuple *tuple)
{
	struct fdb_entry *entry = fdb_state_find_entry(t, tuple);

	if (entry)
		return entry;
	entry = xcalloc(1, sizeof(*entry));
	entry->tuple = *tuple;
	hash_table_add(&t->by_key, &entry->node, fdb_tuple_hash(tuple));

	return entry;
}

static void queue_fdb_entry_for_sync(struct fdb_table *t, struct fdb_entry *entry)
{
	if (entry->state & ENTRY_QUEUED)
		return;
	entry->state |= ENTRY_QUEUED;
	entry->next_pending = NULL;
	if (!t->pending)
		t->pending_tail = &t->pending;
	*t->pending_tail = entry;
	t->pending_tail = &entry->next_pending;
}

static void queue_fdb_entry_deletion(struct fdb_table *t, struct fdb_entry *entry)
{
	entry->state |= ENTRY_TO_DELETE;
	queue_fdb_entry_for_sync(t, entry);
}

/* ---- desired entries ------------------------------------------------------- */

void fdb_state_add_desired(struct fdb_table *t, const struct entry_tuple *tuple)
{
	struct fdb_entry *entry = find_or_create_fdb_entry(t, tuple);

	/* Entries that the previous process has announced are not announced again. */
	if (!fdb_tuple_same_value(&entry->tuple, tuple) || !(entry->state & ENTRY_IN_SYNC)) {
		entry->tuple = *tuple;
		entry->state &= (uint16_t)~ENTRY_IN_SYNC;
		entry->state |= ENTRY_NEEDS_GARP | ENTRY_FRESH;
	}
	t->n_desired[tuple->kind] += !(entry->state & ENTRY_WANTED);
	entry->state |= ENTRY_WANTED;
	entry->state &= (uint16_t)~ENTRY_TO_DELETE;
	if (!(entry->state & ENTRY_IN_SYNC))
		queue_fdb_entry_for_sync(t, entry);
}

static void clear_fdb_desired_flag(struct fdb_table *t, struct fdb_entry *entry)
{
	t->n_desired[entry->tuple.kind] -= !!(entry->state & ENTRY_WANTED);
	entry->state &= (uint16_t)~ENTRY_WANTED;
}

void fdb_state_remove_desired(struct fdb_table *t, const struct entry_tuple *tuple)
{
	struct fdb_entry *entry = fdb_state_find_entry(t, tuple);

	if (!entry)
		return;
	clear_fdb_desired_flag(t, entry);
	queue_fdb_entry_deletion(t, entry);
}

struct fdb_entry *fdb_state_next_entry(const struct fdb_table *t, const struct fdb_entry *entry)
{
	struct hash_node *n = hash_table_iterate(&t->by_key, entry ? &entry->node : NULL);

	return n ? HASH_ENTRY(struct fdb_entry, node, n) : NULL;
}

void fdb_state_mark_all_stale(struct fdb_table *t)
{
	t->purges_stale = false;
	for (struct fdb_entry *entry = NULL; (entry = fdb_state_next_entry(t, entry));) {
		clear_fdb_desired_flag(t, entry);
		if (!(entry->state & ENTRY_PRESENT))
			queue_fdb_entry_for_sync(t, entry);
	}
}

void fdb_state_purge_stale(struct fdb_table *t)
{
	t->purges_stale = true;
	for (struct fdb_entry *entry = NULL; (entry = fdb_state_next_entry(t, entry));)
		if (!(entry->state & ENTRY_WANTED))
			queue_fdb_entry_deletion(t, entry);
}

/* ---- notifications --------------------------------------------------------- */

void fdb_state_requeue_entry(struct fdb_table *t, const struct entry_tuple *tuple)
{
	struct fdb_entry *entry = fdb_state_find_entry(t, tuple);

	if (!entry)
		return;
	entry->state &= (uint16_t)~ENTRY_IN_SYNC;
	entry->state |= ENTRY_FRESH;
	queue_fdb_entry_for_sync(t, entry);
}

bool fdb_state_on_kernel_delete(struct fdb_table *t, const struct entry_tuple *tuple)
{
	const struct fdb_entry *entry = fdb_state_find_entry(t, tuple);
	const bool was_in_sync = entry && entry->state & ENTRY_IN_SYNC;

	if (was_in_sync)
		fdb_state_requeue_entry(t, tuple);

	return was_in_sync && entry->state & ENTRY_WANTED;
}

bool fdb_state_on_kernel_update(struct fdb_table *t, const struct entry_tuple *tuple)
{
	const struct fdb_entry *entry = fdb_state_find_entry(t, tuple);

	return entry && !fdb_tuple_same_value(&entry->tuple, tuple) &&
	       fdb_state_on_kernel_delete(t, tuple);
}

/* ---- comparison with a dump ------------------------------------------------ */

#define SEEN_IN(place) ((unsigned int)ENTRY_SEEN * (place))
#define SEEN_ANYWHERE  SEEN_IN(ENTRY_IN_VXLAN | ENTRY_IN_BRIDGE)

static unsigned int required_fdb_dump_flags(uint8_t kind)
{
	return kind == ENTRY_FDB ? SEEN_ANYWHERE : SEEN_IN(ENTRY_IN_VXLAN);
}

void fdb_state_begin_dump(struct fdb_table *t, unsigned int kinds)
{
	for (struct fdb_entry *entry = NULL; (entry = fdb_state_next_entry(t, entry));)
		if (kinds & ENTRY_BIT(entry->tuple.kind))
			entry->state &= (uint16_t)~(SEEN_ANYWHERE | ENTRY_MISMATCH | ENTRY_FRESH);
}

void fdb_state_mark_seen_in_dump(struct fdb_table *t, const struct entry_tuple *tuple,
				 enum entry_location location, bool has_netd_flag)
{
	struct fdb_entry *entry = fdb_state_find_entry(t, tuple);

	if (!entry && !has_netd_flag)
		return;
	if (!entry)
		entry = find_or_create_fdb_entry(t, tuple);
	if (!(entry->state & ENTRY_WANTED) && (tuple->kind != ENTRY_FDB || ip_is_set(&tuple->ip)))
		entry->tuple = *tuple;
	entry->state |= (uint16_t)SEEN_IN(location);
	if (!fdb_tuple_same_value(&entry->tuple, tuple))
		entry->state |= ENTRY_MISMATCH;
}

bool fdb_state_dump_found_all(const struct fdb_table *t, unsigned int kinds)
{
	const unsigned int correct = ENTRY_WANTED | ENTRY_IN_SYNC;

	for (const struct fdb_entry *entry = NULL; (entry = fdb_state_next_entry(t, entry));) {
		const unsigned int required = required_fdb_dump_flags(entry->tuple.kind);

		if (kinds & ENTRY_BIT(entry->tuple.kind) && (entry->state & required) != required &&
		    (entry->state & (correct | ENTRY_FRESH)) == correct)
			return false;
	}

	return true;
}

uint32_t fdb_state_end_dump(struct fdb_table *t, unsigned int kinds)
{
	uint32_t drifted = 0;

	for (struct fdb_entry *entry = NULL; (entry = fdb_state_next_entry(t, entry));) {
		const unsigned int required = required_fdb_dump_flags(entry->tuple.kind);
		const bool same = (entry->state & (required | ENTRY_MISMATCH)) == required;
		const bool was_in_sync = entry->state & ENTRY_IN_SYNC;

		if (!(kinds & ENTRY_BIT(entry->tuple.kind)) || entry->state & ENTRY_FRESH)
			continue;
		entry->state &= (uint16_t)~(ENTRY_IN_SYNC | ENTRY_PRESENT);
		if (entry->state & SEEN_ANYWHERE)
			entry->state |= ENTRY_PRESENT;
		if (same)
			entry->state |= ENTRY_IN_SYNC;
		if (!(entry->state & ENTRY_WANTED) &&
		    (t->purges_stale || !(entry->state & ENTRY_PRESENT)))
			queue_fdb_entry_deletion(t, entry);
		else if (entry->state & ENTRY_WANTED && !same)
			queue_fdb_entry_for_sync(t, entry);
		drifted += entry->state & ENTRY_WANTED && was_in_sync && !same;
	}

	return drifted;
}

/* ---- the work queue -------------------------------------------------------- */

struct fdb_entry *fdb_state_pop_pending(struct fdb_table *t)
{
	struct fdb_entry *entry = t->pending;

	if (!entry)
		return NULL;
	t->pending = entry->next_pending;
	entry->state &= (uint16_t)~ENTRY_QUEUED;

	return entry;
}

void fdb_state_mark_installed(struct fdb_entry *entry)
{
	entry->state |= ENTRY_PRESENT | ENTRY_IN_SYNC | ENTRY_FRESH;
	entry->state &= (uint16_t)~ENTRY_NEEDS_GARP;
}

void fdb_state_mark_deleted(struct fdb_table *t, struct fdb_entry *entry)
{
	entry->state &= (uint16_t)~(ENTRY_PRESENT | ENTRY_IN_SYNC | ENTRY_TO_DELETE);
	entry->state |= ENTRY_FRESH;
	if (entry->state & (ENTRY_WANTED | ENTRY_QUEUED))
		return;
	hash_table_remove(&t->by_key, &entry->node);
	free(entry);
}
