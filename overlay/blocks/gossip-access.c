/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-access - what IPAM needs from gossip: this node's key, events and broadcasts */
#include "overlay/base/event.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/private.h"
#include "overlay/members/broadcast-queue.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

#define BROADCAST_SENDS	       4 /* gossip retransmit limit; anti-entropy repairs losses */
#define BROADCAST_FIRST_FANOUT 3 /* initial gossip fan-out */

const uint8_t *blocks_own_public_key(const struct blocks *b)
{
	const struct members *members = gossip_members(b->gossip);

	return members_at(members, members_find(members, gossip_node_id(b->gossip)))->profile->key;
}

void blocks_emit_event(struct blocks *b, uint16_t kind, const struct node_id *node,
		       const struct block_event *payload, ms_t now)
{
	const struct event ev = { .kind = kind,
				  .node = node ? *node : *gossip_node_id(b->gossip),
				  .payload = payload };

	gossip_emit_event(b->gossip, &ev, now);
}

void blocks_gossip_ledger_entry(struct blocks *b, uint32_t handle, ms_t now)
{
	broadcast_enqueue(gossip_broadcast_queue(b->gossip), 0,
			  b->ledger.entries[handle].forget ? BROADCAST_FORGET : BROADCAST_BLOCK,
			  handle, BROADCAST_SENDS, BROADCAST_FIRST_FANOUT, now);
}
