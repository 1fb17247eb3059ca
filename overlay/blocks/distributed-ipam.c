/* SPDX-License-Identifier: GPL-2.0-or-later */
/* distributed-ipam - distributed IPAM: public API and engine hooks; see distributed-ipam.h */
#include "overlay/blocks/distributed-ipam.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/blocks/range-request.h"
#include "overlay/blocks/private.h"
#include "overlay/blocks/block.pb.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/broadcast-queue.h"

#define BROADCAST_SENDS	       4 /* gossip retransmit limit; anti-entropy repairs losses */
#define BROADCAST_BULK	       1024 /* from this length of the queue, received grants are not gossiped */
#define BROADCAST_FIRST_FANOUT 3 /* initial gossip fan-out */

/* ---- spaces ---------------------------------------------------------------- */

/* The local allocator state of a space, or NULL if this node has not used the space. */
static struct space *find_address_space(const struct blocks *b, const struct grant_id *id)
{
	for (uint32_t i = 0; i < b->n_spaces; i++)
		if (grant_id_equal(&b->spaces[i].id, id))
			return &b->spaces[i];

	return NULL;
}

/* Local allocator state for a space in the ledger, created on first use. */
static int get_or_create_address_space(struct blocks *b, const struct grant_id *id,
				       struct space **ret, struct err *e)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, id);

	if (!map)
		return err_sys(e, ENOENT, "unknown address space");
	*ret = find_address_space(b, id);
	if (*ret)
		return 0;
	b->spaces = xreallocarray(b->spaces, b->n_spaces + 1, sizeof(*b->spaces));
	*ret = &b->spaces[b->n_spaces++];
	**ret = (struct space){ .id = *id,
				.bounds.last = range_map_last(map),
				.pool.quarantine_ms = POOL_QUARANTINE_MS };

	return 0;
}

struct space *blocks_get_address_space(struct blocks *b, const struct grant_id *id)
{
	struct space *s;

	return get_or_create_address_space(b, id, &s, NULL) == 0 ? s : NULL;
}

void blocks_release_space(struct blocks *b, const struct grant_id *space)
{
	struct space *s = find_address_space(b, space);

	if (!s)
		return;
	pool_clear(&s->pool);
	*s = b->spaces[--b->n_spaces];
}

void blocks_set_space_lister(struct blocks *b, struct blocks_space_lister lister)
{
	b->lister = lister;
}

size_t blocks_list_used_spaces(const struct blocks *b, uint32_t **ret)
{
	const struct ledger *l = &b->ledger;
	struct grant_id *ids = NULL;
	const ssize_t listed = b->lister.list ? b->lister.list(b->lister.ctx, &ids) : -1;
	const size_t most = listed < 0 ? l->n_spaces : (size_t)listed;
	size_t n = 0;

	*ret = xcalloc(most + 1, sizeof(**ret));
	for (size_t i = 0; i < most; i++) {
		const struct range_map *map = listed < 0 ? &l->spaces[i]
							 : ledger_get_range_map(l, &ids[i]);

		if (map)
			(*ret)[n++] = (uint32_t)(map - l->spaces);
	}
	free(ids);

	return n;
}

void blocks_request_unknown_owners(struct blocks *b, ms_t now)
{
	struct members *t = engine_members(b->engine);
	uint32_t *spaces;
	const size_t n = blocks_list_used_spaces(b, &spaces);
	struct peer from;

	for (size_t i = 0; i < n; i++) {
		const struct range_map *map = &b->ledger.spaces[spaces[i]];

		/* A single address is most likely a VIP, whose owner is no node. */
		for (const struct owned_range *run = map->runs; run < map->runs + map->n_runs;
		     run++)
			if (run->first < run->last &&
			    members_find(t, range_owner(run)) == MEMBER_NONE &&
			    !ledger_owner_is_forgotten(&b->ledger, run->by) &&
			    members_pick_random_alive(t, 1, NULL, &from) == 1)
				engine_request_member(b->engine, &from, range_owner(run), now);
	}
	free(spaces);
}

