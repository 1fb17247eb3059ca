/* SPDX-License-Identifier: GPL-2.0-or-later */
/* row-replication - write, gossip and look up replicated rows */
#include "overlay/rows/row-replication.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/private.h"

#define RECOVERY_RETRY_MS	 300   /* between requests for own rows */
#define RECOVERY_TIMEOUT_MS	 5000  /* then one reply suffices, or none if no member is alive */
#define RECOVERY_LONG_TIMEOUT_MS 60000 /* the same after rows_extend_recovery_timeout() */
#define CHANGE_MAX		 1024  /* bytes of an encoded change */
#define RETRANSMIT_MULT		 3     /* transmissions of a change per log10(members) */

_Static_assert(row_Change_size <= CHANGE_MAX, "the largest change fits into its room");
_Static_assert(row_Change_size + TLV_HEADER <= DATAGRAM_PAYLOAD, "and into a datagram");

static bool is_local_node(const struct rows *r, const struct node_id *id)
{
	return node_id_equal(id, engine_id(r->engine));
}

/* ---- gossip ---------------------------------------------------------------- */

static void drop_gossiped_row_change(struct rows *r, uint32_t key)
{
	struct gossiped_change *c = &r->recent[key];

	if (!c->bytes)
		return;
	broadcast_cancel(engine_broadcast_queue(r->engine), c->scope, BROADCAST_ROW, key);
	free(c->bytes);
	c->bytes = NULL;
}

/* The change with that serial number, unless a later one has replaced it. */
static struct gossiped_change *gossiped_row_change_by_serial(struct rows *r, uint32_t serial)
{
	return serial != 0 && r->next_recent - serial <= GOSSIP_RING_SIZE
		       ? &r->recent[serial % GOSSIP_RING_SIZE]
		       : NULL;
}

static uint32_t count_network_members(struct rows *r, const struct row_network *n)
{
	return n == r->networks ? members_alive_count(engine_members(r->engine)) : n->n;
}

static void gossip_row_change(struct rows *r, const struct row_network *n, struct row_owner *o,
			      const struct head *head, const uint8_t *bytes, size_t len, ms_t now)
{
	uint32_t serial = r->next_recent++, all = count_network_members(r, n);
	unsigned int limit = RETRANSMIT_MULT * (unsigned int)ceil(log10(all + 1.0));
	unsigned int fanout = engine_settings(r->engine)->gossip_fanout;
	struct gossiped_change *c = &r->recent[serial % GOSSIP_RING_SIZE];
	const struct gossiped_change *old;

	/* Stop gossiping the changes that the new one supersedes. */
	for (uint32_t at = o->recent; (old = gossiped_row_change_by_serial(r, at)) != NULL;
	     at = old->before)
		if (old->version > head->horizon && old->version < head->version)
			drop_gossiped_row_change(r, at % GOSSIP_RING_SIZE);
	drop_gossiped_row_change(r, serial % GOSSIP_RING_SIZE);
	c->bytes = xmemdup(bytes, len);
	c->len = (uint16_t)len;
	c->scope = (uint16_t)(n - r->networks);
	c->version = head->version;
	c->before = o->recent;
	o->recent = serial;

	/* In a small network the owner sends to everyone; receivers still gossip, to cover loss. */
	if (is_local_node(r, &head->owner) && all <= BROADCAST_FANOUT + 1) {
		fanout = BROADCAST_FANOUT;
		limit += all;
	}
	broadcast_enqueue(engine_broadcast_queue(r->engine), c->scope, BROADCAST_ROW,
			  serial % GOSSIP_RING_SIZE, limit, fanout, now);
}

const struct gossiped_change *rows_find_own_change(struct rows *r, struct row_network *n,
						   uint64_t version)
{
	const struct row_owner *o = row_owner_find(n, engine_id(r->engine));
	const struct gossiped_change *c;

	for (uint32_t at = o ? o->recent : 0; (c = gossiped_row_change_by_serial(r, at)) != NULL;
	     at = c->before)
		if (c->bytes && c->scope == n - r->networks && c->version == version)
			return c;

	return NULL;
}

static int write_gossiped_row_change(void *self, uint32_t key, struct tlv_writer *w)
{
	const struct rows *r = self;
	const struct gossiped_change *c = &r->recent[key];

	return tlv_put(w, TLV_ROW, c->bytes, c->len);
}

