/* SPDX-License-Identifier: GPL-2.0-or-later */
/* blocks - each node assigns numbers by itself, and no number is assigned twice */
#include "overlay/blocks/blocks.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/blocks/asking.h"
#include "overlay/blocks/private.h"
#include "overlay/blocks/block.pb.h"
#include "overlay/members/engine.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/profile.h"
#include "overlay/members/spread.h"

#define SPREAD_SENDS 4 /* of an entry by one node; comparisons replace lost ones */
#define SPREAD_FIRST 3 /* members that receive an entry at once */

/* ---- ids ------------------------------------------------------------------- */

static uint32_t block_id_place(const struct id_set *s, const struct node_id *id)
{
	uint32_t low = 0, high = s->n;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (node_id_cmp(&s->v[mid], id) < 0)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

bool id_set_has(const struct id_set *s, const struct node_id *id)
{
	uint32_t at = block_id_place(s, id);

	return at < s->n && node_id_equal(&s->v[at], id);
}

void id_set_add(struct id_set *s, const struct node_id *id)
{
	uint32_t at = block_id_place(s, id);

	if (at < s->n && node_id_equal(&s->v[at], id))
		return;
	if (s->n == s->cap) {
		s->cap = s->cap ? 2 * s->cap : 16;
		s->v = xreallocarray(s->v, s->cap, sizeof(*s->v));
	}
	memmove(s->v + at + 1, s->v + at, (s->n - at) * sizeof(*s->v));
	s->v[at] = *id;
	s->n++;
}

/* ---- spaces ---------------------------------------------------------------- */

/* This node's data of a space in the ledger; created at the first use. */
static int block_find_space(struct blocks *b, const struct block_link_id *id, struct space **ret,
			    struct err *e)
{
	const struct titles *t = ledger_space(&b->ledger, id);

	if (!t)
		return err_sys(e, ENOENT, "blocks: unknown space");
	for (uint32_t i = 0; i < b->n_spaces; i++) {
		if (block_link_id_equal(&b->spaces[i].id, id)) {
			*ret = &b->spaces[i];
			return 0;
		}
	}
	b->spaces = xreallocarray(b->spaces, b->n_spaces + 1, sizeof(*b->spaces));
	*ret = &b->spaces[b->n_spaces++];
	**ret = (struct space){ .id = *id, .bounds.last = titles_last(t), .pool.rest = POOL_REST };

	return 0;
}

struct space *blocks_space(struct blocks *b, const struct block_link_id *id)
{
	struct space *s;

	return block_find_space(b, id, &s, NULL) == 0 ? s : NULL;
}

const uint8_t *blocks_key(const struct blocks *b)
{
	const struct members *t = engine_members(b->engine);

	return members_at(t, members_find(t, engine_id(b->engine)))->profile->key;
}

void blocks_event(struct blocks *b, uint16_t kind, const struct node_id *node,
		  const struct block_event *more, ms_t now)
{
	const struct event ev = { .kind = kind,
				  .node = node ? *node : *engine_id(b->engine),
				  .more = more };

	engine_event(b->engine, &ev, now);
}

void blocks_pass_on(struct blocks *b, uint32_t handle, ms_t now)
{
	spread_add(engine_spread(b->engine), 0,
		   b->ledger.entries[handle].forget ? SPREAD_FORGET : SPREAD_BLOCK, handle,
		   SPREAD_SENDS, SPREAD_FIRST, now);
}

/* ---- received links -------------------------------------------------------- */

/* Release numbers in use here that another node owns now. */
static void block_drop_lost(struct blocks *b, struct space *s, ms_t now)
{
	const struct titles *t = ledger_space(&b->ledger, &s->id);
	const struct pool_entry *entry;
	uint64_t number = 0;

	while ((entry = pool_from(&s->pool, number)) != NULL) {
		struct block_event more = { .space = s->id,
					    .run = { entry->number, entry->number } };

		number = entry->number;
		if (!node_id_equal(title_owner(titles_at(t, number)), engine_id(b->engine)) &&
		    pool_drop(&s->pool, number))
			blocks_event(b, EVENT_BLOCK_LOST, NULL, &more, now);
		if (number++ == UINT64_MAX)
			return;
	}
}

int blocks_take_in(struct blocks *b, struct block_link *l, uint64_t from, ms_t now)
{
	const struct node_id *self = engine_id(b->engine);
	bool to_self = node_id_equal(&l->of.to, self), by_self = node_id_equal(&l->by, self);
	bool mine_from_another = by_self && from != 0 && l->of.sequence > b->ledger.own_sequence;
	struct block_event more = { .space = l->of.space,
				    .run = { l->of.first, block_link_last(l) } };
	uint32_t handle = MARKS_NONE;
	const struct block_link *in;
	struct space *s;
	int r;

	r = ledger_add_link(&b->ledger, l, by_self || to_self ? STORE_DURABLE : STORE_LAZY,
			    &handle);
	if (r < 0)
		return r;
	blocks_pass_on(b, handle, now);
	asking_given(b, handle);
	if (mine_from_another) {
		meeting_doubt(b, now);
		blocks_event(b, EVENT_BLOCKS_RESTORED, NULL, NULL, now);
	}
	in = b->ledger.entries[handle].link;
	s = blocks_space(b, &more.space);
	if (s) {
		block_drop_lost(b, s, now);
		asking_gained(b, s, in, now);
	}
	if (r == 1)
		blocks_event(b, EVENT_BLOCK_FROZEN, NULL, &more, now);
	if (to_self && !in->of.settles)
		blocks_event(b, EVENT_BLOCK_GAINED, NULL, &more, now);
	forgetting_heard(b, in, now);

	return r;
}

int blocks_transfer(struct blocks *b, const struct block_link *parent, struct span run,
		    const struct node_id *to, uint32_t generation, uint64_t request, bool settles,
		    ms_t now, uint32_t *handle)
{
	const struct transfer of = { .space = parent->of.space,
				     .parent = parent->id,
				     .first = run.first,
				     .count = run.last - run.first + 1,
				     .epoch = parent->of.epoch + 1,
				     .to = *to,
				     .generation = generation,
				     .request = request,
				     .sequence = b->ledger.own_sequence + 1,
				     .settles = settles };
	struct block_link *l = block_link_make(engine_env(b->engine), blocks_key(b), &of);
	int r = blocks_take_in(b, l, 0, now);

	if (r >= 0 && handle)
		*handle = b->ledger.n - 1;

	return r;
}

/* ---- the module ------------------------------------------------------------ */

static void blocks_receive(void *self, const struct origin *o, const struct part *p, ms_t now)
{
	struct blocks *b = self;
	struct block_link *l;
	int r;

	switch (p->kind) {
	case PART_LINK:
		r = block_link_read(engine_env(b->engine), p->body, p->len, &l);
		if (r == 0)
			(void)blocks_take_in(b, l, node_id_short(&o->from.id), now);
		else if (r == -EKEYREJECTED)
			engine_counters(b->engine)->forged++;
		else
			engine_counters(b->engine)->bad_part++;
		break;
	case PART_ASK:
	case PART_REFUSE:
		asking_receive(b, o, p, now);
		break;
	case PART_MEET:
	case PART_MET:
		meeting_receive(b, o, p, now);
		break;
	case PART_FORGET:
	case PART_FORGET_ACK:
		forgetting_receive(b, o, p, now);
		break;
	case PART_COMPARE:
	case PART_HAVE:
	case PART_WANT:
		set_sync_receive(&b->sync, o, p, now);
		break;
	default:
		engine_counters(b->engine)->unknown_part++;
	}
}

static void blocks_tick(void *self, ms_t now)
{
	struct blocks *b = self;

	if (!b->begun)
		return;
	meeting_tick(b, now);
	forgetting_tick(b, now);
	for (uint32_t i = 0; i < b->n_spaces; i++)
		asking_tick(b, &b->spaces[i], now);
}

static ms_t blocks_deadline(const void *self)
{
	const struct blocks *b = self;
	ms_t first = forgetting_deadline(b);

	if (!b->ready && b->meet_next < first)
		first = b->meet_next;
	for (uint32_t i = 0; i < b->n_spaces; i++)
		if (b->spaces[i].ask.active && b->spaces[i].ask.next < first)
			first = b->spaces[i].ask.next;

	return b->begun ? first : MS_NEVER;
}

static uint64_t blocks_root_for(void *self, const struct node_id *)
{
	const struct blocks *b = self;

	return b->sync.marks->root;
}

static void blocks_greeted(void *self, const struct origin *o, bool equal, ms_t now)
{
	struct blocks *b = self;

	set_sync_greeted(&b->sync, o, equal, now);
}

static void blocks_member(void *self, const struct event *ev, ms_t now)
{
	struct blocks *b = self;

	if (ev->kind == EVENT_MEMBER_JOINED)
		set_sync_joined(&b->sync, &ev->node, now);
}

static void blocks_restore(void *self, const struct record *r)
{
	struct blocks *b = self;

	if (r->kind == RECORD_FORGET_ACK)
		forgetting_restore(b, r);
	else
		ledger_restore(&b->ledger, r);
}

const struct module_ops blocks_ops = {
	.name = "blocks",
	.first_kind = PART_LINK,
	.last_kind = PART_WANT,
	.receive = blocks_receive,
	.tick = blocks_tick,
	.deadline = blocks_deadline,
	.root = blocks_root_for,
	.greeted = blocks_greeted,
	.member = blocks_member,
	.first_record = RECORD_LINK,
	.last_record = RECORD_FORGET_ACK,
	.restore = blocks_restore,
};

static int blocks_render(void *self, uint32_t key, struct part_writer *w)
{
	const struct blocks *b = self;

	return ledger_put(&b->ledger.entries[key], w);
}

struct blocks *blocks_new(struct engine *e)
{
	struct blocks *b = xcalloc(1, sizeof(*b));

	b->engine = e;
	ledger_init(&b->ledger, e);
	ledger_sync_init(&b->sync, &b->ledger);
	for (enum spread_class c = SPREAD_FORGET; c <= SPREAD_BLOCK; c++)
		spread_set_source(engine_spread(e), c,
				  (struct spread_source){ .render = blocks_render, .self = b });

	return b;
}

void blocks_free(struct blocks *b)
{
	if (!b)
		return;
	for (uint32_t i = 0; i < b->n_spaces; i++)
		pool_clear(&b->spaces[i].pool);
	free(b->spaces);
	free(b->met.from.v);
	free(b->gained);
	forgetting_clear(b);
	set_sync_clear(&b->sync);
	marks_clear(&b->answers);
	ledger_clear(&b->ledger);
	free(b);
}

static bool block_is_forgotten(void *ctx, const struct node_id *id, uint32_t generation)
{
	const struct blocks *b = ctx;

	return ledger_is_forgotten(&b->ledger, id, generation, true);
}

void blocks_begin(struct blocks *b, enum blocks_start how, ms_t now)
{
	members_set_forgotten(engine_members(b->engine),
			      (struct members_forgotten){ .is = block_is_forgotten, .ctx = b });
	(void)ledger_restored(&b->ledger);
	for (uint32_t i = 0; i < b->ledger.n; i++)
		asking_given(b, i);
	b->begun = true;
	b->ready = how != BLOCKS_REBOOT;
	if (!b->ready)
		meeting_begin(b, now);
	forgetting_begin(b, now);
}

bool blocks_ready(const struct blocks *b)
{
	return b->ready;
}

bool blocks_may_take(const struct blocks *b)
{
	return b->ready || (!b->refused && members_alive(engine_members(b->engine)) > 1);
}

bool blocks_met(const struct blocks *b)
{
	return b->ready || b->answered_at != MS_NEVER;
}

const struct ledger *blocks_ledger(const struct blocks *b)
{
	return &b->ledger;
}

/* ---- founding, taking, releasing ------------------------------------------- */

int blocks_found(struct blocks *b, uint64_t count, struct block_link_id *ret, ms_t now,
		 struct err *e)
{
	const struct env *env = engine_env(b->engine);
	struct transfer of = { .count = count,
			       .to = *engine_id(b->engine),
			       .generation = engine_generation(b->engine),
			       .sequence = b->ledger.own_sequence + 1 };
	struct block_link_id id;
	struct block_link *l;
	int r;

	env->ops->random(env->ctx, of.nonce, sizeof(of.nonce));
	l = block_link_make(env, blocks_key(b), &of);
	id = l->id;
	r = blocks_take_in(b, l, 0, now);
	if (r < 0)
		return err_sys(e, -r, "blocks: found a space");
	*ret = id;

	return 0;
}

int blocks_set_bounds(struct blocks *b, const struct block_link_id *space, struct span bounds,
		      struct err *e)
{
	struct space *s;
	int r = block_find_space(b, space, &s, e);

	if (r == 0)
		s->bounds = bounds;

	return r;
}

int blocks_take(struct blocks *b, const struct block_link_id *space, uint64_t *ret, ms_t now,
		struct err *e)
{
	uint64_t number;
	struct space *s;
	int r;

	if ((r = block_find_space(b, space, &s, e)) < 0)
		return r;
	pool_tidy(&s->pool, now);
	if (asking_lowest(b, s, now, &number)) {
		r = pool_take(&s->pool, number, now);
		if (r < 0)
			return err_sys(e, -r, "blocks: take an address");
		*ret = number;
		asking_prefetch(b, s, now);
		return 0;
	}
	/* If this node is not ready, it requests numbers only after a pause. */
	if (!b->ready && !s->ask.active && now < s->ask.next)
		return err_say(e, EBUSY,
			       "blocks: %u members have not answered since the reboot, and no "
			       "other one gives addresses",
			       blocks_unmet(b));
	asking_begin(b, s, NULL, now);

	return err_sys(e, EAGAIN, "blocks: this node has no free address left, and asks others");
}

int blocks_take_rested(struct blocks *b, const struct block_link_id *space, uint64_t *ret,
		       struct err *e)
{
	struct span own;
	uint64_t number;
	struct space *s;
	int r = block_find_space(b, space, &s, e);

	for (uint32_t i = 0; r == 0 && asking_own_run(b, s, &i, &own); i++)
		if (pool_rested(&s->pool, own, &number)) {
			*ret = number;
			return pool_hold(&s->pool, number);
		}

	return r < 0 ? r : err_sys(e, ENOSPC, "blocks: all addresses of this node are in use");
}

int blocks_take_exact(struct blocks *b, const struct block_link_id *space, uint64_t number,
		      ms_t now, struct err *e)
{
	const struct title *title;
	struct space *s;
	int r;

	if ((r = block_find_space(b, space, &s, e)) < 0)
		return r;
	title = titles_at(ledger_space(&b->ledger, space), number);
	if (!title)
		return err_sys(e, ERANGE, "blocks: the address is not in the subnet");
	if (title->frozen)
		return err_sys(e, EADDRNOTAVAIL, "blocks: two nodes claim the address");
	if (!node_id_equal(title_owner(title), engine_id(b->engine))) {
		asking_begin(b, s, &number, now);
		return err_sys(e, EAGAIN, "blocks: another node has the address, and is asked");
	}
	if (!asking_may_use(b, title->by))
		return err_say(e, EBUSY, "blocks: %u members have not answered since the reboot",
			       blocks_unmet(b));
	r = pool_take(&s->pool, number, now);

	return r == -EBUSY
		       ? err_sys(e, EADDRINUSE, "blocks: the address is in use, or was just now")
		       : r;
}

int blocks_hold(struct blocks *b, const struct block_link_id *space, uint64_t number, struct err *e)
{
	const struct title *title;
	struct space *s;
	int r = block_find_space(b, space, &s, e);

	if (r < 0)
		return r;
	title = titles_at(ledger_space(&b->ledger, space), number);
	if (!title || !node_id_equal(title_owner(title), engine_id(b->engine)))
		return err_sys(e, EPERM, "blocks: the address no longer belongs to this node");

	return pool_hold(&s->pool, number);
}

int blocks_release(struct blocks *b, const struct block_link_id *space, uint64_t number, ms_t now)
{
	struct space *s;
	int r = block_find_space(b, space, &s, NULL);

	return r < 0 ? r : pool_release(&s->pool, number, now);
}

/* ---- commands of the operator ---------------------------------------------- */

/* Call @what for each range that this node owns in @space or, if NULL, in all spaces. */
static int block_each_own_run(struct blocks *b, const struct block_link_id *space,
			      int (*what)(struct blocks *b, const struct title *run, ms_t now),
			      ms_t now)
{
	const struct ledger *l = &b->ledger;
	int done = 0;

	for (uint32_t i = 0; i < l->n_spaces; i++) {
		const struct titles *t = &l->spaces[i];

		if (space && !block_link_id_equal(&t->links[0]->id, space))
			continue;
		for (uint64_t at = 0; at <= titles_last(t);) {
			struct title run = *titles_at(t, at);

			if (node_id_equal(title_owner(&run), engine_id(b->engine)))
				done += what(b, &run, now);
			if (run.last == titles_last(t))
				break;
			at = run.last + 1;
		}
	}

	return done;
}

static int block_settle_run(struct blocks *b, const struct title *run, ms_t now)
{
	return run->frozen && blocks_transfer(b, run->by, (struct span){ run->first, run->last },
					      engine_id(b->engine), engine_generation(b->engine), 0,
					      true, now, NULL) >= 0;
}

int blocks_settle(struct blocks *b, const struct block_link_id *space, ms_t now, struct err *e)
{
	if (!ledger_space(&b->ledger, space))
		return err_sys(e, ENOENT, "blocks: unknown space");
	if (!b->ready)
		return err_say(e, EBUSY,
			       "this node settles no addresses before it has heard from the other "
			       "members which ones are its own");

	return block_each_own_run(b, space, block_settle_run, now);
}

static int block_give_run(struct blocks *b, const struct title *run, ms_t now)
{
	struct members *t = engine_members(b->engine);
	uint8_t buf[LINK_BYTES_MAX + PART_HEADER];
	struct part_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct peer heir;
	uint32_t handle;

	/* The disk may be an old backup, with ranges that are another node's by now. */
	if (!asking_may_use(b, run->by) || members_pick(t, 1, NULL, &heir) == 0 ||
	    blocks_transfer(b, run->by, (struct span){ run->first, run->last }, &heir.id,
			    members_at(t, members_find(t, &heir.id))->generation, 0, false, now,
			    &handle) < 0)
		return 0;
	if (ledger_put(&b->ledger.entries[handle], &w))
		engine_stream(b->engine, &heir, &w);

	return 1;
}

int blocks_hand_over(struct blocks *b, ms_t now)
{
	return block_each_own_run(b, NULL, block_give_run, now);
}