const uint8_t *blocks_own_public_key(const struct blocks *b)
{
	const struct members *t = engine_members(b->engine);

	return members_at(t, members_find(t, engine_id(b->engine)))->profile->key;
}

void blocks_emit_event(struct blocks *b, uint16_t kind, const struct node_id *node,
		       const struct block_event *more, ms_t now)
{
	const struct event ev = { .kind = kind,
				  .node = node ? *node : *engine_id(b->engine),
				  .more = more };

	engine_emit_event(b->engine, &ev, now);
}

void blocks_gossip_ledger_entry(struct blocks *b, uint32_t handle, ms_t now)
{
	broadcast_enqueue(engine_broadcast_queue(b->engine), 0,
			  b->ledger.entries[handle].forget ? BROADCAST_FORGET : BROADCAST_BLOCK,
			  handle, BROADCAST_SENDS, BROADCAST_FIRST_FANOUT, now);
}

/* ---- applying grants ------------------------------------------------------- */

/* Evict local allocations whose range now belongs to another node. */
static void evict_lost_addresses(struct blocks *b, struct space *s, ms_t now)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, &s->id);
	const struct pool_entry *entry;
	uint64_t number = 0;

	while ((entry = pool_next_taken_address(&s->pool, number)) != NULL) {
		struct block_event more = { .space = s->id,
					    .run = { entry->address, entry->address } };

		number = entry->address;
		if (!node_id_equal(range_owner(range_map_lookup(map, number)),
				   engine_id(b->engine)) &&
		    pool_remove_address(&s->pool, number))
			blocks_emit_event(b, EVENT_BLOCK_LOST, NULL, &more, now);
		if (number++ == UINT64_MAX)
			return;
	}
}

int blocks_apply_grant(struct blocks *b, struct grant *grant, uint64_t from, ms_t now)
{
	const struct node_id *self = engine_id(b->engine);
	bool to_self = node_id_equal(&grant->body.to, self),
	     by_self = node_id_equal(&grant->by, self);
	bool mine_from_another = by_self && from != 0 &&
				 grant->body.sequence > b->ledger.own_sequence;
	struct block_event more = { .space = grant->body.space,
				    .run = { grant->body.first, grant_last(grant) } };
	uint32_t handle = DIGEST_SET_NONE;
	const struct grant *in;
	struct space *s;
	int r;

	r = ledger_add_grant(&b->ledger, grant, by_self || to_self ? STORE_DURABLE : STORE_LAZY,
			     &handle);
	if (r < 0)
		return r;
	/* A new node fetches the whole ledger, which the other members have already. */
	if (from == 0 || broadcast_queue_length(engine_broadcast_queue(b->engine)) < BROADCAST_BULK)
		blocks_gossip_ledger_entry(b, handle, now);
	range_request_cache_reply(b, handle);
	if (mine_from_another) {
		recovery_mark_disk_stale(b, now);
		blocks_emit_event(b, EVENT_BLOCKS_RESTORED, NULL, NULL, now);
	}
	in = b->ledger.entries[handle].grant;
	s = find_address_space(b, &more.space);
	if (s) {
		evict_lost_addresses(b, s, now);
		range_request_on_grant(b, s, in, now);
	}
	if (r == 1)
		blocks_emit_event(b, EVENT_BLOCK_FROZEN, NULL, &more, now);
	if (to_self && !in->body.settles)
		blocks_emit_event(b, EVENT_BLOCK_GAINED, NULL, &more, now);
	takeover_on_grant(b, in, now);

	return r;
}

