/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * anti-entropy - anti-entropy for rows: find and repair differences between two members
 *
 * Theory of operation
 *
 * Every ping and ack carries a digest of the roots of the networks that both ends share.  If the
 * digests differ for longer than gossip takes, the node that notices descends the Merkle tree of
 * owner ids: for each shared network it sends the hashes of the 16 top-level ranges (Compare).  For
 * each range that differs, the reply has the hashes of its 16 subranges or, if it has few owners,
 * the versions of their heads (Heads).  The receiver of Heads pulls the tables that are newer at
 * the peer (Pull), and sends back the heads that are newer locally.
 *
 * Members of a small network in a large cluster ping each other only about once a minute, so a node
 * that has had no ping from any of them for some seconds starts a comparison anyway.
 *
 * Small messages are sent as datagrams.  Each reply depends only on the request and the tables, so
 * requests are idempotent.  A comparison or pull without a result is retried over a stream, because
 * at 33 % loss four to six datagrams in a row rarely all arrive.
 *
 * A pull requests the rows that changed since a version.  If a row was removed, the result does not
 * match the signed root; the next pull then also requests a list of the remaining rows, and the one
 * after that all rows.
 */
#include <stdlib.h>

#include "overlay/base/bytes.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/members/members.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/private.h"

#define BATCH_BYTES	    (16 * 1024) /* maximum size of a message */
#define HEADS_THRESHOLD	    4		/* send heads, not hashes, for up to this many owners */
#define HEADS_PER_TLV	    256		/* maximum heads in one TLV */
#define ENTRY_LEN	    32
#define MATCHES_TO_CONVERGE 3	 /* consecutive matching digests that end a divergence */
#define GOSSIP_SETTLE_MS    1000 /* time that gossip needs to remove a difference */
#define STREAM_FALLBACK_MS  2500 /* after this long a divergence, assume loss and use streams */
#define BACKOFF_MIN_MS	    300	 /* between comparisons while they find changes */
#define BACKOFF_MAX_MS	    2000
#define IDLE_CHECK_MS	    5000	  /* compare a network after this long without a digest */
#define EAGER_PERIOD_MS	    10000	  /* after a start, or after a member returned */
#define REPLY_TIMEOUT_MS    500		  /* then a datagram counts as lost */
#define PULL_RETRY_MS	    250		  /* minimum time between pulls of one table */
#define REPLY_RATE	    (1500 * 1000) /* bytes per second of tables sent */
#define REPLY_BURST	    (2 * REPLY_RATE)
#define HASH_LEN	    4

_Static_assert(sizeof(((row_Heads *)0)->entries.bytes) == HEADS_PER_TLV * ENTRY_LEN, "as many");

/* ---- messages -------------------------------------------------------------- */

/* TLVs for one peer, sent when the buffer is full and by message_batch_flush(). */
struct message_batch {
	struct rows *rows;
	const struct peer *to;
	struct tlv_writer w;
	uint8_t buf[BATCH_BYTES];
};

static void message_batch_init(struct message_batch *batch, struct rows *r, const struct peer *to)
{
	batch->rows = r;
	batch->to = to;
	batch->w = (struct tlv_writer){ .buf = batch->buf, .cap = sizeof(batch->buf) };
}

static void send_row_sync_message(struct rows *r, const struct peer *to, const struct tlv_writer *w)
{
	r->counters.sync_messages++;
	r->counters.sync_bytes += w->len + FRAME_OVERHEAD;
	if (w->len > DATAGRAM_PAYLOAD || r->sync.by_stream)
		engine_send_stream(r->engine, to, w);
	else
		engine_send_without_gossip(r->engine, to, w);
}

static void message_batch_flush(struct message_batch *batch)
{
	if (batch->w.len > 0)
		send_row_sync_message(batch->rows, batch->to, &batch->w);
	batch->w.len = 0;
}

static void message_batch_append(struct message_batch *batch, uint8_t kind,
				 const pb_msgdesc_t *fields, const void *m)
{
	if (tlv_put_protobuf(&batch->w, kind, fields, m))
		return;
	message_batch_flush(batch);
	(void)tlv_put_protobuf(&batch->w, kind, fields, m);
}