/* ---- changes of other owners ----------------------------------------------- */

static void apply_remote_row_change(struct rows *r, struct row_network *n, struct row_owner *o,
				    struct row_change *c, const struct origin *from,
				    const struct tlv *tlv, ms_t now)
{
	const struct head head = c->head.head;
	enum table_verdict v = row_owner_apply_change(r, n, o, c);

	if (v == TABLE_APPLIED)
		row_store_mark_dirty(r, o);
	if (v == TABLE_APPLIED || v == TABLE_PENDING) {
		gossip_row_change(r, n, o, &head, tlv->body, tlv->len, now);
	} else {
		free(c->row);
		free(c);
	}
	r->counters.applied += v == TABLE_APPLIED;
	r->counters.out_of_order += v == TABLE_PENDING;
	r->counters.over_limit += v == TABLE_FULL;
	if (v == TABLE_PENDING || v == TABLE_FULL)
		anti_entropy_schedule_gap_pull(r, n, &head, &from->from, now);
}

/*
 * Verify a change's signature and row hash.  Return: the change, or NULL after counting the error.
 */
static struct row_change *verify_row_change(struct rows *r, const row_Change *m,
					    const struct signed_head *head)
{
	const uint8_t *key = rows_member_public_key(r, &head->head.owner);
	struct row_change *c;

	if (!key || !row_head_verify(engine_env(r->engine), head, key)) {
		engine_counters(r->engine)->forged++;
		return NULL;
	}
	c = xmalloc(sizeof(*c));
	c->head = *head;
	c->row = row_decode(&m->row, head->head.version);
	if (!c->row || memcmp(c->row->leaf.hash, head->head.change, MERKLE_HASH_LEN) != 0) {
		engine_counters(r->engine)->bad_tlv++;
		free(c->row);
		free(c);
		return NULL;
	}

	return c;
}

static void handle_row_change(struct rows *r, const struct origin *from, const struct tlv *tlv,
			      ms_t now)
{
	row_Change m = row_Change_init_zero;
	struct signed_head head;
	struct row_change *c;
	struct row_network *n;
	struct row_owner *o;

	if (!tlv_decode_protobuf(tlv, row_Change_fields, &m) || tlv->len > CHANGE_MAX ||
	    !m.has_row || !row_head_decode(&m.head, &head)) {
		engine_counters(r->engine)->bad_tlv++;
		return;
	}
	n = rows_find_network(r, &head.head.network);
	o = n ? row_owner_get_or_create(r, n, &head.head.owner) : NULL;
	if (!o) {
		r->counters.not_in_network++;
		return;
	}
	if (is_local_node(r, &head.head.owner) ||
	    !row_table_needs_version(&o->table, head.head.version)) {
		r->counters.old++;
		return;
	}
	c = verify_row_change(r, &m, &head);
	if (c)
		apply_remote_row_change(r, n, o, c, from, tlv, now);
}

/* ---- own changes ----------------------------------------------------------- */

static struct row_owner *get_local_row_owner(struct rows *r, struct row_network *n)
{
	return row_owner_get_or_create(r, n, engine_id(r->engine));
}

/* Repeated changes of one row keep the same horizon, so each supersedes the previous one. */
static uint64_t min_row_base_version(const struct row_network *n, const struct row_table *t,
				     const struct row *row)
{
	if (n->last_key_hash == row->leaf.key_hash && t->head && n->last_key_hash != 0)
		return t->head->head.horizon;

	return table_version(t);
}

