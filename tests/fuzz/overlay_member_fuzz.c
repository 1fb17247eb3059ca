/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_member_fuzz - fuzz the order, timing and content of membership messages
 *
 * The input is a sequence of steps: two length bytes, one byte for the sender and the delay, then
 * the message.  A signature is valid if its first byte is 0, so that profiles are accepted.  This
 * node must remain in its own table, the counts must match the table, and incrementally updated
 * roots must equal recomputed ones.
 */
#include <stdlib.h>
#include <string.h>

#include "overlay/members/gossip-core.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"
#include "tests/fuzz/overlay_sent.h"

#define LAX_SIGNED 0
#include "tests/unit/overlay_fake_signatures.h"

static uint64_t dice;

static void fuzz_random(void *ctx, void *buf, size_t len)
{
	uint8_t *at = buf;

	(void)ctx;
	while (len-- > 0) {
		dice = dice * 6364136223846793005U + 1442695040888963407U;
		*at++ = (uint8_t)(dice >> 56);
	}
}

static int fuzz_store(void *ctx, const struct record *r, enum durability how, struct err *e)
{
	(void)ctx;
	(void)how;
	(void)e;
	MUST(r->key_len == NODE_ID_LEN);
	MUST(r->kind == RECORD_MEMBER ? r->len <= PROFILE_MAX
				      : r->kind == RECORD_LEFT && r->len <= DATAGRAM_PAYLOAD);
	return 0;
}

static bool fuzz_admitted(void *ctx, const uint8_t key[NODE_KEY_LEN], const char *name,
			  const uint8_t admission[NODE_SIG_LEN])
{
	MUST(strlen(name) >= 1 && strlen(name) <= NODE_NAME_MAX);

	return lax_admitted(ctx, key, name, admission);
}

static void fuzz_event(void *ctx, const struct event *ev)
{
	(void)ctx;
	(void)ev;
}

static const struct env_ops ops = {
	.random = fuzz_random,
	.send = check_datagram,
	.send_stream = check_stream,
	.store = fuzz_store,
	.sign = lax_sign,
	.verify = lax_verify,
	.is_admitted = fuzz_admitted,
	.event = fuzz_event,
};

static void check_counts(const struct members *t)
{
	uint32_t alive = 0, dead = 0, count = 0, suspicions = 0;

	for (uint32_t i = 0; i < t->n_slots; i++) {
		if (!t->slots[i].profile)
			continue;
		count++;
		alive += t->slots[i].state <= MEMBER_SUSPECT;
		dead += t->slots[i].state == MEMBER_DEAD;
		suspicions += t->slots[i].suspicion_slot_plus_one != 0;
		MUST(members_find(t, &t->slots[i].profile->id) == i);
		MUST(t->slots[i].generation == t->slots[i].profile->generation);
		MUST((t->slots[i].suspicion_slot_plus_one != 0) ==
		     (t->slots[i].state == MEMBER_SUSPECT));
	}
	MUST(count == t->count && alive == t->n_alive_or_suspect && dead == t->n_dead);
	MUST(suspicions == t->suspicions.count);
	MUST(t->slots[MEMBER_SELF].state == MEMBER_ALIVE);
}

/* Removing every member from the root must leave zero. */
static void check_root(struct members *t)
{
	uint64_t root = t->root_digest;

	for (uint32_t i = 0; i < t->n_slots; i++)
		if (t->slots[i].profile)
			members_toggle_in_root_hash(t, i);
	MUST(t->root_digest == 0);
	for (uint32_t i = 0; i < t->n_slots; i++)
		if (t->slots[i].profile)
			members_toggle_in_root_hash(t, i);
	MUST(t->root_digest == root);
}

static struct gossip *make_gossip(void)
{
	struct gossip_self self = { .name = "self",
				    .generation = 1,
				    .addr = { .ip = { .family = AF_INET, .bytes = { 10, 0, 0, 1 } },
					      .port = 7946 } };
	struct env env = { .ops = &ops };
	struct gossip *gossip;

	dice = 1;
	gossip = gossip_new(&env, NULL, &self);
	MUST(gossip);
	gossip_start(gossip, 0);
	return gossip;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct gossip *gossip = make_gossip();
	struct origin o = { .sender.addr = { .ip = { .family = AF_INET, .bytes = { 10, 0, 0, 2 } },
					     .port = 1 } };
	ms_t now = 0;

	while (size >= 3) {
		size_t len = (size_t)(data[0] << 8 | data[1]);

		if (len > size - 3)
			len = size - 3;
		o.sender.id.bytes[0] = data[2] & 3;
		o.is_stream = data[2] & 4;
		now += (ms_t)(data[2] >> 3) * 400;
		gossip_run_timers(gossip, now);
		gossip_receive(gossip, &o, data + 3, len, now);
		MUST(gossip_next_deadline(gossip) != MS_NEVER);
		data += 3 + len;
		size -= 3 + len;
	}
	check_counts(gossip_members(gossip));
	check_root(gossip_members(gossip));
	gossip_free(gossip);
	return 0;
}