int blocks_transfer_range(struct blocks *b, const struct grant *parent, struct span run,
			  const struct node_id *to, uint32_t generation, uint64_t request,
			  bool settles, ms_t now, uint32_t *handle)
{
	const struct grant_body body = { .space = parent->body.space,
					 .parent = parent->id,
					 .first = run.first,
					 .count = run.last - run.first + 1,
					 .depth = parent->body.depth + 1,
					 .to = *to,
					 .generation = generation,
					 .request = request,
					 .sequence = b->ledger.own_sequence + 1,
					 .settles = settles };
	struct grant *grant = grant_create(engine_env(b->engine), blocks_own_public_key(b), &body);
	int r = blocks_apply_grant(b, grant, 0, now);

	if (r >= 0 && handle)
		*handle = b->ledger.n - 1;

	return r;
}

/* ---- engine hooks ---------------------------------------------------------- */

/* Gossip and anti-entropy repeat grants, and a signature takes far longer to check than this. */
static bool is_known_grant(const struct blocks *b, const struct tlv *tlv)
{
	struct grant *grant;
	uint32_t handle;

	if (grant_parse(NULL, tlv->body, tlv->len, &grant) < 0)
		return false;
	handle = ledger_find_grant_or_forget(&b->ledger, &grant->id);
	grant_free(grant);

	return handle != DIGEST_SET_NONE;
}

static void blocks_receive_tlv(void *self, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	struct blocks *b = self;
	struct grant *grant;
	int r;

	switch (tlv->kind) {
	case TLV_GRANT:
		if (is_known_grant(b, tlv))
			break;
		r = grant_parse(engine_env(b->engine), tlv->body, tlv->len, &grant);
		if (r == 0)
			(void)blocks_apply_grant(b, grant, node_id_short(&o->from.id), now);
		else if (r == -EKEYREJECTED)
			engine_counters(b->engine)->forged++;
		else
			engine_counters(b->engine)->bad_tlv++;
		break;
	case TLV_RANGE_REQUEST:
	case TLV_RANGE_REFUSAL:
		range_request_receive(b, o, tlv, now);
		break;
	case TLV_RECOVERY_REQUEST:
	case TLV_RECOVERY_REPLY:
		recovery_receive_tlv(b, o, tlv, now);
		break;
	case TLV_FORGET:
	case TLV_FORGET_ACK:
		takeover_receive_tlv(b, o, tlv, now);
		break;
	case TLV_COMPARE:
	case TLV_HAVE:
	case TLV_WANT:
		set_sync_receive(&b->sync, o, tlv, now);
		break;
	default:
		engine_counters(b->engine)->unknown_tlv++;
	}
}

static void blocks_run_timers(void *self, ms_t now)
{
	struct blocks *b = self;

	if (!b->started)
		return;
	recovery_run_timers(b, now);
	takeover_tick(b, now);
	for (uint32_t i = 0; i < b->n_spaces; i++)
		range_request_tick(b, &b->spaces[i], now);
}

static ms_t blocks_next_deadline(const void *self)
{
	const struct blocks *b = self;
	ms_t first = takeover_deadline(b);

	if (!b->ready && b->recovery_deadline < first)
		first = b->recovery_deadline;
	for (uint32_t i = 0; i < b->n_spaces; i++)
		if (b->spaces[i].req.active && b->spaces[i].req.next < first)
			first = b->spaces[i].req.next;

	return b->started ? first : MS_NEVER;
}

static uint64_t blocks_ledger_digest(void *self, const struct node_id *)
{
	const struct blocks *b = self;

	return b->sync.digests->root;
}

static void blocks_on_peer_digest(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct blocks *b = self;

	if (equal) {
		b->has_matched_peer = true;
		b->has_unreplicated_share = false;
	}
	set_sync_on_peer_digest(&b->sync, o, equal, now);
}

static void blocks_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct blocks *b = self;

	if (ev->kind == EVENT_MEMBER_JOINED)
		set_sync_on_member_joined(&b->sync, &ev->node, now);
}

static void blocks_restore_record(void *self, const struct record *r)
{
	struct blocks *b = self;

	if (r->kind == RECORD_FORGET_ACK)
		takeover_restore_ack(b, r);
	else
		ledger_restore_record(&b->ledger, r);
}