/* Sign an own change, apply it and send it. */
static void sign_and_publish_row_change(struct rows *r, struct row_network *n, struct row_owner *o,
					struct row_change *c, const uint8_t root[MERKLE_HASH_LEN],
					ms_t now)
{
	uint8_t buf[CHANGE_MAX + TLV_HEADER];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	row_Change m = row_Change_init_zero;
	uint64_t key_hash = c->row->leaf.key_hash;
	struct head head;
	const struct row_table *t = &o->table;
	struct head of = { .owner = t->owner,
			   .network = n->id,
			   .version = c->row->version,
			   .horizon = min_row_base_version(n, t, c->row) };

	memcpy(of.change, c->row->leaf.hash, MERKLE_HASH_LEN);
	memcpy(of.root, root, MERKLE_HASH_LEN);
	row_head_sign(engine_env(r->engine), &of, &c->head);
	head = c->head.head;
	m.has_head = m.has_row = true;
	row_head_encode(&c->head, &m.head);
	row_encode(c->row, false, &m.row);
	(void)tlv_put_protobuf(&w, TLV_ROW, row_Change_fields, &m);
	if (row_owner_apply_change(r, n, o, c) != TABLE_APPLIED) {
		free(c->row);
		free(c);
		return;
	}
	n->last_key_hash = key_hash;
	row_store_mark_dirty(r, o);
	gossip_row_change(r, n, o, &head, buf + TLV_HEADER, w.len - TLV_HEADER, now);
	initial_sync_send_row_change(r, n, &w);
}

static int change_own_row(struct rows *r, struct row_network *n, const struct row_content *text,
			  bool remove, ms_t now)
{
	struct row_owner *o = get_local_row_owner(r, n);
	uint64_t version = (uint64_t)engine_own_generation(r->engine) << 32 | (r->sequence + 1);
	struct row *row = row_create(text, version, remove);
	uint8_t root[MERKLE_HASH_LEN];
	struct row_change *c;
	int err = o ? row_table_root_after_change(&o->table, row, root) : -ENOENT;

	if (err < 0) {
		free(row);
		return err;
	}
	c = xcalloc(1, sizeof(*c));
	c->row = row;
	r->sequence++;
	sign_and_publish_row_change(r, n, o, c, root, now);

	return 0;
}

static bool row_change_is_noop(struct rows *r, struct row_network *n,
			       const struct row_content *text, bool remove)
{
	const struct row_owner *o = row_owner_find(n, engine_id(r->engine));
	const struct row *row =
		o ? row_table_find_base(&o->table,
					row_key_hash(text->kind, text->key, text->key_len))
		  : NULL;

	if (!row || remove)
		return !row && remove;

	return row->value_len == text->value_len &&
	       (text->value_len == 0 ||
		memcmp(row->bytes + row->key_len, text->value, text->value_len) == 0);
}

/* ---- recovery of own rows after a restart ---------------------------------- */

static int change_row_or_defer(struct rows *r, struct row_network *n,
			       const struct row_content *text, bool remove, ms_t now)
{
	if (n->recovering) {
		struct deferred_change *later = xcalloc(1, sizeof(*later));

		later->row = row_create(text, 1, remove);
		if (!n->deferred)
			n->deferred_end = &n->deferred;
		*n->deferred_end = later;
		n->deferred_end = &later->next;

		return 0;
	}

	return row_change_is_noop(r, n, text, remove) ? 0 : change_own_row(r, n, text, remove, now);
}

static void start_own_row_recovery(struct rows *r, struct row_network *n, ms_t now)
{
	n->recovering = engine_own_generation(r->engine) > 1;
	n->recovery_next = now;
	n->recovery_until = now + RECOVERY_TIMEOUT_MS;
}

static size_t pick_row_recovery_peers(struct rows *r, const struct row_network *n, struct peer *ret,
				      ms_t now)
{
	if (n == r->networks)
		return members_pick_random_alive(engine_members(r->engine), RECOVERY_REPLIES, NULL,
						 ret);

	return rows_pick_members(r, (uint16_t)(n - r->networks), RECOVERY_REPLIES, ret, now);
}

static bool own_row_recovery_is_done(struct rows *r, const struct row_network *n, size_t n_peers,
				     ms_t now)
{
	if (now < n->recovery_until ||
	    (n->recovery_replies == 0 && (n_peers > 0 || now < r->wait_for_peers_until)))
		return false;
	/* The reply also showed who is in the other networks, so shorten their recovery too. */
	if (n == r->networks && n->recovery_replies > 0 &&
	    r->wait_for_peers_until > now + RECOVERY_TIMEOUT_MS)
		r->wait_for_peers_until = now + RECOVERY_TIMEOUT_MS;

	return true;
}

void rows_extend_recovery_timeout(struct rows *r)
{
	r->wait_for_peers_until = r->now + RECOVERY_LONG_TIMEOUT_MS;
}

