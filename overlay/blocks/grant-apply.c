/* SPDX-License-Identifier: GPL-2.0-or-later */
/* grant-apply - add a received or an own grant to the ledger, and act on it */
#include "overlay/base/event.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/private.h"
#include "overlay/blocks/range-request.h"
#include "overlay/members/broadcast-queue.h"
#include "overlay/members/gossip-core.h"

#define BROADCAST_BULK 1024 /* from this length of the queue, received grants are not gossiped */

/* Evict local allocations whose range now belongs to another node. */
static void evict_lost_addresses(struct blocks *b, struct space *s, ms_t now)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, &s->id);
	const struct pool_entry *entry;
	uint64_t address = 0;

	while ((entry = pool_next_taken_address(&s->pool, address)) != NULL) {
		struct block_event payload = { .space = s->id,
					       .range = { entry->address, entry->address } };

		address = entry->address;
		if (!node_id_equal(range_owner(range_map_lookup(map, address)),
				   gossip_node_id(b->gossip)) &&
		    pool_remove_address(&s->pool, address))
			blocks_emit_event(b, EVENT_BLOCK_LOST, NULL, &payload, now);
		if (address++ == UINT64_MAX)
			return;
	}
}

int blocks_apply_grant(struct blocks *b, struct grant *grant, uint64_t sender_short_id, ms_t now)
{
	const struct node_id *self = gossip_node_id(b->gossip);
	bool to_self = node_id_equal(&grant->body.grantee, self),
	     by_self = node_id_equal(&grant->signer_id, self);
	bool is_lost_own_grant = by_self && sender_short_id != 0 &&
				 grant->body.signer_sequence > b->ledger.highest_own_grant_seq;
	struct block_event payload = { .space = grant->body.space,
				       .range = { grant->body.first, grant_last(grant) } };
	uint32_t handle = DIGEST_SET_NONE;
	const struct grant *added;
	struct space *s;
	int r;

	r = ledger_add_grant(&b->ledger, grant, by_self || to_self ? STORE_DURABLE : STORE_LAZY,
			     &handle);
	if (r < 0)
		return r;
	/* A new node fetches the whole ledger, which the other members have already. */
	if (sender_short_id == 0 ||
	    broadcast_queue_length(gossip_broadcast_queue(b->gossip)) < BROADCAST_BULK)
		blocks_gossip_ledger_entry(b, handle, now);
	range_request_cache_reply(b, handle);
	if (is_lost_own_grant) {
		recovery_mark_disk_stale(b, now);
		blocks_emit_event(b, EVENT_BLOCKS_RESTORED, NULL, NULL, now);
	}
	added = b->ledger.entries[handle].grant;
	s = find_address_space(b, &payload.space);
	if (s) {
		evict_lost_addresses(b, s, now);
		range_request_on_grant(b, s, added, now);
	}
	if (r == 1)
		blocks_emit_event(b, EVENT_BLOCK_FROZEN, NULL, &payload, now);
	if (to_self && !added->body.resolves_conflict)
		blocks_emit_event(b, EVENT_BLOCK_GAINED, NULL, &payload, now);
	takeover_on_grant(b, added, now);

	return r;
}

int blocks_transfer_range(struct blocks *b, const struct grant *parent, struct span range,
			  const struct node_id *to, uint32_t grantee_generation,
			  uint64_t request_id, bool resolves_conflict, ms_t now, uint32_t *handle)
{
	const struct grant_body body = { .space = parent->body.space,
					 .parent = parent->id,
					 .first = range.first,
					 .count = range.last - range.first + 1,
					 .depth = parent->body.depth + 1,
					 .grantee = *to,
					 .grantee_generation = grantee_generation,
					 .request_id = request_id,
					 .signer_sequence = b->ledger.highest_own_grant_seq + 1,
					 .resolves_conflict = resolves_conflict };
	struct grant *grant = grant_create(gossip_env(b->gossip), blocks_own_public_key(b), &body);
	int r = blocks_apply_grant(b, grant, 0, now);

	if (r >= 0 && handle)
		*handle = b->ledger.n_entries - 1;

	return r;
}
