/* SPDX-License-Identifier: GPL-2.0-or-later */
/* row-replication - write, gossip and look up replicated rows */
#include "overlay/rows/row-replication.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/private.h"

#define RECOVERY_RETRY_MS	 300   /* between requests for own rows */
#define RECOVERY_TIMEOUT_MS	 5000  /* then one reply suffices, or none if no member is alive */
#define RECOVERY_LONG_TIMEOUT_MS 60000 /* the same after rows_extend_recovery_timeout() */
#define CHANGE_MAX		 1024  /* bytes of an encoded change */
#define RETRANSMIT_MULT		 3     /* transmissions of a change per log10(members) */

static_assert(row_Change_size <= CHANGE_MAX, "the largest change fits into its room");
static_assert(row_Change_size + TLV_HEADER <= DATAGRAM_PAYLOAD, "and into a datagram");

static bool is_local_node(const struct rows *rows, const struct node_id *id)
{
	return node_id_equal(id, gossip_node_id(rows->gossip));
}

/* ---- gossip ---------------------------------------------------------------- */

static void drop_gossiped_row_change(struct rows *rows, uint32_t key)
{
	struct gossiped_change *c = &rows->change_ring[key];

	if (!c->bytes)
		return;
	broadcast_cancel(gossip_broadcast_queue(rows->gossip), c->network_slot, BROADCAST_ROW, key);
	free(c->bytes);
	c->bytes = NULL;
}

/* The change with that serial number, unless a later one has replaced it. */
static struct gossiped_change *gossiped_row_change_by_serial(struct rows *rows, uint32_t serial)
{
	if (serial != 0 && rows->next_change_serial - serial <= GOSSIP_RING_SIZE)
		return &rows->change_ring[serial % GOSSIP_RING_SIZE];
	return NULL;
}

static uint32_t count_network_members(struct rows *rows, const struct row_network *net)
{
	if (net != rows->networks)
		return net->n_owners;
	return members_alive_count(gossip_members(rows->gossip));
}

static void gossip_row_change(struct rows *rows, const struct row_network *net, struct row_owner *o,
			      const struct head *head, const uint8_t *bytes, size_t len, ms_t now)
{
	uint32_t serial = rows->next_change_serial++, n_members = count_network_members(rows, net);
	unsigned int limit = RETRANSMIT_MULT * (unsigned int)ceil(log10(n_members + 1.0));
	unsigned int fanout = gossip_settings(rows->gossip)->gossip_fanout;
	struct gossiped_change *c = &rows->change_ring[serial % GOSSIP_RING_SIZE];
	const struct gossiped_change *old;

	/* Stop gossiping the changes that the new one supersedes. */
	for (uint32_t at = o->last_change_serial;
	     (old = gossiped_row_change_by_serial(rows, at)) != NULL; at = old->prev_serial)
		if (old->version > head->base_version && old->version < head->version)
			drop_gossiped_row_change(rows, at % GOSSIP_RING_SIZE);
	drop_gossiped_row_change(rows, serial % GOSSIP_RING_SIZE);
	c->bytes = xmemdup(bytes, len);
	c->len = (uint16_t)len;
	c->network_slot = (uint16_t)(net - rows->networks);
	c->version = head->version;
	c->prev_serial = o->last_change_serial;
	o->last_change_serial = serial;

	/* In a small network the owner sends to everyone; receivers still gossip, to cover loss. */
	if (is_local_node(rows, &head->owner) && n_members <= BROADCAST_FANOUT + 1) {
		fanout = BROADCAST_FANOUT;
		limit += n_members;
	}
	broadcast_enqueue(gossip_broadcast_queue(rows->gossip), c->network_slot, BROADCAST_ROW,
			  serial % GOSSIP_RING_SIZE, limit, fanout, now);
}