/* The network that a message names, if both nodes are in it; otherwise count it and return NULL. */
static struct row_network *find_shared_network(struct rows *r, const uint8_t *bytes, size_t len,
					       const struct node_id *peer)
{
	struct network_id id;
	struct row_network *n = network_id_decode(bytes, len, &id) ? rows_find_network(r, &id)
								   : NULL;

	if (n && rows_is_network_member(r, n, peer))
		return n;
	r->counters.not_in_network++;

	return NULL;
}

/* ---- digests --------------------------------------------------------------- */

/*
 * Covers the networks that both nodes share.  If they disagree on those, the cluster roots differ.
 */
uint64_t anti_entropy_shared_root(struct rows *r, const struct node_id *peer)
{
	uint64_t h = 0;

	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		const struct row_network *n = &r->networks[i];

		if (n->joined && rows_is_network_member(r, n, peer))
			h ^= hash_mix64(n->root + hash_mix64(get_le64(n->id.b) + 1));
	}

	return h;
}

/* ---- comparing ------------------------------------------------------------- */

static bool hash_child_id_ranges(const struct row_network *n, const struct id_range *range,
				 uint32_t ret[MERKLE_FANOUT])
{
	uint32_t from = row_owners_range_begin(n, range), end = row_owners_range_end(n, range);

	memset(ret, 0, MERKLE_FANOUT * sizeof(*ret));
	for (uint32_t i = from; i < end; i++) {
		const struct owner_slot *slot = &n->owners[i];

		ret[id_range_child_index(range, &slot->id)] ^= (uint32_t)slot->digest;
	}

	return from < end;
}

static void append_id_range_hashes(struct message_batch *batch, const struct row_network *n,
				   const struct id_range *range)
{
	row_Compare m = { .depth = range->depth };
	uint32_t hashes[MERKLE_FANOUT];

	m.network.size = (pb_size_t)network_id_encode(&n->id, m.network.bytes);
	memcpy(m.prefix, range->prefix, sizeof(m.prefix));
	if (hash_child_id_ranges(n, range, hashes))
		m.hashes.size = MERKLE_FANOUT * HASH_LEN;
	for (unsigned int i = 0; i < m.hashes.size / HASH_LEN; i++)
		put_le32(m.hashes.bytes + HASH_LEN * i, hashes[i]);
	message_batch_append(batch, TLV_ROW_COMPARE, row_Compare_fields, &m);
}

static void compare_shared_networks(struct rows *r, const struct peer *to, bool by_stream)
{
	struct message_batch batch;

	r->counters.compared++;
	r->sync.by_stream = by_stream;
	message_batch_init(&batch, r, to);
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		const struct row_network *n = &r->networks[i];

		if (n->joined && rows_is_network_member(r, n, &to->id))
			append_id_range_hashes(&batch, n, &(struct id_range){ .depth = 0 });
	}
	message_batch_flush(&batch);
	r->sync.by_stream = false;
}

static void start_row_comparison(struct rows *r, const struct peer *to, ms_t now)
{
	struct row_sync *s = &r->sync;
	bool by_stream = s->differs_since != 0 && now - s->differs_since >= STREAM_FALLBACK_MS;

	/* Exponential backoff, with jitter so that nodes do not synchronize. */
	s->wait = s->wait * 2 < BACKOFF_MAX_MS ? s->wait * 2 : BACKOFF_MAX_MS;
	s->next = now + s->wait / 2 + engine_random(r->engine, (uint32_t)s->wait);
	if (!by_stream)
		s->open = (struct pending_compare){ .peer = *to,
						    .root = anti_entropy_shared_root(r, &to->id),
						    .at = now + REPLY_TIMEOUT_MS };
	compare_shared_networks(r, to, by_stream);
}

static void append_row_table_head(row_Heads *m, const struct row_owner *o)
{
	uint8_t *at = m->entries.bytes + m->entries.size;

	memcpy(at, o->table.owner.b, NODE_ID_LEN);
	put_le64(at + NODE_ID_LEN, table_version(&o->table));
	put_le64(at + NODE_ID_LEN + sizeof(uint64_t), table_head_digest(&o->table));
	m->entries.size += ENTRY_LEN;
}

