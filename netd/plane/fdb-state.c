/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fdb-state - see fdb-state.h. */
#include "netd/plane/fdb-state.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

/* ---- the table --------------------------------------------------------------- */

void fdb_state_clear(struct fdb_table *t)
{
	for (struct hash_node *n = hash_table_iterate(&t->all, NULL), *next; n; n = next) {
		next = hash_table_iterate(&t->all, n);
		free(HASH_ENTRY(struct fdb_entry, node, n));
	}
	hash_table_clear(&t->all);
	*t = (struct fdb_table){ 0 };
}

static bool fdb_tuple_same_key(const struct entry_tuple *a, const struct entry_tuple *b)
{
	return a->kind == b->kind &&
	       (a->kind == ENTRY_FDB ? memcmp(a->mac, b->mac, sizeof(a->mac)) == 0
				     : ip_equal(&a->ip, &b->ip));
}

static bool fdb_tuple_same_value(const struct entry_tuple *a, const struct entry_tuple *b)
{
	if (a->kind == ENTRY_FDB)
		return !ip_is_set(&b->ip) || ip_equal(&a->ip, &b->ip);

	return a->kind != ENTRY_NEIGHBOUR || memcmp(a->mac, b->mac, sizeof(a->mac)) == 0;
}

static uint32_t fdb_tuple_hash(const struct entry_tuple *is)
{
	return is->kind + (is->kind == ENTRY_FDB ? hash_table_fnv1a(is->mac, sizeof(is->mac))
						 : hash_table_fnv1a(is->ip.b, sizeof(is->ip.b)));
}

struct fdb_entry *fdb_state_find_entry(const struct fdb_table *t, const struct entry_tuple *is)
{
	struct hash_node *n = hash_table_find(&t->all, fdb_tuple_hash(is));

	while (n && !fdb_tuple_same_key(&HASH_ENTRY(struct fdb_entry, node, n)->tuple, is))
		n = hash_table_find_next(n);

	return n ? HASH_ENTRY(struct fdb_entry, node, n) : NULL;
}

/* The entry, which is a new one if there is none. */
static struct fdb_entry *find_or_create_fdb_entry(struct fdb_table *t, const struct entry_tuple *is)
{
	struct fdb_entry *e = fdb_state_find_entry(t, is);

	if (e)
		return e;
	e = xcalloc(1, sizeof(*e));
	e->tuple = *is;
	hash_table_add(&t->all, &e->node, fdb_tuple_hash(is));

	return e;
}

static void queue_fdb_entry_for_sync(struct fdb_table *t, struct fdb_entry *e)
{
	if (e->state & ENTRY_QUEUED)
		return;
	e->state |= ENTRY_QUEUED;
	e->next_work = NULL;
	if (!t->work)
		t->work_end = &t->work;
	*t->work_end = e;
	t->work_end = &e->next_work;
}

static void queue_fdb_entry_deletion(struct fdb_table *t, struct fdb_entry *e)
{
	e->state |= ENTRY_TO_DELETE;
	queue_fdb_entry_for_sync(t, e);
}

/* ---- desired entries ------------------------------------------------------- */

void fdb_state_add_desired(struct fdb_table *t, const struct entry_tuple *is)
{
	struct fdb_entry *e = find_or_create_fdb_entry(t, is);

	/* Entries that the previous process has announced are not announced again. */
	if (!fdb_tuple_same_value(&e->tuple, is) || !(e->state & ENTRY_IN_SYNC)) {
		e->tuple = *is;
		e->state &= (uint16_t)~ENTRY_IN_SYNC;
		e->state |= ENTRY_NEEDS_GARP | ENTRY_FRESH;
	}
	t->wanted[is->kind] += !(e->state & ENTRY_WANTED);
	e->state |= ENTRY_WANTED;
	e->state &= (uint16_t)~ENTRY_TO_DELETE;
	if (!(e->state & ENTRY_IN_SYNC))
		queue_fdb_entry_for_sync(t, e);
}

static void clear_fdb_desired_flag(struct fdb_table *t, struct fdb_entry *e)
{
	t->wanted[e->tuple.kind] -= !!(e->state & ENTRY_WANTED);
	e->state &= (uint16_t)~ENTRY_WANTED;
}

void fdb_state_remove_desired(struct fdb_table *t, const struct entry_tuple *is)
{
	struct fdb_entry *e = fdb_state_find_entry(t, is);

	if (!e)
		return;
	clear_fdb_desired_flag(t, e);
	queue_fdb_entry_deletion(t, e);
}

struct fdb_entry *fdb_state_next_entry(const struct fdb_table *t, const struct fdb_entry *e)
{
	struct hash_node *n = hash_table_iterate(&t->all, e ? &e->node : NULL);

	return n ? HASH_ENTRY(struct fdb_entry, node, n) : NULL;
}

void fdb_state_mark_all_stale(struct fdb_table *t)
{
	t->complete = false;
	for (struct fdb_entry *e = NULL; (e = fdb_state_next_entry(t, e));) {
		clear_fdb_desired_flag(t, e);
		if (!(e->state & ENTRY_PRESENT))
			queue_fdb_entry_for_sync(t, e);
	}
}