void rows_emit_recovered_event(struct rows *r, const struct row_network *n, ms_t now)
{
	engine_emit_event(r->engine,
			  &(struct event){ .kind = EVENT_OWN_ROWS_RECOVERED,
					   .node = *engine_id(r->engine),
					   .more = &n->id },
			  now);
}

static void own_row_recovery_tick(struct rows *r, struct row_network *n, ms_t now)
{
	struct peer some[RECOVERY_REPLIES];
	size_t count;

	if (!n->joined || !n->recovering || now < n->recovery_next)
		return;
	count = pick_row_recovery_peers(r, n, some, now);
	if (own_row_recovery_is_done(r, n, count, now)) {
		n->recovering = false;
		while (n->deferred) {
			struct deferred_change *first = n->deferred;
			const struct row_content text = row_content(first->row);

			n->deferred = first->next;
			(void)change_row_or_defer(r, n, &text, first->row->removed, now);
			free(first->row);
			free(first);
		}
		rows_emit_recovered_event(r, n, now);
		return;
	}
	n->recovery_next = now + RECOVERY_RETRY_MS;
	if (!get_local_row_owner(r, n))
		return;
	for (size_t i = 0; i < count; i++)
		anti_entropy_pull_table(r, n, engine_id(r->engine), &some[i], now);
}

static void record_recovery_responder(struct row_network *n, const struct node_id *id)
{
	for (size_t i = 0; i < n->n_responders; i++)
		if (node_id_equal(&n->responders[i], id))
			return;
	if (n->n_responders < RECOVERY_REPLIES)
		n->responders[n->n_responders++] = *id;
}

/* How many different members must reply.  Dead ones are not waited for. */
static size_t count_required_responders(struct rows *r, const struct row_network *n)
{
	struct peer live[RECOVERY_REPLIES];
	size_t others;

	if (n != r->networks)
		return rows_list_live_peers(r, &n->id, RECOVERY_REPLIES, live);
	others = count_network_members(r, n) - 1;

	return others < RECOVERY_REPLIES ? others : RECOVERY_REPLIES;
}

void rows_on_recovery_reply(struct rows *r, struct row_network *n, const struct node_id *from)
{
	uint32_t others = count_network_members(r, n) - 1;

	if (!n->recovering)
		return;
	n->recovery_replies++;
	record_recovery_responder(n, from);
	/* A silent member may delay new rows only if the disk is known to lack some. */
	if (r->now < r->wait_for_peers_until && n->n_responders < count_required_responders(r, n))
		return;
	/* Repeated replies stand in for dead members, which so get a few retries to reappear. */
	if (n->recovery_replies >= RECOVERY_REPLIES || n->recovery_replies >= others)
		n->recovery_until = n->recovery_next = r->now; /* finish at the next tick */
}

/* ---- the module ------------------------------------------------------------ */

static void rows_receive_tlv(void *self, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	struct rows *r = self;

	r->now = now;
	if (tlv->kind == TLV_ROW)
		handle_row_change(r, o, tlv, now);
	else
		anti_entropy_receive(r, o, tlv, now);
}

static void rows_run_timers(void *self, ms_t now)
{
	struct rows *r = self;

	r->now = now;
	if (!r->started)
		return;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		/* The host has handled the events of the previous tick by now. */
		r->networks[i].own_rows_are_checked = !r->networks[i].recovering;
		own_row_recovery_tick(r, &r->networks[i], now);
		initial_sync_tick(r, &r->networks[i], now);
		anti_entropy_check_idle_network(r, &r->networks[i], now);
	}
	anti_entropy_tick(r, now);
	stale_rows_tick(r, now);
	row_store_tick(r, now);
}

static ms_t rows_next_deadline(const void *self)
{
	const struct rows *r = self;
	ms_t first = anti_entropy_deadline(r);

	if (r->store_at < first)
		first = r->store_at;
	if (r->absences.due < first)
		first = r->absences.due;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		const struct row_network *n = &r->networks[i];

		if (!n->joined)
			continue;
		if (n->recovering && n->recovery_next < first)
			first = n->recovery_next;
		if (i > 0 && !n->recovering && !n->own_rows_are_checked && r->now < first)
			first = r->now;
		if (n->initial_sync.next < first)
			first = n->initial_sync.next;
		if (i > 0 && n->divergence.check_at < first)
			first = n->divergence.check_at;
	}

	return r->started ? first : MS_NEVER;
}

