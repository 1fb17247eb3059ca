/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-transfer - encode and decode a row table, or a delta of it, as the TLVs of one message
 *
 * This is the reply to a pull; a record on disk has the same format, with all rows.  A
 * TLV_ROW_TABLE contains the signed head and the number of TLV_ROW_ITEMs that follow, sorted by key
 * hash.
 *
 * This module sends no message and verifies no signature.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/base/bytes.h"
#include "overlay/rows/private.h"
#include "overlay/rows/row.pb.h"

#define KEPT_LEN 4

static_assert(sizeof(((row_Table *)0)->kept.bytes) == TABLE_ROWS * KEPT_LEN, "of all rows");
static_assert(TABLE_BYTES + 8 * TABLE_ROWS + row_Table_size + 2 * TLV_HEADER < STREAM_PAYLOAD,
	      "a table goes in one message");

/* ---- writing --------------------------------------------------------------- */

static bool transfer_includes_row(const struct row *row, uint32_t mode, uint64_t since_version)
{
	return mode == row_Reach_WHOLE || row->version > since_version;
}

static void encode_row_table_header(struct tlv_writer *w, const struct row_table *t, uint32_t mode,
				    uint64_t since_version, uint32_t recovery_state)
{
	row_Table m = row_Table_init_zero;

	m.network.size = (pb_size_t)network_id_encode(&t->head->head.network, m.network.bytes);
	m.has_head = true;
	row_head_encode(t->head, &m.head);
	m.reach = (row_Reach)mode;
	m.recovery = (row_Recovery)recovery_state;
	for (uint32_t i = 0; i < t->n_rows; i++) {
		if (transfer_includes_row(t->rows[i], mode, since_version)) {
			m.rows++;
		} else if (mode == row_Reach_LIST) {
			put_le32(m.kept.bytes + m.kept.size,
				 (uint32_t)(t->rows[i]->leaf.key_hash >> 32));
			m.kept.size += KEPT_LEN;
		}
	}
	(void)tlv_put_protobuf(w, TLV_ROW_TABLE, row_Table_fields, &m);
}

void transfer_encode_row_table(const struct row_table *t, uint32_t mode, uint64_t since_version,
			       uint32_t recovery_state, struct tlv_writer *ret)
{
	size_t cap = t->n_bytes + 8 * (size_t)t->n_rows + row_Table_size + TLV_HEADER;
	struct tlv_writer w = { .buf = xmalloc(cap), .cap = cap };

	encode_row_table_header(&w, t, mode, since_version, recovery_state);
	for (uint32_t i = 0; i < t->n_rows; i++)
		if (transfer_includes_row(t->rows[i], mode, since_version)) {
			const struct row *row = t->rows[i];
			row_Row m;

			row_encode(row, true, &m);
			(void)tlv_put_protobuf(&w, TLV_ROW_ITEM, row_Row_fields, &m);
		}
	*ret = w;
}

/* ---- reading --------------------------------------------------------------- */

void transfer_clear_rows(struct row_transfer *t)
{
	for (uint32_t i = 0; i < t->n_rows; i++)
		free(t->rows[i]);
	free(t->rows);
	free(t->unchanged_key_hashes);
	free(t->head);
	*t = (struct row_transfer){ .head = NULL };
}

bool transfer_begin_row_table(struct row_transfer *t, const row_Table *m)
{
	*t = (struct row_transfer){ .pull_mode = (uint8_t)m->reach,
				    .recovery_state = (uint8_t)m->recovery,
				    .n_expected = m->rows };
	if (m->rows > TABLE_ROWS || m->reach > row_Reach_WHOLE || m->kept.size % KEPT_LEN != 0)
		return false;
	t->head = xmalloc(sizeof(*t->head));
	t->unchanged_key_hashes = xmalloc(m->kept.size);
	t->rows = xcalloc(m->rows, sizeof(struct row *));
	if (!row_head_decode(&m->head, t->head))
		return false;
	memcpy(t->unchanged_key_hashes, m->kept.bytes, m->kept.size);
	t->n_unchanged = m->kept.size / KEPT_LEN;

	return true;
}

static bool received_row_is_valid(const struct row_transfer *t, const struct row *row)
{
	return t->n_rows < t->n_expected && !row->removed &&
	       row->version <= t->head->head.version &&
	       t->n_bytes + row_bytes(row) <= TABLE_BYTES &&
	       (t->n_rows == 0 || t->rows[t->n_rows - 1]->leaf.key_hash < row->leaf.key_hash);
}

bool transfer_add_row(struct row_transfer *t, const struct tlv *tlv)
{
	row_Row m = row_Row_init_zero;
	struct row *row = tlv_decode_protobuf(tlv, row_Row_fields, &m) ? row_decode(&m, 0) : NULL;

	if (!row || !received_row_is_valid(t, row)) {
		free(row);
		return false;
	}
	t->n_bytes += (uint32_t)row_bytes(row);
	t->rows[t->n_rows++] = row;

	return true;
}

bool transfer_decode_row_table(struct row_transfer *t, const uint8_t *message, size_t len)
{
	struct tlv_reader reader = { .pos = message, .end = message + len };
	row_Table m = row_Table_init_zero;
	struct tlv tlv;

	if (tlv_next(&reader, &tlv) <= 0 || tlv.kind != TLV_ROW_TABLE ||
	    !tlv_decode_protobuf(&tlv, row_Table_fields, &m) || !m.has_head)
		return false;
	if (!transfer_begin_row_table(t, &m))
		goto fail;
	while (tlv_next(&reader, &tlv) > 0)
		if (tlv.kind != TLV_ROW_ITEM || !transfer_add_row(t, &tlv))
			goto fail;
	if (transfer_is_complete(t))
		return true;
fail:
	transfer_clear_rows(t);

	return false;
}

/* Whether the sender still has a row of the base that it did not send. */
static bool sender_still_has_row(const struct row_transfer *t, const struct row *row)
{
	uint32_t low = 0, high = t->n_unchanged, key_hash = (uint32_t)(row->leaf.key_hash >> 32);

	if (t->pull_mode != row_Reach_LIST)
		return t->pull_mode == row_Reach_DELTA;
	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (get_le32(t->unchanged_key_hashes + (size_t)KEPT_LEN * mid) < key_hash)
			low = mid + 1;
		else
			high = mid;
	}

	return low < t->n_unchanged &&
	       get_le32(t->unchanged_key_hashes + (size_t)KEPT_LEN * low) == key_hash;
}

struct row **transfer_merge_rows(const struct row_transfer *t, const struct row_table *local_table,
				 uint32_t *ret)
{
	struct row **rows = xcalloc(t->n_rows + local_table->n_rows, sizeof(struct row *));
	uint32_t i = 0, j = 0, n = 0;

	while (i < t->n_rows || j < local_table->n_rows) {
		uint64_t a = i < t->n_rows ? t->rows[i]->leaf.key_hash : UINT64_MAX;
		uint64_t b = j < local_table->n_rows ? local_table->rows[j]->leaf.key_hash
						     : UINT64_MAX;

		if (i < t->n_rows && a <= b) {
			rows[n++] = t->rows[i++];
			j += j < local_table->n_rows && a == b;
		} else {
			if (sender_still_has_row(t, local_table->rows[j]))
				rows[n++] = local_table->rows[j];
			j++;
		}
	}
	*ret = n;

	return rows;
}
