/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-store - persist row tables on disk
 *
 * Each table is one record: its head and all its rows, encoded like the reply to a pull.  A stored
 * table is therefore always consistent.  Its signature is verified before use.
 *
 * A table may have thousands of rows, so writes are batched for STORE_LAZY_MS.  That uses up the
 * delay allowed for lazy records, so the last table of a batch is stored durably, which also
 * flushes the others.  A crash loses at most the last STORE_LAZY_MS of changes, and anti-entropy
 * restores them.
 *
 * Restored tables are held back until their network is joined, because only then is it known
 * whether their owner is a member.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/private.h"

#define TABLE_KEY_LEN (NETWORK_ID_LEN + NODE_ID_LEN)

static void build_row_table_record_key(const struct network_id *network,
				       const struct node_id *owner, uint8_t ret[TABLE_KEY_LEN])
{
	memcpy(ret, network->b, NETWORK_ID_LEN);
	memcpy(ret + NETWORK_ID_LEN, owner->b, NODE_ID_LEN);
}

static int write_row_table_record(struct rows *r, const struct network_id *network,
				  const struct node_id *owner, const uint8_t *value, size_t len,
				  enum durability how)
{
	const struct env *env = engine_env(r->engine);
	uint8_t key[TABLE_KEY_LEN];

	build_row_table_record_key(network, owner, key);

	return env->ops->store(env->ctx,
			       &(struct record){ .kind = RECORD_ROW,
						 .key = key,
						 .key_len = sizeof(key),
						 .value = value,
						 .len = (uint32_t)len },
			       how, NULL);
}

/*
 * If a durable write fails (disk full), fall back to a lazy one.  If that fails too, the table's
 * next change retries.
 */
static void persist_row_table(struct rows *r, struct row_owner *o, enum durability how)
{
	const struct row_table *t = &o->table;
	const struct network_id *network;
	struct tlv_writer w;

	o->dirty = false;
	transfer_encode_row_table(t, row_Reach_WHOLE, 0, row_Recovery_UNSTATED, &w);
	network = &t->head->head.network;
	if (write_row_table_record(r, network, &t->owner, w.buf, w.len, how) < 0 &&
	    how == STORE_DURABLE)
		(void)write_row_table_record(r, network, &t->owner, w.buf, w.len, STORE_LAZY);
	free(w.buf);
}

void row_store_mark_dirty(struct rows *r, struct row_owner *o)
{
	o->dirty = true;
	if (r->store_at == MS_NEVER)
		r->store_at = r->now + STORE_LAZY_MS;
}

void rows_flush_to_disk(struct rows *r)
{
	struct row_owner *last = NULL;

	r->store_at = MS_NEVER;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		for (uint32_t k = 0; k < r->networks[i].n; k++) {
			struct row_owner *o = r->networks[i].owners[k].owner;

			if (!o->dirty)
				continue;
			if (last)
				persist_row_table(r, last, STORE_LAZY);
			last = o;
		}
	if (last)
		persist_row_table(r, last, STORE_DURABLE);
}

void row_store_tick(struct rows *r, ms_t now)
{
	if (now >= r->store_at)
		rows_flush_to_disk(r);
}

void row_store_remove(struct rows *r, const struct network_id *network, const struct node_id *owner)
{
	(void)write_row_table_record(r, network, owner, NULL, 0, STORE_LAZY);
}

/* ---- tables from the disk ---------------------------------------------------- */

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
