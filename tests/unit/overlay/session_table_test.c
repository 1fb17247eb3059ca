/* SPDX-License-Identifier: GPL-2.0-or-later */
/* session_table_test - replay protection, with a fixed-size session table */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "overlay/secure/session-table.h"
#include "tests/unit/overlay_keys.h"

#define N	  4
#define N_WINDOWS 2
#define REST_S	  21

static const struct node_addr home = { { AF_INET, { 10, 0, 0, 1 } }, 7946 };

static int set_up(void **state)
{
	static struct sessions s;

	*state = &s;

	sessions_init(&s, N, N_WINDOWS, seed_of(3));

	return 0;
}

static int tear_down(void **state)
{
	sessions_clear(*state);

	return 0;
}

static struct frame_end end_of(uint8_t node, uint8_t boot)
{
	struct frame_end end = { { { 1, node } }, { { 2, node, boot } } };

	return end;
}

static uint32_t learn(struct sessions *s, uint8_t node, uint8_t boot, uint64_t counter)
{
	struct frame_end end = end_of(node, boot);

	return sessions_establish(s, &end, counter, &home, 0, REST_S);
}

static uint32_t find(const struct sessions *s, uint8_t node)
{
	struct frame_end end = end_of(node, 0);

	return sessions_find_by_node_id(s, &end.id);
}

/* Check the counter and then record it, as wire.c does. */
static bool accept_frame(struct sessions *s, uint32_t i, uint64_t counter)
{
	if (!sessions_passes_replay_check(s, i, counter))
		return false;
	sessions_update_replay_window(s, i, counter, 0);

	return true;
}

static void a_frame_is_accepted_once(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 10);

	assert_false(accept_frame(s, i, 10));
	for (uint64_t c = 11; c < 5000; c++) {
		assert_true(accept_frame(s, i, c));
		assert_false(accept_frame(s, i, c));
		assert_false(accept_frame(s, i, c - 1));
	}
}

static void the_replay_window_is_1024_wide(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);

	assert_true(accept_frame(s, i, 10000));
	assert_true(accept_frame(s, i, 10000 - SESSION_WINDOW + 1));
	assert_false(accept_frame(s, i, 10000 - SESSION_WINDOW + 1));
	assert_false(accept_frame(s, i, 10000 - SESSION_WINDOW));
	assert_true(accept_frame(s, i, 10001));
	assert_false(accept_frame(s, i, 10001 - SESSION_WINDOW));
}

/* Compare with a list of all accepted counters, for all step sizes. */
static void a_frame_is_accepted_at_most_once_in_any_order(void **state)
{
	enum { MOST = 20000 };
	static uint8_t seen[MOST + 1];
	struct sessions *s = *state;
	uint64_t top = 1, state_of_random = 42;
	uint32_t i = learn(s, 1, 1, 1);

	memset(seen, 0, sizeof(seen));
	seen[1] = 1;
	for (int k = 0; k < 200000; k++) {
		uint64_t c, reach;

		state_of_random = state_of_random * 6364136223846793005u + 1442695040888963407u;
		reach = 1ULL << (state_of_random >> 60);
		c = top + (state_of_random >> 33) % (reach * 2);
		c = c > reach ? c - reach : 1;
		if (c > MOST)
			c = MOST;
		if (c > top)
			assert_true(sessions_passes_replay_check(s, i, c));
		else
			assert_int_equal(sessions_passes_replay_check(s, i, c),
					 top - c < SESSION_WINDOW && !seen[c]);
		if (accept_frame(s, i, c))
			seen[c] = 1;
		if (c > top)
			top = c;
	}
}

/* A member that sends a bogus counter blocks only its own frames. */
static void the_maximum_counter_is_harmless(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);

	assert_true(accept_frame(s, i, UINT64_MAX - 3));
	assert_true(accept_frame(s, i, UINT64_MAX));
	assert_false(accept_frame(s, i, UINT64_MAX));
	assert_true(accept_frame(s, i, UINT64_MAX - 1));
	assert_false(accept_frame(s, i, 0));
	assert_false(accept_frame(s, i, 2));
}

static void a_counter_of_zero_is_never_new(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);

	assert_false(sessions_passes_replay_check(s, i, 0));
	for (uint64_t c = 2; c < 3 * SESSION_WINDOW; c += 7) {
		assert_true(accept_frame(s, i, c));
		assert_false(sessions_passes_replay_check(s, i, 0));
	}
	assert_int_equal(learn(s, 2, 1, 0), SESSION_NONE);
}

/* Three senders share two windows: the first loses late frames, but replays are still rejected. */
static void a_session_without_a_window_accepts_no_frame_twice(void **state)
{
	struct sessions *s = *state;
	uint32_t a = learn(s, 1, 1, 1), b = learn(s, 2, 1, 1), c = learn(s, 3, 1, 1);

	assert_true(accept_frame(s, a, 100));
	assert_true(accept_frame(s, a, 98));
	assert_true(accept_frame(s, b, 100));
	assert_true(accept_frame(s, c, 100));
	assert_false(accept_frame(s, a, 98));
	assert_false(accept_frame(s, a, 99));
	assert_false(accept_frame(s, a, 100));
	assert_true(accept_frame(s, a, 103));
	assert_true(accept_frame(s, a, 102));
	assert_false(accept_frame(s, a, 99));
}

static void a_new_process_of_a_node_replaces_the_old_one(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);
	struct frame_end old = end_of(1, 1), new = end_of(1, 2);

	assert_true(accept_frame(s, i, 500));
	assert_int_equal(learn(s, 1, 2, 7), i);
	assert_int_equal(sessions_find_by_boot_id(s, &old.boot_id), SESSION_NONE);
	assert_int_equal(sessions_find_by_boot_id(s, &new.boot_id), i);
	assert_int_equal(sessions_find_by_node_id(s, &new.id), i);
	assert_false(accept_frame(s, i, 7));
	assert_true(accept_frame(s, i, 8));
	assert_int_equal(s->n_used, 1);
}

