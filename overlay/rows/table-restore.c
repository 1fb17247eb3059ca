/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-restore - load the row tables that table-store.c has written
 *
 * Restored tables are held back until their network is joined, because only then is it known
 * whether their owner is a member.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/rows/private.h"
#include "overlay/rows/row.pb.h"

/* A table from the disk, whose signature was not checked yet. */
struct restored_table {
	struct restored_table *next;
	struct row_transfer table;
};

static bool record_key_matches_head(const struct record *r, const struct head *head)
{
	uint8_t key[TABLE_KEY_LEN];

	build_row_table_record_key(&head->network, &head->owner, key);

	return r->key_len == sizeof(key) && memcmp(r->key, key, sizeof(key)) == 0;
}

void row_store_restore(struct rows *r, const struct record *record)
{
	struct restored_table *kept = xcalloc(1, sizeof(*kept));

	if (!transfer_decode_row_table(&kept->table, record->value, record->len)) {
		free(kept);
		return;
	}
	if (kept->table.reach != row_Reach_WHOLE ||
	    !record_key_matches_head(record, &kept->table.head->head)) {
		transfer_clear_rows(&kept->table);
		free(kept);
		return;
	}
	kept->next = r->kept;
	r->kept = kept;
}

/* Remove the next table of a network, or of any, from the list.  Return: NULL at the end. */
static struct restored_table *pop_restored_row_table(struct rows *r,
						     const struct network_id *network)
{
	struct restored_table **at = &r->kept, *ret;

	while (*at && network && !network_id_equal(&(*at)->table.head->head.network, network))
		at = &(*at)->next;
	ret = *at;
	if (ret)
		*at = ret->next;

	return ret;
}

/* The head must be signed by its owner, and this node's own must be from an earlier generation. */
static bool stored_table_head_is_valid(struct rows *r, const struct signed_head *head)
{
	const uint8_t *key = rows_member_public_key(r, &head->head.owner);

	if (node_id_equal(&head->head.owner, engine_id(r->engine)) &&
	    head->head.version >> 32 >= engine_own_generation(r->engine))
		return false;

	return key && row_head_verify(engine_env(r->engine), head, key);
}

static bool install_restored_row_table(struct rows *r, struct row_network *n,
				       struct row_transfer *t)
{
	struct row_owner *o = row_owner_get_or_create(r, n, &t->head->head.owner);

	if (!o || o->table.head || !stored_table_head_is_valid(r, t->head) ||
	    !row_owner_replace_table(r, n, o, t->head, t->rows, t->n))
		return false;
	t->head = NULL;
	t->rows = NULL;
	t->n = 0;

	return true;
}

void row_store_load_network(struct rows *r, struct row_network *n)
{
	struct restored_table *kept;

	while ((kept = pop_restored_row_table(r, &n->id))) {
		const struct node_id owner = kept->table.head->head.owner;

		if (!install_restored_row_table(r, n, &kept->table))
			row_store_remove(r, &n->id, &owner);
		transfer_clear_rows(&kept->table);
		free(kept);
	}
}

void row_store_delete_network(struct rows *r, const struct network_id *network)
{
	struct restored_table *kept;

	while ((kept = pop_restored_row_table(r, network))) {
		const struct head *head = &kept->table.head->head;

		row_store_remove(r, &head->network, &head->owner);
		transfer_clear_rows(&kept->table);
		free(kept);
	}
}

void row_store_clear(struct rows *r)
{
	struct restored_table *kept;

	while ((kept = pop_restored_row_table(r, NULL))) {
		transfer_clear_rows(&kept->table);
		free(kept);
	}
}