const struct gossiped_change *rows_find_own_change(struct rows *rows, struct row_network *net,
						   uint64_t version)
{
	const struct row_owner *o = row_owner_find(net, gossip_node_id(rows->gossip));
	const struct gossiped_change *c;

	for (uint32_t at = o ? o->last_change_serial : 0;
	     (c = gossiped_row_change_by_serial(rows, at)) != NULL; at = c->prev_serial)
		if (c->bytes && c->network_slot == net - rows->networks && c->version == version)
			return c;

	return NULL;
}

static int write_gossiped_row_change(void *self, uint32_t key, struct tlv_writer *w)
{
	const struct rows *rows = self;
	const struct gossiped_change *c = &rows->change_ring[key];

	return tlv_put(w, TLV_ROW, c->bytes, c->len);
}

/* ---- changes of other owners ----------------------------------------------- */

static void apply_remote_row_change(struct rows *rows, struct row_network *net, struct row_owner *o,
				    struct row_change *c, const struct origin *from,
				    const struct tlv *tlv, ms_t now)
{
	const struct head head = c->head.head;
	enum table_verdict v = row_owner_apply_change(rows, net, o, c);

	if (v == TABLE_APPLIED)
		row_store_mark_dirty(rows, o);
	if (v == TABLE_APPLIED || v == TABLE_PENDING) {
		gossip_row_change(rows, net, o, &head, tlv->body, tlv->len, now);
	} else {
		free(c->row);
		free(c);
	}
	rows->counters.applied += v == TABLE_APPLIED;
	rows->counters.out_of_order += v == TABLE_PENDING;
	rows->counters.over_limit += v == TABLE_FULL;
	if (v == TABLE_PENDING || v == TABLE_FULL)
		anti_entropy_schedule_gap_pull(rows, net, &head, &from->sender, now);
}

/*
 * Verify a change's signature and row hash.  Return: the change, or NULL after counting the error.
 */
static struct row_change *verify_row_change(struct rows *rows, const row_Change *m,
					    const struct signed_head *head)
{
	const uint8_t *key = rows_member_public_key(rows, &head->head.owner);
	struct row_change *c;

	if (!key || !row_head_verify(gossip_env(rows->gossip), head, key)) {
		gossip_counters(rows->gossip)->bad_signature++;
		return NULL;
	}
	c = xmalloc(sizeof(*c));
	c->head = *head;
	c->row = row_decode(&m->row, head->head.version);
	if (!c->row || memcmp(c->row->leaf.hash, head->head.change_hash, MERKLE_HASH_LEN) != 0) {
		gossip_counters(rows->gossip)->bad_tlv++;
		free(c->row);
		free(c);
		return NULL;
	}

	return c;
}

static void handle_row_change(struct rows *rows, const struct origin *from, const struct tlv *tlv,
			      ms_t now)
{
	row_Change m = row_Change_init_zero;
	struct signed_head head;
	struct row_change *c;
	struct row_network *net;
	struct row_owner *o;

	if (!tlv_decode_protobuf(tlv, row_Change_fields, &m) || tlv->len > CHANGE_MAX ||
	    !m.has_row || !row_head_decode(&m.head, &head)) {
		gossip_counters(rows->gossip)->bad_tlv++;
		return;
	}
	net = rows_find_network(rows, &head.head.network);
	o = NULL;
	if (net)
		o = row_owner_get_or_create(rows, net, &head.head.owner);
	if (!o) {
		rows->counters.not_in_network++;
		return;
	}
	if (is_local_node(rows, &head.head.owner) ||
	    !row_table_needs_version(&o->table, head.head.version)) {
		rows->counters.stale++;
		return;
	}
	c = verify_row_change(rows, &m, &head);
	if (c)
		apply_remote_row_change(rows, net, o, c, from, tlv, now);
}

/* ---- own changes ----------------------------------------------------------- */

static struct row_owner *get_local_row_owner(struct rows *rows, struct row_network *net)
{
	return row_owner_get_or_create(rows, net, gossip_node_id(rows->gossip));
}

