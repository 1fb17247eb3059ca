/* SPDX-License-Identifier: GPL-2.0-or-later */
/* table_names_test - which tables are heddle's */
#include "lib/firewall/nft/table-names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void the_tables_in_containers_are_heddles(void **)
{
	assert_true(is_heddle_table("heddle_replies"));
	assert_true(is_heddle_table("heddle_udp"));
	assert_true(is_heddle_table("heddle-docker"));
	assert_true(is_heddle_table("heddle-dns-guard"));
}

static void only_a_whole_name_counts(void **)
{
	assert_true(is_heddle_table("heddle"));
	assert_true(is_heddle_table("heddle_why_0123abcd"));
	assert_false(is_heddle_table("heddle_why_not"));
	assert_false(is_heddle_table("heddle_site"));
	assert_false(is_heddle_table("heddle-dns"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_tables_in_containers_are_heddles),
		cmocka_unit_test(only_a_whole_name_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