const struct module_ops blocks_ops = {
	.name = "blocks",
	.first_kind = TLV_GRANT,
	.last_kind = TLV_WANT,
	.receive = blocks_receive_tlv,
	.tick = blocks_run_timers,
	.deadline = blocks_next_deadline,
	.root = blocks_ledger_digest,
	.on_peer_digest = blocks_on_peer_digest,
	.member = blocks_on_member_event,
	.first_record = RECORD_GRANT,
	.last_record = RECORD_FORGET_ACK,
	.restore = blocks_restore_record,
};

static int blocks_encode_broadcast(void *self, uint32_t key, struct tlv_writer *w)
{
	const struct blocks *b = self;

	/* ledger_drop_forget() may have shortened the ledger. */
	return key < b->ledger.n ? ledger_append_entry_tlv(&b->ledger.entries[key], w) : -ENOENT;
}

struct blocks *blocks_new(struct gossip_engine *e)
{
	struct blocks *b = xcalloc(1, sizeof(*b));

	b->engine = e;
	ledger_init(&b->ledger, e);
	ledger_sync_init(&b->sync, &b->ledger);
	for (enum broadcast_class c = BROADCAST_FORGET; c <= BROADCAST_BLOCK; c++)
		broadcast_set_source(engine_broadcast_queue(e), c,
				     (struct broadcast_source){ .render = blocks_encode_broadcast,
								.self = b });

	return b;
}

void blocks_free(struct blocks *b)
{
	if (!b)
		return;
	for (uint32_t i = 0; i < b->n_spaces; i++)
		pool_clear(&b->spaces[i].pool);
	free(b->spaces);
	free(b->recovery_acks.from.v);
	free(b->evidence_due.v);
	free(b->gained);
	takeover_clear(b);
	set_sync_clear(&b->sync);
	digest_set_clear(&b->reply_cache);
	ledger_clear(&b->ledger);
	free(b);
}

static bool is_member_forgotten_cb(void *ctx, const struct node_id *id, uint32_t generation)
{
	const struct blocks *b = ctx;

	return ledger_is_forgotten(&b->ledger, id, generation, true);
}

static void rebuild_reply_cache(struct blocks *b)
{
	digest_set_clear(&b->reply_cache);
	for (uint32_t i = 0; i < b->ledger.n; i++)
		range_request_cache_reply(b, i);
}

static void on_nonmember_contact(void *ctx, const struct node_id *id, uint32_t generation, ms_t now)
{
	if (takeover_on_contact(ctx, id, generation, now))
		rebuild_reply_cache(ctx);
}

void blocks_start_module(struct blocks *b, enum blocks_start how, ms_t now)
{
	members_set_forgotten_filter(engine_members(b->engine),
				     (struct members_forgotten){ .is_forgotten =
									 is_member_forgotten_cb,
								 .on_contact = on_nonmember_contact,
								 .ctx = b });
	(void)ledger_restore_finish(&b->ledger);
	rebuild_reply_cache(b);
	b->started = true;
	b->ready = how != BLOCKS_REBOOT;
	if (!b->ready)
		recovery_start_ledger_check(b, now);
	takeover_resume_all(b, now);
}

bool blocks_recovery_is_done(const struct blocks *b)
{
	return b->ready;
}

bool blocks_can_alloc_address(const struct blocks *b)
{
	return b->ready || (!b->refused && members_alive_count(engine_members(b->engine)) > 1);
}

bool blocks_has_recovery_reply(const struct blocks *b)
{
	return b->ready || b->first_reply_at != MS_NEVER;
}

const struct ledger *blocks_get_grant_ledger(const struct blocks *b)
{
	return &b->ledger;
}

/* ---- allocation ------------------------------------------------------------ */

int blocks_create_address_space(struct blocks *b, uint64_t count, struct grant_id *ret, ms_t now,
				struct err *e)
{
	const struct env *env = engine_env(b->engine);
	struct grant_body body = { .count = count,
				   .to = *engine_id(b->engine),
				   .generation = engine_own_generation(b->engine),
				   .sequence = b->ledger.own_sequence + 1 };
	struct grant_id id;
	struct grant *grant;
	int r;