static uint64_t root_hash_for_peer(void *self, const struct node_id *peer)
{
	return anti_entropy_shared_root(self, peer);
}

static void rows_on_peer_digest(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct rows *r = self;

	r->now = now;
	anti_entropy_on_peer_digest(r, o, equal, now);
}

/* Rows are removed if their owner left, not if it is dead. */
static void rows_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct rows *r = self;

	r->now = now;
	stale_rows_on_member_event(r, ev, now);
	if (ev->kind == EVENT_MEMBER_JOINED)
		anti_entropy_trigger(r, now);
	if (ev->kind != EVENT_MEMBER_LEFT && ev->kind != EVENT_MEMBER_FORGOTTEN)
		return;
	for (unsigned int i = ROWS_NETWORKS + 1; i > 0; i--)
		if (r->networks[i - 1].joined)
			row_owner_remove(r, &r->networks[i - 1], &ev->node);
}

static void rows_restore_record(void *self, const struct record *r)
{
	if (r->kind == RECORD_ABSENCE)
		stale_rows_restore(self, r);
	else
		row_store_restore(self, r);
}

const struct module_ops rows_ops = {
	.name = "rows",
	.first_kind = TLV_ROW,
	.last_kind = TLV_ROW_ITEM,
	.receive = rows_receive_tlv,
	.tick = rows_run_timers,
	.deadline = rows_next_deadline,
	.root = root_hash_for_peer,
	.on_peer_digest = rows_on_peer_digest,
	.member = rows_on_member_event,
	.first_record = RECORD_ROW,
	.last_record = RECORD_ABSENCE,
	.restore = rows_restore_record,
};

struct rows *rows_new(struct gossip_engine *e)
{
	struct rows *r = xcalloc(1, sizeof(*r));

	r->engine = e;
	r->next_recent = 1;
	r->store_at = MS_NEVER;
	r->networks[0].joined = true;
	r->networks[0].initial_sync.next = MS_NEVER;
	r->networks[0].recovering = engine_own_generation(e) > 1;
	broadcast_set_source(engine_broadcast_queue(e), BROADCAST_ROW,
			     (struct broadcast_source){ .render = write_gossiped_row_change,
							.self = r });
	for (unsigned int i = 1; i <= ROWS_NETWORKS; i++)
		broadcast_set_targets(engine_broadcast_queue(e), (uint16_t)i,
				      (struct broadcast_targets){ .pick = rows_pick_members,
								  .self = r });

	return r;
}

void rows_free(struct rows *r)
{
	if (!r)
		return;
	anti_entropy_clear(r);
	row_store_clear(r);
	free(r->absences.v);
	for (uint32_t i = 0; i < GOSSIP_RING_SIZE; i++)
		free(r->recent[i].bytes);
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		rows_network_clear(&r->networks[i]);
	free(r);
}

void rows_start_replication(struct rows *r, ms_t now)
{
	r->now = now;
	r->started = true;
	anti_entropy_start(r, now);
	stale_rows_start(r, now);
	row_store_load_network(r, &r->networks[0]);
	start_own_row_recovery(r, &r->networks[0], now);
}

/* ---- networks -------------------------------------------------------------- */

static struct row_network *find_free_network_slot(struct rows *r)
{
	for (unsigned int i = 1; i <= ROWS_NETWORKS; i++)
		if (!r->networks[i].joined)
			return &r->networks[i];

	return NULL;
}

/* Add all members whose presence row names the network. */
static void add_network_members(struct rows *r, struct row_network *n)
{
	const struct row_network *all = &r->networks[0];

	(void)row_owner_insert(n, engine_id(r->engine));
	for (uint32_t i = 0; i < all->n; i++)
		if (row_table_find(&all->owners[i].owner->table, n->presence))
			(void)row_owner_insert(n, &all->owners[i].id);
}

static struct row_content presence_row_content(const struct network_id *network)
{
	return (struct row_content){ .kind = ROW_PRESENCE,
				     .key_len = NETWORK_ID_LEN,
				     .key = network->b };
}