/* Repeated changes of one row keep the same base version, so each supersedes the previous one. */
static uint64_t min_row_base_version(const struct row_network *net, const struct row_table *t,
				     const struct row *row)
{
	if (net->last_changed_key_hash == row->leaf.key_hash && t->head &&
	    net->last_changed_key_hash != 0)
		return t->head->head.base_version;

	return table_version(t);
}

/* Sign an own change, apply it and send it. */
static void sign_and_publish_row_change(struct rows *rows, struct row_network *net,
					struct row_owner *o, struct row_change *c,
					const uint8_t root[MERKLE_HASH_LEN], ms_t now)
{
	uint8_t buf[CHANGE_MAX + TLV_HEADER];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	row_Change m = row_Change_init_zero;
	uint64_t key_hash = c->row->leaf.key_hash;
	struct head head;
	const struct row_table *t = &o->table;
	struct head unsigned_head = { .owner = t->owner,
				      .network = net->id,
				      .version = c->row->version,
				      .base_version = min_row_base_version(net, t, c->row) };

	memcpy(unsigned_head.change_hash, c->row->leaf.hash, MERKLE_HASH_LEN);
	memcpy(unsigned_head.merkle_root, root, MERKLE_HASH_LEN);
	row_head_sign(gossip_env(rows->gossip), &unsigned_head, &c->head);
	head = c->head.head;
	m.has_head = m.has_row = true;
	row_head_encode(&c->head, &m.head);
	row_encode(c->row, false, &m.row);
	(void)tlv_put_protobuf(&w, TLV_ROW, row_Change_fields, &m);
	if (row_owner_apply_change(rows, net, o, c) != TABLE_APPLIED) {
		free(c->row);
		free(c);
		return;
	}
	net->last_changed_key_hash = key_hash;
	row_store_mark_dirty(rows, o);
	gossip_row_change(rows, net, o, &head, buf + TLV_HEADER, w.len - TLV_HEADER, now);
	initial_sync_send_row_change(rows, net, &w);
}

static int change_own_row(struct rows *rows, struct row_network *net,
			  const struct row_content *content, bool remove, ms_t now)
{
	struct row_owner *o = get_local_row_owner(rows, net);
	uint64_t version = (uint64_t)gossip_own_generation(rows->gossip) << 32 |
			   (rows->own_change_sequence + 1);
	struct row *row = row_create(content, version, remove);
	uint8_t root[MERKLE_HASH_LEN];
	struct row_change *c;
	int err = -ENOENT;

	if (o)
		err = row_table_root_after_change(&o->table, row, root);
	if (err < 0) {
		free(row);
		return err;
	}
	c = xcalloc(1, sizeof(*c));
	c->row = row;
	rows->own_change_sequence++;
	sign_and_publish_row_change(rows, net, o, c, root, now);

	return 0;
}

static bool row_change_is_noop(struct rows *rows, struct row_network *net,
			       const struct row_content *content, bool remove)
{
	const struct row_owner *o = row_owner_find(net, gossip_node_id(rows->gossip));
	const struct row *row =
		o ? row_table_find_base(&o->table,
					row_key_hash(content->kind, content->key, content->key_len))
		  : NULL;

	if (!row || remove)
		return !row && remove;

	return row->value_len == content->value_len &&
	       (content->value_len == 0 ||
		memcmp(row->bytes + row->key_len, content->value, content->value_len) == 0);
}

/* ---- recovery of own rows after a restart ---------------------------------- */

static int change_row_or_defer(struct rows *rows, struct row_network *net,
			       const struct row_content *content, bool remove, ms_t now)
{
	if (net->is_recovering_own_rows) {
		struct deferred_change *later = xcalloc(1, sizeof(*later));

		later->row = row_create(content, 1, remove);
		if (!net->deferred_changes)
			net->deferred_changes_end = &net->deferred_changes;
		*net->deferred_changes_end = later;
		net->deferred_changes_end = &later->next;

		return 0;
	}

	if (row_change_is_noop(rows, net, content, remove))
		return 0;
	return change_own_row(rows, net, content, remove, now);
}