static void init_table_heads_message(row_Heads *m, const struct row_network *n,
				     const struct id_range *range)
{
	m->depth = range->depth;
	m->some = false;
	m->entries.size = 0;
	m->network.size = (pb_size_t)network_id_encode(&n->id, m->network.bytes);
	memcpy(m->prefix, range->prefix, sizeof(m->prefix));
}

static void append_table_heads_in_range(struct message_batch *batch, const struct row_network *n,
					const struct id_range *range)
{
	uint32_t from = row_owners_range_begin(n, range), end = row_owners_range_end(n, range);
	row_Heads m;

	if (end - from > HEADS_PER_TLV && range->depth < ID_RANGE_DEPTH) {
		for (unsigned int i = 0; i < MERKLE_FANOUT; i++) {
			struct id_range part = id_range_child(range, i);

			append_table_heads_in_range(batch, n, &part);
		}
		return;
	}
	init_table_heads_message(&m, n, range);
	for (uint32_t i = from; i < end && m.entries.size < sizeof(m.entries.bytes); i++)
		if (n->owners[i].owner->table.head)
			append_row_table_head(&m, n->owners[i].owner);
	message_batch_append(batch, TLV_ROW_HEADS, row_Heads_fields, &m);
}

static bool decode_id_range(uint32_t depth, const uint8_t *prefix, struct id_range *ret)
{
	if (depth > ID_RANGE_DEPTH)
		return false;
	ret->depth = (uint8_t)depth;
	memcpy(ret->prefix, prefix, sizeof(ret->prefix));

	return id_range_is_valid(ret);
}

/* Descend into a range that differs: send its subrange hashes, or its heads. */
static void reply_for_differing_range(struct message_batch *batch, const struct row_network *n,
				      const struct id_range *part, bool peer_range_is_empty)
{
	uint32_t own = row_owners_range_end(n, part) - row_owners_range_begin(n, part);

	if (peer_range_is_empty || own <= HEADS_THRESHOLD || part->depth == ID_RANGE_DEPTH)
		append_table_heads_in_range(batch, n, part);
	else
		append_id_range_hashes(batch, n, part);
}

static void handle_row_compare_request(struct rows *r, const struct origin *o,
				       const struct tlv *tlv, ms_t)
{
	row_Compare m = row_Compare_init_zero;
	uint32_t hashes[MERKLE_FANOUT];
	struct id_range range;
	struct row_network *n;
	struct message_batch batch;

	if (!tlv_decode_protobuf(tlv, row_Compare_fields, &m) ||
	    !decode_id_range(m.depth, m.prefix, &range) || range.depth == ID_RANGE_DEPTH ||
	    (m.hashes.size != 0 && m.hashes.size != sizeof(m.hashes.bytes))) {
		engine_counters(r->engine)->bad_tlv++;
		return;
	}
	n = find_shared_network(r, m.network.bytes, m.network.size, &o->from.id);
	if (!n)
		return;

	message_batch_init(&batch, r, &o->from);
	if (hash_child_id_ranges(n, &range, hashes) && m.hashes.size == 0) {
		append_table_heads_in_range(&batch, n, &range);
	} else {
		for (unsigned int i = 0; i < MERKLE_FANOUT; i++) {
			struct id_range part = id_range_child(&range, i);

			if (get_le32(m.hashes.bytes + HASH_LEN * i) != hashes[i])
				reply_for_differing_range(&batch, n, &part,
							  get_le32(m.hashes.bytes + HASH_LEN * i) ==
								  0);
		}
	}
	message_batch_flush(&batch);
}

/* ---- pulling --------------------------------------------------------------- */

static void append_row_pull_request(struct message_batch *batch, const struct row_network *n,
				    const struct row_table *t, row_Reach reach)
{
	row_Pull m = { .version = table_version(t), .reach = reach };

	batch->rows->counters.pulls++;
	m.network.size = (pb_size_t)network_id_encode(&n->id, m.network.bytes);
	memcpy(m.owner, t->owner.b, NODE_ID_LEN);
	message_batch_append(batch, TLV_ROW_PULL, row_Pull_fields, &m);
}

static void send_row_pull_request(struct rows *r, const struct row_network *n, struct row_owner *o,
				  const struct peer *from, row_Reach reach, ms_t now)
{
	struct message_batch batch;

	o->pulled_at = now;
	message_batch_init(&batch, r, from);
	append_row_pull_request(&batch, n, &o->table, reach);
	message_batch_flush(&batch);
}

