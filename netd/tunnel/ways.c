/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ways - see ways.h */
#include "netd/tunnel/ways.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/base/tunnel-address.h"

#define HEARD_ADDRS 4 /* from which a node's hellos came */

/* Looking for a node: more and more seldom. */
static const struct {
	unsigned int times; /* in all */
	ms_t pause;
} looks[] = { { 10, 200 }, { 20, 1000 }, { 32, 5000 } };

#define LOOK_LAST_MS  60000
#define DIRECT_TIMES  3 /* before members are asked, too */
#define UDP_TIMES     9 /* before a member is called by TCP */
#define CALL_SPREAD   8 /* members, of which each is called a look later */
#define LOOK_EAGER_MS 5000

/* Keeping a way: a hello every KEEP_MS, and further ones when its answer stays away. */
#define KEEP_MS	      5000
#define KEEP_SHARE_MS 50 /* for each node: a large cluster says hello more seldom */
#define AGAIN_MS      500
#define LOST_MS	      3000

/* Beginning a session: for the node with the higher id later. */
#define BEGIN_MS      2000
#define AWAIT_MS      5000
#define BEGIN_MOST_MS 60000

struct way {
	struct node_id id;
	struct card card;
	struct node_addr heard[HEARD_ADDRS]; /* the newest first */
	size_t n_heard;
	struct node_addr at;	 /* not set: nothing has answered yet */
	bool sure;		 /* @at answers; else the node is looked for */
	enum ways_fit fit;	 /* of @at */
	struct node_addr narrow; /* another address, by which long packets did not come */
	bool by_tcp;		 /* so it was reached once */
	unsigned int times;	 /* how often it was looked for */
	ms_t next;		 /* the next hello */
	ms_t look;		 /* of a relayed one: the next time that it is looked for */
	ms_t missing;		 /* since when an answer of @at is missing; MS_NEVER: it is not */
	bool session;
	ms_t begin, pause; /* when to begin a session; MS_NEVER: none is needed */
};

struct ways {
	struct node_id self;
	const struct ways_ops *ops;
	void *ctx;
	struct way *v;
	size_t n, room;
};

static struct way *ways_find(const struct ways *w, const struct node_id *id)
{
	for (size_t i = 0; i < w->n; i++)
		if (node_id_equal(&w->v[i].id, id))
			return &w->v[i];

	return NULL;
}

/* ---- addresses ------------------------------------------------------------------------------ */

static bool ways_card_has(const struct card *c, const struct node_addr *at)
{
	for (size_t i = 0; i < c->n; i++)
		if (node_addr_equal(&c->addrs[i], at))
			return true;

	return false;
}

static bool ways_is_relayed(const struct way *y)
{
	return tunnel_has(&y->at.ip);
}

static bool ways_is_tcp(const struct way *y)
{
	return ip_is_loopback(&y->at.ip);
}

/*
 * Of two addresses that answer the node's own one is better: it leads through fewer routers.  TCP
 * is better than a relay, which may itself reach the node by way of this one, and so by that TCP.
 * One by which only short packets come is the last choice.
 */
enum { WAY_OWN, WAY_SEEN, WAY_VPN, WAY_TCP, WAY_RELAYED, WAY_NARROW };

static int ways_rank(const struct way *y, const struct node_addr *at)
{
	if (ip_is_loopback(&at->ip))
		return WAY_TCP;
	if (tunnel_has(&at->ip))
		return WAY_RELAYED;
	for (size_t i = 0; i < y->card.own; i++)
		if (node_addr_equal(&y->card.addrs[i], at))
			return WAY_OWN;

	return WAY_SEEN;
}

static int ways_rank_with(const struct way *y, const struct node_addr *at, enum ways_fit fit)
{
	const int rank = ways_rank(y, at);

	return fit == WAYS_NARROW ? WAY_NARROW : fit && rank < WAY_VPN ? WAY_VPN : rank;
}

/* The rank of the way that is used. */
static int ways_rank_now(const struct way *y)
{
	return ways_rank_with(y, &y->at, y->fit);
}

