/* SPDX-License-Identifier: GPL-2.0-or-later */
/* distributed-ipam - distributed IPAM: public API and gossip hooks; see distributed-ipam.h */
#include "overlay/blocks/distributed-ipam.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/blocks/range-request.h"
#include "overlay/blocks/private.h"
#include "overlay/blocks/block.pb.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/broadcast-queue.h"

/* ---- gossip hooks ---------------------------------------------------------- */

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
		r = grant_parse(gossip_env(b->gossip), tlv->body, tlv->len, &grant);
		if (r == 0)
			(void)blocks_apply_grant(b, grant, node_id_short(&o->sender.id), now);
		else if (r == -EKEYREJECTED)
			gossip_counters(b->gossip)->bad_signature++;
		else
			gossip_counters(b->gossip)->bad_tlv++;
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
		set_sync_receive(&b->ledger_sync, o, tlv, now);
		break;
	default:
		gossip_counters(b->gossip)->unknown_tlv++;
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

	if (!b->is_ledger_recovered && b->recovery_retry_at < first)
		first = b->recovery_retry_at;
	for (uint32_t i = 0; i < b->n_spaces; i++)
		if (b->spaces[i].range_request.active &&
		    b->spaces[i].range_request.deadline < first)
			first = b->spaces[i].range_request.deadline;

	return b->started ? first : MS_NEVER;
}

static uint64_t blocks_ledger_digest(void *self, const struct node_id *)
{
	const struct blocks *b = self;

	return b->ledger_sync.digests->xor_of_all;
}

static void blocks_on_peer_digest(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct blocks *b = self;

	if (equal) {
		b->ledger_has_matched_peer = true;
		b->has_unreplicated_share = false;
	}
	set_sync_on_peer_digest(&b->ledger_sync, o, equal, now);
}

static void blocks_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct blocks *b = self;

	if (ev->kind == EVENT_MEMBER_JOINED)
		set_sync_on_member_joined(&b->ledger_sync, &ev->node, now);
}

static void blocks_restore_record(void *self, const struct record *record)
{
	struct blocks *b = self;

	if (record->kind == RECORD_FORGET_ACK)
		takeover_restore_ack(b, record);
	else
		ledger_restore_record(&b->ledger, record);
}

const struct module_ops blocks_ops = {
	.name = "blocks",
	.first_tlv_kind = TLV_GRANT,
	.last_tlv_kind = TLV_WANT,
	.receive = blocks_receive_tlv,
	.tick = blocks_run_timers,
	.deadline = blocks_next_deadline,
	.digest = blocks_ledger_digest,
	.on_peer_digest = blocks_on_peer_digest,
	.on_member_event = blocks_on_member_event,
	.first_record_kind = RECORD_GRANT,
	.last_record_kind = RECORD_FORGET_ACK,
	.restore = blocks_restore_record,
};

static int blocks_encode_broadcast(void *self, uint32_t key, struct tlv_writer *w)
{
	const struct blocks *b = self;

	/* ledger_drop_forget() may have shortened the ledger. */
	if (key >= b->ledger.n_entries)
		return -ENOENT;
	return ledger_append_entry_tlv(&b->ledger.entries[key], w);
}

struct blocks *blocks_new(struct gossip *gossip)
{
	struct blocks *b = xcalloc(1, sizeof(*b));