static bool row_pull_retry_is_due(const struct row_owner *o, ms_t now)
{
	return o->pulled_at == 0 || now - o->pulled_at >= PULL_RETRY_MS;
}

void anti_entropy_pull_table(struct rows *r, const struct row_network *n,
			     const struct node_id *owner, const struct peer *from, ms_t now)
{
	struct row_owner *o = row_owner_find(n, owner);

	if (o)
		send_row_pull_request(r, n, o, from, row_Reach_DELTA, now);
}

void anti_entropy_announce_and_pull(struct rows *r, const struct row_network *n,
				    const struct peer *to, const struct gossiped_change *presence,
				    bool again, ms_t now)
{
	struct row_owner *o = row_owner_find(n, &to->id);
	struct message_batch batch;

	if (!o)
		return;
	o->pulled_at = again ? 0 : now;
	message_batch_init(&batch, r, to);
	if (presence)
		(void)tlv_put(&batch.w, TLV_ROW, presence->bytes, presence->len);
	append_row_pull_request(&batch, n, &o->table, row_Reach_DELTA);
	message_batch_flush(&batch);
}

void anti_entropy_compare_network(struct rows *r, const struct row_network *n,
				  const struct peer *to, const struct gossiped_change *presence)
{
	struct message_batch batch;

	message_batch_init(&batch, r, to);
	if (presence)
		(void)tlv_put(&batch.w, TLV_ROW, presence->bytes, presence->len);
	append_id_range_hashes(&batch, n, &(struct id_range){ .depth = 0 });
	message_batch_flush(&batch);
}

static void run_scheduled_row_pull(struct rows *r, struct scheduled_pull *d, ms_t now)
{
	const struct row_network *n = &r->networks[d->scope];
	struct row_owner *o = n->joined ? row_owner_find(n, &d->owner) : NULL;

	d->active = false;
	if (!o || table_version(&o->table) >= d->version ||
	    (!d->is_retry && !row_pull_retry_is_due(o, now)))
		return;
	r->sync.by_stream = d->is_retry;
	send_row_pull_request(r, n, o, &d->from, row_Reach_DELTA, now);
	r->sync.by_stream = false;
}

/* ---- heads ----------------------------------------------------------------- */

struct head_entry {
	struct node_id id;
	uint64_t version, digest;
};

static struct head_entry decode_row_table_head(const row_Heads *m, uint32_t i)
{
	const uint8_t *at = m->entries.bytes + (size_t)ENTRY_LEN * i;
	struct head_entry e = { .version = get_le64(at + NODE_ID_LEN),
				.digest = get_le64(at + NODE_ID_LEN + sizeof(uint64_t)) };

	memcpy(e.id.b, at, NODE_ID_LEN);

	return e;
}

/* Whether the entries are sorted and within the range. */
static bool table_heads_are_valid(const row_Heads *m, const struct id_range *range)
{
	uint32_t n = m->entries.size / ENTRY_LEN;

	for (uint32_t i = 0; i < n; i++) {
		struct head_entry e = decode_row_table_head(m, i), last;

		if (id_range_cmp(range, &e.id) != 0 || e.version == 0)
			return false;
		last = i > 0 ? decode_row_table_head(m, i - 1) : e;
		if (i > 0 && node_id_cmp(&last.id, &e.id) >= 0)
			return false;
	}

	return m->entries.size % ENTRY_LEN == 0;
}

/*
 * Whether a head claims this node's current generation, for which the local head is authoritative.
 */
static bool head_is_from_own_generation(struct rows *r, const struct head_entry *e)
{
	return node_id_equal(&e->id, engine_id(r->engine)) &&
	       e->version >> 32 >= engine_own_generation(r->engine);
}

