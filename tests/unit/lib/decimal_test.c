/* SPDX-License-Identifier: GPL-2.0-or-later */
/* decimal_test - the syntax and the bounds of decimal numbers and port ranges */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/base/decimal.h"

#define NO (-EINVAL)

static void each_form_accepts_its_syntax_within_the_bounds(void **)
{
	static const struct {
		const char *text;
		int64_t min, max, whole, lenient, prefix;
		const char *rest;
	} rows[] = {
		{ "0", 0, 0, 0, 0, 0, "" },
		{ "0", 1, 9, NO, NO, NO, "0" },
		{ "1", 1, 65535, 1, 1, 1, "" },
		{ "65535", 1, 65535, 65535, 65535, 65535, "" },
		{ "65536", 1, 65535, NO, NO, NO, "65536" },
		{ "010", 0, 99, 10, 10, 10, "" },
		{ "0000000000000000000000008", 0, 9, 8, 8, 8, "" },
		{ "", 0, 9, NO, NO, NO, "" },
		{ "+", 0, 9, NO, NO, NO, "+" },
		{ "+7", 0, 9, NO, 7, NO, "+7" },
		{ " \t+7", 0, 9, NO, 7, NO, " \t+7" },
		{ "+ 7", 0, 9, NO, NO, NO, "+ 7" },
		{ "-0", 0, 9, NO, 0, NO, "-0" },
		{ "-0", 1, 9, NO, NO, NO, "-0" },
		{ "-1", 0, INT64_MAX, NO, NO, NO, "-1" },
		{ "7 ", 0, 9, NO, NO, 7, " " },
		{ "12h", 0, 99, NO, NO, 12, "h" },
		{ "0x10", 0, 99, NO, NO, 0, "x10" },
		{ "4294967295", 0, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, "" },
		{ "4294967297", 0, UINT32_MAX, NO, NO, NO, "4294967297" },
		{ "9223372036854775807", 0, INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX, "" },
		{ "9223372036854775808", 0, INT64_MAX, NO, NO, NO, "9223372036854775808" },
		{ "18446744073709551617", 0, 9, NO, NO, NO, "18446744073709551617" },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		const int64_t min = rows[i].min, max = rows[i].max;
		const char *at = rows[i].text;

		assert_int_equal(decimal_parse(at, min, max), rows[i].whole);
		assert_int_equal(decimal_parse_lenient(at, min, max), rows[i].lenient);
		assert_int_equal(decimal_scan(&at, min, max), rows[i].prefix);
		assert_string_equal(at, rows[i].rest);
	}
}

/* Every text of up to four of these characters. */
static void the_lenient_form_agrees_with_strtol(void **)
{
	static const char alphabet[16] = "019+- \t\n\v\f\rx./:";

	for (unsigned int i = 0; i <= UINT16_MAX; i++) {
		const char text[] = { alphabet[i & 15], alphabet[i >> 4 & 15],
				      alphabet[i >> 8 & 15], alphabet[i >> 12], '\0' };
		char *end;
		const long n = strtol(text, &end, 10);

		assert_int_equal(decimal_parse_lenient(text, 0, 900),
				 end == text || *end || n < 0 || n > 900 ? NO : n);
	}
}

static void a_port_range_is_one_port_or_two_in_order(void **)
{
	static const char *const bad[] = { "",	  "0",	    "65536", "000080",	 "80-000090", "-",
					   "80-", "-80",    "90-80", "80-65536", "0-80",      "+80",
					   " 80", "80-+90", "80 ",   "1-2-3",	 "80/tcp" };
	uint16_t first, last;

	assert_int_equal(decimal_parse_port_range("00080", &first, &last), 0);
	assert_true(first == 80 && last == 80);
	assert_int_equal(decimal_parse_port_range("1-65535", &first, &last), 0);
	for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
		assert_int_equal(decimal_parse_port_range(bad[i], &first, &last), NO);
	assert_true(first == 1 && last == 65535);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_accepts_its_syntax_within_the_bounds),
		cmocka_unit_test(the_lenient_form_agrees_with_strtol),
		cmocka_unit_test(a_port_range_is_one_port_or_two_in_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