/* Whether any way is better than what there is. */
static bool ways_is_missing(const struct way *y)
{
	return !y->sure || y->fit == WAYS_NARROW;
}

/* Whether an address is by way of a member that is itself reached by way of another one. */
static bool ways_is_round(const struct ways *w, const struct way *y, const struct node_addr *at)
{
	for (size_t i = 0; tunnel_has(&at->ip) && i < w->n; i++) {
		const struct ip_addr by = tunnel_by(&w->v[i].id, &y->id);

		if (ip_equal(&at->ip, &by))
			return ways_is_relayed(&w->v[i]);
	}

	return false;
}

static void ways_note_heard(struct way *y, const struct node_addr *from)
{
	size_t i = 0;

	if (ways_rank(y, from) >= WAY_TCP)
		return;
	while (i < y->n_heard && !node_addr_equal(&y->heard[i], from))
		i++;
	if (i == y->n_heard && y->n_heard < HEARD_ADDRS)
		y->n_heard++;
	if (i == HEARD_ADDRS)
		i--;
	memmove(y->heard + 1, y->heard, i * sizeof(*y->heard));
	y->heard[0] = *from;
}

/* ---- looking for a node --------------------------------------------------------------------- */

static void ways_look(struct way *y, ms_t now)
{
	y->sure = false;
	y->times = 0;
	y->next = now;
	y->missing = MS_NEVER;
}

/* One without a session passes nothing on: it may not know this node's card yet. */
static bool ways_has_relay(const struct ways *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->v[i].card.relays && w->v[i].session && !ways_is_missing(&w->v[i]) &&
		    !ways_is_relayed(&w->v[i]))
			return true;

	return false;
}

static void ways_look_for(const struct ways *w, struct way *y)
{
	const size_t patience = UDP_TIMES + (size_t)(y - w->v) % CALL_SPREAD;

	for (size_t i = 0; i < y->card.n; i++)
		w->ops->ask(w->ctx, &y->id, &y->card.addrs[i]);
	for (size_t i = 0; i < y->n_heard; i++)
		if (!ways_card_has(&y->card, &y->heard[i]))
			w->ops->ask(w->ctx, &y->id, &y->heard[i]);
	/* The connection may still be there. */
	if (!y->sure && ways_is_tcp(y))
		w->ops->ask(w->ctx, &y->id, &y->at);
	/*
	 * The member itself has to be reached directly: else two that relay for each other pass a
	 * packet round for ever.
	 */
	for (size_t i = 0; ways_is_missing(y) && y->times >= DIRECT_TIMES && i < w->n; i++) {
		const struct way *r = &w->v[i];
		const struct node_addr at = { tunnel_by(&r->id, &y->id), y->card.port };

		if (r != y && r->card.relays && r->sure && r->session && !ways_is_relayed(r))
			w->ops->ask(w->ctx, &y->id, &at);
	}
	/* Who passes it on is itself reached by way of another member: three seals are one too
	 * many. */
	for (size_t i = 0; y->sure && y->fit == WAYS_NARROW && i < w->n; i++)
		if (w->v[i].card.relays && ways_is_relayed(&w->v[i]))
			w->ops->call(w->ctx, &w->v[i].id);
	if (ways_is_missing(y) && (y->card.open || y->by_tcp) && y->times >= patience &&
	    !ways_has_relay(w))
		w->ops->call(w->ctx, &y->id);
	y->times++;
}

/* TCP is slow, and without a member that relays a node may reach nothing. */
static ms_t ways_look_pause(const struct ways *w, const struct way *y)
{
	const bool eager = y->sure ? ways_is_tcp(y) : y->card.open && !ways_has_relay(w);

	for (size_t i = 0; i < ARRAY_SIZE(looks); i++)
		if (y->times < looks[i].times)
			return looks[i].pause;

	return eager ? LOOK_EAGER_MS : LOOK_LAST_MS;
}

/* ---- keeping a way -------------------------------------------------------------------------- */

static void ways_keep(const struct ways *w, struct way *y, ms_t now)
{
	if (y->missing != MS_NEVER && now - y->missing >= LOST_MS) {
		ways_look(y, now);
		return;
	}
	if (y->missing == MS_NEVER)
		y->missing = now;
	w->ops->ask(w->ctx, &y->id, &y->at);
	y->next = now + AGAIN_MS;
}

