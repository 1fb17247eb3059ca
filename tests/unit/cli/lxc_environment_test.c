/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lxc_environment_test - finding environment variables in LXC, LXD and Incus configs */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/lxc.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static void assert_finds(const char *config, const char *wanted)
{
	AUTO_FREE char *value = lxc_environment_get(config, "HEDDLE_NETWORK");

	if (wanted)
		assert_string_equal(value, wanted);
	else
		assert_null(value);
}

static void a_value_is_found_in_each_syntax(void **state)
{
	(void)state;
	assert_finds("lxc.environment = HEDDLE_NETWORK=web\n", "web");
	assert_finds("lxc.environment=HEDDLE_NETWORK=web:ip=10.1.0.7 db", "web:ip=10.1.0.7 db");
	assert_finds("\tlxc.environment = HEDDLE_NETWORK=\"web db\"\r\n", "web db");
	assert_finds("lxc.environment = \"HEDDLE_NETWORK=web\"\n", "web");
	assert_finds("lxc.environment = HEDDLE_NETWORK=\n", "");
	assert_finds("lxc.environment.runtime = HEDDLE_NETWORK=web\n", "web"); /* Incus 7 */
	assert_finds("lxc.environment.hooks = HEDDLE_NETWORK=web\n", "web");
}

static void the_last_line_wins(void **state)
{
	(void)state;
	assert_finds("lxc.environment = HEDDLE_NETWORK=a\nlxc.environment = HEDDLE_NETWORK=b\n"
		     "lxc.environment = HEDDLE_PUBLISH=80\n",
		     "b");
}

static void unrelated_lines_are_ignored(void **state)
{
	(void)state;
	assert_finds("", NULL);
	assert_finds("# lxc.environment = HEDDLE_NETWORK=web\n", NULL);
	assert_finds("lxc.environment = HEDDLE_NETWORKS=web\n", NULL);
	assert_finds("lxc.environment = HEDDLE_NETWORK\n", NULL); /* the caller's value */
	assert_finds("lxc.environment.other = HEDDLE_NETWORK=web\n", NULL);
	assert_finds("lxc.uts.name = HEDDLE_NETWORK=web\n", NULL);
}

static void a_misspelled_heddle_variable_is_an_error(void **state)
{
	struct err e;

	(void)state;
	assert_int_equal(lxc_environment_check("lxc.environment = HEDDLE_NETWORK=a\n"
					       "lxc.environment = HEDDLE_PUBLISH\n"
					       "lxc.environment = PATH=/bin\n# HEDDLE_X=1\n",
					       &e),
			 0);
	assert_int_equal(lxc_environment_check("lxc.environment = HEDDLE_NETWORKS=lan", &e),
			 -EINVAL);
	assert_string_equal(
		e.msg,
		"HEDDLE_NETWORKS is not a heddle variable: use HEDDLE_NETWORK and HEDDLE_PUBLISH");
	assert_int_equal(lxc_environment_check("lxc.environment = heddle_network=lan\n", &e),
			 -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_is_found_in_each_syntax),
		cmocka_unit_test(the_last_line_wins),
		cmocka_unit_test(unrelated_lines_are_ignored),
		cmocka_unit_test(a_misspelled_heddle_variable_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