	env->ops->random(env->ctx, body.nonce, sizeof(body.nonce));
	grant = grant_create(env, blocks_own_public_key(b), &body);
	id = grant->id;
	r = blocks_apply_grant(b, grant, 0, now);
	if (r < 0)
		return err_sys(e, -r, "cannot create the address space");
	*ret = id;

	return 0;
}

int blocks_set_allocation_bounds(struct blocks *b, const struct grant_id *space, struct span bounds,
				 struct err *e)
{
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, e);

	if (r == 0)
		s->bounds = bounds;

	return r;
}

int blocks_alloc_address(struct blocks *b, const struct grant_id *space, uint64_t *ret, ms_t now,
			 struct err *e)
{
	uint64_t number;
	struct space *s;
	int r;

	if ((r = get_or_create_address_space(b, space, &s, e)) < 0)
		return r;
	pool_expire_quarantine(&s->pool, now);
	if (find_lowest_free(b, s, now, &number)) {
		r = pool_alloc_address(&s->pool, number, now);
		if (r < 0)
			return err_sys(e, -r, "cannot allocate an address");
		*ret = number;
		range_request_prefetch(b, s, now);
		return 0;
	}
	/* During recovery, back off between range requests. */
	if (!b->ready && !s->req.active && now < s->req.next)
		return err_msg(e, EBUSY,
			       "cannot allocate an address: %u members have not answered since the "
			       "reboot, and no other member has granted addresses",
			       blocks_pending_recovery_replies(b));
	range_request_start(b, s, NULL, now);

	return err_sys(e, EAGAIN,
		       "this node has no free address and is requesting more from other nodes");
}

bool blocks_find_free_range(struct blocks *b, const struct grant_id *space, struct span within,
			    ms_t now, struct span *ret)
{
	const struct space *s = blocks_get_address_space(b, space);

	return s && find_largest_free(b, s, within, now, ret);
}

int blocks_alloc_quarantined(struct blocks *b, const struct grant_id *space, uint64_t *ret,
			     struct err *e)
{
	struct span own;
	uint64_t number;
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, e);

	for (uint32_t i = 0; r == 0 && next_usable_range(b, s, &i, &own); i++)
		if (pool_oldest_quarantined(&s->pool, own, &number)) {
			*ret = number;
			return pool_mark_address_used(&s->pool, number);
		}

	return r < 0 ? r : err_sys(e, ENOSPC, "all addresses of this node are in use");
}

uint64_t blocks_count_quarantined(struct blocks *b, const struct grant_id *space,
				  struct span within, ms_t now, ms_t *ret_ms)
{
	const struct space *s = blocks_get_address_space(b, space);
	const struct pool_entry *at = s ? pool_next_taken_address(&s->pool, within.first) : NULL;
	uint64_t n = 0;

	*ret_ms = 0;
	for (; at && at < s->pool.v + s->pool.n && at->address <= within.last; at++) {
		if (at->until == MS_NEVER || at->until <= now)
			continue;
		n++;
		if (at->until - now > *ret_ms)
			*ret_ms = at->until - now;
	}

	return n;
}

int blocks_alloc_exact_address(struct blocks *b, const struct grant_id *space, uint64_t number,
			       ms_t now, struct err *e)
{
	const struct owned_range *owned;
	struct space *s;
	int r;

	if ((r = get_or_create_address_space(b, space, &s, e)) < 0)
		return r;
	owned = range_map_lookup(ledger_get_range_map(&b->ledger, space), number);
	if (!owned)
		return err_sys(e, ERANGE, "the address is not in the subnet");
	if (owned->frozen)
		return err_sys(e, EADDRNOTAVAIL, "two nodes claim the address");
	if (!node_id_equal(range_owner(owned), engine_id(b->engine))) {
		range_request_start(b, s, &number, now);
		return err_sys(e, EAGAIN,
			       "the address is being requested from the node that owns it");
	}
	if (!grant_is_usable(b, owned->by))
		return err_msg(e, EBUSY,
			       "cannot allocate the address: %u members have not answered since "
			       "the reboot",
			       blocks_pending_recovery_replies(b));
	r = pool_alloc_address(&s->pool, number, now);

	return r == -EBUSY ? err_sys(e, EADDRINUSE,
				     "the address is in use, or was released only recently")
			   : r;
}