bool rows_supersede_own_table(struct rows *r, struct row_network *n, uint64_t version, ms_t now)
{
	/* Presence rows exist only in the cluster network, so this removal only signs a new head. */
	const struct row_content absent = presence_row_content(&n->id);
	const uint64_t generation_start = (uint64_t)engine_own_generation(r->engine) << 32;

	if (n == r->networks || n->recovering || version > generation_start + r->sequence ||
	    rows_own_latest_version(r, &n->id) > generation_start)
		return false;

	return change_own_row(r, n, &absent, true, now) == 0;
}

void rows_report_reused_generation(struct rows *r, uint64_t version, ms_t now)
{
	const uint32_t generation = engine_own_generation(r->engine);

	if (version >> 32 == generation && (uint32_t)version > r->sequence)
		engine_emit_event(r->engine,
				  &(struct event){ .kind = EVENT_ID_TAKEN,
						   .node = *engine_id(r->engine),
						   .more = &generation },
				  now);
}

int rows_join_network(struct rows *r, const struct network_id *network, ms_t now, struct err *e)
{
	const struct row_content text = presence_row_content(network);
	struct row_network *n;
	int err;

	r->now = now;
	if (rows_find_network(r, network))
		return 0;
	n = find_free_network_slot(r);
	if (!n)
		return err_msg(e, ENOSPC, "this node is already in %d networks, which is the limit",
			       ROWS_NETWORKS);
	*n = (struct row_network){ .id = *network,
				   .joined = true,
				   .presence =
					   row_key_hash(ROW_PRESENCE, network->b, NETWORK_ID_LEN) };
	n->divergence.check_at = now + RECOVERY_TIMEOUT_MS;
	start_own_row_recovery(r, n, now);
	add_network_members(r, n);
	row_store_load_network(r, n);
	err = change_row_or_defer(r, &r->networks[0], &text, false, now);
	if (err == 0) {
		initial_sync_start(r, n, now);
		return 0;
	}
	rows_network_clear(n);

	return err_sys(e, -err, "cannot announce this node in the network");
}

void rows_leave_network(struct rows *r, const struct network_id *network, ms_t now)
{
	const struct row_content text = presence_row_content(network);
	struct row_network *n = rows_find_network(r, network);

	r->now = now;
	if (n == r->networks)
		return;
	if (n) {
		for (uint32_t i = 0; i < GOSSIP_RING_SIZE; i++)
			if (r->recent[i].scope == n - r->networks)
				drop_gossiped_row_change(r, i);
		while (n->n > 0)
			row_owner_remove(r, n, &n->owners[0].id);
		rows_network_clear(n);
	} else {
		row_store_delete_network(r, network);
	}
	(void)change_row_or_defer(r, &r->networks[0], &text, true, now);
}

/* ---- the API --------------------------------------------------------------- */

static const struct row_network *find_network_const(const struct rows *r,
						    const struct network_id *id)
{
	return rows_find_network((struct rows *)(uintptr_t)r, id);
}

bool rows_own_are_recovered(const struct rows *r, const struct network_id *network)
{
	const struct row_network *n = find_network_const(r, network);

	return n && !n->recovering;
}

bool rows_has_deferred_writes(const struct rows *r)
{
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		if (r->networks[i].deferred && rows_member_count(r, &r->networks[i].id) > 1)
			return true;

	return false;
}

bool rows_initial_sync_is_done(const struct rows *r, const struct network_id *network)
{
	const struct row_network *n = find_network_const(r, network);

	return !n || !initial_sync_is_pending(r, n);
}

static int validate_and_change_row(struct rows *r, const struct network_id *network,
				   const struct row_content *text, bool remove, ms_t now,
				   struct err *e)
{
	struct row_network *n = rows_find_network(r, network);
	int err;