/* Pull an owner's table if the peer's head is newer.  Return: whether the local head is newer. */
static bool pull_row_table_if_behind(struct message_batch *batch, struct row_network *n,
				     const struct head_entry *e, ms_t now)
{
	struct rows *r = batch->rows;
	struct row_owner *o = row_owner_get_or_create(r, n, &e->id);
	uint64_t version = o ? table_version(&o->table) : 0,
		 digest = o ? table_head_digest(&o->table) : 0;

	if (!o) {
		r->counters.not_in_network++;
		return false;
	}
	if (version == e->version && digest == e->digest)
		return false;
	if (head_is_newer(version, digest, e->version, e->digest))
		return true;
	if (head_is_from_own_generation(r, e)) {
		if (rows_supersede_own_table(r, n, e->version, now))
			return true;
		r->counters.own_elsewhere++;
		return false;
	}
	if (row_pull_retry_is_due(o, now)) {
		o->pulled_at = now;
		append_row_pull_request(batch, n, &o->table, row_Reach_DELTA);
		if (!r->sync.by_stream) {
			/* Request the table again if the pull or its answer is lost. */
			schedule_row_table_pull(batch->rows,
						&(struct scheduled_pull){
							.active = true,
							.is_retry = true,
							.scope = network_gossip_scope(batch->rows,
										      n),
							.owner = e->id,
							.version = e->version,
							.from = *batch->to,
							.at = now + REPLY_TIMEOUT_MS });
		}
	}

	return false;
}

static void append_newer_table_head(struct message_batch *batch, row_Heads *m,
				    const struct row_owner *o)
{
	if (!o->table.head)
		return;
	if (m->entries.size == sizeof(m->entries.bytes)) {
		message_batch_append(batch, TLV_ROW_HEADS, row_Heads_fields, m);
		m->entries.size = 0;
	}
	append_row_table_head(m, o);
}

static void handle_row_table_heads(struct rows *r, const struct origin *o, const struct tlv *tlv,
				   ms_t now)
{
	row_Heads m = row_Heads_init_zero, newer;
	struct id_range range;
	struct row_network *n;
	struct message_batch batch;
	uint32_t own;

	if (!tlv_decode_protobuf(tlv, row_Heads_fields, &m) ||
	    !decode_id_range(m.depth, m.prefix, &range) || !table_heads_are_valid(&m, &range)) {
		engine_counters(r->engine)->bad_tlv++;
		return;
	}
	n = find_shared_network(r, m.network.bytes, m.network.size, &o->from.id);
	if (!n)
		return;

	message_batch_init(&batch, r, &o->from);
	init_table_heads_message(&newer, n, &range);
	newer.some = true;
	own = row_owners_range_begin(n, &range);
	for (uint32_t i = 0; i < m.entries.size / ENTRY_LEN; i++) {
		struct head_entry e = decode_row_table_head(&m, i);

		for (; own < n->n && node_id_cmp(&n->owners[own].id, &e.id) < 0; own++)
			if (!m.some)
				append_newer_table_head(&batch, &newer, n->owners[own].owner);
		if (pull_row_table_if_behind(&batch, n, &e, now))
			append_newer_table_head(&batch, &newer, row_owner_find(n, &e.id));
		own += own < n->n && node_id_equal(&n->owners[own].id, &e.id);
	}
	for (uint32_t end = row_owners_range_end(n, &range); own < end && !m.some; own++)
		append_newer_table_head(&batch, &newer, n->owners[own].owner);
	if (newer.entries.size > 0)
		message_batch_append(&batch, TLV_ROW_HEADS, row_Heads_fields, &newer);
	message_batch_flush(&batch);
}

/* A difference was found and there may be more, so compare again soon. */
static void reset_anti_entropy_backoff(struct rows *r, ms_t now)
{
	struct row_sync *s = &r->sync;
	ms_t soon = now + engine_random(r->engine, BACKOFF_MIN_MS);

	s->open.at = 0;
	s->wait = BACKOFF_MIN_MS;
	if (s->next > soon)
		s->next = soon;
}

/* ---- replying to a pull ---------------------------------------------------- */

static bool reply_rate_limit_allows(struct rows *r, ms_t now)
{
	struct row_sync *s = &r->sync;
	ms_t passed = now - s->filled_at;

	s->tokens += passed > 10000 ? REPLY_BURST : (int64_t)passed * REPLY_RATE / 1000;
	if (s->tokens > REPLY_BURST)
		s->tokens = REPLY_BURST;
	s->filled_at = now;

	return s->tokens > 0;
}

static bool last_row_change_is_removal(const struct row_table *t)
{
	for (uint32_t i = 0; i < t->n; i++)
		if (t->rows[i]->version == table_version(t))
			return false;

	return true;
}