static void start_own_row_recovery(struct rows *rows, struct row_network *net, ms_t now)
{
	net->is_recovering_own_rows = gossip_own_generation(rows->gossip) > 1;
	net->recovery_retry_at = now;
	net->recovery_until = now + RECOVERY_TIMEOUT_MS;
}

static size_t pick_row_recovery_peers(struct rows *rows, const struct row_network *net,
				      struct peer *ret, ms_t now)
{
	if (net == rows->networks)
		return members_pick_random_alive(gossip_members(rows->gossip), RECOVERY_REPLIES,
						 NULL, ret);

	return rows_pick_members(rows, (uint16_t)(net - rows->networks), RECOVERY_REPLIES, ret,
				 now);
}

static bool own_row_recovery_is_done(struct rows *rows, const struct row_network *net,
				     size_t n_peers, ms_t now)
{
	if (now < net->recovery_until ||
	    (net->recovery_replies == 0 && (n_peers > 0 || now < rows->wait_for_peers_until)))
		return false;
	/* The reply also showed who is in the other networks, so shorten their recovery too. */
	if (net == rows->networks && net->recovery_replies > 0 &&
	    rows->wait_for_peers_until > now + RECOVERY_TIMEOUT_MS)
		rows->wait_for_peers_until = now + RECOVERY_TIMEOUT_MS;

	return true;
}

void rows_extend_recovery_timeout(struct rows *rows)
{
	rows->wait_for_peers_until = rows->now + RECOVERY_LONG_TIMEOUT_MS;
}

void rows_emit_recovered_event(struct rows *rows, const struct row_network *net, ms_t now)
{
	gossip_emit_event(rows->gossip,
			  &(struct event){ .kind = EVENT_OWN_ROWS_RECOVERED,
					   .node = *gossip_node_id(rows->gossip),
					   .payload = &net->id },
			  now);
}

static void own_row_recovery_tick(struct rows *rows, struct row_network *net, ms_t now)
{
	struct peer peers[RECOVERY_REPLIES];
	size_t count;

	if (!net->joined || !net->is_recovering_own_rows || now < net->recovery_retry_at)
		return;
	count = pick_row_recovery_peers(rows, net, peers, now);
	if (own_row_recovery_is_done(rows, net, count, now)) {
		net->is_recovering_own_rows = false;
		while (net->deferred_changes) {
			struct deferred_change *first = net->deferred_changes;
			const struct row_content content = row_content(first->row);

			net->deferred_changes = first->next;
			(void)change_row_or_defer(rows, net, &content, first->row->removed, now);
			free(first->row);
			free(first);
		}
		rows_emit_recovered_event(rows, net, now);
		return;
	}
	net->recovery_retry_at = now + RECOVERY_RETRY_MS;
	if (!get_local_row_owner(rows, net))
		return;
	for (size_t i = 0; i < count; i++)
		anti_entropy_pull_table(rows, net, gossip_node_id(rows->gossip), &peers[i], now);
}

static void record_recovery_responder(struct row_network *net, const struct node_id *id)
{
	for (size_t i = 0; i < net->n_responders; i++)
		if (node_id_equal(&net->recovery_responders[i], id))
			return;
	if (net->n_responders < RECOVERY_REPLIES)
		net->recovery_responders[net->n_responders++] = *id;
}

/* How many different members must reply.  Dead ones are not waited for. */
static size_t count_required_responders(struct rows *rows, const struct row_network *net)
{
	struct peer live[RECOVERY_REPLIES];
	size_t others;

	if (net != rows->networks)
		return rows_list_live_peers(rows, &net->id, RECOVERY_REPLIES, live);
	others = count_network_members(rows, net) - 1;

	return others < RECOVERY_REPLIES ? others : RECOVERY_REPLIES;
}