	r->now = now;
	if (!n)
		return err_sys(e, ENOENT,
			       "cannot publish a row: this node has not joined the network");
	if (text->kind == 0 || text->kind >= ROW_KINDS || text->key_len == 0 ||
	    text->key_len > ROW_KEY_MAX || text->value_len > ROW_VALUE_MAX)
		return err_sys(e, EINVAL,
			       "invalid row (kind %u, %u-byte key, %u-byte value): the kind must "
			       "be 1 to %d, the key 1 to %d bytes, and the value at most %d bytes",
			       text->kind, text->key_len, text->value_len, ROW_KINDS - 1,
			       ROW_KEY_MAX, ROW_VALUE_MAX);
	err = change_row_or_defer(r, n, text, remove, now);
	if (err == -ENOSPC)
		return err_sys(e, ENOSPC,
			       "cannot publish a row: the limit per node and network is %d rows "
			       "and %d bytes",
			       TABLE_ROWS, TABLE_BYTES);

	return err < 0 ? err_sys(e, -err, "cannot publish a row") : 0;
}

int rows_put_own(struct rows *r, const struct network_id *network, const struct row_content *text,
		 ms_t now, struct err *e)
{
	return validate_and_change_row(r, network, text, false, now, e);
}

int rows_remove_own(struct rows *r, const struct network_id *network, uint8_t kind,
		    const uint8_t *key, size_t key_len, ms_t now, struct err *e)
{
	const struct row_content text = { .kind = kind,
					  .key_len = (uint8_t)(key_len > UINT8_MAX ? 0 : key_len),
					  .key = key };

	return validate_and_change_row(r, network, &text, true, now, e);
}

static bool row_owner_is_dead_or_unknown(const struct rows *r, const struct node_id *owner)
{
	const struct members *t = engine_members(r->engine);
	uint32_t slot = members_find(t, owner);

	return slot == MEMBER_NONE || members_at(t, slot)->state > MEMBER_SUSPECT;
}

struct owned_row *rows_list_in_network(const struct rows *r, const struct network_id *network,
				       enum rows_filter whose)
{
	const struct row_network *n = find_network_const(r, network);
	struct owned_row *list = NULL;
	size_t used = 0, capacity = 0;

	for (uint32_t i = 0; n && i < n->n; i++) {
		const struct row_table *t = &n->owners[i].owner->table;

		if (whose != ROWS_ALL && row_owner_is_dead_or_unknown(r, &t->owner))
			continue;
		for (uint32_t k = 0; k < t->n + t->n_out_of_order; k++) {
			const struct row *row = row_table_nth(t, k);

			if (!row)
				continue;
			list = array_grow(list, used, &capacity, sizeof(*list));
			list[used++] = (struct owned_row){ &t->owner, row };
		}
	}
	list = array_grow(list, used, &capacity, sizeof(*list));
	list[used] = (struct owned_row){ NULL, NULL };

	return list;
}

const struct row *rows_find(const struct rows *r, const struct network_id *network,
			    const struct node_id *owner, uint8_t kind, const uint8_t *key,
			    size_t key_len)
{
	const struct row_network *n = find_network_const(r, network);
	const struct row_owner *o = n ? row_owner_find(n, owner) : NULL;

	return o ? row_table_find(&o->table, row_key_hash(kind, key, key_len)) : NULL;
}

uint64_t rows_own_latest_version(const struct rows *r, const struct network_id *network)
{
	const struct row_network *n = find_network_const(r, network);
	const struct row_owner *o = n ? row_owner_find(n, engine_id(r->engine)) : NULL;

	return o ? table_version(&o->table) : 0;
}

size_t rows_list_live_peers(const struct rows *r, const struct network_id *network, size_t max,
			    struct peer *ret)
{
	const struct members *t = engine_members(r->engine);
	const struct row_network *n = find_network_const(r, network);
	size_t got = 0;

	for (uint32_t i = 0; n && i < n->n && got < max; i++) {
		const struct node_id *id = &n->owners[i].id;

		if (!node_id_equal(id, engine_id(r->engine)) &&
		    !row_owner_is_dead_or_unknown(r, id))
			ret[got++] = member_peer(members_at(t, members_find(t, id)));
	}

	return got;
}

uint32_t rows_member_count(const struct rows *r, const struct network_id *network)
{
	const struct row_network *n = find_network_const(r, network);

	return n ? count_network_members((struct rows *)(uintptr_t)r, n) : 0;
}

uint64_t rows_network_root_hash(const struct rows *r, const struct network_id *network)
{
	const struct row_network *n = find_network_const(r, network);

	return n ? n->root : 0;
}

const struct rows_counters *rows_counters(const struct rows *r)
{
	return &r->counters;
}
