/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-access - what IPAM needs from gossip: this node's key, events and broadcasts */
#include "overlay/base/event.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/private.h"
#include "overlay/members/broadcast-queue.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

#define BROADCAST_SENDS	       4 /* gossip retransmit limit; anti-entropy repairs losses */
#define BROADCAST_FIRST_FANOUT 3 /* initial gossip fan-out */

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
