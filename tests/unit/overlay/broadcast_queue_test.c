/* SPDX-License-Identifier: GPL-2.0-or-later */
/* broadcast_queue_test - gossip dissemination: item order, fan-out and retransmit limits */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "overlay/members/broadcast-private.h"
#include "tests/unit/overlay_one_node.h"

/* A mock module whose items consist of a one-byte key and padding. */
struct table {
	size_t len[64]; /* body length; 0: the item was deleted */
	unsigned int sends[64];
};

static int render(void *self, uint32_t key, struct tlv_writer *w)
{
	struct table *t = self;
	uint8_t body[1000] = { (uint8_t)key };

	if (t->len[key] == 0)
		return -ENOENT;
	if (!tlv_put(w, TLV_ROW, body, t->len[key]))
		return 0;
	t->sends[key]++;

	return 1;
}

/* Four members whose joins are no longer being gossiped. */
static struct world *world_with(struct table *t, struct settings *set)
{
	struct world *w;
	size_t i;

	set->probe_interval = 1000 * 1000; /* no member is probed */
	set->dead_probe_interval = 1000 * 1000;
	w = world_new(set);
	for (uint16_t n = 1; n <= 4; n++) {
		struct person p = person_of(n);

		world_join(w, &p);
	}
	world_advance(w, w->now + 20 * 1000);
	w->n_sent = 0;
	broadcast_set_source(gossip_broadcast_queue(w->gossip), BROADCAST_ROW,
			     (struct broadcast_source){ render, t });
	for (i = 0; i < 64; i++)
		t->len[i] = 100;

	return w;
}

static void queue_item(struct world *w, uint32_t key, unsigned int limit)
{
	broadcast_enqueue(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW, key, limit, 3,
			  w->now);
}

static void an_item_is_sent_at_once_and_up_to_its_limit(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	queue_item(w, 5, 8);
	world_advance(w, w->now);
	assert_int_equal(w->n_sent, 3);
	assert_int_equal(t.sends[5], 3);
	world_advance(w, w->now + 1000);
	assert_int_equal(t.sends[5], 8);
	assert_int_equal(broadcast_queue_length(gossip_broadcast_queue(w->gossip)), 0);
	world_free(w);
}

static void a_flush_goes_to_different_members(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	queue_item(w, 5, 3);
	world_advance(w, w->now);
	assert_false(node_id_equal(&w->sent[0].to.id, &w->sent[1].to.id));
	assert_false(node_id_equal(&w->sent[0].to.id, &w->sent[2].to.id));
	assert_false(node_id_equal(&w->sent[1].to.id, &w->sent[2].to.id));
	world_free(w);
}

static void all_members_of_a_small_scope_get_a_change_at_once(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	broadcast_enqueue(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW, 1, 4,
			  BROADCAST_FANOUT, w->now);
	world_advance(w, w->now);
	assert_int_equal(w->n_sent, 4);
	world_free(w);
}

static void a_change_for_a_small_scope_does_not_wait_for_the_next_flush(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	broadcast_enqueue(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW, 1, 30,
			  BROADCAST_FANOUT, w->now);
	world_advance(w, w->now);
	w->n_sent = 0;
	w->now++;
	broadcast_enqueue(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW, 2, 30,
			  BROADCAST_FANOUT, w->now);
	assert_true(gossip_next_deadline(w->gossip) <= w->now);
	world_advance(w, w->now);
	assert_int_equal(w->n_sent, 4);
	assert_int_equal(t.sends[2], 4);
	/* Retransmissions wait for the next flush. */
	assert_int_equal(t.sends[1], 4);
	queue_item(w, 3, 30);
	assert_true(gossip_next_deadline(w->gossip) > w->now);
	world_free(w);
}

static void the_rate_of_changes_for_a_small_scope_is_limited(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);
	ms_t begin;
	size_t sent = 0;

	(void)state;
	for (begin = w->now; w->now < begin + 1000; w->now++) {
		broadcast_enqueue(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW,
				  (uint32_t)(w->now % 64), 1, BROADCAST_FANOUT, w->now);
		w->n_sent = 0;
		gossip_run_timers(w->gossip, w->now);
		sent += w->n_sent;
	}
	/* One second of burst plus one elapsed second, in datagrams of more than 100 bytes. */
	assert_true(sent > 4);
	assert_true(sent <= 2 * BROADCAST_URGENT_FACTOR * set.gossip_bytes_per_s / 100 + 4);
	world_free(w);
}

