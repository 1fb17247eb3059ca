/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node - one simulated node: a gossip core and its environment
 *
 * Signatures are hashes over the key and the message.  They are forgeable, but detect modified
 * messages like real ones.
 */
#include "tests/sim/sim.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "overlay/base/identity.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

ms_t sim_clock(const struct sim_node *n)
{
	return n->sim->now / 1000 + (ms_t)n->clock_ahead;
}

/* ---- the environment ----------------------------------------------------------------- */

static void env_random(void *ctx, void *buf, size_t len)
{
	struct sim_node *n = ctx;
	uint8_t *at = buf;

	while (len > 0) {
		uint64_t r = sim_random(n->sim);
		size_t some = len < sizeof(r) ? len : sizeof(r);

		memcpy(at, &r, some);
		at += some;
		len -= some;
	}
}

static void env_send(void *ctx, const struct peer *to, const uint8_t *plain, size_t len)
{
	assert(len <= DATAGRAM_PAYLOAD);
	net_send(ctx, to, false, plain, len);
}

static void env_stream(void *ctx, const struct peer *to, const uint8_t *plain, size_t len)
{
	assert(len <= STREAM_PAYLOAD);
	net_send(ctx, to, true, plain, len);
}

static int env_store(void *ctx, const struct record *r, enum durability how, struct err *e)
{
	struct sim_node *n = ctx;

	(void)e;
	if (n->doomed)
		return -EIO;
	if ((r->kind == RECORD_MEMBER || r->kind == RECORD_ROW || r->kind == RECORD_ABSENCE) &&
	    !n->sim->keep_members)
		return 0;
	if (how == STORE_DURABLE && n->crash_in && --n->crash_in == 0) {
		n->doomed = true;
		trace_add(n->sim, TRACE_DO, n->index, n->index, 'w');
		/* Power may fail before or after the disk has it; either way nobody was told. */
		if (sim_random_below(n->sim, 2))
			return -EIO;
	}
	return store_put(n->store, r, how == STORE_DURABLE, n->sim->now);
}

static void hash_of(const uint8_t key[NODE_KEY_LEN], const uint8_t *msg, size_t len,
		    uint8_t sig[NODE_SIG_LEN])
{
	uint64_t h = 0xcbf29ce484222325U;

	for (size_t i = 0; i < len; i++)
		h = (h ^ msg[i]) * 0x100000001b3U;
	memset(sig, 0, NODE_SIG_LEN);
	memcpy(sig, &h, sizeof(h));
	memcpy(sig + 8, key, NODE_KEY_LEN);
	sig[NODE_SIG_LEN - 1] = 1;
}

static void env_sign(void *ctx, const uint8_t *msg, size_t len, uint8_t sig[NODE_SIG_LEN])
{
	const struct sim_node *n = ctx;

	hash_of(n->self.key, msg, len, sig);
}

static bool env_verify(void *ctx, const uint8_t key[NODE_KEY_LEN], const uint8_t *msg, size_t len,
		       const uint8_t sig[NODE_SIG_LEN])
{
	uint8_t right[NODE_SIG_LEN];

	(void)ctx;
	/* The escrow key of a reserved address signs without the environment, with Ed25519. */
	if (memcmp(sig + 8, key, NODE_KEY_LEN) != 0)
		return identity_verify(key, SIGN_GOSSIP, msg, len, sig);
	hash_of(key, msg, len, right);
	return memcmp(sig, right, NODE_SIG_LEN) == 0;
}

static bool env_admitted(void *ctx, const uint8_t key[NODE_KEY_LEN], const char *name,
			 const uint8_t admission[NODE_SIG_LEN])
{
	return env_verify(ctx, key, (const uint8_t *)name, strlen(name), admission);
}

static const struct profile *env_profile_find(void *ctx, const uint8_t *bytes, size_t len)
{
	const struct sim_node *n = ctx;

	return profiles_find(n->sim->profiles, bytes, len);
}

