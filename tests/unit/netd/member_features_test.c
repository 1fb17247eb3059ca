/* SPDX-License-Identifier: GPL-2.0-or-later */
/* member_features_test - which members are too old, and what 3.1.0 needs to find in a profile */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/base/version.h"
#include "netd/cluster/member-features.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

static bool is_too_old(const char *version, enum member_state state)
{
	struct profile profile = { .software_version = version_parse(version) };
	const struct member m = { .profile = &profile, .state = state };

	return cluster_is_member_too_old(&m);
}

static void a_member_before_the_oldest_release_is_too_old_until_it_has_left(void **)
{
	assert_true(is_too_old("", MEMBER_ALIVE));
	assert_true(is_too_old("3.0.0+900.g1234567", MEMBER_ALIVE));
	assert_true(is_too_old("3.0.0", MEMBER_DEAD));
	assert_false(is_too_old("3.0.0", MEMBER_LEFT));
	assert_false(is_too_old("3.1.0", MEMBER_ALIVE));
	assert_false(is_too_old("3.1.0+5.g1234567", MEMBER_ALIVE));
	assert_false(is_too_old(heddle_version, MEMBER_ALIVE));
}

static void all_that_the_oldest_release_tests_is_announced(void **)
{
	assert_int_equal(cluster_local_features() & 0xc00, 0xc00);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_before_the_oldest_release_is_too_old_until_it_has_left),
		cmocka_unit_test(all_that_the_oldest_release_tests_is_announced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