/*
 * A delta cannot express a removal, so add the list of remaining rows if one is known to be needed.
 */
static uint32_t choose_row_transfer_mode(const struct row_table *t, const row_Pull *pull)
{
	return pull->reach == row_Reach_DELTA && last_row_change_is_removal(t) ? row_Reach_LIST
									       : pull->reach;
}

static void send_row_table(struct rows *r, const struct row_network *n, const struct peer *to,
			   const struct row_table *t, const row_Pull *pull)
{
	row_Recovery recovery = row_Recovery_UNSTATED;
	struct tlv_writer w;

	if (node_id_equal(&t->owner, engine_id(r->engine)))
		recovery = n->own_rows_are_checked ? row_Recovery_FINISHED : row_Recovery_RUNNING;
	transfer_encode_row_table(t, choose_row_transfer_mode(t, pull), pull->version, recovery,
				  &w);
	r->sync.tokens -= (int64_t)w.len;
	send_row_sync_message(r, to, &w);
	free(w.buf);
}

/* Reply that there is nothing newer.  Only an owner that recovers its own rows needs this. */
static void send_up_to_date_reply(struct rows *r, const struct row_network *n,
				  const struct peer *to)
{
	row_Table m = row_Table_init_zero;
	struct message_batch batch;

	m.network.size = (pb_size_t)network_id_encode(&n->id, m.network.bytes);
	message_batch_init(&batch, r, to);
	message_batch_append(&batch, TLV_ROW_TABLE, row_Table_fields, &m);
	message_batch_flush(&batch);
}

static void handle_row_pull_request(struct rows *r, const struct origin *o, const struct tlv *tlv,
				    ms_t now)
{
	row_Pull m = row_Pull_init_zero;
	struct node_id id;
	struct row_network *n;
	const struct row_owner *owner;

	if (!tlv_decode_protobuf(tlv, row_Pull_fields, &m) || m.reach > row_Reach_WHOLE) {
		engine_counters(r->engine)->bad_tlv++;
		return;
	}
	n = find_shared_network(r, m.network.bytes, m.network.size, &o->from.id);
	if (!n)
		return;
	memcpy(id.b, m.owner, NODE_ID_LEN);
	owner = row_owner_find(n, &id);
	if (!owner || !owner->table.head || table_version(&owner->table) < m.version ||
	    (node_id_equal(&id, &o->from.id) && table_version(&owner->table) == m.version)) {
		if (node_id_equal(&id, &o->from.id))
			send_up_to_date_reply(r, n, &o->from);
		return;
	}
	if (!reply_rate_limit_allows(r, now)) {
		r->counters.busy++;
		return;
	}
	send_row_table(r, n, &o->from, &owner->table, &m);
	reset_anti_entropy_backoff(r, now);
}

/* ---- received tables ------------------------------------------------------- */

static void discard_incoming_row_table(struct rows *r)
{
	transfer_clear_rows(&r->sync.incoming.table);
	r->sync.incoming.active = false;
}

/* Return: whether the table now matches the head. */
static bool merge_received_row_table(struct rows *r, struct row_network *n, struct row_owner *o,
				     struct row_transfer *t)
{
	uint32_t n_rows = 0;
	struct row **rows = transfer_merge_rows(t, &o->table, &n_rows);

	if (n_rows > TABLE_ROWS || !row_owner_replace_table(r, n, o, t->head, rows, n_rows)) {
		free(rows);
		return false;
	}
	t->head = NULL;
	t->n = 0;
	row_store_mark_dirty(r, o);

	return true;
}

