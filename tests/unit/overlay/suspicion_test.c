/* SPDX-License-Identifier: GPL-2.0-or-later */
/* suspicion_test - suspicion timeouts and confirmations */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "overlay/members/members.h"
#include "overlay/base/gossip-settings.h"
#include "overlay/members/suspicion.h"

/* Alpha 4, beta 6, K 3, a probe each second. */
static struct settings lifeguard_settings(void)
{
	struct settings set = settings_default;

	set.suspicion_mult = 4;
	set.suspicion_min_ms = 0;

	return set;
}

static ms_t end_with(const struct settings *set, uint32_t n, unsigned int confirmations)
{
	struct suspicions t = { 0 };
	ms_t end;

	assert_int_equal(suspicion_begin(&t, 7, 100, false, n, set, 0), 0);
	for (unsigned int i = 0; i < confirmations; i++)
		(void)suspicion_confirm(&t, 0, 101 + i);
	end = t.items[0].expires_at;
	free(t.items);

	return end;
}

/* Expected values from the paper's formula. */
static void the_timeout_follows_the_formula_of_the_paper(void **state)
{
	static const struct {
		uint32_t n_members;
		bool dynamic;
		unsigned int confirmations;
		ms_t end;
	} cases[] = {
		{ 1000, false, 0, 12000 }, { 1000, true, 0, 72000 }, { 1000, true, 1, 42000 },
		{ 1000, true, 2, 24452 },  { 1000, true, 3, 12000 }, { 1000, true, 9, 12000 },
		{ 100, true, 0, 48000 },   { 100, true, 3, 8000 },   { 10, true, 0, 24000 },
		{ 5, true, 0, 24000 },	   { 4, true, 0, 4000 },     { 2, true, 0, 4000 },
	};

	struct settings set = lifeguard_settings();

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		set.confirmations_cut_timeout = cases[i].dynamic;
		assert_int_equal(end_with(&set, cases[i].n_members, cases[i].confirmations),
				 cases[i].end);
	}
}

static void a_small_cluster_waits_four_seconds_a_large_one_longer(void **state)
{
	(void)state;
	assert_int_equal(end_with(&settings_default, 2, 0), 4000);
	assert_int_equal(end_with(&settings_default, 10, 3), 4000);
	assert_int_equal(end_with(&settings_default, 100, 3), 6000);
	assert_int_equal(end_with(&settings_default, 1000, 3), 9000);
}

static void a_member_confirms_a_suspicion_only_once(void **state)
{
	const struct settings set = lifeguard_settings();
	struct suspicions t = { 0 };

	(void)state;
	(void)suspicion_begin(&t, 7, 100, false, 1000, &set, 0);
	assert_false(suspicion_confirm(&t, 0, 100));
	assert_true(suspicion_confirm(&t, 0, 101));
	assert_false(suspicion_confirm(&t, 0, 101));
	assert_true(suspicion_confirm(&t, 0, 102));
	assert_true(suspicion_confirm(&t, 0, 103));
	assert_false(suspicion_confirm(&t, 0, 104)); /* K is 3 */
	free(t.items);
}

static void our_suspicion_is_repeated_until_a_member_confirms_it(void **state)
{
	const struct settings set = lifeguard_settings();
	struct suspicions t = { 0 };

	(void)state;
	(void)suspicion_begin(&t, 7, 100, true, 1000, &set, 0);
	assert_int_equal(suspicion_next_resend(&t, 11999), -1);
	assert_int_equal(suspicion_next_resend(&t, 12000), 0);
	assert_int_equal(suspicion_next_resend(&t, 12000), -1);
	assert_int_equal(suspicion_next_resend(&t, 24000), 0);
	(void)suspicion_confirm(&t, 0, 101);
	assert_int_equal(suspicion_next_resend(&t, 36000), -1);
	assert_int_equal(t.next_deadline, 42000);
	free(t.items);
}

static void the_last_suspicion_moves_to_the_slot_of_an_ended_one(void **state)
{
	const struct settings set = lifeguard_settings();
	struct suspicions t = { 0 };

	(void)state;
	(void)suspicion_begin(&t, 7, 100, false, 1000, &set, 0);
	(void)suspicion_begin(&t, 8, 100, false, 1000, &set, 1000);
	(void)suspicion_begin(&t, 9, 100, false, 1000, &set, 2000);
	assert_int_equal(suspicion_end(&t, 0), 9);
	assert_int_equal(t.items[0].member_slot, 9);
	assert_int_equal(t.next_deadline, 73000);
	assert_int_equal(suspicion_next_expired(&t, 72999), -1);
	assert_int_equal(t.items[suspicion_next_expired(&t, 73000)].member_slot, 8);
	assert_int_equal(suspicion_end(&t, 1), MEMBER_NONE);
	free(t.items);
}

static void a_pause_of_the_process_moves_all_deadlines(void **state)
{
	const struct settings set = lifeguard_settings();
	struct suspicions t = { 0 };

	(void)state;
	(void)suspicion_begin(&t, 7, 100, true, 1000, &set, 0);
	suspicion_extend_deadlines(&t, 5000);
	assert_int_equal(suspicion_next_resend(&t, 16999), -1);
	assert_int_equal(suspicion_next_resend(&t, 17000), 0);
	assert_int_equal(suspicion_next_expired(&t, 76999), -1);
	assert_int_equal(suspicion_next_expired(&t, 77000), 0);
	free(t.items);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_timeout_follows_the_formula_of_the_paper),
		cmocka_unit_test(a_small_cluster_waits_four_seconds_a_large_one_longer),
		cmocka_unit_test(a_member_confirms_a_suspicion_only_once),
		cmocka_unit_test(our_suspicion_is_repeated_until_a_member_confirms_it),
		cmocka_unit_test(the_last_suspicion_moves_to_the_slot_of_an_ended_one),
		cmocka_unit_test(a_pause_of_the_process_moves_all_deadlines),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