	b->gossip = gossip;
	ledger_init(&b->ledger, gossip);
	ledger_sync_init(&b->ledger_sync, &b->ledger);
	for (enum broadcast_class c = BROADCAST_FORGET; c <= BROADCAST_BLOCK; c++)
		broadcast_set_source(gossip_broadcast_queue(gossip), c,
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
	free(b->recovery_acks.senders.ids);
	free(b->evidence_mismatch_members.ids);
	free(b->recovery_grants);
	takeover_clear(b);
	set_sync_clear(&b->ledger_sync);
	digest_set_clear(&b->range_reply_cache);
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
	digest_set_clear(&b->range_reply_cache);
	for (uint32_t i = 0; i < b->ledger.n_entries; i++)
		range_request_cache_reply(b, i);
}

static void on_nonmember_contact(void *ctx, const struct node_id *id, uint32_t generation, ms_t now)
{
	if (takeover_on_contact(ctx, id, generation, now))
		rebuild_reply_cache(ctx);
}

void blocks_start_module(struct blocks *b, enum blocks_start how, ms_t now)
{
	members_set_forgotten_filter(gossip_members(b->gossip),
				     (struct members_forgotten){ .is_forgotten =
									 is_member_forgotten_cb,
								 .on_contact = on_nonmember_contact,
								 .ctx = b });
	(void)ledger_restore_finish(&b->ledger);
	rebuild_reply_cache(b);
	b->started = true;
	b->is_ledger_recovered = how != BLOCKS_REBOOT;
	if (!b->is_ledger_recovered)
		recovery_start_ledger_check(b, now);
	takeover_resume_all(b, now);
}

bool blocks_recovery_is_done(const struct blocks *b)
{
	return b->is_ledger_recovered;
}

bool blocks_can_alloc_address(const struct blocks *b)
{
	return b->is_ledger_recovered ||
	       (!b->recovery_request_refused && members_alive_count(gossip_members(b->gossip)) > 1);
}

bool blocks_has_recovery_reply(const struct blocks *b)
{
	return b->is_ledger_recovered || b->first_recovery_reply_at != MS_NEVER;
}

const struct ledger *blocks_get_grant_ledger(const struct blocks *b)
{
	return &b->ledger;
}

/* ---- allocation ------------------------------------------------------------ */

int blocks_create_address_space(struct blocks *b, uint64_t count, struct grant_id *ret, ms_t now,
				struct err *e)
{
	const struct env *env = gossip_env(b->gossip);
	struct grant_body body = { .count = count,
				   .grantee = *gossip_node_id(b->gossip),
				   .grantee_generation = gossip_own_generation(b->gossip),
				   .signer_sequence = b->ledger.highest_own_grant_seq + 1 };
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

	if (r < 0)
		return r;
	s->allocation_bounds = bounds;
	s->is_subnet = true;

	return 0;
}

int blocks_alloc_address(struct blocks *b, const struct grant_id *space, uint64_t *ret, ms_t now,
			 struct err *e)
{
	uint64_t address_offset;
	struct space *s;
	int r;

	r = get_or_create_address_space(b, space, &s, e);
	if (r < 0)
		return r;
	pool_expire_quarantine(&s->pool, now);
	if (find_lowest_free(b, s, now, &address_offset)) {
		r = pool_alloc_address(&s->pool, address_offset, now);
		if (r < 0)
			return err_sys(e, -r, "cannot allocate an address");
		*ret = address_offset;
		range_request_prefetch(b, s, now);
		return 0;
	}
	/* During recovery, back off between range requests. */
	if (!b->is_ledger_recovered && !s->range_request.active && now < s->range_request.deadline)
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
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, e);

	if (r < 0)
		return r;
	if (!find_oldest_quarantined(b, s, ret))
		return err_sys(e, ENOSPC, "all addresses of this node are in use");

	return pool_mark_address_used(&s->pool, *ret);
}

uint64_t blocks_count_quarantined(struct blocks *b, const struct grant_id *space,
				  struct span within, ms_t now, ms_t *ret_ms)
{
	const struct space *s = blocks_get_address_space(b, space);
	const struct pool_entry *entry = s ? pool_next_taken_address(&s->pool, within.first) : NULL;
	uint64_t n = 0;

	*ret_ms = 0;
	for (; entry && entry < s->pool.entries + s->pool.count && entry->address <= within.last;
	     entry++) {
		if (entry->quarantined_until == MS_NEVER || entry->quarantined_until <= now)
			continue;
		n++;
		if (entry->quarantined_until - now > *ret_ms)
			*ret_ms = entry->quarantined_until - now;
	}

	return n;
}