static const struct profile *env_profile_intern(void *ctx, struct profile *p)
{
	const struct sim_node *n = ctx;

	return profiles_intern(n->sim->profiles, p);
}

/* All of them live as long as the simulation. */
static void env_profile_release(void *ctx, const struct profile *p)
{
	(void)ctx;
	(void)p;
}

static void env_event(void *ctx, const struct event *ev)
{
	struct sim_node *n = ctx;
	uint32_t subject = ev->profile ? sim_index_of(n->sim, &ev->profile->addr) : UINT32_MAX;

	trace_add(n->sim, TRACE_EVENT, n->index, subject, ev->kind);
	if (n->sim->hooks.event && !n->doomed)
		n->sim->hooks.event(n->sim, n, ev, subject);
}

const struct env_ops sim_env = {
	.random = env_random,
	.send = env_send,
	.send_stream = env_stream,
	.store = env_store,
	.sign = env_sign,
	.verify = env_verify,
	.is_admitted = env_admitted,
	.profile_find = env_profile_find,
	.profile_intern = env_profile_intern,
	.profile_release = env_profile_release,
	.event = env_event,
};

/* ---- running ------------------------------------------------------------------------- */

void node_schedule_tick(struct sim_node *n)
{
	ms_t due = gossip_next_deadline(n->gossip);
	int64_t at = (int64_t)due - n->clock_ahead;
	us_t when;

	if (due == MS_NEVER)
		return;
	when = at < 0 ? 0 : (us_t)at * 1000;
	if (when < n->sim->now)
		when = n->sim->now;
	if (n->tick_at <= when)
		return;
	n->tick_at = when;
	queue_put(n->sim->queue,
		  &(struct sim_event){ .at = when, .what = SIM_EVENT_TICK, .node = n->index });
}

void node_tick(struct sim_node *n)
{
	if (!n->gossip || n->paused || n->tick_at != n->sim->now)
		return; /* of an earlier life, or overtaken by an earlier tick */

	n->tick_at = UINT64_MAX;
	if (gossip_next_deadline(n->gossip) <= sim_clock(n))
		gossip_run_timers(n->gossip, sim_clock(n));
	if (n->doomed)
		node_destroy_gossip(n);
	else
		node_schedule_tick(n);
}

void node_destroy_gossip(struct sim_node *n)
{
	if (n->sim->hooks.free_modules)
		n->sim->hooks.free_modules(n->sim, n);
	gossip_free(n->gossip);
	n->gossip = NULL;
	n->doomed = n->paused = n->blocked = false;
	n->tick_at = UINT64_MAX;
	n->crash_in = 0;
	net_release_sent(n);
	net_release(n);
	store_crash(n->store, n->sim->now);
}

static void restore_record(void *ctx, const struct record *r)
{
	gossip_restore_record(ctx, r);
}

/* Out of a copy, as a gossip core may store while it is restored. */
static void restore_all(struct sim_node *n)
{
	struct store *copy = store_new();

	store_copy(copy, n->store);
	store_each(copy, restore_record, n->gossip);
	store_free(copy);
}

static void create_gossip(struct sim_node *n)
{
	struct env env = { .ops = &sim_env, .ctx = n };

	assert(!n->gossip);
	n->self.generation++;
	n->life++;
	n->gossip = gossip_new(&env, &n->sim->settings, &n->self);
	if (!n->gossip)
		abort();
	if (n->sim->hooks.attach_modules)
		n->sim->hooks.attach_modules(n->sim, n);
	restore_all(n);
}

static void start_gossip(struct sim_node *n)
{
	gossip_start(n->gossip, sim_clock(n));
	node_schedule_tick(n);
}

void sim_start(struct sim *s, uint32_t node)
{
	trace_add(s, TRACE_DO, node, node, 's');
	create_gossip(&s->nodes[node]);
	start_gossip(&s->nodes[node]);
}