/* ---- sessions ------------------------------------------------------------------------------- */

static bool ways_is_first(const struct ways *w, const struct way *y)
{
	return node_id_cmp(&w->self, &y->id) < 0;
}

static void ways_begin(const struct ways *w, struct way *y, ms_t now)
{
	w->ops->use(w->ctx, &y->id, &y->at, WAYS_BEGIN);
	y->begin = now + y->pause;
	y->pause = 2 * y->pause < BEGIN_MOST_MS ? 2 * y->pause : BEGIN_MOST_MS;
}

/* ---- news ----------------------------------------------------------------------------------- */

void ways_asked(struct ways *w, const struct node_id *id, const struct node_addr *from, ms_t now)
{
	struct way *y = ways_find(w, id);

	if (!y)
		return;
	ways_note_heard(y, from);
	/* It is there, and its router lets the next hello in. */
	if (!y->sure)
		w->ops->ask(w->ctx, id, from);
	if (!y->sure && y->times >= looks[0].times)
		ways_look(y, now);
}

void ways_answered(struct ways *w, const struct node_id *id, const struct node_addr *from,
		   enum ways_fit fit, ms_t now)
{
	struct way *y = ways_find(w, id);
	const bool was_sure = y && y->sure;
	bool same;
	const ms_t share = w->n * KEEP_SHARE_MS;

	if (!y)
		return;
	/* The answer was under way when a doubt began, and a better address was not asked yet. */
	if (!y->sure && y->times == 0)
		ways_look_for(w, y);
	if (fit == WAYS_NARROW)
		y->narrow = *from;
	else if (node_addr_equal(&y->narrow, from))
		y->narrow = (struct node_addr){ 0 };
	if (ways_is_round(w, y, from) || (was_sure && !node_addr_equal(&y->at, from) &&
					  ways_rank_with(y, from, fit) >= ways_rank_now(y)))
		return;
	y->missing = MS_NEVER;
	y->next = now + (share > KEEP_MS ? share : KEEP_MS);
	y->sure = true;
	y->by_tcp = y->by_tcp || ip_is_loopback(&from->ip);
	same = was_sure && node_addr_equal(&y->at, from);
	if (same && y->fit == fit)
		return;
	y->at = *from;
	y->fit = fit;
	y->look = ways_rank_now(y) >= WAY_VPN ? now + looks[0].pause : MS_NEVER;
	if (same)
		return;
	if (y->session) {
		w->ops->use(w->ctx, id, &y->at, WAYS_FOLLOW);
		return;
	}
	y->pause = ways_is_first(w, y) ? BEGIN_MS : AWAIT_MS;
	y->begin = now + y->pause;
	if (ways_is_first(w, y))
		ways_begin(w, y, now);
}

void ways_session(struct ways *w, const struct node_id *id, bool has, const struct node_addr *at,
		  ms_t now)
{
	struct way *y = ways_find(w, id);
	int rank;

	if (!y)
		return;
	if (has)
		y->begin = MS_NEVER;
	else if (y->sure && y->begin == MS_NEVER)
		y->begin = now + (y->pause = ways_is_first(w, y) ? BEGIN_MS : AWAIT_MS);
	y->session = has;
	/* It has come from there, sealed: so that is a way. */
	if (!has || !ip_is_set(&at->ip) || node_addr_equal(&y->at, at))
		return;
	rank = node_addr_equal(&y->narrow, at) ? WAY_NARROW : ways_rank(y, at);
	/* A last packet by the old way has turned WireGuard back. */
	if (ways_is_round(w, y, at) || (y->sure && rank >= WAY_TCP && rank > ways_rank_now(y))) {
		if (y->sure)
			w->ops->use(w->ctx, id, &y->at, WAYS_FOLLOW);
		return;
	}
	ways_note_heard(y, at);
	y->at = *at;
	y->fit = WAYS_GOOD; /* until a hello says otherwise */
	y->look = ways_rank(y, at) >= WAY_TCP ? now : MS_NEVER;
	y->missing = MS_NEVER;
	if (y->sure)
		y->next = now;
}

