/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-restore - load the row tables that table-store.c has written
 *
 * Restored tables are held back until their network is joined, because only then is it known
 * whether their owner is a member.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/members/gossip-core.h"
#include "overlay/rows/private.h"
#include "overlay/rows/row.pb.h"

/* A table from the disk, whose signature was not checked yet. */
struct restored_table {
	struct restored_table *next;
	struct row_transfer table;
};

static bool record_key_matches_head(const struct record *record, const struct head *head)
{
	uint8_t key[TABLE_KEY_LEN];

	build_row_table_record_key(&head->network, &head->owner, key);

	return record->key_len == sizeof(key) && memcmp(record->key, key, sizeof(key)) == 0;
}

void row_store_restore(struct rows *rows, const struct record *record)
{
	struct restored_table *restored = xcalloc(1, sizeof(*restored));

	if (!transfer_decode_row_table(&restored->table, record->value, record->len)) {
		free(restored);
		return;
	}
	if (restored->table.pull_mode != row_Reach_WHOLE ||
	    !record_key_matches_head(record, &restored->table.head->head)) {
		transfer_clear_rows(&restored->table);
		free(restored);
		return;
	}
	restored->next = rows->restored_tables;
	rows->restored_tables = restored;
}

/* Remove the next table of a network, or of any, from the list.  Return: NULL at the end. */
static struct restored_table *pop_restored_row_table(struct rows *rows,
						     const struct network_id *network)
{
	struct restored_table **at = &rows->restored_tables, *ret;

	while (*at && network && !network_id_equal(&(*at)->table.head->head.network, network))
		at = &(*at)->next;
	ret = *at;
	if (ret)
		*at = ret->next;

	return ret;
}

/* The head must be signed by its owner, and this node's own must be from an earlier generation. */
static bool stored_table_head_is_valid(struct rows *rows, const struct signed_head *head)
{
	const uint8_t *key = rows_member_public_key(rows, &head->head.owner);

	if (node_id_equal(&head->head.owner, gossip_node_id(rows->gossip)) &&
	    head->head.version >> 32 >= gossip_own_generation(rows->gossip))
		return false;

	return key && row_head_verify(gossip_env(rows->gossip), head, key);
}

static bool install_restored_row_table(struct rows *rows, struct row_network *net,
				       struct row_transfer *t)
{
	struct row_owner *o = row_owner_get_or_create(rows, net, &t->head->head.owner);

	if (!o || o->table.head || !stored_table_head_is_valid(rows, t->head) ||
	    !row_owner_replace_table(rows, net, o, t->head, t->rows, t->n_rows))
		return false;
	t->head = NULL;
	t->rows = NULL;
	t->n_rows = 0;

	return true;
}

void row_store_load_network(struct rows *rows, struct row_network *net)
{
	struct restored_table *restored;

	while ((restored = pop_restored_row_table(rows, &net->id))) {
		const struct node_id owner = restored->table.head->head.owner;

		if (!install_restored_row_table(rows, net, &restored->table))
			row_store_remove(rows, &net->id, &owner);
		transfer_clear_rows(&restored->table);
		free(restored);
	}
}

void row_store_delete_network(struct rows *rows, const struct network_id *network)
{
	struct restored_table *restored;

	while ((restored = pop_restored_row_table(rows, network))) {
		const struct head *head = &restored->table.head->head;

		row_store_remove(rows, &head->network, &head->owner);
		transfer_clear_rows(&restored->table);
		free(restored);
	}
}

void row_store_clear(struct rows *rows)
{
	struct restored_table *restored;

	while ((restored = pop_restored_row_table(rows, NULL))) {
		transfer_clear_rows(&restored->table);
		free(restored);
	}
}