void rows_on_recovery_reply(struct rows *rows, struct row_network *net, const struct node_id *from)
{
	uint32_t others = count_network_members(rows, net) - 1;

	if (!net->is_recovering_own_rows)
		return;
	net->recovery_replies++;
	record_recovery_responder(net, from);
	/* A silent member may delay new rows only if the disk is known to lack some. */
	if (rows->now < rows->wait_for_peers_until &&
	    net->n_responders < count_required_responders(rows, net))
		return;
	/* Repeated replies stand in for dead members, which so get a few retries to reappear. */
	if (net->recovery_replies >= RECOVERY_REPLIES || net->recovery_replies >= others)
		net->recovery_until = net->recovery_retry_at =
			rows->now; /* finish at the next tick */
}

/* ---- the module ------------------------------------------------------------ */

static void rows_receive_tlv(void *self, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	struct rows *rows = self;

	rows->now = now;
	if (tlv->kind == TLV_ROW)
		handle_row_change(rows, o, tlv, now);
	else
		anti_entropy_receive(rows, o, tlv, now);
}

static void rows_run_timers(void *self, ms_t now)
{
	struct rows *rows = self;

	rows->now = now;
	if (!rows->started)
		return;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		/* The host has handled the events of the previous tick by now. */
		rows->networks[i].recovery_end_is_handled =
			!rows->networks[i].is_recovering_own_rows;
		own_row_recovery_tick(rows, &rows->networks[i], now);
		initial_sync_tick(rows, &rows->networks[i], now);
		anti_entropy_check_idle_network(rows, &rows->networks[i], now);
	}
	anti_entropy_tick(rows, now);
	stale_rows_tick(rows, now);
	row_store_tick(rows, now);
}

static ms_t rows_next_deadline(const void *self)
{
	const struct rows *rows = self;
	ms_t first = anti_entropy_deadline(rows);

	if (rows->persist_tables_at < first)
		first = rows->persist_tables_at;
	if (rows->recently_dead_members.next_tick_at < first)
		first = rows->recently_dead_members.next_tick_at;
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		const struct row_network *net = &rows->networks[i];

		if (!net->joined)
			continue;
		if (net->is_recovering_own_rows && net->recovery_retry_at < first)
			first = net->recovery_retry_at;
		if (i > 0 && !net->is_recovering_own_rows && !net->recovery_end_is_handled &&
		    rows->now < first)
			first = rows->now;
		if (net->initial_sync.retry_at < first)
			first = net->initial_sync.retry_at;
		if (i > 0 && net->divergence_check.idle_compare_at < first)
			first = net->divergence_check.idle_compare_at;
	}

	return rows->started ? first : MS_NEVER;
}

static uint64_t root_hash_for_peer(void *self, const struct node_id *peer)
{
	return anti_entropy_shared_root(self, peer);
}

static void rows_on_peer_digest(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct rows *rows = self;

	rows->now = now;
	anti_entropy_on_peer_digest(rows, o, equal, now);
}

/* Rows are removed if their owner left, not if it is dead. */
static void rows_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct rows *rows = self;

	rows->now = now;
	stale_rows_on_member_event(rows, ev, now);
	if (ev->kind == EVENT_MEMBER_JOINED)
		anti_entropy_trigger(rows, now);
	if (ev->kind != EVENT_MEMBER_LEFT && ev->kind != EVENT_MEMBER_FORGOTTEN)
		return;
	for (unsigned int i = ROWS_NETWORKS + 1; i > 0; i--)
		if (rows->networks[i - 1].joined)
			row_owner_remove(rows, &rows->networks[i - 1], &ev->node);
}

static void rows_restore_record(void *self, const struct record *record)
{
	if (record->kind == RECORD_ABSENCE)
		stale_rows_restore(self, record);
	else
		row_store_restore(self, record);
}

