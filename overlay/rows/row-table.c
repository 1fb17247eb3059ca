/* SPDX-License-Identifier: GPL-2.0-or-later */
/* row-table - one node's replica of the rows of one owner in one network */
#include "lib/base/memory.h"
#include "overlay/rows/row-table.h"

#include <errno.h>
#include <stdlib.h>

#define MERKLE_CACHE_MIN_ROWS 64 /* below this, a Merkle cache saves no time */

static void free_row_change(struct row_change *c)
{
	free(c->row);
	free(c);
}

void row_table_clear(struct row_table *t)
{
	for (uint32_t i = 0; i < t->n_rows; i++)
		free(t->rows[i]);
	for (unsigned int i = 0; i < t->n_out_of_order; i++)
		free_row_change(t->out_of_order[i]);
	free(t->out_of_order);
	free(t->rows);
	free(t->merkle_cache);
	free(t->head);
	*t = (struct row_table){ .owner = t->owner };
}

/* ---- the base -------------------------------------------------------------- */

/* The index of the first row whose key hash is not below @key_hash. */
static uint32_t row_lower_bound(const struct row_table *t, uint64_t key_hash)
{
	uint32_t low = 0, high = t->n_rows;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (t->rows[mid]->leaf.key_hash < key_hash)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

const struct row *row_table_find_base(const struct row_table *t, uint64_t key_hash)
{
	uint32_t i = row_lower_bound(t, key_hash);

	return i < t->n_rows && t->rows[i]->leaf.key_hash == key_hash ? t->rows[i] : NULL;
}

static void reserve_row_slot(struct row_table *t)
{
	if (t->n_rows < t->cap)
		return;
	t->cap += t->cap / 2 + 4;
	t->rows = xreallocarray(t->rows, t->cap, sizeof(struct row *));
}

/*
 * Insert or replace a row, or remove it if @row is NULL; space must be reserved.  Return: the old
 * row, or NULL.
 */
static struct row *swap_row_in_table(struct row_table *t, uint64_t key_hash, struct row *row)
{
	uint32_t i = row_lower_bound(t, key_hash);
	struct row *old_row = i < t->n_rows && t->rows[i]->leaf.key_hash == key_hash ? t->rows[i]
										     : NULL;

	if (old_row && !row)
		memmove(t->rows + i, t->rows + i + 1, (--t->n_rows - i) * sizeof(struct row *));
	if (!old_row && row)
		memmove(t->rows + i + 1, t->rows + i, (t->n_rows++ - i) * sizeof(struct row *));
	if (row)
		t->rows[i] = row;
	if (t->merkle_cache)
		merkle_cache_invalidate(t->merkle_cache, key_hash);
	t->n_bytes += (uint32_t)((row ? row_bytes(row) : 0) - (old_row ? row_bytes(old_row) : 0));

	return old_row;
}

static const struct merkle_leaf *row_merkle_leaf(const void *ctx, uint32_t i)
{
	struct row *const *rows = ctx;

	return &rows[i]->leaf;
}

static struct merkle_leaves merkle_leaves_of_rows(struct row **rows, uint32_t n)
{
	return (struct merkle_leaves){ .get = row_merkle_leaf,
				       .ctx = (const void *)rows,
				       .count = n };
}

/* For a table with many rows only the changed branch is hashed again. */
static void compute_row_table_root(struct row_table *t, uint8_t ret[MERKLE_HASH_LEN])
{
	const struct merkle_leaves leaves = merkle_leaves_of_rows(t->rows, t->n_rows);

	if (!t->merkle_cache && t->n_rows >= MERKLE_CACHE_MIN_ROWS)
		t->merkle_cache = xcalloc(1, sizeof(*t->merkle_cache));
	if (t->merkle_cache)
		merkle_root_cached(&leaves, t->merkle_cache, ret);
	else
		merkle_root(&leaves, ret);
}

static int check_row_limits_and_reserve(struct row_table *t, const struct row *row)
{
	const struct row *old_row = row_table_find_base(t, row->leaf.key_hash);
	size_t bytes = t->n_bytes - (old_row ? row_bytes(old_row) : 0) + row_bytes(row);

	if (!row->removed && ((!old_row && t->n_rows >= TABLE_ROWS) || bytes > TABLE_BYTES))
		return -ENOSPC;

	reserve_row_slot(t);

	return 0;
}

int row_table_root_after_change(struct row_table *t, struct row *row, uint8_t ret[MERKLE_HASH_LEN])
{
	int err = check_row_limits_and_reserve(t, row);
	struct row *old_row;

	if (err < 0)
		return err;
	old_row = swap_row_in_table(t, row->leaf.key_hash, row->removed ? NULL : row);
	compute_row_table_root(t, ret);
	(void)swap_row_in_table(t, row->leaf.key_hash, old_row);

	return 0;
}

/* ---- pending changes ------------------------------------------------------- */

static void unlink_pending_row_change(struct row_table *t, unsigned int i)
{
	t->n_out_of_order--;
	memmove(t->out_of_order + i, t->out_of_order + i + 1,
		(t->n_out_of_order - i) * sizeof(struct row_change *));
}

static enum table_verdict queue_pending_row_change(struct row_table *t, struct row_change *c)
{
	unsigned int i = t->n_out_of_order;

	if (t->n_out_of_order == TABLE_PENDING_LIMIT)
		return TABLE_FULL;
	if (!t->out_of_order)
		t->out_of_order = xcalloc(TABLE_PENDING_LIMIT, sizeof(struct row_change *));
	for (; i > 0 && t->out_of_order[i - 1]->head.head.version > c->head.head.version; i--)
		t->out_of_order[i] = t->out_of_order[i - 1];
	t->out_of_order[i] = c;
	t->n_out_of_order++;

	return TABLE_PENDING;
}

/* The row of the newest pending change with this key hash, or NULL. */
static const struct row *find_newest_pending_row(const struct row_table *t, uint64_t key_hash)
{
	for (unsigned int i = t->n_out_of_order; i > 0; i--)
		if (t->out_of_order[i - 1]->row->leaf.key_hash == key_hash)
			return t->out_of_order[i - 1]->row;

	return NULL;
}

bool row_table_needs_version(const struct row_table *t, uint64_t version)
{
	if (version <= table_version(t))
		return false;
	for (unsigned int i = 0; i < t->n_out_of_order; i++)
		if (t->out_of_order[i]->head.head.version == version)
			return false;

	return true;
}

const struct row *row_table_find(const struct row_table *t, uint64_t key_hash)
{
	const struct row *row = find_newest_pending_row(t, key_hash);

	if (!row)
		return row_table_find_base(t, key_hash);

	return row->removed ? NULL : row;
}

const struct row *row_table_nth(const struct row_table *t, uint32_t i)
{
	const struct row *row = i < t->n_rows ? t->rows[i] : t->out_of_order[i - t->n_rows]->row;
	const struct row *newest = find_newest_pending_row(t, row->leaf.key_hash);

	if (i < t->n_rows)
		return newest ? NULL : row;

	return newest == row && !row->removed ? row : NULL;
}

static void notify_row_change(const struct table_watch *w, const struct row_table *t,
			      const struct row *old_row, const struct row *new_row)
{
	if (w)
		w->changed(w->ctx, t, old_row, new_row);
}

/* ---- updates of the base --------------------------------------------------- */

/* Apply a change, and undo it if the root does not match.  Return: TABLE_APPLIED, or why not. */
static enum table_verdict try_apply_row_change(struct row_table *t, struct row_change *c,
					       const struct table_watch *watch)
{
	struct row *put = c->row->removed ? NULL : c->row, *old_row;
	struct signed_head *head = t->head ? t->head : xmalloc(sizeof(*head));
	uint64_t key_hash = c->row->leaf.key_hash;
	uint8_t root[MERKLE_HASH_LEN];
	int err = check_row_limits_and_reserve(t, c->row);

	if (err == 0) {
		old_row = swap_row_in_table(t, key_hash, put);
		compute_row_table_root(t, root);
		if (memcmp(root, c->head.head.merkle_root, MERKLE_HASH_LEN) == 0) {
			t->head = head;
			*head = c->head;
			if (!find_newest_pending_row(t, key_hash))
				notify_row_change(watch, t, old_row, put);
			free(old_row);
			if (!put)
				free(c->row);
			free(c);
			return TABLE_APPLIED;
		}
		(void)swap_row_in_table(t, key_hash, old_row);
	}
	if (!t->head)
		free(head);

	return err < 0 ? TABLE_FULL : TABLE_PENDING;
}

/* Apply the pending changes whose gap is now filled, and drop obsolete ones. */
static void apply_pending_row_changes(struct row_table *t, const struct table_watch *watch)
{
	while (t->n_out_of_order > 0) {
		struct row_change *c = t->out_of_order[0];

		if (c->head.head.version <= table_version(t)) {
			unlink_pending_row_change(t, 0);
			free_row_change(c);
			continue;
		}
		if (c->head.head.base_version > table_version(t))
			return;
		unlink_pending_row_change(t, 0);
		if (try_apply_row_change(t, c, watch) != TABLE_APPLIED) {
			(void)queue_pending_row_change(t, c);
			return;
		}
	}
}

enum table_verdict row_table_apply_change(struct row_table *t, struct row_change *c,
					  const struct table_watch *watch)
{
	enum table_verdict v = TABLE_PENDING;
	const struct row *old_row;

	if (!row_table_needs_version(t, c->head.head.version))
		return TABLE_OLD;
	if (c->head.head.base_version <= table_version(t))
		v = try_apply_row_change(t, c, watch);
	if (v == TABLE_APPLIED) {
		apply_pending_row_changes(t, watch);
		return v;
	}
	if (v != TABLE_PENDING)
		return v;

	old_row = row_table_find(t, c->row->leaf.key_hash);
	v = queue_pending_row_change(t, c);
	if (v == TABLE_PENDING)
		notify_row_change(watch, t, old_row, row_table_find(t, c->row->leaf.key_hash));

	return v;
}

/* Both arrays are sorted by key hash; a row in only one of them was added or removed. */
static void notify_row_differences(struct row_table *t, struct row **old, uint32_t n_old,
				   const struct table_watch *watch)
{
	uint32_t i = 0, j = 0;

	while (i < n_old || j < t->n_rows) {
		uint64_t a = i < n_old ? old[i]->leaf.key_hash : UINT64_MAX;
		uint64_t b = j < t->n_rows ? t->rows[j]->leaf.key_hash : UINT64_MAX;
		struct row *old_row = i < n_old && a <= b ? old[i] : NULL;
		struct row *new_row = j < t->n_rows && b <= a ? t->rows[j] : NULL;

		i += old_row != NULL;
		j += new_row != NULL;
		if (old_row == new_row)
			continue;
		if (!find_newest_pending_row(t, old_row ? a : b))
			notify_row_change(watch, t, old_row, new_row);
		free(old_row);
	}
}

/* Report the removal of rows that existed only in pending changes which the new base supersedes. */
static void notify_dropped_pending_rows(struct row_table *t, uint64_t version,
					const struct table_watch *watch)
{
	for (unsigned int i = 0;
	     i < t->n_out_of_order && t->out_of_order[i]->head.head.version <= version; i++) {
		const struct row *row = t->out_of_order[i]->row;

		if (!row->removed && !row_table_find_base(t, row->leaf.key_hash) &&
		    find_newest_pending_row(t, row->leaf.key_hash)->version <= version)
			notify_row_change(watch, t, row, NULL);
	}
}

bool row_table_replace(struct row_table *t, struct signed_head *head, struct row **rows, uint32_t n,
		       const struct table_watch *watch)
{
	struct row **old = t->rows;
	uint32_t n_old = t->n_rows;
	const struct merkle_leaves leaves = merkle_leaves_of_rows(rows, n);
	uint8_t root[MERKLE_HASH_LEN];
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++)
		bytes += row_bytes(rows[i]);
	if (bytes > TABLE_BYTES)
		return false;
	merkle_root(&leaves, root);
	if (memcmp(root, head->head.merkle_root, MERKLE_HASH_LEN) != 0)
		return false;
	free(t->head);
	free(t->merkle_cache);
	t->merkle_cache = NULL;
	t->head = head;
	t->rows = rows;
	t->n_rows = t->cap = n;
	t->n_bytes = (uint32_t)bytes;
	notify_dropped_pending_rows(t, head->head.version, watch);
	while (t->n_out_of_order > 0 &&
	       t->out_of_order[0]->head.head.version <= head->head.version) {
		struct row_change *c = t->out_of_order[0];

		unlink_pending_row_change(t, 0);
		free_row_change(c);
	}
	notify_row_differences(t, old, n_old, watch);
	free(old);
	apply_pending_row_changes(t, watch);

	return true;
}