static void finish_row_table_transfer(struct rows *r, const struct origin *origin, ms_t now)
{
	struct row_transfer *t = &r->sync.incoming.table;
	struct row_network *n = &r->networks[r->sync.incoming.scope];
	const struct head *head = &t->head->head;
	struct row_owner *o = row_owner_get_or_create(r, n, &head->owner);
	const uint8_t *key = rows_member_public_key(r, &head->owner);
	const bool is_from_owner = o && network_id_equal(&head->network, &n->id) &&
				   node_id_equal(&head->owner, &origin->from.id);
	const uint64_t version = head->version;
	bool own = node_id_equal(&head->owner, engine_id(r->engine));

	/* This node may have left the network since the table's first TLV arrived. */
	if (!o || !key || !network_id_equal(&head->network, &n->id))
		r->counters.not_in_network++;
	else if (!head_is_newer(head->version, t->head->digest, table_version(&o->table),
				table_head_digest(&o->table)))
		r->counters.old++;
	else if (!row_head_verify(engine_env(r->engine), t->head, key))
		engine_counters(r->engine)->forged++;
	else if (own && head->version >> 32 >= engine_own_generation(r->engine)) {
		r->counters.own_elsewhere++;
		rows_report_reused_generation(r, head->version, now);
	} else if (merge_received_row_table(r, n, o, t)) {
		r->counters.replaced++;
		reset_anti_entropy_backoff(r, now);
		o->pulled_at = 0;
		if (own && !n->recovering)
			rows_emit_recovered_event(r, n, now);
	} else {
		r->counters.mismatch++;
		if (t->reach < row_Reach_WHOLE)
			send_row_pull_request(r, n, o, &origin->from, (row_Reach)(t->reach + 1),
					      now);
		own = false;
	}
	if (is_from_owner)
		stale_rows_on_owner_reply(r, n, o, version, t->recovery);
	discard_incoming_row_table(r);
	if (own)
		rows_on_recovery_reply(r, n, &origin->from.id);
}

static void handle_row_table_header(struct rows *r, const struct origin *o, const struct tlv *tlv,
				    ms_t now)
{
	struct row_incoming *in = &r->sync.incoming;
	row_Table m = row_Table_init_zero;
	struct row_network *n;

	discard_incoming_row_table(r);
	if (!tlv_decode_protobuf(tlv, row_Table_fields, &m)) {
		engine_counters(r->engine)->bad_tlv++;
		return;
	}
	n = find_shared_network(r, m.network.bytes, m.network.size, &o->from.id);
	if (n && !m.has_head)
		rows_on_recovery_reply(r, n, &o->from.id);
	if (!n || !m.has_head)
		return;
	if (!transfer_begin_row_table(&in->table, &m) ||
	    !network_id_equal(&in->table.head->head.network, &n->id)) {
		engine_counters(r->engine)->bad_tlv++;
		discard_incoming_row_table(r);
		return;
	}
	in->active = true;
	in->from = o->from.id;
	in->scope = network_gossip_scope(r, n);
	if (transfer_is_complete(&in->table))
		finish_row_table_transfer(r, o, now);
}

static void handle_transferred_row(struct rows *r, const struct origin *o, const struct tlv *tlv,
				   ms_t now)
{
	struct row_incoming *in = &r->sync.incoming;

	if (!in->active || !node_id_equal(&in->from, &o->from.id))
		return; /* its table was rejected */
	if (!transfer_add_row(&in->table, tlv)) {
		engine_counters(r->engine)->bad_tlv++;
		discard_incoming_row_table(r);
		return;
	}
	if (transfer_is_complete(&in->table))
		finish_row_table_transfer(r, o, now);
}

void anti_entropy_receive(struct rows *r, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	static void (*const handlers[])(struct rows *, const struct origin *, const struct tlv *,
					ms_t) = {
		[TLV_ROW_COMPARE] = handle_row_compare_request,
		[TLV_ROW_HEADS] = handle_row_table_heads,
		[TLV_ROW_PULL] = handle_row_pull_request,
		[TLV_ROW_TABLE] = handle_row_table_header,
		[TLV_ROW_ITEM] = handle_transferred_row,
	};

	r->sync.by_stream = o->stream;
	handlers[tlv->kind](r, o, tlv, now);
	r->sync.by_stream = false;
}

/* ---- timing ---------------------------------------------------------------- */

/* Both ends of a ping notice a difference; the node with the lower id starts first. */
static ms_t row_compare_delay_ms(const struct rows *r, const struct node_id *peer)
{
	bool first = node_id_cmp(engine_id(r->engine), peer) < 0;

	return first ? GOSSIP_SETTLE_MS : GOSSIP_SETTLE_MS + GOSSIP_SETTLE_MS / 2;
}

static ms_t earliest_row_divergence(ms_t since, const struct divergence *d)
{
	return d->since != 0 && (since == 0 || d->since < since) ? d->since : since;
}