int blocks_alloc_exact_address(struct blocks *b, const struct grant_id *space,
			       uint64_t address_offset, ms_t now, struct err *e)
{
	const struct owned_range *owned;
	struct space *s;
	int r;

	r = get_or_create_address_space(b, space, &s, e);
	if (r < 0)
		return r;
	owned = range_map_lookup(ledger_get_range_map(&b->ledger, space), address_offset);
	if (!owned)
		return err_sys(e, ERANGE, "the address is not in the subnet");
	if (owned->frozen_by_conflict)
		return err_sys(e, EADDRNOTAVAIL, "two nodes claim the address");
	if (!node_id_equal(range_owner(owned), gossip_node_id(b->gossip))) {
		range_request_start(b, s, &address_offset, now);
		return err_sys(e, EAGAIN,
			       "the address is being requested from the node that owns it");
	}
	if (!grant_is_usable(b, owned->grant))
		return err_msg(e, EBUSY,
			       "cannot allocate the address: %u members have not answered since "
			       "the reboot",
			       blocks_pending_recovery_replies(b));
	r = pool_alloc_address(&s->pool, address_offset, now);

	if (r == -EBUSY)
		return err_sys(e, EADDRINUSE,
			       "the address is in use, or was released only recently");
	return r;
}

int blocks_mark_address_used(struct blocks *b, const struct grant_id *space,
			     uint64_t address_offset, struct err *e)
{
	const struct owned_range *owned;
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, e);

	if (r < 0)
		return r;
	owned = range_map_lookup(ledger_get_range_map(&b->ledger, space), address_offset);
	if (!owned || !node_id_equal(range_owner(owned), gossip_node_id(b->gossip)))
		return err_sys(e, EPERM, "the address no longer belongs to this node");

	return pool_mark_address_used(&s->pool, address_offset);
}

int blocks_release_address(struct blocks *b, const struct grant_id *space, uint64_t address_offset,
			   ms_t now)
{
	struct space *s;
	int r = get_or_create_address_space(b, space, &s, NULL);

	if (r < 0)
		return r;
	return pool_quarantine_address(&s->pool, address_offset, now);
}

/* ---- operator commands ----------------------------------------------------- */

/* Call @fn for each range that this node owns in @map.  Return: the sum of the results. */
static int for_each_owned_range(struct blocks *b, const struct range_map *map,
				int (*fn)(struct blocks *b, const struct owned_range *range,
					  ms_t now),
				ms_t now)
{
	struct owned_range range;
	uint64_t at = 0;
	int done = 0;

	do {
		range = *range_map_lookup(map, at);
		if (node_id_equal(range_owner(&range), gossip_node_id(b->gossip)))
			done += fn(b, &range, now);
		at = range.last + 1;
	} while (range.last != range_map_last(map));

	return done;
}

static int unfreeze_address_range(struct blocks *b, const struct owned_range *range, ms_t now)
{
	return range->frozen_by_conflict &&
	       blocks_transfer_range(b, range->grant, (struct span){ range->first, range->last },
				     gossip_node_id(b->gossip), gossip_own_generation(b->gossip), 0,
				     true, now, NULL) >= 0;
}

int blocks_unfreeze_own_ranges(struct blocks *b, const struct grant_id *space, ms_t now,
			       struct err *e)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, space);

	if (!map)
		return err_sys(e, ENOENT, "unknown address space");
	if (!b->is_ledger_recovered)
		return err_msg(e, EBUSY,
			       "cannot settle addresses until the other members have confirmed "
			       "which ones this node owns");

	return for_each_owned_range(b, map, unfreeze_address_range, now);
}

static int donate_address_range(struct blocks *b, const struct owned_range *range, ms_t now)
{
	struct members *members = gossip_members(b->gossip);
	uint8_t buf[GRANT_BYTES_MAX + TLV_HEADER];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct peer successor;
	uint32_t handle;

	/* During recovery the disk may list ranges that now belong to another node. */
	if (!grant_is_usable(b, range->grant) ||
	    members_pick_random_alive(members, 1, NULL, &successor) == 0 ||
	    blocks_transfer_range(
		    b, range->grant, (struct span){ range->first, range->last }, &successor.id,
		    members_at(members, members_find(members, &successor.id))->generation, 0, false,
		    now, &handle) < 0)
		return 0;
	if (!ledger_append_entry_tlv(&b->ledger.entries[handle], &w))
		return 1;
	/* The state `left` ends a tunnel to this node, often before a new stream is open. */
	gossip_send_no_piggyback(b->gossip, &successor, &w);
	gossip_send_stream(b->gossip, &successor, &w);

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
