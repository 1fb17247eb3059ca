/* SPDX-License-Identifier: GPL-2.0-or-later */
/* grant-apply - add a received or an own grant to the ledger, and act on it */
#include "overlay/base/event.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/private.h"
#include "overlay/blocks/range-request.h"
#include "overlay/members/broadcast-queue.h"
#include "overlay/members/gossip-engine.h"

#define BROADCAST_BULK 1024 /* from this length of the queue, received grants are not gossiped */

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