int blocks_mark_address_used(struct blocks *b, const struct grant_id *space, uint64_t number,
			     struct err *e)
{
	const struct owned_range *owned;
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, e);

	if (r < 0)
		return r;
	owned = range_map_lookup(ledger_get_range_map(&b->ledger, space), number);
	if (!owned || !node_id_equal(range_owner(owned), engine_id(b->engine)))
		return err_sys(e, EPERM, "the address no longer belongs to this node");

	return pool_mark_address_used(&s->pool, number);
}

int blocks_release_address(struct blocks *b, const struct grant_id *space, uint64_t number,
			   ms_t now)
{
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, NULL);

	return r < 0 ? r : pool_quarantine_address(&s->pool, number, now);
}

/* ---- operator commands ----------------------------------------------------- */

/* Call @what for each range that this node owns in @map.  Return: the sum of the results. */
static int for_each_owned_range(struct blocks *b, const struct range_map *map,
				int (*what)(struct blocks *b, const struct owned_range *run,
					    ms_t now),
				ms_t now)
{
	struct owned_range run;
	uint64_t at = 0;
	int done = 0;

	do {
		run = *range_map_lookup(map, at);
		if (node_id_equal(range_owner(&run), engine_id(b->engine)))
			done += what(b, &run, now);
		at = run.last + 1;
	} while (run.last != range_map_last(map));

	return done;
}

static int unfreeze_address_range(struct blocks *b, const struct owned_range *run, ms_t now)
{
	return run->frozen &&
	       blocks_transfer_range(b, run->by, (struct span){ run->first, run->last },
				     engine_id(b->engine), engine_own_generation(b->engine), 0,
				     true, now, NULL) >= 0;
}

int blocks_unfreeze_own_ranges(struct blocks *b, const struct grant_id *space, ms_t now,
			       struct err *e)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, space);

	if (!map)
		return err_sys(e, ENOENT, "unknown address space");
	if (!b->ready)
		return err_msg(e, EBUSY,
			       "cannot settle addresses until the other members have confirmed "
			       "which ones this node owns");

	return for_each_owned_range(b, map, unfreeze_address_range, now);
}

static int donate_address_range(struct blocks *b, const struct owned_range *run, ms_t now)
{
	struct members *t = engine_members(b->engine);
	uint8_t buf[GRANT_BYTES_MAX + TLV_HEADER];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct peer successor;
	uint32_t handle;

	/* During recovery the disk may list ranges that now belong to another node. */
	if (!grant_is_usable(b, run->by) ||
	    members_pick_random_alive(t, 1, NULL, &successor) == 0 ||
	    blocks_transfer_range(b, run->by, (struct span){ run->first, run->last }, &successor.id,
				  members_at(t, members_find(t, &successor.id))->generation, 0,
				  false, now, &handle) < 0)
		return 0;
	if (!ledger_append_entry_tlv(&b->ledger.entries[handle], &w))
		return 1;
	/* The state `left` ends a tunnel to this node, often before a new stream is open. */
	engine_send_without_gossip(b->engine, &successor, &w);
	engine_send_stream(b->engine, &successor, &w);

	return 1;
}

int blocks_donate_all_ranges(struct blocks *b, ms_t now)
{
	uint32_t *spaces;
	const size_t n = blocks_list_used_spaces(b, &spaces);
	int done = 0;

	for (size_t i = 0; i < n; i++)
		done += for_each_owned_range(b, &b->ledger.spaces[spaces[i]], donate_address_range,
					     now);
	free(spaces);

	return done;
}