static void with_ticks_an_item_waits_for_the_next_tick(void **state)
{
	struct settings set = settings_swim;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	w->now += 37; /* between two ticks */
	if (gossip_next_deadline(w->gossip) <= w->now)
		w->now++;
	queue_item(w, 5, 3);
	assert_true(gossip_next_deadline(w->gossip) > w->now);
	assert_true(gossip_next_deadline(w->gossip) <= w->now + 200);
	world_free(w);
}

static void the_least_sent_item_is_sent_first(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	t.len[1] = t.len[2] = 900; /* one per datagram */
	queue_item(w, 1, 6);
	world_advance(w, w->now);
	queue_item(w, 2, 6);
	world_advance(w, gossip_next_deadline(w->gossip));
	assert_int_equal(t.sends[1], 3);
	assert_int_equal(t.sends[2], 3);
	world_free(w);
}

static void membership_fills_half_of_a_datagram_at_most(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);
	struct tlv_writer out;
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_reader r;
	struct tlv p;
	size_t members = 0, rows = 0;

	(void)state;
	for (uint16_t n = 10; n < 110; n++) { /* a hundred join announcements are queued */
		struct person someone = person_of(n);

		world_join(w, &someone);
		w->n_sent = 0;
	}
	for (uint32_t key = 0; key < 40; key++)
		queue_item(w, key, 4);
	out = (struct tlv_writer){ .buf = buf, .cap = sizeof(buf) };
	broadcast_piggyback(gossip_broadcast_queue(w->gossip), 0, &out);

	for (r = (struct tlv_reader){ buf, buf + out.len }; tlv_next(&r, &p) > 0;)
		*(p.kind == TLV_CLAIM ? &members : &rows) += TLV_HEADER + p.len;
	assert_true(members > DATAGRAM_PAYLOAD / 4);
	assert_true(members <= DATAGRAM_PAYLOAD / 2);
	assert_true(rows > DATAGRAM_PAYLOAD / 3);
	world_free(w);
}

static void the_byte_rate_is_limited_and_old_items_are_dropped(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);
	ms_t begin = w->now;
	size_t bytes = 0;

	(void)state;
	for (uint32_t key = 0; key < 64; key++) {
		t.len[key] = 900;
		queue_item(w, key, 32);
	}
	for (int i = 0; i < 10; i++) {
		world_advance(w, begin + 1000 * (i + 1));
		for (unsigned int n = 0; n < w->n_sent; n++)
			bytes += w->sent[n].len + FRAME_OVERHEAD;
		w->n_sent = 0;
	}
	/* The burst is one second's budget, and the last datagram may exceed the remainder. */
	assert_true(bytes <= 11 * set.gossip_bytes_per_s + DATAGRAM_MAX);
	assert_true(bytes > 9 * set.gossip_bytes_per_s);
	assert_true(broadcast_queue_length(gossip_broadcast_queue(w->gossip)) > 0);
	world_advance(w, begin + BROADCAST_TTL_MS + BROADCAST_TTL_MS / 4 + 1000);
	assert_int_equal(broadcast_queue_length(gossip_broadcast_queue(w->gossip)), 0);
	world_free(w);
}

static void a_deleted_item_leaves_the_queue(void **state)
{
	struct settings set = settings_default;
	struct table t = { 0 };
	struct world *w = world_with(&t, &set);

	(void)state;
	queue_item(w, 1, 4);
	queue_item(w, 2, 4);
	t.len[1] = 0;
	broadcast_cancel(gossip_broadcast_queue(w->gossip), 0, BROADCAST_ROW, 2);
	assert_int_equal(broadcast_queue_length(gossip_broadcast_queue(w->gossip)), 1);
	world_advance(w, w->now + 100);
	assert_int_equal(w->n_sent, 0);
	assert_int_equal(broadcast_queue_length(gossip_broadcast_queue(w->gossip)), 0);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_item_is_sent_at_once_and_up_to_its_limit),
		cmocka_unit_test(a_flush_goes_to_different_members),
		cmocka_unit_test(all_members_of_a_small_scope_get_a_change_at_once),
		cmocka_unit_test(a_change_for_a_small_scope_does_not_wait_for_the_next_flush),
		cmocka_unit_test(the_rate_of_changes_for_a_small_scope_is_limited),
		cmocka_unit_test(with_ticks_an_item_waits_for_the_next_tick),
		cmocka_unit_test(the_least_sent_item_is_sent_first),
		cmocka_unit_test(membership_fills_half_of_a_datagram_at_most),
		cmocka_unit_test(the_byte_rate_is_limited_and_old_items_are_dropped),
		cmocka_unit_test(a_deleted_item_leaves_the_queue),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
