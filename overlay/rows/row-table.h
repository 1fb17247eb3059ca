/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * row-table - one node's replica of the rows of one owner in one network
 *
 * Theory of operation
 *
 * The base is a set of rows together with the signed head that proves it complete up to the head's
 * version.  It is updated by a change whose base version it has reached, or replaced by another
 * member's complete table, in both cases only if the resulting Merkle root matches the signed one.
 * A change that is not newer than the base is ignored.
 *
 * Out-of-order changes are kept pending, ahead of the base, and lookups already use the newest of
 * them.  The caller pulls the missing changes.
 *
 * The base thus depends only on its head: two replicas with equal heads have equal rows, whatever
 * the order of arrival.  No tombstones are needed, because the head proves that a removed row is
 * absent.
 *
 * This module does no I/O and reads no clock; the caller verifies the signatures.
 */
#ifndef OVERLAY_ROW_TABLE_H
#define OVERLAY_ROW_TABLE_H

#include "overlay/rows/row.h"

#define TABLE_ROWS	    2048	 /* per owner and network */
#define TABLE_BYTES	    (192 * 1024) /* total size, so that a table fits into one message */
#define TABLE_PENDING_LIMIT 16		 /* further changes are pulled later */

struct row_table {
	struct node_id owner;
	struct signed_head *head;	   /* NULL: the table is empty */
	struct row **rows;		   /* sorted by key hash */
	struct merkle_cache *merkle_cache; /* Merkle cache of a large table, or NULL */
	uint32_t n_rows, cap;
	uint32_t n_bytes;
	uint8_t n_out_of_order;
	struct row_change **out_of_order; /* pending changes, sorted by version; may be NULL */
};

/* Called for each row that may have changed; @new_row is NULL if it was removed. */
struct table_watch {
	void (*changed)(void *ctx, const struct row_table *t, const struct row *old_row,
			const struct row *new_row);
	void *ctx;
};

enum table_verdict {
	TABLE_APPLIED, /* it is in the base */
	TABLE_PENDING, /* out of order, but visible; pull the missing changes */
	TABLE_OLD,     /* not newer */
	TABLE_FULL,    /* too many pending changes or rows: pull the table */
};

void row_table_clear(struct row_table *t);

static inline uint64_t table_version(const struct row_table *t)
{
	return t->head ? t->head->head.version : 0;
}

static inline uint64_t table_head_digest(const struct row_table *t)
{
	return t->head ? t->head->digest : 0;
}

/* Whether a change of that version is needed, so that its signature must be checked. */
bool row_table_needs_version(const struct row_table *t, uint64_t version);

/**
 * row_table_apply_change() - add a change by the owner
 * @c:		checked; consumed with TABLE_APPLIED and TABLE_PENDING
 */
enum table_verdict row_table_apply_change(struct row_table *t, struct row_change *c,
					  const struct table_watch *watch);

/**
 * row_table_replace() - replace all rows
 * @head:	checked, newer than the table's; consumed on success
 * @rows:	sorted by key hash; consumed on success, with the array
 *
 * @rows may contain rows of the table: these pointers stay valid.
 *
 * Return: whether the rows fit into TABLE_BYTES and match the head's root; if not, nothing was
 * changed.
 */
bool row_table_replace(struct row_table *t, struct signed_head *head, struct row **rows, uint32_t n,
		       const struct table_watch *watch);

/**
 * row_table_root_after_change() - the root of the base after one more change
 * @row:		the added or removed row
 *
 * The owner signs this root.  Return: 0 or -ENOSPC.
 */
int row_table_root_after_change(struct row_table *t, struct row *row, uint8_t ret[MERKLE_HASH_LEN]);

/* Find a row in the base, ignoring pending changes.  Return: the row, or NULL. */
const struct row *row_table_find_base(const struct row_table *t, uint64_t key_hash);

/* Find a row's current state, including pending changes.  Return: the row, or NULL. */
const struct row *row_table_find(const struct row_table *t, uint64_t key_hash);

/*
 * Iterate over the @t->n_rows + @t->n_out_of_order rows and pending changes; NULL for a superseded
 * or removed one.
 */
const struct row *row_table_nth(const struct row_table *t, uint32_t i);

#endif