void sim_join(struct sim *s, uint32_t node, uint32_t seed_node)
{
	struct sim_node *n = &s->nodes[node];

	gossip_join_cluster(n->gossip, &s->nodes[seed_node].self.addr, 1, sim_clock(n));
	node_schedule_tick(n);
}

static void add_known_member(struct sim_node *n, const struct sim_node *other)
{
	const struct profile *p = members_at(gossip_members(other->gossip), 0)->profile;

	gossip_restore_record(n->gossip, &(struct record){ .kind = RECORD_MEMBER,
							   .key = p->id.bytes,
							   .key_len = NODE_ID_LEN,
							   .value = p->bytes,
							   .len = p->len });
}

void sim_start_known(struct sim *s)
{
	for (uint32_t i = 0; i < s->n_nodes; i++)
		create_gossip(&s->nodes[i]);
	for (uint32_t i = 0; i < s->n_nodes; i++)
		for (uint32_t j = 0; j < s->n_nodes; j++)
			if (i != j)
				add_known_member(&s->nodes[i], &s->nodes[j]);
	for (uint32_t i = 0; i < s->n_nodes; i++)
		start_gossip(&s->nodes[i]);
}

void sim_crash(struct sim *s, uint32_t node)
{
	trace_add(s, TRACE_DO, node, node, 'c');
	node_destroy_gossip(&s->nodes[node]);
}

void sim_crash_in_write(struct sim *s, uint32_t node, uint32_t n)
{
	s->nodes[node].crash_in = n;
}

void sim_pause(struct sim *s, uint32_t node)
{
	s->nodes[node].paused = true;
	trace_add(s, TRACE_DO, node, node, 'p');
}

static void tick_after_pause(struct sim_node *n)
{
	if (!n->gossip)
		return;
	if (gossip_next_deadline(n->gossip) <= sim_clock(n))
		gossip_run_timers(n->gossip, sim_clock(n));
	if (n->doomed)
		node_destroy_gossip(n);
}

static void resume_process(struct sim_node *n)
{
	n->paused = false;
	n->tick_at = UINT64_MAX;
	if (n->sim->timers_first)
		tick_after_pause(n);
	net_release(n);
	if (!n->sim->timers_first)
		tick_after_pause(n);
	if (n->gossip)
		node_schedule_tick(n);
}

void sim_resume(struct sim *s, uint32_t node)
{
	trace_add(s, TRACE_DO, node, node, 'r');
	if (s->nodes[node].paused)
		resume_process(&s->nodes[node]);
}

void sim_block(struct sim *s, uint32_t node)
{
	s->nodes[node].blocked = true;
	trace_add(s, TRACE_DO, node, node, 'b');
}

void sim_unblock(struct sim *s, uint32_t node)
{
	trace_add(s, TRACE_DO, node, node, 'r');
	s->nodes[node].blocked = false;
	net_release_sent(&s->nodes[node]);
	resume_process(&s->nodes[node]);
}

void sim_jump_clock(struct sim *s, uint32_t node, uint32_t ms)
{
	s->nodes[node].clock_ahead += ms;
	s->nodes[node].tick_at = UINT64_MAX;
	trace_add(s, TRACE_DO, node, node, 'j');
	if (s->nodes[node].gossip)
		node_schedule_tick(&s->nodes[node]);
}

void sim_copy_disk(struct sim *s, uint32_t from, uint32_t to)
{
	store_copy(s->nodes[to].store, s->nodes[from].store);
	s->nodes[to].self.generation = s->nodes[from].self.generation;
}

int sim_view(struct sim *s, uint32_t observer, uint32_t subject)
{
	struct members *t = gossip_members(s->nodes[observer].gossip);
	uint32_t slot = members_find(t, &s->nodes[subject].id);

	return slot == MEMBER_NONE ? -1 : members_at(t, slot)->state;
}