/* An older proof must not reopen the replay window. */
static void relearning_a_boot_id_never_rewinds_the_window(void **state)
{
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);

	assert_true(accept_frame(s, i, 500));
	assert_true(accept_frame(s, i, 400));
	assert_int_equal(learn(s, 1, 1, 200), i);
	assert_false(accept_frame(s, i, 400));
	assert_false(accept_frame(s, i, 500));
	assert_int_equal(learn(s, 1, 1, 600), i);
	assert_false(accept_frame(s, i, 599));
	assert_true(accept_frame(s, i, 601));
}

static void a_node_cannot_use_the_boot_id_of_another_node(void **state)
{
	struct sessions *s = *state;
	struct frame_end thief = { end_of(2, 1).id, end_of(1, 1).boot_id };
	uint32_t i = learn(s, 1, 1, 1);

	assert_int_equal(sessions_establish(s, &thief, 9, &home, 0, REST_S), SESSION_NONE);
	assert_int_equal(sessions_find_by_boot_id(s, &thief.boot_id), i);
	assert_int_equal(find(s, 1), i);
	assert_int_equal(s->n_used, 1);
}

static void a_full_table_replaces_the_session_that_was_silent_for_longest(void **state)
{
	struct sessions *s = *state;
	struct frame_end more = end_of(9, 1);

	for (uint8_t node = 1; node <= N; node++)
		learn(s, node, 1, 1);
	sessions_update_replay_window(s, find(s, 1), 2, 50);
	sessions_update_replay_window(s, find(s, 3), 2, 30);
	sessions_update_replay_window(s, find(s, 4), 2, 40);
	assert_int_not_equal(sessions_establish(s, &more, 1, &home, 52, REST_S), SESSION_NONE);
	assert_int_equal(find(s, 2), SESSION_NONE);
	assert_int_equal(s->n_used, N);

	more = end_of(10, 1);
	assert_int_not_equal(sessions_establish(s, &more, 1, &home, 52, REST_S), SESSION_NONE);
	assert_int_equal(find(s, 3), SESSION_NONE);
	/* The other sessions have accepted frames in the last few seconds. */
	more = end_of(11, 1);
	assert_int_equal(sessions_establish(s, &more, 1, &home, 52, REST_S), SESSION_NONE);
	assert_int_not_equal(find(s, 1), SESSION_NONE);
}

static void a_forgotten_session_makes_room_for_a_new_one(void **state)
{
	struct sessions *s = *state;

	for (int round = 0; round < 100; round++) {
		for (uint8_t node = 1; node <= N; node++)
			assert_int_not_equal(learn(s, node, (uint8_t)round, 1), SESSION_NONE);
		for (uint8_t node = N; node >= 1; node--) {
			struct frame_end end = end_of(node, (uint8_t)round);

			sessions_update_replay_window(s, sessions_find_by_node_id(s, &end.id), 2,
						      0);
			sessions_remove(s, &end.id);
			sessions_remove(s, &end.id);
			assert_int_equal(sessions_find_by_boot_id(s, &end.boot_id), SESSION_NONE);
		}
		assert_int_equal(s->n_used, 0);
	}
}

static void a_session_has_only_the_proven_address(void **state)
{
	static const struct node_addr others[] = {
		{ { AF_INET, { 10, 0, 0, 2 } }, 7946 },
		{ { AF_INET, { 10, 0, 0, 1 } }, 7947 },
		{ { AF_INET6, { 10, 0, 0, 1 } }, 7946 },
	};
	struct sessions *s = *state;
	uint32_t i = learn(s, 1, 1, 1);

	assert_true(sessions_address_matches(s, i, &home));
	assert_int_equal(sessions_find_by_address(s, &home), i);
	for (size_t k = 0; k < 3; k++) {
		assert_false(sessions_address_matches(s, i, &others[k]));
		assert_int_equal(sessions_find_by_address(s, &others[k]), SESSION_NONE);
	}
}

static void the_memory_for_a_session_is_printed(void **state)
{
	(void)state;
	print_message("a session: %zu bytes and 8 of index; a window: %zu bytes\n",
		      sizeof(struct session), sizeof(struct session_window));
	print_message("1,000 members with 128 windows: %zu bytes; 10,000 with 256: %zu bytes\n",
		      sessions_memory_size(1000, 128), sessions_memory_size(10000, 256));
	assert_int_equal(sessions_memory_size(1000, 128),
			 1000 * (sizeof(struct session) + 8) + 128 * sizeof(struct session_window));
}

#define test(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		test(a_frame_is_accepted_once),
		test(the_replay_window_is_1024_wide),
		test(a_frame_is_accepted_at_most_once_in_any_order),
		test(the_maximum_counter_is_harmless),
		test(a_counter_of_zero_is_never_new),
		test(a_session_without_a_window_accepts_no_frame_twice),
		test(a_new_process_of_a_node_replaces_the_old_one),
		test(relearning_a_boot_id_never_rewinds_the_window),
		test(a_node_cannot_use_the_boot_id_of_another_node),
		test(a_full_table_replaces_the_session_that_was_silent_for_longest),
		test(a_forgotten_session_makes_room_for_a_new_one),
		test(a_session_has_only_the_proven_address),
		test(the_memory_for_a_session_is_printed),
	};

	return cmocka_run_group_tests(tests, start_sodium, NULL);
}