void fdb_state_purge_stale(struct fdb_table *t)
{
	t->complete = true;
	for (struct fdb_entry *e = NULL; (e = fdb_state_next_entry(t, e));)
		if (!(e->state & ENTRY_WANTED))
			queue_fdb_entry_deletion(t, e);
}

/* ---- notifications --------------------------------------------------------- */

void fdb_state_requeue_entry(struct fdb_table *t, const struct entry_tuple *is)
{
	struct fdb_entry *e = fdb_state_find_entry(t, is);

	if (!e)
		return;
	e->state &= (uint16_t)~ENTRY_IN_SYNC;
	e->state |= ENTRY_FRESH;
	queue_fdb_entry_for_sync(t, e);
}

bool fdb_state_on_kernel_delete(struct fdb_table *t, const struct entry_tuple *is)
{
	const struct fdb_entry *e = fdb_state_find_entry(t, is);
	const bool was = e && e->state & ENTRY_IN_SYNC;

	if (was)
		fdb_state_requeue_entry(t, is);

	return was && e->state & ENTRY_WANTED;
}

bool fdb_state_on_kernel_update(struct fdb_table *t, const struct entry_tuple *is)
{
	const struct fdb_entry *e = fdb_state_find_entry(t, is);

	return e && !fdb_tuple_same_value(&e->tuple, is) && fdb_state_on_kernel_delete(t, is);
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
	for (struct fdb_entry *e = NULL; (e = fdb_state_next_entry(t, e));)
		if (kinds & ENTRY_BIT(e->tuple.kind))
			e->state &= (uint16_t) ~(SEEN_ANYWHERE | ENTRY_MISMATCH | ENTRY_FRESH);
}

void fdb_state_mark_seen_in_dump(struct fdb_table *t, const struct entry_tuple *is,
				 enum entry_location place, bool ours)
{
	struct fdb_entry *e = fdb_state_find_entry(t, is);

	if (!e && !ours)
		return;
	e = e ? e : find_or_create_fdb_entry(t, is);
	if (!(e->state & ENTRY_WANTED) && (is->kind != ENTRY_FDB || ip_is_set(&is->ip)))
		e->tuple = *is;
	e->state |= (uint16_t)SEEN_IN(place);
	if (!fdb_tuple_same_value(&e->tuple, is))
		e->state |= ENTRY_MISMATCH;
}

bool fdb_state_dump_found_all(const struct fdb_table *t, unsigned int kinds)
{
	const unsigned int correct = ENTRY_WANTED | ENTRY_IN_SYNC;

	for (const struct fdb_entry *e = NULL; (e = fdb_state_next_entry(t, e));) {
		const unsigned int full = required_fdb_dump_flags(e->tuple.kind);

		if (kinds & ENTRY_BIT(e->tuple.kind) && (e->state & full) != full &&
		    (e->state & (correct | ENTRY_FRESH)) == correct)
			return false;
	}

	return true;
}

uint32_t fdb_state_end_dump(struct fdb_table *t, unsigned int kinds)
{
	uint32_t drifted = 0;

	for (struct fdb_entry *e = NULL; (e = fdb_state_next_entry(t, e));) {
		const unsigned int full = required_fdb_dump_flags(e->tuple.kind);
		const bool same = (e->state & (full | ENTRY_MISMATCH)) == full;
		const bool was = e->state & ENTRY_IN_SYNC;

		if (!(kinds & ENTRY_BIT(e->tuple.kind)) || e->state & ENTRY_FRESH)
			continue;
		e->state &= (uint16_t) ~(ENTRY_IN_SYNC | ENTRY_PRESENT);
		if (e->state & SEEN_ANYWHERE)
			e->state |= ENTRY_PRESENT;
		if (same)
			e->state |= ENTRY_IN_SYNC;
		if (!(e->state & ENTRY_WANTED) && (t->complete || !(e->state & ENTRY_PRESENT)))
			queue_fdb_entry_deletion(t, e);
		else if (e->state & ENTRY_WANTED && !same)
			queue_fdb_entry_for_sync(t, e);
		drifted += e->state & ENTRY_WANTED && was && !same;
	}

	return drifted;
}

/* ---- the work queue -------------------------------------------------------- */

struct fdb_entry *fdb_state_pop_pending(struct fdb_table *t)
{
	struct fdb_entry *e = t->work;

	if (!e)
		return NULL;
	t->work = e->next_work;
	e->state &= (uint16_t)~ENTRY_QUEUED;

	return e;
}

void fdb_state_mark_installed(struct fdb_entry *e)
{
	e->state |= ENTRY_PRESENT | ENTRY_IN_SYNC | ENTRY_FRESH;
	e->state &= (uint16_t)~ENTRY_NEEDS_GARP;
}

void fdb_state_mark_deleted(struct fdb_table *t, struct fdb_entry *e)
{
	e->state &= (uint16_t) ~(ENTRY_PRESENT | ENTRY_IN_SYNC | ENTRY_TO_DELETE);
	e->state |= ENTRY_FRESH;
	if (e->state & (ENTRY_WANTED | ENTRY_QUEUED))
		return;
	hash_table_remove(&t->all, &e->node);
	free(e);
}
