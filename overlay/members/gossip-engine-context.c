/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-engine-context - the settings, identity and output that all modules use; see gossip-engine.h */
#include "overlay/base/event.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/members/gossip-private.h"

const struct env *engine_env(const struct gossip_engine *e)
{
	return &e->env;
}

const struct settings *engine_settings(const struct gossip_engine *e)
{
	return &e->settings;
}

const struct node_id *engine_id(const struct gossip_engine *e)
{
	return &e->id;
}

uint32_t engine_own_generation(const struct gossip_engine *e)
{
	return e->self.generation;
}

const struct engine_self *engine_self(const struct gossip_engine *e)
{
	return &e->self;
}

struct members *engine_members(struct gossip_engine *e)
{
	return e->members;
}

struct broadcast_queue *engine_broadcast_queue(struct gossip_engine *e)
{
	return e->broadcasts;
}

struct engine_counters *engine_counters(struct gossip_engine *e)
{
	return &e->counters;
}

/* splitmix64: the choice of partners must be uniform, not secret. */
uint32_t engine_random(struct gossip_engine *e, uint32_t n)
{
	uint64_t z = e->random += 0x9e3779b97f4a7c15U;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
	z = (z ^ z >> 27) * 0x94d049bb133111ebU;
	z ^= z >> 31;
	/* The high half of the product: uniform to within 2^-32. */
	return (uint32_t)((z >> 32) * n >> 32);
}

void engine_send_without_gossip(struct gossip_engine *e, const struct peer *to,
				const struct tlv_writer *w)
{
	e->env.ops->send(e->env.ctx, to, w->buf, w->len);
}

void engine_send_stream(struct gossip_engine *e, const struct peer *to, const struct tlv_writer *w)
{
	e->env.ops->stream(e->env.ctx, to, w->buf, w->len);
}

void engine_emit_event(struct gossip_engine *e, const struct event *ev, ms_t now)
{
	for (unsigned int i = 0; i < e->n_modules; i++)
		if (e->modules[i].ops->member && ev->kind <= EVENT_MEMBER_FORGOTTEN)
			e->modules[i].ops->member(e->modules[i].self, ev, now);
	e->env.ops->event(e->env.ctx, ev);
}
