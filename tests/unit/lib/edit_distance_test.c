/* SPDX-License-Identifier: GPL-2.0-or-later */
/* edit_distance_test - edit distance, and which words count as typos */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/text.h"
#include "lib/base/cleanup.h"

static void each_wrong_letter_adds_one_to_the_distance(void **state)
{
	static const struct {
		const char *left, *right;
		size_t distance;
	} cases[] = {
		{ "network", "network", 0 }, { "netwrok", "network", 1 },
		{ "netork", "network", 1 },  { "networks", "network", 1 },
		{ "notwork", "network", 1 }, { "", "gc", 2 },
		{ "ca", "abc", 3 },	     { "ls", "rm", 2 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(edit_distance(cases[i].left, cases[i].right), cases[i].distance);
		assert_int_equal(edit_distance(cases[i].right, cases[i].left), cases[i].distance);
	}
}

static void a_long_word_is_far_from_any(void **state)
{
	(void)state;
	assert_int_equal(edit_distance("0123456789012345678901234567890x", "gc"),
			 EDIT_DISTANCE_MAX);
	assert_false(is_likely_typo("0123456789012345678901234567890x", "gc"));
}

static void a_short_word_is_not_a_typo_of_another(void **state)
{
	(void)state;
	assert_true(is_likely_typo("netwrok", "network"));
	assert_true(is_likely_typo("atach", "attach"));
	assert_true(is_likely_typo("gcc", "gc"));
	assert_false(is_likely_typo("ls", "rm"));
	assert_false(is_likely_typo("swarm", "network"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_wrong_letter_adds_one_to_the_distance),
		cmocka_unit_test(a_long_word_is_far_from_any),
		cmocka_unit_test(a_short_word_is_not_a_typo_of_another),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
