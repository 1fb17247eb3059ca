/* SPDX-License-Identifier: GPL-2.0-or-later */
/* safe_regex_test - regular expressions that are accepted, and those rejected as too expensive */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/safe-regex.h"

static void usual_patterns_match(void **state)
{
	static const struct {
		const char *re, *text;
		bool want;
	} cases[] = {
		{ "^web", "web-1", true },
		{ "^web", "a-web", false },
		{ "", "anything", true },
		{ "(a|lows)-", "lows-network", true },
		{ "l+o", "llo", true },
		{ "l*?o", "llo", true },
		{ "[]+]+$", "a]+", true },
		{ "[[:alpha:]+]+$", "ab+", true },
		{ "^[a-z]{2,20}$", "web", true },
		{ "a{,3}", "b", true },
		{ "\\+$", "a+", true },
		{ "(x(y(z)+)+)+", "xyzzyz", true },
		{ "(?i)^WEB", "web-1", true },
		{ "^(?i)web", "Web-1", true },
		{ "WEB", "web-1", false },
		{ "^(?:db|web)\\D\\d+$", "web-12", true },
		{ "\\d", "d", false },
		{ "^[(?:]+\\\\d$", "?:\\d", true },
		{ "[", "[", false },
		{ "(", "(", false },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (regex_matches(cases[i].re, cases[i].text) != cases[i].want)
			fail_msg("%s should%s match %s", cases[i].re, cases[i].want ? "" : " not",
				 cases[i].text);
}

/* regcomp() would need gigabytes of memory or unbounded time for each of these. */
static void patterns_with_explosive_expansion_are_refused(void **state)
{
	static const char *const cases[] = {
		"l++++++++++++++++++++++++++++++",
		"a**",
		"a{2}{2}",
		"((((((((((((a+)+)+)+)+)+)+)+)+)+)+)+)+",
		"(((a{100}){100}){100}){100}",
		"a{1001}",
		"a{,1001}",
		"(((a{,100}){,100}){,100}){,100}",
		"a{99999999999999999999999}",
		"(a*)\\1",
		"((((((((((((((((((((((((((((((((((((((((((((((((((",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		if (!regex_reject_reason(cases[i]))
			fail_msg("%s should be refused", cases[i]);
		assert_false(regex_matches(cases[i], "a"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(usual_patterns_match),
		cmocka_unit_test(patterns_with_explosive_expansion_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
