/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-context - the settings, identity and output that all modules use; see gossip-core.h */
#include "overlay/base/event.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/gossip-private.h"

const struct env *gossip_env(const struct gossip *gossip)
{
	return &gossip->env;
}

const struct settings *gossip_settings(const struct gossip *gossip)
{
	return &gossip->settings;
}

const struct node_id *gossip_node_id(const struct gossip *gossip)
{
	return &gossip->id;
}

uint32_t gossip_own_generation(const struct gossip *gossip)
{
	return gossip->self.generation;
}

const struct gossip_self *gossip_self(const struct gossip *gossip)
{
	return &gossip->self;
}

struct members *gossip_members(struct gossip *gossip)
{
	return gossip->members;
}

struct broadcast_queue *gossip_broadcast_queue(struct gossip *gossip)
{
	return gossip->broadcasts;
}

struct gossip_counters *gossip_counters(struct gossip *gossip)
{
	return &gossip->counters;
}

/* splitmix64: the choice of partners must be uniform, not secret. */
uint32_t gossip_random(struct gossip *gossip, uint32_t n)
{
	uint64_t z = gossip->random_state += 0x9e3779b97f4a7c15U;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
	z = (z ^ z >> 27) * 0x94d049bb133111ebU;
	z ^= z >> 31;
	/* The high half of the product: uniform to within 2^-32. */
	return (uint32_t)((z >> 32) * n >> 32);
}

void gossip_send_no_piggyback(struct gossip *gossip, const struct peer *to,
			      const struct tlv_writer *w)
{
	gossip->env.ops->send(gossip->env.ctx, to, w->buf, w->len);
}

void gossip_send_stream(struct gossip *gossip, const struct peer *to, const struct tlv_writer *w)
{
	gossip->env.ops->send_stream(gossip->env.ctx, to, w->buf, w->len);
}

void gossip_emit_event(struct gossip *gossip, const struct event *ev, ms_t now)
{
	for (unsigned int i = 0; i < gossip->n_modules; i++)
		if (gossip->modules[i].ops->on_member_event && ev->kind <= EVENT_MEMBER_FORGOTTEN)
			gossip->modules[i].ops->on_member_event(gossip->modules[i].self, ev, now);
	gossip->env.ops->event(gossip->env.ctx, ev);
}