const struct module_ops rows_ops = {
	.name = "rows",
	.first_tlv_kind = TLV_ROW,
	.last_tlv_kind = TLV_ROW_ITEM,
	.receive = rows_receive_tlv,
	.tick = rows_run_timers,
	.deadline = rows_next_deadline,
	.digest = root_hash_for_peer,
	.on_peer_digest = rows_on_peer_digest,
	.on_member_event = rows_on_member_event,
	.first_record_kind = RECORD_ROW,
	.last_record_kind = RECORD_ABSENCE,
	.restore = rows_restore_record,
};

struct rows *rows_new(struct gossip *gossip)
{
	struct rows *rows = xcalloc(1, sizeof(*rows));

	rows->gossip = gossip;
	rows->next_change_serial = 1;
	rows->persist_tables_at = MS_NEVER;
	rows->networks[0].joined = true;
	rows->networks[0].initial_sync.retry_at = MS_NEVER;
	rows->networks[0].is_recovering_own_rows = gossip_own_generation(gossip) > 1;
	broadcast_set_source(gossip_broadcast_queue(gossip), BROADCAST_ROW,
			     (struct broadcast_source){ .render = write_gossiped_row_change,
							.self = rows });
	for (unsigned int i = 1; i <= ROWS_NETWORKS; i++)
		broadcast_set_targets(gossip_broadcast_queue(gossip), (uint16_t)i,
				      (struct broadcast_targets){ .pick = rows_pick_members,
								  .self = rows });

	return rows;
}

void rows_free(struct rows *rows)
{
	if (!rows)
		return;
	anti_entropy_clear(rows);
	row_store_clear(rows);
	free(rows->recently_dead_members.items);
	for (uint32_t i = 0; i < GOSSIP_RING_SIZE; i++)
		free(rows->change_ring[i].bytes);
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++)
		rows_network_clear(&rows->networks[i]);
	free(rows);
}

void rows_start_replication(struct rows *rows, ms_t now)
{
	rows->now = now;
	rows->started = true;
	anti_entropy_start(rows, now);
	stale_rows_start(rows, now);
	row_store_load_network(rows, &rows->networks[0]);
	start_own_row_recovery(rows, &rows->networks[0], now);
}

/* ---- networks -------------------------------------------------------------- */

static struct row_network *find_free_network_slot(struct rows *rows)
{
	for (unsigned int i = 1; i <= ROWS_NETWORKS; i++)
		if (!rows->networks[i].joined)
			return &rows->networks[i];

	return NULL;
}

/* Add all members whose presence row names the network. */
static void add_network_members(struct rows *rows, struct row_network *net)
{
	const struct row_network *cluster_net = &rows->networks[0];

	(void)row_owner_insert(net, gossip_node_id(rows->gossip));
	for (uint32_t i = 0; i < cluster_net->n_owners; i++)
		if (row_table_find(&cluster_net->owners[i].owner->table, net->presence_key_hash))
			(void)row_owner_insert(net, &cluster_net->owners[i].id);
}

static struct row_content presence_row_content(const struct network_id *network)
{
	return (struct row_content){ .kind = ROW_PRESENCE,
				     .key_len = NETWORK_ID_LEN,
				     .key = network->bytes };
}

bool rows_supersede_own_table(struct rows *rows, struct row_network *net, uint64_t version,
			      ms_t now)
{
	/* Presence rows exist only in the cluster network, so this removal only signs a new head. */
	const struct row_content absent = presence_row_content(&net->id);
	const uint64_t generation_start = (uint64_t)gossip_own_generation(rows->gossip) << 32;

	if (net == rows->networks || net->is_recovering_own_rows ||
	    version > generation_start + rows->own_change_sequence ||
	    rows_own_latest_version(rows, &net->id) > generation_start)
		return false;

	return change_own_row(rows, net, &absent, true, now) == 0;
}

void rows_report_reused_generation(struct rows *rows, uint64_t version, ms_t now)
{
	const uint32_t generation = gossip_own_generation(rows->gossip);

	if (version >> 32 == generation && (uint32_t)version > rows->own_change_sequence)
		gossip_emit_event(rows->gossip,
				  &(struct event){ .kind = EVENT_ID_TAKEN,
						   .node = *gossip_node_id(rows->gossip),
						   .payload = &generation },
				  now);
}

