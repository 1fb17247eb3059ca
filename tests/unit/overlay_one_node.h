/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_one_node - fixture with one gossip core in an environment that the test controls
 *
 * Sent messages are recorded, and the test injects the received ones.  A fake signature consists of
 * a hash and the key's first bytes, which is enough to tell valid from invalid.
 */
#ifndef OVERLAY_ONE_NODE_H
#define OVERLAY_ONE_NODE_H

#include <stdio.h>
#include <stdlib.h>

#include "overlay/base/identity.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/member.pb.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"

#define WORLD_SENT   512
#define WORLD_EVENTS 256
#define WORLD_ROOM   (16 * 1024) /* recorded bytes per message; longer ones are truncated */

struct sent {
	struct peer to;
	bool stream;
	size_t len;
	uint8_t plain[WORLD_ROOM];
};

struct world {
	struct gossip *gossip;
	ms_t now;
	uint64_t random;
	const uint8_t *key; /* the key that sign() uses */
	struct sent sent[WORLD_SENT];
	unsigned int n_sent;
	struct event events[WORLD_EVENTS];
	unsigned int n_events;
	/* Implements store(); NULL: no-op. */
	int (*store)(struct world *w, const struct record *r, enum durability how);
};

/* A simulated peer node. */
struct person {
	uint8_t key[NODE_KEY_LEN];
	struct node_id id;
	struct node_addr addr;
};

static inline void world_hash(const uint8_t *key, const uint8_t *msg, size_t len, uint8_t *sig)
{
	uint64_t h = 0xcbf29ce484222325U;

	for (size_t i = 0; i < len; i++)
		h = (h ^ msg[i]) * 0x100000001b3U;
	memset(sig, 1, NODE_SIG_LEN);
	memcpy(sig, &h, sizeof(h));
	memcpy(sig + 8, key, 16);
}

static inline void world_random(void *ctx, void *buf, size_t len)
{
	struct world *w = ctx;
	uint8_t *at = buf;

	while (len-- > 0) {
		w->random = w->random * 6364136223846793005U + 1442695040888963407U;
		*at++ = (uint8_t)(w->random >> 56);
	}
}

static inline void world_record(struct world *w, const struct peer *to, bool stream,
				const uint8_t *plain, size_t len)
{
	struct sent *s = &w->sent[w->n_sent++];

	assert_true(w->n_sent <= WORLD_SENT);
	s->to = *to;
	s->stream = stream;
	s->len = len < sizeof(s->plain) ? len : sizeof(s->plain);
	memcpy(s->plain, plain, s->len);
}

static inline void world_send(void *ctx, const struct peer *to, const uint8_t *plain, size_t len)
{
	assert_true(len <= DATAGRAM_PAYLOAD);
	world_record(ctx, to, false, plain, len);
}

static inline void world_stream(void *ctx, const struct peer *to, const uint8_t *plain, size_t len)
{
	world_record(ctx, to, true, plain, len);
}

static inline int world_store(void *ctx, const struct record *r, enum durability how, struct err *e)
{
	struct world *w = ctx;

	(void)e;

	return w->store ? w->store(w, r, how) : 0;
}

static inline void world_sign(void *ctx, const uint8_t *msg, size_t len, uint8_t *sig)
{
	const struct world *w = ctx;

	world_hash(w->key, msg, len, sig);
}

static inline bool world_verify(void *ctx, const uint8_t *key, const uint8_t *msg, size_t len,
				const uint8_t *sig)
{
	uint8_t right[NODE_SIG_LEN];

	(void)ctx;
	world_hash(key, msg, len, right);

	/* For a key pair that the gossip core generated itself (blocks_reserve_vip()). */
	return memcmp(right, sig, sizeof(right)) == 0 ||
	       identity_verify(key, SIGN_GOSSIP, msg, len, sig);
}

static inline bool world_admitted(void *ctx, const uint8_t *key, const char *name,
				  const uint8_t *admission)
{
	return world_verify(ctx, key, (const uint8_t *)name, strlen(name), admission);
}

static inline void world_event(void *ctx, const struct event *ev)
{
	struct world *w = ctx;

	assert_true(w->n_events < WORLD_EVENTS);
	w->events[w->n_events++] = *ev;
}

static const struct env_ops world_ops = {
	.random = world_random,
	.send = world_send,
	.send_stream = world_stream,
	.store = world_store,
	.sign = world_sign,
	.verify = world_verify,
	.is_admitted = world_admitted,
	.event = world_event,
};