/* Return: when the oldest divergence of a network shared with @peer began, or 0. */
static ms_t track_peer_row_divergence(struct rows *r, const struct node_id *peer, bool equal,
				      ms_t now)
{
	ms_t here = 0, anywhere = 0;

	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		struct row_network *n = &r->networks[i];

		if (!n->joined)
			continue;
		if (rows_is_network_member(r, n, peer)) {
			struct divergence *d = &n->divergence;

			/* One match proves little: that peer may lack the same rows. */
			d->check_at = now + IDLE_CHECK_MS + engine_random(r->engine, IDLE_CHECK_MS);
			if (!equal) {
				d->equal = 0;
				d->since = d->since != 0 ? d->since : now;
			} else if (d->equal >= MATCHES_TO_CONVERGE ||
				   ++d->equal >= MATCHES_TO_CONVERGE) {
				d->since = 0;
			}
			here = earliest_row_divergence(here, &n->divergence);
		}
		anywhere = earliest_row_divergence(anywhere, &n->divergence);
	}
	r->sync.differs_since = anywhere;

	return here;
}

void anti_entropy_on_peer_digest(struct rows *r, const struct origin *o, bool equal, ms_t now)
{
	ms_t since = track_peer_row_divergence(r, &o->from.id, equal, now);
	struct row_sync *s = &r->sync;

	if (s->differs_since == 0) {
		s->open.at = 0;
		s->wait = BACKOFF_MIN_MS;
	}
	if (equal || now < s->next)
		return;
	if (now <= s->eager_until || now - since >= row_compare_delay_ms(r, &o->from.id))
		start_row_comparison(r, &o->from, now);
}

void anti_entropy_check_idle_network(struct rows *r, struct row_network *n, ms_t now)
{
	struct peer any;

	if (!n->joined || n == r->networks || now < n->divergence.check_at)
		return;
	n->divergence.check_at = now + IDLE_CHECK_MS + engine_random(r->engine, IDLE_CHECK_MS);
	if (rows_pick_members(r, network_gossip_scope(r, n), 1, &any, now) == 1)
		anti_entropy_compare_network(r, n, &any, NULL);
}

void anti_entropy_trigger(struct rows *r, ms_t now)
{
	r->sync.eager_until = now + EAGER_PERIOD_MS;
	reset_anti_entropy_backoff(r, now);
}

void anti_entropy_start(struct rows *r, ms_t now)
{
	anti_entropy_trigger(r, now);
	r->sync.filled_at = now;
	r->sync.tokens = REPLY_BURST;
}

void anti_entropy_clear(struct rows *r)
{
	discard_incoming_row_table(r);
}

/* Whether to compare with a random member instead of waiting for a digest. */
static bool is_in_eager_sync_period(const struct row_sync *s)
{
	return s->differs_since != 0 && s->next < s->eager_until;
}

void anti_entropy_tick(struct rows *r, ms_t now)
{
	if (is_in_eager_sync_period(&r->sync) && now >= r->sync.next) {
		struct peer any;

		if (members_pick_random_alive(engine_members(r->engine), 1, NULL, &any) == 1)
			start_row_comparison(r, &any, now);
		else
			r->sync.next = now + BACKOFF_MAX_MS;
	}
	if (r->sync.open.at != 0 && now >= r->sync.open.at) {
		struct pending_compare *open = &r->sync.open;

		/*
		 * Retry a lost comparison.  If the root has changed since, part of it got through.
		 */
		open->at = 0;
		if (r->sync.differs_since != 0 &&
		    anti_entropy_shared_root(r, &open->peer.id) == open->root)
			compare_shared_networks(r, &open->peer, true);
	}
	for (unsigned int i = 0; i < SCHEDULED_PULLS; i++)
		if (r->sync.due[i].active && r->sync.due[i].at <= now)
			run_scheduled_row_pull(r, &r->sync.due[i], now);
}

ms_t anti_entropy_deadline(const struct rows *r)
{
	ms_t first = is_in_eager_sync_period(&r->sync) ? r->sync.next : MS_NEVER;

	if (r->sync.open.at != 0 && r->sync.open.at < first)
		first = r->sync.open.at;
	for (unsigned int i = 0; i < SCHEDULED_PULLS; i++)
		if (r->sync.due[i].active && r->sync.due[i].at < first)
			first = r->sync.due[i].at;

	return first;
}