void ways_doubt(struct ways *w, const struct node_id *id, ms_t now)
{
	for (size_t i = 0; i < w->n; i++)
		if (!id || node_id_equal(&w->v[i].id, id))
			ways_look(&w->v[i], now);
}

/* ---- the clock ------------------------------------------------------------------------------ */

void ways_tick(struct ways *w, ms_t now)
{
	for (size_t i = 0; i < w->n; i++) {
		struct way *y = &w->v[i];

		if (y->next <= now && y->sure)
			ways_keep(w, y, now);
		if (y->next <= now && !y->sure) {
			ways_look_for(w, y);
			y->next = now + ways_look_pause(w, y);
		}
		if (y->look <= now && y->sure) {
			ways_look_for(w, y);
			y->look = now + ways_look_pause(w, y);
		}
		if (y->begin <= now && y->sure)
			ways_begin(w, y, now);
	}
}

ms_t ways_deadline(const struct ways *w)
{
	ms_t at = MS_NEVER;

	for (size_t i = 0; i < w->n; i++) {
		const struct way *y = &w->v[i];

		at = y->next < at ? y->next : at;
		at = y->sure && y->begin < at ? y->begin : at;
		at = y->sure && y->look < at ? y->look : at;
	}

	return at;
}

/* ---- nodes ---------------------------------------------------------------------------------- */

struct ways *ways_new(const struct node_id *self, const struct ways_ops *ops, void *ctx)
{
	struct ways *w = xcalloc(1, sizeof(*w));

	*w = (struct ways){ .self = *self, .ops = ops, .ctx = ctx };

	return w;
}

void ways_free(struct ways *w)
{
	if (w)
		free(w->v);
	free(w);
}

void ways_set(struct ways *w, const struct node_id *id, const struct card *card, ms_t now)
{
	struct way *y = ways_find(w, id);

	if (y && card_equal(&y->card, card))
		return;
	if (!y) {
		w->v = array_grow(w->v, w->n, &w->room, sizeof(*w->v));
		y = &w->v[w->n++];
		*y = (struct way){ .id = *id, .begin = MS_NEVER, .look = MS_NEVER };
	}
	y->card = *card;
	if (y->sure && ways_rank_now(y) >= WAY_VPN) {
		y->look = now;
		y->times = 0;
	} else if (!y->sure || !ways_card_has(card, &y->at)) {
		ways_look(y, now);
	}
}

void ways_remove(struct ways *w, const struct node_id *id)
{
	struct way *y = ways_find(w, id);

	if (y)
		*y = w->v[--w->n];
}

enum ways_state ways_state(const struct ways *w, const struct node_id *id, struct node_addr *ret)
{
	const struct way *y = ways_find(w, id);

	if (!y || !ip_is_set(&y->at.ip))
		return WAYS_NONE;
	if (ret)
		*ret = y->at;

	if (!y->sure)
		return WAYS_LOST;

	return ways_is_tcp(y) ? WAYS_TCP : ways_is_relayed(y) ? WAYS_RELAYED : WAYS_DIRECT;
}

struct ways_count ways_count(const struct ways *w)
{
	struct ways_count c = { 0 };

	for (size_t i = 0; i < w->n; i++) {
		const enum ways_state state = ways_state(w, &w->v[i].id, NULL);

		c.direct += state == WAYS_DIRECT;
		c.relayed += state == WAYS_RELAYED;
		c.tcp += state == WAYS_TCP;
	}

	return c;
}

bool ways_is_by(const struct ways *w, const struct node_id *id, const struct node_id *relay)
{
	const struct way *y = ways_find(w, id);
	const struct ip_addr at = tunnel_by(relay, id);

	return y && ip_equal(&y->at.ip, &at);
}

bool ways_is_narrow(const struct ways *w, const struct node_id *id)
{
	const struct way *y = ways_find(w, id);

	return y && y->sure && y->fit == WAYS_NARROW;
}

bool ways_is_waiting(const struct ways *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->v[i].sure && !w->v[i].session)
			return true;

	return false;
}
