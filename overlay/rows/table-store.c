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
 */
#include <stdlib.h>

#include "overlay/members/gossip-core.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/private.h"

void build_row_table_record_key(const struct network_id *network, const struct node_id *owner,
				uint8_t ret[TABLE_KEY_LEN])
{
	memcpy(ret, network->bytes, NETWORK_ID_LEN);
	memcpy(ret + NETWORK_ID_LEN, owner->bytes, NODE_ID_LEN);
}

static int write_row_table_record(struct rows *rows, const struct network_id *network,
				  const struct node_id *owner, const uint8_t *value, size_t len,
				  enum durability how)
{
	const struct env *env = gossip_env(rows->gossip);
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
static void persist_row_table(struct rows *rows, struct row_owner *o, enum durability how)
{
	const struct row_table *t = &o->table;
	const struct network_id *network;
	struct tlv_writer w;

	o->is_unsaved = false;
	transfer_encode_row_table(t, row_Reach_WHOLE, 0, row_Recovery_UNSTATED, &w);
	network = &t->head->head.network;
	if (write_row_table_record(rows, network, &t->owner, w.buf, w.len, how) < 0 &&
	    how == STORE_DURABLE)
		(void)write_row_table_record(rows, network, &t->owner, w.buf, w.len, STORE_LAZY);
	free(w.buf);
}

void row_store_mark_dirty(struct rows *rows, struct row_owner *o)
{
	o->is_unsaved = true;
	if (rows->persist_tables_at == MS_NEVER)
		rows->persist_tables_at = rows->now + STORE_LAZY_MS;
}

void rows_flush_to_disk(struct rows *rows)
{
	struct row_owner *last = NULL;

	rows->persist_tables_at = MS_NEVER;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		for (uint32_t k = 0; k < rows->networks[i].n_owners; k++) {
			struct row_owner *o = rows->networks[i].owners[k].owner;

			if (!o->is_unsaved)
				continue;
			if (last)
				persist_row_table(rows, last, STORE_LAZY);
			last = o;
		}
	if (last)
		persist_row_table(rows, last, STORE_DURABLE);
}

void row_store_tick(struct rows *rows, ms_t now)
{
	if (now >= rows->persist_tables_at)
		rows_flush_to_disk(rows);
}

void row_store_remove(struct rows *rows, const struct network_id *network,
		      const struct node_id *owner)
{
	(void)write_row_table_record(rows, network, owner, NULL, 0, STORE_LAZY);
}