static inline struct person person_of(uint16_t n)
{
	struct person p = { .addr = { .ip = { .family = AF_INET,
					      .bytes = { 10, 1, (uint8_t)(n >> 8), (uint8_t)n } },
				      .port = 7946 } };

	memset(p.key, 7, sizeof(p.key));
	memcpy(p.key, &n, sizeof(n));
	node_id_of_key(p.key, &p.id);

	return p;
}

/* Return the profile of @p; release it with member_profile_free(). */
static inline struct profile *profile_of(struct world *w, const struct person *p, const char *name,
					 uint32_t generation, uint32_t version)
{
	struct env env = { .ops = &world_ops, .ctx = w };
	struct profile of = { .addr = p->addr,
			      .generation = generation,
			      .profile_version = version };
	uint8_t admission[NODE_SIG_LEN];
	const uint8_t *own = w->key;
	struct profile *made;

	memcpy(of.key, p->key, sizeof(of.key));
	(void)snprintf(of.name, sizeof(of.name), "%s", name);
	world_hash(p->key, (const uint8_t *)name, strlen(name), admission);
	w->key = p->key;
	made = member_profile_sign(&env, &of, admission);
	w->key = own;
	assert_non_null(made);

	return made;
}

/* Create a gossip core for person 0, at time 1,000. */
static inline struct world *world_new(const struct settings *settings)
{
	struct world *w = calloc(1, sizeof(*w));
	struct gossip_self self = { .name = "self", .generation = 1 };
	static struct person me;
	struct env env = { .ops = &world_ops, .ctx = w };

	assert_non_null(w);
	me = person_of(0);
	w->key = me.key;
	w->now = 1000;
	memcpy(self.key, me.key, sizeof(self.key));
	self.addr = me.addr;
	world_hash(me.key, (const uint8_t *)"self", 4, self.certificate);
	w->gossip = gossip_new(&env, settings, &self);
	assert_non_null(w->gossip);
	gossip_start(w->gossip, w->now);

	return w;
}

static inline void world_free(struct world *w)
{
	gossip_free(w->gossip);
	free(w);
}

/* Deliver a message with one TLV from @from. */
static inline void world_deliver(struct world *w, const struct person *from, uint8_t kind,
				 const pb_msgdesc_t *fields, const void *message)
{
	struct origin o = { .sender = { .id = from->id, .addr = from->addr } };
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer out = { .buf = buf, .cap = sizeof(buf) };

	assert_true(tlv_put_protobuf(&out, kind, fields, message));
	gossip_receive(w->gossip, &o, buf, out.len, w->now);
}

static inline void world_claim(struct world *w, const struct person *from, const struct node_id *of,
			       struct member_version s, const struct profile *p)
{
	member_Claim c = { .generation = s.generation,
			   .incarnation = s.incarnation,
			   .state = (member_State)s.state,
			   .from = node_id_short(&from->id) };

	memcpy(c.id, of->bytes, NODE_ID_LEN);
	if (p) {
		c.profile.size = p->len;
		memcpy(c.profile.bytes, p->bytes, p->len);
	}
	world_deliver(w, from, TLV_CLAIM, member_Claim_fields, &c);
}

/* @p joins, as generation 1. */
static inline void world_join(struct world *w, const struct person *p)
{
	struct profile *made = profile_of(w, p, "a-member", 1, 1);

	world_claim(w, p, &p->id, (struct member_version){ .generation = 1 }, made);
	member_profile_free(made);
}

/* Advance the clock, handling each deadline at its exact millisecond. */
static inline void world_advance(struct world *w, ms_t until)
{
	for (ms_t at = gossip_next_deadline(w->gossip); at <= until;
	     at = gossip_next_deadline(w->gossip)) {
		w->now = at > w->now ? at : w->now;
		gossip_run_timers(w->gossip, w->now);
	}
	w->now = until;
}

/* Return the first TLV of @kind in a message, or NULL. */
static inline const struct tlv *find_tlv(const struct sent *s, uint8_t kind)
{
	static struct tlv p;
	struct tlv_reader r = { .pos = s->plain, .end = s->plain + s->len };

	while (tlv_next(&r, &p) > 0)
		if (p.kind == kind)
			return &p;

	return NULL;
}

static inline int world_state(struct world *w, const struct person *p)
{
	struct members *t = gossip_members(w->gossip);
	uint32_t slot = members_find(t, &p->id);

	return slot == MEMBER_NONE ? -1 : (int)members_at(t, slot)->state;
}

static inline unsigned int world_events(const struct world *w, enum event_kind kind)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < w->n_events; i++)
		n += w->events[i].kind == kind;

	return n;
}

#endif