int rows_join_network(struct rows *rows, const struct network_id *network, ms_t now, struct err *e)
{
	const struct row_content content = presence_row_content(network);
	struct row_network *net;
	int err;

	rows->now = now;
	if (rows_find_network(rows, network))
		return 0;
	net = find_free_network_slot(rows);
	if (!net)
		return err_msg(e, ENOSPC, "this node is already in %d networks, which is the limit",
			       ROWS_NETWORKS);
	*net = (struct row_network){ .id = *network,
				     .joined = true,
				     .presence_key_hash = row_key_hash(ROW_PRESENCE, network->bytes,
								       NETWORK_ID_LEN) };
	net->divergence_check.idle_compare_at = now + RECOVERY_TIMEOUT_MS;
	start_own_row_recovery(rows, net, now);
	add_network_members(rows, net);
	row_store_load_network(rows, net);
	err = change_row_or_defer(rows, &rows->networks[0], &content, false, now);
	if (err == 0) {
		initial_sync_start(rows, net, now);
		return 0;
	}
	rows_network_clear(net);

	return err_sys(e, -err, "cannot announce this node in the network");
}

void rows_leave_network(struct rows *rows, const struct network_id *network, ms_t now)
{
	const struct row_content content = presence_row_content(network);
	struct row_network *net = rows_find_network(rows, network);

	rows->now = now;
	if (net == rows->networks)
		return;
	if (net) {
		for (uint32_t i = 0; i < GOSSIP_RING_SIZE; i++)
			if (rows->change_ring[i].network_slot == net - rows->networks)
				drop_gossiped_row_change(rows, i);
		while (net->n_owners > 0)
			row_owner_remove(rows, net, &net->owners[0].id);
		rows_network_clear(net);
	} else {
		row_store_delete_network(rows, network);
	}
	(void)change_row_or_defer(rows, &rows->networks[0], &content, true, now);
}

/* ---- the API --------------------------------------------------------------- */

static const struct row_network *find_network_const(const struct rows *rows,
						    const struct network_id *id)
{
	return rows_find_network((struct rows *)(uintptr_t)rows, id);
}

bool rows_own_are_recovered(const struct rows *rows, const struct network_id *network)
{
	const struct row_network *net = find_network_const(rows, network);

	return net && !net->is_recovering_own_rows;
}

bool rows_has_deferred_writes(const struct rows *rows)
{
	/* Most writers of cluster-wide rows wait for the recovery by themselves. */
	if (rows->networks[0].is_recovering_own_rows &&
	    rows_member_count(rows, &rows->networks[0].id) > 1)
		return true;
	for (unsigned int i = 1; i <= ROWS_NETWORKS; i++)
		if (rows->networks[i].deferred_changes &&
		    rows_member_count(rows, &rows->networks[i].id) > 1)
			return true;

	return false;
}

bool rows_initial_sync_is_done(const struct rows *rows, const struct network_id *network)
{
	const struct row_network *net = find_network_const(rows, network);

	return !net || !initial_sync_is_pending(rows, net);
}

static int validate_and_change_row(struct rows *rows, const struct network_id *network,
				   const struct row_content *content, bool remove, ms_t now,
				   struct err *e)
{
	struct row_network *net = rows_find_network(rows, network);
	int err;

	rows->now = now;
	if (!net)
		return err_sys(e, ENOENT,
			       "cannot publish a row: this node has not joined the network");
	if (content->kind == 0 || content->kind >= ROW_KINDS || content->key_len == 0 ||
	    content->key_len > ROW_KEY_MAX || content->value_len > ROW_VALUE_MAX)
		return err_sys(e, EINVAL,
			       "invalid row (kind %u, %u-byte key, %u-byte value): the kind must "
			       "be 1 to %d, the key 1 to %d bytes, and the value at most %d bytes",
			       content->kind, content->key_len, content->value_len, ROW_KINDS - 1,
			       ROW_KEY_MAX, ROW_VALUE_MAX);
	err = change_row_or_defer(rows, net, content, remove, now);
	if (err == -ENOSPC)
		return err_sys(e, ENOSPC,
			       "cannot publish a row: the limit per node and network is %d rows "
			       "and %d bytes",
			       TABLE_ROWS, TABLE_BYTES);

	if (err < 0)
		return err_sys(e, -err, "cannot publish a row");
	return 0;
}

int rows_put_own(struct rows *rows, const struct network_id *network,
		 const struct row_content *content, ms_t now, struct err *e)
{
	return validate_and_change_row(rows, network, content, false, now, e);
}

int rows_remove_own(struct rows *rows, const struct network_id *network, uint8_t kind,
		    const uint8_t *key, size_t key_len, ms_t now, struct err *e)
{
	const struct row_content content = {
		.kind = kind, .key_len = (uint8_t)(key_len > UINT8_MAX ? 0 : key_len), .key = key
	};

	return validate_and_change_row(rows, network, &content, true, now, e);
}

static bool row_owner_is_dead_or_unknown(const struct rows *rows, const struct node_id *owner)
{
	const struct members *members = gossip_members(rows->gossip);
	uint32_t slot = members_find(members, owner);

	return slot == MEMBER_NONE || members_at(members, slot)->state > MEMBER_SUSPECT;
}

struct owned_row *rows_list_in_network(const struct rows *rows, const struct network_id *network,
				       enum rows_filter filter)
{
	const struct row_network *net = find_network_const(rows, network);
	struct owned_row *list = NULL;
	size_t used = 0, capacity = 0;

	for (uint32_t i = 0; net && i < net->n_owners; i++) {
		const struct row_table *t = &net->owners[i].owner->table;

		if (filter != ROWS_ALL && row_owner_is_dead_or_unknown(rows, &t->owner))
			continue;
		for (uint32_t k = 0; k < t->n_rows + t->n_out_of_order; k++) {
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

const struct row *rows_find(const struct rows *rows, const struct network_id *network,
			    const struct node_id *owner, uint8_t kind, const uint8_t *key,
			    size_t key_len)
{
	const struct row_network *net = find_network_const(rows, network);
	const struct row_owner *o = net ? row_owner_find(net, owner) : NULL;

	return o ? row_table_find(&o->table, row_key_hash(kind, key, key_len)) : NULL;
}

uint64_t rows_own_latest_version(const struct rows *rows, const struct network_id *network)
{
	const struct row_network *net = find_network_const(rows, network);
	const struct row_owner *o = net ? row_owner_find(net, gossip_node_id(rows->gossip)) : NULL;

	return o ? table_version(&o->table) : 0;
}

size_t rows_list_live_peers(const struct rows *rows, const struct network_id *network, size_t max,
			    struct peer *ret)
{
	const struct members *members = gossip_members(rows->gossip);
	const struct row_network *net = find_network_const(rows, network);
	size_t got = 0;

	for (uint32_t i = 0; net && i < net->n_owners && got < max; i++) {
		const struct node_id *id = &net->owners[i].id;

		if (!node_id_equal(id, gossip_node_id(rows->gossip)) &&
		    !row_owner_is_dead_or_unknown(rows, id))
			ret[got++] = member_peer(members_at(members, members_find(members, id)));
	}

	return got;
}

uint32_t rows_member_count(const struct rows *rows, const struct network_id *network)
{
	const struct row_network *net = find_network_const(rows, network);

	return net ? count_network_members((struct rows *)(uintptr_t)rows, net) : 0;
}

uint64_t rows_network_root_hash(const struct rows *rows, const struct network_id *network)
{
	const struct row_network *net = find_network_const(rows, network);

	return net ? net->root_digest : 0;
}

const struct rows_counters *rows_counters(const struct rows *rows)
{
	return &rows->counters;
}
